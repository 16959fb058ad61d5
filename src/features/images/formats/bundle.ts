/** A bundle is a gzipped tar: `bundle.json`, followed by one entry `blobs/HASH` for each file. */
import * as z from 'zod/mini';
import { imagePushSchema } from '../core/schema.ts';

export const BUNDLE_INDEX = 'bundle.json';
export const BUNDLE_BLOBS = 'blobs/';

export const bundleIndexSchema = z.object({
  format: z.literal(1),
  images: z.array(imagePushSchema),
  /** Manifests, as `apply` sends them. */
  resources: z.array(z.looseObject({ kind: z.string() })),
});
