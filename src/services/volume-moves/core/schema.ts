/** What users see of a move, and the steps that its coordinator sends to nodes. */

import * as z from 'zod/mini';
import { boundedString, maxItems } from '../../../core/base/length-checks.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { extensible } from '../../../core/model/compatibility.ts';
import { dataReleaseSchema } from '../../../core/model/messages/data-releases.ts';
import { pathSchema } from '../../../core/model/spec/paths.ts';
import { VOLUME_PATTERN } from '../../../core/model/spec/volume.ts';
import { moveLimits } from './limits.ts';

const moveViewSchema = z.strictObject({
  id: z.string(),
  phase: z.enum(['queued', 'preparing', 'copying', 'switching', 'starting', 'moved', 'failed']),
  /** The instances on the source. */
  instances: z.array(z.string()),
  /** Nodes or sites. `to` is null until a target has been chosen. */
  from: z.string(),
  to: z.nullable(z.string()),
  volumes: z.array(z.string()),
  hostFolders: z.array(z.string()),
  /** Why the move has failed, or what needs attention although the data has moved. */
  problem: z.optional(z.string()),
  /** What a running move is waiting for. */
  waitsFor: z.optional(z.string()),
  /** The bytes that the current coordinator has passed to the target. */
  sentBytes: z.optional(z.number()),
  /** The nodes that have yet to delete or unlock their copy. */
  pendingNodes: z.array(z.string()),
});
export type VolumeMoveView = z.output<typeof moveViewSchema>;
export const moveListSchema = z.strictObject({ items: z.array(moveViewSchema) });

const listOf = <Item extends z.core.$ZodType>(item: Item) =>
  z.array(item).check(maxItems(moveLimits.names));

export const movedDataSchema = z.object({
  id: boundedString(16).check(z.regex(/^[0-9a-f]{16}$/)),
  /** The moving services, named as `volumeOwner` returns them. */
  owners: listOf(boundedString(200)),
  volumes: listOf(boundedString(200).check(z.regex(VOLUME_PATTERN))),
  hostFolders: listOf(pathSchema('file')),
});
export type MovedData = z.output<typeof movedDataSchema>;

/** What the data records about its migrations. `application` has no level, which may differ. */
const releasesSchema = z.optional(
  z
    .array(z.object({ application: boundedString(200), record: extensible(dataReleaseSchema) }))
    .check(maxItems(limits.dataReleases)),
);

export const moveOrderSchema = z.object({
  data: movedDataSchema,
  /** The path from the receiver to the node. Empty at the node itself. */
  node: boundedString(limits.nodePathLength),
  step: z.enum([
    'list', // source: writes a listing of its files to the stream
    'compare', // target: reads the listing, and marks the files that have changed
    'send', // source: rsync
    'receive', // target: rsync
    'wait', // responds with the outcome of the last of those four
    'stop', // source: stops the services for as long as heartbeats arrive on the stream
    'install', // target: turns the draft into volumes, and marks them
    'lock', // source: marks its copy, which keeps the services stopped across restarts
    'end', // refuses all of the above from now on
    'keep', // removes the mark
    'discard', // deletes a marked copy
    'unlock', // source: removes the locks of these services, whichever move they belong to
  ]),
  isLastPass: z.optional(z.boolean()),
  isCompressed: z.optional(z.boolean()),
  /** For `install`: those of the response to `stop`. */
  releases: releasesSchema,
});
export type MoveOrder = z.output<typeof moveOrderSchema>;

/** The steps whose streams are joined. Each of the others has a `StepResponse`. */
export type CopyStep = 'list' | 'compare' | 'send' | 'receive';
export type ControlStep = Exclude<MoveOrder['step'], CopyStep>;
export type CopyOrder = MoveOrder & { readonly step: CopyStep };

export const stepResponseSchema = z.object({
  error: z.optional(z.object({ message: z.string(), isTransient: z.boolean() })),
  /** Whether the node has a marked copy after the step. */
  isMarked: z.optional(z.boolean()),
  releases: releasesSchema,
});
export type StepResponse = z.output<typeof stepResponseSchema>;
