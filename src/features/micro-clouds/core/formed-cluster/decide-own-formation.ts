/**
 * In a formed cluster: decides how its orchestrator follows the formation. New voters come first,
 * and fetch the key of the certificate authority. Only then do former ones leave, so the log always
 * has a quorum, and the key is never lost (ADR 0048).
 */
import { limits } from '../../../../core/base/limits/limits.ts';
import {
  isRevokedByParent,
  isRevokedHere,
} from '../../../../core/orchestrator/access/revocations.ts';
import { replicaNamed } from '../../../../core/orchestrator/state/apply-replicas.ts';
import type { ChildState } from '../../../../core/orchestrator/state/records.ts';
import { type FormationView, hasWork, isVoting } from '../orchestrator/child-formations.ts';
import type { FormationStep } from '../orchestrator/formation-steps.ts';
import { Formations } from '../orchestrator/formations.ts';
import type { FormationSessions } from './formation-sessions.ts';

/**
 * A node that has been silent for this long is assumed to have left, because by then it will have
 * queried its home.
 */
const CUT_OFF_MS = 60_000;

interface OwnFormationContext extends FormationView {
  readonly nowMs: number;
  readonly sessions: Pick<FormationSessions, 'wasSent'>;
}

export function decideOwnFormation(context: OwnFormationContext): readonly FormationStep[] {
  const { own } = context.state.part(Formations);
  // If the cluster is being dissolved, its nodes return home immediately.
  if (own === null || own.members.length === 0) return [];
  const revoked = findRevokedNodes(context);
  if (revoked.length > 0) return revoked.map((node) => ({ do: 'dismissNode', node }));
  return [...decideReplicas(context), ...decideDismissals(context)];
}

/**
 * The nodes that the home has removed. They may be stolen, so they wait for neither a successor nor
 * a drain. Only a voter stays until the other voters can run the cluster without it.
 */
function findRevokedNodes(context: FormationView): string[] {
  const { state } = context;
  const absent = (state.part(Formations).own?.members ?? []).filter(
    (one) => !state.children.has(one.name) && !isRevokedHere(state, one),
  );
  const revoked = [...absent, ...[...state.children.values()].map(({ record }) => record)]
    .filter((one) => isRevokedByParent(state, one))
    .map(({ name }) => name);
  const voters = [...state.replicas.values()].filter(({ role }) => role === 'voter');
  const others = voters.filter(({ name }) => !revoked.includes(name));
  if (haveQuorum(context, others)) return revoked;
  return revoked.filter((node) => voters.every(({ name }) => name !== node));
}

/** Whether most of these nodes are connected, vote, and have the key of the authority. */
function haveQuorum(context: FormationView, nodes: readonly { readonly name: string }[]): boolean {
  const { observations, state } = context;
  const ready = nodes.filter(
    ({ name }) =>
      isVoting(context, name) &&
      observations.hasSession(name) &&
      replicaNamed(state, name)?.holdsAuthority,
  );
  return 2 * ready.length > nodes.length;
}

function decideReplicas(context: FormationView): readonly FormationStep[] {
  const { state } = context;
  const members = state.part(Formations).own?.members ?? [];
  const wanted = members.filter(({ isVoter }) => isVoter);
  const replicas = [...state.replicas.values()];
  const canSpareOthers = haveQuorum(context, wanted);
  const voters = replicas.filter(({ role }) => role === 'voter').length;
  return replicas.flatMap(({ name: node, role }): readonly FormationStep[] => {
    const member = members.find(({ name }) => name === node);
    if (member?.isVoter)
      return role === 'voter' || voters >= limits.orchestratorVoters
        ? []
        : [{ do: 'setReplicaRole', node, role: 'voter' }];
    if (!canSpareOthers) return [];
    if (!member) return [{ do: 'removeReplica', node }];
    return role === 'voter' ? [{ do: 'setReplicaRole', node, role: 'learner' }] : [];
  });
}

/** Forgets nodes that have left. */
function decideDismissals(context: OwnFormationContext): readonly FormationStep[] {
  const { replicas } = context.state;
  const names = new Set(context.state.part(Formations).own?.members.map(({ name }) => name));
  return [...context.state.children.values()].flatMap(({ record }) => {
    const { isFree, kind, name } = record;
    const isLeaving = kind === 'node' && !isFree && !names.has(name);
    const isReplica = [...replicas.values()].some((replica) => replica.name === name);
    return isLeaving && !isReplica && hasLeft(context, record)
      ? [{ do: 'dismissNode', node: name }]
      : [];
  });
}

/**
 * Whether a former member has left for good. A node that has not been notified yet gets some time
 * to reconnect and be notified.
 */
function hasLeft(
  context: OwnFormationContext,
  { joinedAtMs, name }: ChildState['record'],
): boolean {
  const { nowMs, observations, state } = context;
  const { own } = state.part(Formations);
  if (!own || observations.hasSession(name) || hasWork(context, name)) return false;
  if (state.volumes.hasAnyAt(name)) return false;
  const link = observations.children.get(name);
  // Fall back to the join time, because a node that failed to start its role has joined but never
  // connected.
  const lastHeardMs = link?.lastHeardMs ?? joinedAtMs;
  return (
    (link !== undefined && context.sessions.wasSent(link, own)) || nowMs - lastHeardMs > CUT_OFF_MS
  );
}
