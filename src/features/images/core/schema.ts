/** The bodies of the routes for images. */
import * as z from 'zod/mini';
import { maxItems } from '../../../core/base/length-checks.ts';
import { DEFAULT_NAMESPACE } from '../../../core/base/namespaces.ts';
import { namespaceNameSchema } from '../../../core/model/names.ts';
import { blobReferenceSchema, fileBlobSchema } from '../../../core/model/spec/artifact.ts';
import { imageDigestSchema, imageSchema } from '../../../core/model/spec/container.ts';
import { nameSchema } from '../../../core/model/spec/service.ts';
import { imageLimits } from './limits.ts';

export const architectureSchema = z
  .string()
  .check(z.regex(/^\w{1,32}$/, 'expected an architecture such as amd64 or arm64'));
const namespace = z._default(namespaceNameSchema, DEFAULT_NAMESPACE);

/** One image for one architecture. */
export const imageKeySchema = z.strictObject({
  namespace,
  digest: imageDigestSchema,
  architecture: architectureSchema,
});
export type ImageKey = z.output<typeof imageKeySchema>;

/** The failures that a child can tell apart. Any other is sent as `image_unavailable`. */
export const DOWNLOAD_ERRORS = [
  'image_invalid',
  'image_not_found',
  'image_refused',
  'image_unavailable',
  'node_unsuitable',
  'quota_exceeded',
] as const;

/** A failure is part of the body, because a child treats an error as a reason to try elsewhere. */
export const downloadStatusSchema = z.discriminatedUnion('state', [
  z.strictObject({ state: z.literal('stored'), contents: blobReferenceSchema }),
  z.strictObject({ state: z.literal('downloading'), progress: z.string() }),
  z.strictObject({ state: z.literal('failed'), code: z.enum(DOWNLOAD_ERRORS), what: z.string() }),
]);
export type DownloadStatus = z.output<typeof downloadStatusSchema>;

export const imageNameSchema = z.strictObject({ namespace, name: imageSchema });

export const imagePullSchema = z.extend(imageNameSchema, {
  /** The Secret with the login for the registry. */
  login: z.optional(nameSchema),
  /** Keeps the digest of a tag that the namespace already has. */
  ifMissing: z._default(z.boolean(), false),
});
export type ImagePull = z.output<typeof imagePullSchema>;

export const pulledImageSchema = z.strictObject({
  digest: imageDigestSchema,
  /** The architectures of the known nodes that can run the image. */
  architectures: z.array(z.string()),
});

const contentsSchema = z.strictObject({
  config: fileBlobSchema,
  layers: z.array(fileBlobSchema).check(maxItems(imageLimits.imageLayers)),
});
export const imagePushSchema = z.extend(imageNameSchema, {
  /** One entry for each architecture. */
  platforms: z
    .array(contentsSchema)
    .check(z.minLength(1), maxItems(imageLimits.imageArchitectures)),
});
export type ImagePush = z.output<typeof imagePushSchema>;

export const missingFilesSchema = z.strictObject({ missing: z.array(z.string()) });

export const imageViewSchema = z.strictObject({
  namespace: z.string(),
  /** The name under which the image was last pushed or resolved. */
  name: z.string(),
  digest: z.string(),
  /** The names that currently resolve to this digest. */
  tags: z.array(z.string()),
  origin: z.enum(['registry', 'pushed', 'parent']),
  isSigned: z.boolean(),
  /** The architectures that this orchestrator has stored, with their uncompressed sizes. */
  stored: z.array(z.strictObject({ architecture: z.string(), bytes: z.number() })),
  /** The services and tasks with a stored version that names the image. */
  usedBy: z.array(z.string()),
  /** The sites and nodes with instances of the image, and the state of those instances. */
  places: z.array(z.strictObject({ name: z.string(), state: z.string(), reason: z.string() })),
});
export type ImageView = z.output<typeof imageViewSchema>;
