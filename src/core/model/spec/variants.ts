/** Turns a spec with variants into plain specs, one for each variant (ADR 0035). */
import { tolerant } from '../compatibility.ts';
import type { PlainSpec, ServiceSpec, SpecWithVariants } from './service.ts';
import { storedPlainSpecSchema } from './stored-spec.ts';
import { mergeVariant, nameOfVariant, type Variant } from './variant-schema.ts';

/**
 * Builds the plain spec of one variant. It lists only that variant's blobs, so that a node fetches
 * no others.
 */
export function plainSpecOf(spec: SpecWithVariants, variant: Variant): PlainSpec {
  const name = nameOfVariant(variant);
  const blobs = spec.blobs?.filter((blob) => blob.variant === name);
  return tolerant(storedPlainSpecSchema).parse({
    ...mergeVariant(spec, variant),
    blobs: blobs?.length ? blobs : undefined,
    variant: name,
  });
}

const known = new WeakMap<SpecWithVariants, readonly PlainSpec[]>();

/** One plain spec for each variant, in order. A spec without variants yields only itself. */
export function plainSpecsOf(spec: ServiceSpec): readonly PlainSpec[] {
  if (spec.runtime !== undefined) return [spec];
  const plain = known.get(spec) ?? spec.variants.map((variant) => plainSpecOf(spec, variant));
  known.set(spec, plain);
  return plain;
}
