/** An Artifact: a file or a folder that services and tasks find on their node. */
import * as z from 'zod/mini';
import { blobReferenceSchema } from '../../model/artifact.ts';
import { labelsSchema } from '../../model/labels.ts';
import { metadataSchema, sharedWithSchema } from '../../model/names.ts';
import { API_VERSION } from '../../model/service.ts';

const artifactSpecSchema = z.extend(blobReferenceSchema, {
  /** Other namespaces whose services and tasks may use it. */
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
  /** Services that use it. */
  usedBy: z.array(z.string()),
  spec: artifactSpecSchema,
});
export type ArtifactView = z.output<typeof artifactViewSchema>;
