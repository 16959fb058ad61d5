/** The documents of the OCI Image Specification 1.1, which also cover Docker's schema 2. */
import * as z from 'zod/mini';
import { maxItems } from '../../../core/base/length-checks.ts';
import { parseJson } from '../../../core/base/parse-json.ts';
import { canonicalArchitecture } from '../../../core/capacity/architecture.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { blobBytesSchema } from '../../../core/model/spec/artifact.ts';
import { imageDigestSchema } from '../../../core/model/spec/container.ts';
import { validate } from '../../../core/model/validation.ts';
import { imageLimits } from './limits.ts';
import { architectureSchema } from './schema.ts';

const descriptorSchema = z.object({
  mediaType: z.optional(z.string()),
  digest: imageDigestSchema,
  size: blobBytesSchema,
  annotations: z.optional(z.record(z.string(), z.string())),
  platform: z.optional(
    z.object({ architecture: z.string(), os: z.string(), variant: z.optional(z.string()) }),
  ),
});
export type OciDescriptor = z.output<typeof descriptorSchema>;

export const ociIndexSchema = z.object({ manifests: z.array(descriptorSchema) });
export const ociManifestSchema = z.object({
  config: descriptorSchema,
  layers: z.array(descriptorSchema).check(maxItems(imageLimits.imageLayers)),
});
export const indexOrManifestSchema = z.union(
  [ociIndexSchema, ociManifestSchema],
  'expected an OCI or Docker schema 2 manifest',
);
export const ociConfigSchema = z.object({
  architecture: z.pipe(architectureSchema, z.transform(canonicalArchitecture)),
  os: z.literal('linux'),
  rootfs: z.object({
    diff_ids: z.array(imageDigestSchema).check(z.minLength(1), maxItems(imageLimits.imageLayers)),
  }),
});

/** Throws `image_invalid`. `what` names the document in the error. */
export function parseDocument<Schema extends z.core.$ZodType>(
  schema: Schema,
  text: string,
  what: string,
): z.output<Schema> {
  const result = validate(schema, parseJson(text));
  if (result.ok) return result.value;
  const [{ field = '', message = '' } = {}] = result.error;
  throw new CodedError('image_invalid', [what, field, message].filter(Boolean).join(': '));
}

/** The variants that run on the most machines, the best first. */
const VARIANTS = ['', 'v1', 'v7', 'v8', 'v6', 'v5', 'v2', 'v3', 'v4', 'v9'];

/** Returns one manifest for each architecture of Linux in an index. */
export function listPlatforms(manifests: readonly OciDescriptor[]) {
  const found = new Map<string, string>();
  for (const variant of VARIANTS)
    for (const { digest, platform } of manifests) {
      if (platform?.os !== 'linux' || (platform.variant ?? '') !== variant) continue;
      const architecture = canonicalArchitecture(platform.architecture);
      if (!found.has(architecture) && architectureSchema.safeParse(architecture).success)
        found.set(architecture, digest);
    }
  return [...found]
    .slice(0, imageLimits.imageArchitectures)
    .map(([architecture, manifest]) => ({ architecture, manifest }));
}
