/** The parameters and bodies of the routes for blobs and objects. */
import * as z from 'zod/mini';
import { instanceParamsSchema, integerText } from '../../../api/schemas.ts';
import { boundedString, maxItems } from '../../../core/base/length-checks.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import {
  keyPatternSchema,
  objectKeySchema,
  objectValueSchema,
} from '../../../core/model/object.ts';
import {
  blobReferenceSchema,
  HASH_PATTERN,
  hashSchema,
} from '../../../core/model/spec/artifact.ts';
import { artifactLimits } from '../core/limits.ts';

export const blobParamsSchema = z.strictObject({ sha256: hashSchema });
export const blobQuerySchema = z.strictObject({
  bytes: integerText(limits.blobBytes),
  from: integerText(limits.blobBytes),
});
/** With `bases`, a list of hashes that may be empty, the response is a delta (`DeltaRequest`). */
export const childBlobQuerySchema = z.extend(blobQuerySchema, {
  bases: z.optional(
    boundedString(65 * artifactLimits.deltaBases).check(
      z.refine(
        (text) => text === '' || text.split(',').every((hash) => HASH_PATTERN.test(hash)),
        'expected SHA-256 hashes, separated by commas',
      ),
    ),
  ),
  patch: z.optional(boundedString(64)),
  patchFrom: z.optional(integerText(limits.blobBytes)),
  verify: z.optional(z.literal('true')),
});
export const pieceQuerySchema = z.extend(blobQuerySchema, {
  /** How the body is compressed. Sizes and positions refer to the uncompressed file. */
  encoding: z.optional(z.literal('gzip')),
});
/** The blobs that a voter is asked to copy in one request. */
export const blobsBodySchema = z.strictObject({
  blobs: z.array(blobReferenceSchema).check(maxItems(artifactLimits.objectsPerRequest)),
});
export const blobProgressSchema = z.strictObject({ received: z.int() });

export const objectsQuerySchema = z.strictObject({
  pattern: z._default(keyPatternSchema, '*'),
  after: z.optional(objectKeySchema),
});
export const deleteObjectsQuerySchema = z.strictObject({ pattern: keyPatternSchema });
export const objectParamsSchema = z.strictObject({ key: objectKeySchema });
/** A child sets `expires` to say that it enforces the time to live of its copies. */
export const childObjectQuerySchema = z.object({ expires: z.optional(z.literal('true')) });
export const instanceObjectParamsSchema = z.strictObject({
  ...instanceParamsSchema.shape,
  ...objectParamsSchema.shape,
});
export const instanceObjectBodySchema = z.omit(objectValueSchema, { key: true, sharedWith: true });
export const setObjectsBodySchema = z.strictObject({
  objects: z
    .array(objectValueSchema)
    .check(z.minLength(1), maxItems(artifactLimits.objectsPerRequest)),
});
