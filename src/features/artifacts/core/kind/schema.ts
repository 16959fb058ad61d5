/** An Artifact: a file or a folder that services and tasks find on their node. */
import * as z from 'zod/mini';
import { labelsSchema } from '../../../../core/model/labels.ts';
import { metadataSchema, sharedWithSchema } from '../../../../core/model/names.ts';
import { blobReferenceSchema } from '../../../../core/model/spec/artifact.ts';
import { API_VERSION } from '../../../../core/model/spec/service.ts';

const artifactSpecSchema = z.extend(blobReferenceSchema, {
  /** Other namespaces whose services and tasks may use the artifact. */
  sharedWith: z.optional(sharedWithSchema),
});
export type ArtifactSpec = z.output<typeof artifactSpecSchema>;

export const artifactSchema = z.strictObject({
  apiVersion: z.literal(API_VERSION),
  kind: z.literal('Artifact'),
  metadata: metadataSchema,
  spec: artifactSpecSchema,
});

export const artifactViewSchema = z.strictObject({
  name: z.string(),
  labels: labelsSchema,
  createdAtMs: z.number(),
  updatedAtMs: z.number(),
  /** The services that use the artifact, and the tasks, as `task/NAME`. */
  usedBy: z.array(z.string()),
  spec: artifactSpecSchema,
});
export type ArtifactView = z.output<typeof artifactViewSchema>;
