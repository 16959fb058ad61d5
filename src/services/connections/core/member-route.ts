/**
 * The route from a node through the tree to the other end of a session (ADR 0053). Each
 * orchestrator that relays the session adds the step that leads back to its neighbour, so a member
 * can falsify only the steps behind its own.
 *
 *  - connections/revoke-on-removal: A session ends after a member on its route has been removed.
 */
import { firstKeyOf } from '../../../core/model/messages/membership.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';

export const PARENT_STEP = '..';
/** About 40 steps. Protects the tunnels, which an oversized header would close. */
const MAX_ROUTE_LENGTH = 4_096;

/** Includes the key, so that the step does not match a replacement with the same name. */
export function stepToChild({ children }: OrchestratorState, child: string): string {
  const record = children.get(child)?.record;
  return `${child}:${record ? firstKeyOf(record) : ''}`;
}

export function stepToReplica(key: string): string {
  return `:${key}`;
}

/** The name of the child that the step leads to. Empty for a replica. */
export function childOfStep(step: string): string {
  return step.split(':', 1)[0] ?? '';
}

export function leadsToMember(state: OrchestratorState, step: string): boolean {
  const child = childOfStep(step);
  if (child === '') return replicaOfStep(state, step) !== undefined;
  const record = state.children.get(child)?.record;
  return !!record && !record.needsApproval && stepToChild(state, child) === step;
}

export function replicaOfStep({ replicas }: OrchestratorState, step: string) {
  return [...replicas.values()].find((replica) =>
    [replica.publicKeyFingerprint, firstKeyOf(replica)].map(stepToReplica).includes(step),
  );
}

/** `rest` is the route that the neighbour at `step` has sent. */
export function prependStep(step: string, rest: unknown): string {
  const isUsable = typeof rest === 'string' && rest !== '' && rest.length <= MAX_ROUTE_LENGTH;
  return isUsable ? `${step},${rest}` : step;
}

export function splitRoute(route: string): readonly [step: string, rest: string] {
  const [step = ''] = route.split(',', 1);
  return [step, route.slice(step.length + 1)];
}
