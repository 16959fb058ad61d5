/** What a node of the pool has to be, according to the formation that it was last sent. */
import { isEqual } from '../../../core/base/equal.ts';
import {
  type Formation,
  type FormationMember,
  type MeetingPoint,
  memberNamed,
} from './formation.ts';

export type NodePart =
  /** It waits in the pool of its home. */
  | { readonly kind: 'free' }
  /** It starts the orchestrator of its cluster. */
  | { readonly kind: 'founder'; readonly formation: Formation; readonly member: FormationMember }
  /** It joins its cluster, as a voter or as a worker. */
  | {
      readonly kind: 'voter' | 'worker';
      readonly formation: Formation;
      readonly member: FormationMember;
      readonly meetingPoint: MeetingPoint;
    };

export type ClusterPart = Exclude<NodePart, { kind: 'free' }>;

/** `node`: its name at home. While the founder has reported no address, the others stay free. */
export function partOf(formation: Formation | null, node: string): NodePart {
  const member = formation && memberNamed(formation, node);
  if (!member) return { kind: 'free' };
  if (formation.founder === node) return { kind: 'founder', formation, member };
  const { meetingPoint } = formation;
  if (meetingPoint === undefined) return { kind: 'free' };
  return { kind: member.isVoter ? 'voter' : 'worker', formation, member, meetingPoint };
}

/** Whether the node keeps its name and its identity in a cluster, or stays free. */
export function isSameMember(one: NodePart, other: NodePart): boolean {
  if (one.kind === 'free' || other.kind === 'free') return one.kind === other.kind;
  return (
    one.formation.firstNumber === other.formation.firstNumber &&
    one.member.name === other.member.name
  );
}

/**
 * Whether a node that does `present` can go on with `next` without a restart. An orchestrator stays
 * one while its cluster lasts.
 */
export function isSamePart(present: NodePart, next: NodePart): boolean {
  if (!isSameMember(present, next)) return false;
  if (present.kind === 'free' || next.kind === 'free') return true;
  return (
    isEqual(present.member.labels, next.member.labels) &&
    (present.kind !== 'worker' || next.kind === 'worker')
  );
}
