/**
 * The gate for upgrades and reboots at a site (ADR 0045).
 *
 *  - maintenance/site-refuses-restart: Without `isNow`, a site begins no upgrade's restart and no
 *    reboot outside its windows, whatever the command sends.
 */

import type { MachineHold } from '../../../core/model/rollouts/maintenance.ts';
import type { ViewContext } from '../../../core/orchestrator/views/views.ts';
import { SiteClock } from './site-clock.ts';

export function findMachineHold({ local }: Pick<ViewContext, 'local'>): MachineHold | undefined {
  const hold = local(SiteClock).findWindowHold();
  return hold && { reason: hold.reason, untilMs: hold.untilMs };
}
