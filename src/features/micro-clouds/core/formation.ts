/**
 * A formation describes a cluster that was formed from free nodes (ADR 0048). The nodes' home sends
 * the same message to the nodes and to the cluster, which forwards it to its own nodes. Every
 * change increases the formation's number, and a node follows the highest number that it has seen.
 */

import * as z from 'zod/mini';
import { boundedString, maxItems } from '../../../core/base/length-checks.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { SERVER_ADDRESS_FORM } from '../../../core/base/urls.ts';
import { tolerant } from '../../../core/model/compatibility.ts';
import { labelsSchema } from '../../../core/model/labels.ts';
import { namespaceNameSchema } from '../../../core/model/names.ts';
import { nameSchema } from '../../../core/model/spec/service.ts';
import { LEADERSHIP_MODES } from '../../../core/model/views/replicas.ts';
import { formationLimits } from './limits.ts';

const sha256 = z.string().check(z.regex(/^[0-9a-f]{64}$/));
const number = z.int().check(z.minimum(1));

const memberSchema = z.strictObject({
  /** The node's name at its home. */
  node: nameSchema,
  /** The node's name in the cluster. */
  name: nameSchema,
  /** The node's labels in the cluster. */
  labels: labelsSchema,
  /** The fingerprint of the public key with which the cluster admits the node. */
  publicKeyFingerprint: sha256,
  /** Whether the node is a voting replica of the cluster's orchestrator. */
  isVoter: z.boolean(),
});
export type FormationMember = z.output<typeof memberSchema>;

const urlSchema = boundedString(limits.addressLength).check(z.regex(SERVER_ADDRESS_FORM));

/** Where members join the cluster. */
const meetingPointSchema = z.strictObject({
  url: urlSchema,
  /** SHA-256 of the cluster's CA certificate. */
  caFingerprint: sha256,
});
export type MeetingPoint = z.output<typeof meetingPointSchema>;

export const formationSchema = z.strictObject({
  number,
  /** The name of the cluster at the home of its nodes. */
  cluster: nameSchema,
  /**
   * The cluster's first formation number, which distinguishes it from a later cluster of the same
   * name.
   */
  firstNumber: number,
  /**
   * The node that starts the cluster's orchestrator, by its name at home. Omitted once the cluster
   * has fully formed.
   */
  founder: z.optional(nameSchema),
  /** Where members join the cluster. Absent until the founder has reported it. */
  meetingPoint: z.optional(meetingPointSchema),
  leadership: z.enum(LEADERSHIP_MODES),
  /** How long the cluster keeps the resource usage history of its nodes. */
  retention: z.optional(z.int().check(z.minimum(0), z.maximum(limits.retentionMs))),
  /** The only namespace whose work the cluster runs (ADR 0035). */
  dedicatedTo: z.optional(namespaceNameSchema),
  /**
   * The members that must not get new data, by their names at home, because the home may release
   * them (topology/closed-before-release). `all` applies while the cluster forms or ends.
   */
  closed: z.optional(
    z.union([
      z.literal('all'),
      z.array(nameSchema).check(maxItems(formationLimits.formationMembers)),
    ]),
  ),
  /**
   * The cluster's nodes. Empty if the cluster is being dissolved and its nodes are returning home.
   */
  members: z.array(memberSchema).check(maxItems(formationLimits.formationMembers)),
});
export type Formation = z.output<typeof formationSchema>;

/** What a formed cluster reports to the home of its nodes. */
export const formationReportSchema = z.strictObject({
  number,
  /**
   * The members that are not connected or have not assumed their role yet, by their names at home.
   */
  missing: z.array(nameSchema).check(maxItems(formationLimits.formationMembers)),
  /** The members that hold a volume, by their names at home. Omitted if there are none. */
  holders: z.optional(z.array(nameSchema).check(maxItems(formationLimits.formationMembers))),
  /**
   * The closed members with a container that has yet to start, and whose image may have a `VOLUME`.
   * Omitted if there are none.
   */
  starting: z.optional(z.array(nameSchema).check(maxItems(formationLimits.formationMembers))),
  /** Where further members can join now. Missing if the cluster does not know. */
  url: z.optional(urlSchema),
  /** The number of services that the cluster's own users have declared in it. */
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
export const formationResponseSchema = tolerant(
  z.strictObject({ formation: z.nullable(formationSchema) }),
);

export const foundRequestSchema = z.object({
  /** The cluster's first formation number. */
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

/** Whether `next` supersedes `known`, because it has a higher number or adds the join address. */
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
