/**
 * What a node reports about an instance's usage (VineIO, table 3.1). Every change to the report is
 * a message to the parent, so figures change in steps, and the service's limit has hysteresis.
 */

import type { MachineUse } from '../../../core/agent/machine-use.ts';
import { isEqual } from '../../../core/base/equal.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import type {
  InstanceUsage,
  SelfOrganising,
  UsersOfNetwork,
} from '../../../core/model/spec/self-organising.ts';
import type { NetworkFigures } from './instance-users.ts';

/** A reported figure is only updated once it has changed by more than this fraction. */
const STEP = 0.25;
const LATENCY_STEP_MIN_MS = 1;
/** Slow users count as recovered once their latency drops to this fraction of the limit. */
const RECOVERY = 0.9;

export interface UsageFigures {
  readonly networks: ReadonlyMap<string, NetworkFigures>;
  readonly machine: MachineUse;
  readonly idleMs: number;
  readonly handover: InstanceUsage['handover'];
}

/** Computes the next usage report. Returns `before` itself if nothing has changed significantly. */
export function nextUsage(
  before: InstanceUsage | undefined,
  { handover, idleMs, machine, networks }: UsageFigures,
  { distance, idleAfter, latency }: SelfOrganising,
): InstanceUsage {
  const reported = new Map(before?.users.map((users) => [users.network, users]));
  const isEachReported = machine.overload !== undefined || distance === 'measured';
  const users = [...networks]
    .map(([network, figures]) => usersOf(network, figures, reported.get(network), latency))
    .filter(({ isSlow }) => isEachReported || isSlow)
    .sort(byNeed)
    .slice(0, limits.reportedNetworks);
  const next: InstanceUsage = { users, resources: machine.resources };
  if (machine.overload !== undefined) next.overload = machine.overload;
  if (idleMs >= idleAfter) next.isIdle = true;
  if (handover) next.handover = handover;
  return before !== undefined && isEqual(before, next) ? before : next;
}

function usersOf(
  network: string,
  { latencyMs, users }: NetworkFigures,
  before: UsersOfNetwork | undefined,
  limitMs = Number.POSITIVE_INFINITY,
): UsersOfNetwork {
  const isSlow = latencyMs > limitMs * (before?.isSlow ? RECOVERY : 1);
  // Do not reuse the previous latency when users become slow or recover, because the parent needs
  // the value that crossed the limit.
  const latencyBefore = (before?.isSlow ?? false) === isSlow ? before?.latencyMs : undefined;
  const next = {
    network,
    users: inSteps(users, before?.users),
    latencyMs: inSteps(Math.round(latencyMs * 10) / 10, latencyBefore, LATENCY_STEP_MIN_MS),
  };
  return isSlow ? { ...next, isSlow } : next;
}

function inSteps(figure: number, before = Number.NaN, least = 0): number {
  return Math.abs(figure - before) <= Math.max(before * STEP, least) ? before : figure;
}

/** Slow users first, then the networks with the most users. */
function byNeed(a: UsersOfNetwork, b: UsersOfNetwork): number {
  return (
    Number(b.isSlow ?? false) - Number(a.isSlow ?? false) ||
    b.users - a.users ||
    (a.network < b.network ? -1 : 1)
  );
}
