/** Derives the phase of an application from its services, for the API and the dashboard. */
import { splitServiceKey } from '../../../core/base/parent-key.ts';
import type { ServiceView } from '../../../core/model/views/views.ts';

/** An application has the first of these phases that one of its services has. */
const PHASE_ORDER: readonly ServiceView['phase'][] = [
  'FAILED',
  'DEGRADED',
  'UPDATING',
  'REQUESTED',
  'STARTING',
  'MIGRATING',
  'SCALING',
  'STOPPING',
  'RUNNING',
  'STOPPED',
  'COMPLETED',
];

export function phaseOfApplication(
  services: readonly ServiceView[],
): Pick<ServiceView, 'phase' | 'reason'> {
  const found = PHASE_ORDER.find((phase) => services.some((one) => one.phase === phase));
  const stopped = services.find((one) => one.phase === 'STOPPED');
  const isPartlyStopped = found === 'RUNNING' && stopped !== undefined;
  const cause = isPartlyStopped
    ? stopped
    : services.find((one) => one.phase === found && one.reason);
  const names = services.map(({ name }) => `${splitServiceKey(name).name}: `);
  // All members repeat a halt or a rollback, so the first one may be healthy.
  const isShared = cause?.halted || names.some((name) => cause?.reason.includes(`: ${name}`));
  const reason = cause ? `${isShared ? '' : names[services.indexOf(cause)]}${cause.reason}` : '';
  return { phase: isPartlyStopped ? 'DEGRADED' : (found ?? 'RUNNING'), reason };
}
