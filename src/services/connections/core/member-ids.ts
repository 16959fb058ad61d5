/**
 * The ids under which a relay keeps the tunnels of its children and replicas (ADR 0016).
 *
 *  - connections/revoke-on-removal: A session ends after either of its nodes, or a cluster that
 *    relays it, has been removed.
 */
import { firstKeyOf } from '../../../core/model/messages/membership.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';

/**
 * Includes the key, so that the id does not match a replacement with the same name. It outlasts a
 * planned rotation.
 */
export function idOfChild({ children }: OrchestratorState, child: string): string {
  const record = children.get(child)?.record;
  return `${child}:${record ? firstKeyOf(record) : ''}`;
}

export function idOfReplica(key: string): string {
  return `:${key}`;
}

export function isMemberId(state: OrchestratorState, id: string): boolean {
  const [child = ''] = id.split(':', 1);
  if (child === '') return replicaOfId(state, id) !== undefined;
  const record = state.children.get(child)?.record;
  return !!record && !record.needsApproval && idOfChild(state, child) === id;
}

export function replicaOfId({ replicas }: OrchestratorState, id: string) {
  return [...replicas.values()].find((replica) =>
    [replica.publicKeyFingerprint, firstKeyOf(replica)].map(idOfReplica).includes(id),
  );
}
