/**
 * With leadership on demand: a replica's report on the children that are connected to it. The
 * replica sends it with its vote, and after changes while another replica leads (Messina, section
 * 4.1, step 2: "the state of the nodes in the network is asked").
 */

import * as z from 'zod/mini';
import { FEATURE_FIELDS } from '../../../features/messages.ts';
import { boundedString, maxItems } from '../../base/length-checks.ts';
import { limits } from '../../base/limits/limits.ts';
import { tolerant } from '../compatibility.ts';
import { protocolVersionSchema } from '../protocol-version.ts';
import { nameSchema } from '../spec/service.ts';
import { instanceReportSchema } from './messages.ts';
import { contentsReportSchema } from './node-contents.ts';
import { nodeUseSchema } from './node-use.ts';
import { childReadingsSchema } from './readings.ts';
import { summarySchema } from './summary.ts';
import { volumeReportsSchema } from './volume-ids.ts';

const childReportSchema = z.strictObject({
  name: nameSchema,
  session: boundedString(64).check(z.minLength(1)),
  software: boundedString(limits.softwareLength),
  protocol: protocolVersionSchema,
  /** The version of the desired state that the child has applied. */
  version: z.int().check(z.minimum(0)),
  summary: summarySchema,
  instances: z.array(instanceReportSchema).check(maxItems(limits.instances)),
  /** For each ready instance, how long it has been ready, as the replica observed it. */
  runningForMs: z.record(z.string(), z.number().check(z.minimum(0))),
  heardAgoMs: z.number().check(z.minimum(0)),
  /** The configs and secrets that the child has as files, as in `Hello`. */
  contents: z.optional(z.array(contentsReportSchema)),
  volumes: z.optional(volumeReportsSchema),
  isRecovering: z.optional(z.literal(true)),
  /** The last reading, if the child is a node. */
  use: z.optional(nodeUseSchema),
  readings: z.optional(childReadingsSchema),
  ...FEATURE_FIELDS.observed,
  /** Data added by features, keyed by feature name. Each feature validates its own entry. */
  features: z.optional(z.record(z.string(), z.unknown())),
});

export const peerReportSchema = tolerant(
  z.strictObject({
    /** The mean measured load of the nodes below this replica's children, 0 to 1. */
    load: z.number().check(z.minimum(0)),
    children: z.array(childReportSchema).check(maxItems(limits.children)),
    /** The children that are connected too, but whose reports did not fit. */
    omitted: z.optional(z.array(nameSchema).check(maxItems(limits.children))),
    ...FEATURE_FIELDS.peerReport,
  }),
);
export type PeerReport = z.output<typeof peerReportSchema>;
