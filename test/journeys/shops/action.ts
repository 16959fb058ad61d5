/** The steps of an operation, and the helpers that operations share. */
import type { Random } from '../../../src/core/base/prng.ts';
import type { FaultName, ShopFault } from './faults.ts';
import type { Journey } from './journey.ts';
import type { ShopFormat, ShopName, ShopService } from './layout.ts';

/** One use of an operation. Each step is optional. */
export interface OperatorAction {
  /** What it acts on, for the timeline. */
  readonly target: string;
  /** Actions and faults share a round only if their locks differ. Machines are locked by name. */
  readonly locks: readonly string[];
  /** The sites that are not expected to sell until the action finishes. */
  readonly closes?: readonly ShopName[];
  /** A fault that has to be part of the round. It strikes after `run`. */
  readonly needs?: ShopFault & { readonly name: FaultName; readonly delayMs: number };
  /** Runs before the faults of the round. */
  prepare?(journey: Journey): Promise<void>;
  /** Runs while sites have faults, and must not wait for such a site. The root is up. */
  run?(journey: Journey): Promise<void>;
  /** Resolves when the fault in `needs` should strike. Only a round's last action gets to wait. */
  reachMoment?(journey: Journey): Promise<void>;
  /** Runs after all faults have struck, and before the first one heals. */
  duringFaults?(journey: Journey): Promise<void>;
  /** Runs after all faults have healed. */
  finish?(journey: Journey): Promise<void>;
}

/** `site`: where most faults of the round strike. */
export type Operation = (random: Random, site: ShopName, format: ShopFormat) => OperatorAction;

/**
 * Permits a service's current instances to stop, as well as instances of a superseded release.
 * Their successors must keep running. Returns the ids of the current instances.
 */
export function permitReplacement(
  { application, monitor }: Journey,
  service: ShopService,
): Set<string> {
  const current = new Set(monitor.listInstances(service));
  monitor.permit(
    (one) =>
      one.service === service &&
      (current.has(one.instance) || one.release !== application.wanted[service]),
  );
  return current;
}

export async function update(journey: Journey, service: ShopService): Promise<void> {
  permitReplacement(journey, service);
  await journey.application.release(service);
}
