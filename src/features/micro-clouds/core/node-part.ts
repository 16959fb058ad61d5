/** The role of a pool node, according to the last formation that it received. */
import { isEqual } from '../../../core/base/equal.ts';
import {
  type Formation,
  type FormationMember,
  type MeetingPoint,
  memberNamed,
} from './formation.ts';

export type NodePart =
  /** The node waits in its home's pool. */
  | { readonly kind: 'free' }
  /** The node starts its cluster's orchestrator. */
  | { readonly kind: 'founder'; readonly formation: Formation; readonly member: FormationMember }
  /** The node joins its cluster as a voter or a worker. */
  | {
      readonly kind: 'voter' | 'worker';
      readonly formation: Formation;
      readonly member: FormationMember;
      readonly meetingPoint: MeetingPoint;
    };

export type ClusterPart = Exclude<NodePart, { kind: 'free' }>;

/**
 * Returns the role that the formation gives to `node`, which is the node's name at home. Members
 * other than the founder stay free until the founder has reported an address.
 */
export function partOf(formation: Formation | null, node: string): NodePart {
  const member = formation && memberNamed(formation, node);
  if (!member) return { kind: 'free' };
  if (formation.founder === node) return { kind: 'founder', formation, member };
  const { meetingPoint } = formation;
  if (meetingPoint === undefined) return { kind: 'free' };
  return { kind: member.isVoter ? 'voter' : 'worker', formation, member, meetingPoint };
}

/** Whether both roles are the same member of the same cluster, or both are free. */
export function isSameMember(one: NodePart, other: NodePart): boolean {
  if (one.kind === 'free' || other.kind === 'free') return one.kind === other.kind;
  return (
    one.formation.firstNumber === other.formation.firstNumber &&
    one.member.name === other.member.name
  );
}

/**
 * Whether a node can switch from `present` to `next` without a restart. An orchestrator remains an
 * orchestrator for the lifetime of its cluster.
 */
export function isSamePart(present: NodePart, next: NodePart): boolean {
  if (!isSameMember(present, next)) return false;
  if (present.kind === 'free' || next.kind === 'free') return true;
  return (
    isEqual(present.member.labels, next.member.labels) &&
    (present.kind !== 'worker' || next.kind === 'worker')
  );
}
