/**
 * Formations: what a cluster consists of if it was formed from free nodes (ADR 0025). The home of
 * the nodes sends the same message to the nodes and to the cluster, and the cluster passes it on to
 * its nodes. Each change has a higher number, and a node obeys the highest number that it has seen.
 */
import * as z from 'zod/mini';
import { boundedString, maxItems } from '../../../core/base/length-checks.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { SERVER_ADDRESS_FORM } from '../../../core/base/urls.ts';
import { tolerant } from '../../../core/model/compatibility.ts';
import { labelsSchema } from '../../../core/model/labels.ts';
import { nameSchema } from '../../../core/model/spec/service.ts';
import { LEADERSHIP_MODES } from '../../../core/model/views/replicas.ts';

const sha256 = z.string().check(z.regex(/^[0-9a-f]{64}$/));
const number = z.int().check(z.minimum(1));

const memberSchema = z.strictObject({
  /** The name of the node at home. */
  node: nameSchema,
  /** Its name in the cluster. */
  name: nameSchema,
  /** Its labels in the cluster. */
  labels: labelsSchema,
  /** The cluster admits the node with this key. */
  publicKeyFingerprint: sha256,
  /** Whether it is a voting replica of the cluster's orchestrator. */
  isVoter: z.boolean(),
});
export type FormationMember = z.output<typeof memberSchema>;

const urlSchema = boundedString(limits.addressLength).check(z.regex(SERVER_ADDRESS_FORM));

/** Where members join the cluster. */
const meetingPointSchema = z.strictObject({
  url: urlSchema,
  /** sha256 of the certificate of the cluster's authority. */
  caFingerprint: sha256,
});
export type MeetingPoint = z.output<typeof meetingPointSchema>;

export const formationSchema = z.strictObject({
  number,
  /** The name of the cluster at the home of its nodes. */
  cluster: nameSchema,
  /** The number with which this cluster began. A later cluster may have the same name. */
  firstNumber: number,
  /**
   * The node, by its name at home, that starts the orchestrator of the cluster. Missing once the
   * cluster has been complete.
   */
  founder: z.optional(nameSchema),
  /** Missing until the founder has reported it. */
  meetingPoint: z.optional(meetingPointSchema),
  leadership: z.enum(LEADERSHIP_MODES),
  /** How long the cluster remembers the use of its nodes. */
  retention: z.optional(z.int().check(z.minimum(0), z.maximum(limits.retentionMs))),
  /** Empty: the cluster ends, and its nodes go home. */
  members: z.array(memberSchema).check(maxItems(limits.formationMembers)),
});
export type Formation = z.output<typeof formationSchema>;

/** What a formed cluster reports to the home of its nodes. */
export const formationReportSchema = z.strictObject({
  number,
  /** The members, by their names at home, that are not connected or not in their part yet. */
  missing: z.array(nameSchema).check(maxItems(limits.formationMembers)),
  /** The members, by their names at home, that hold a volume. Missing: none. */
  holders: z.optional(z.array(nameSchema).check(maxItems(limits.formationMembers))),
  /** Where further members can join now. Missing if the cluster does not know. */
  url: z.optional(urlSchema),
  /** Services that the cluster's own users have declared there. */
  ownServices: z.int().check(z.minimum(0)),
});
export type FormationReport = z.output<typeof formationReportSchema>;

/**
 * The requests of a node at its home, over HTTPS with its certificate:
 *
 *   GET  /v1/formation          the formation to which the node belongs now
 *   POST /v1/formation/found    the founder reports its cluster, and gets a certificate for it
 *   POST /v1/formation/problem  the node cannot do its part
 */
export const formationAnswerSchema = tolerant(
  z.strictObject({ formation: z.nullable(formationSchema) }),
);

export const foundRequestSchema = z.object({
  /** The number with which the cluster began. */
  number,
  ...meetingPointSchema.shape,
  csrPem: boundedString(limits.pemBytes),
});
export type FoundRequest = z.output<typeof foundRequestSchema>;

export const formationProblemSchema = z.object({
  number,
  reason: boundedString(limits.reasonLength),
});

export type FormationProblem = z.output<typeof formationProblemSchema>;

/** Whether `next` says more than `known`: a higher number, or where to join. */
export function isNewer(next: Formation, known: Formation | null): boolean {
  if (known === null || next.number > known.number) return true;
  return (
    next.number === known.number &&
    known.meetingPoint === undefined &&
    next.meetingPoint !== undefined
  );
}

export function memberNamed(formation: Formation, node: string): FormationMember | undefined {
  return formation.members.find((member) => member.node === node);
}
