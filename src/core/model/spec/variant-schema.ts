/**
 * The schema of `variants` (ADR 0035). A variant has the fields of its runtime, which this schema
 * does not repeat: together with the shared fields, it has to pass the schema of a plain spec.
 */
import * as z from 'zod/mini';
import { maxItems } from '../../base/length-checks.ts';
import { limits } from '../../base/limits/limits.ts';
import { validate } from '../validation.ts';

const variantSchema = z.looseObject({
  runtime: z.string(),
  /** The architecture as `uname` or Docker names it. If omitted, any architecture matches. */
  architecture: z.optional(
    z.string().check(z.regex(/^[\w/-]{1,32}$/, 'expected an architecture such as amd64 or arm64')),
  ),
});
export type Variant = z.output<typeof variantSchema>;

/** Returns the name of a variant, such as `vm` or `container/arm64`. */
export function nameOfVariant({ architecture, runtime }: Variant): string {
  return architecture === undefined ? runtime : `${runtime}/${architecture}`;
}
export const variantNameSchema = z.string().check(z.regex(/^[\w/-]{1,64}$/));

export const variantsSchema = z
  .array(variantSchema)
  .check(z.minLength(1), maxItems(limits.variants), (context) => {
    for (const [at, { architecture, runtime }] of context.value.entries()) {
      const covers = (other: Variant) =>
        other.runtime === runtime && [undefined, architecture].includes(other.architecture);
      const first = context.value.findIndex(covers);
      const message = `is never selected, because variants[${first}] matches first`;
      if (first < at) context.issues.push({ code: 'custom', input: runtime, path: [at], message });
    }
  });

interface SharedFields {
  readonly variants: readonly Variant[];
  readonly artifacts: readonly unknown[];
  readonly ports: readonly { readonly hostAddress?: string | undefined }[];
}

/**
 * Merges a variant with the shared fields, without parsing the result. The variant's artifacts come
 * first, so that errors show their original index.
 */
export function mergeVariant(
  { variants: _, ...shared }: SharedFields,
  { architecture: __, artifacts = [], ...own }: Variant,
): object {
  const all = Array.isArray(artifacts) ? [...artifacts, ...shared.artifacts] : artifacts;
  // A program on the node's network chooses its address itself.
  const hasOwnNetwork = own.runtime === 'container' && !own.hostNetwork;
  const ports = hasOwnNetwork ? shared.ports : shared.ports.map(({ hostAddress, ...port }) => port);
  return { ...shared, ports, ...own, artifacts: all };
}

/**
 * Returns a check that merges each variant with the shared fields and validates it against
 * `plainSchema`. `sharedFields` are the fields that a variant may not set itself.
 */
export function checkVariants(plainSchema: z.core.$ZodType, sharedFields: readonly string[]) {
  return ({ issues, value: spec }: z.core.ParsePayload<SharedFields>): void => {
    const refuse = (path: readonly (string | number)[], message: string) =>
      issues.push({ code: 'custom', input: spec, path: [...path], message });
    if (issues.length > 0) return;
    for (const [at, variant] of spec.variants.entries()) {
      for (const field of sharedFields)
        if (field in variant && field !== 'artifacts')
          refuse(['variants', at, field], 'must be the same for all variants; move it up to spec');
      const plain = validate(plainSchema, mergeVariant(spec, variant));
      for (const { message, path } of plain.ok ? [] : plain.error) {
        const [field = '', index = 0] = path;
        const ownArtifacts = Array.isArray(variant.artifacts) ? variant.artifacts.length : 0;
        const isShared = sharedFields.includes(String(field)) && !(field in variant);
        const isSharedArtifact =
          field === 'artifacts' && ownArtifacts > 0 && +index >= ownArtifacts;
        const own = path.length === 1 ? withoutFields(message, sharedFields) : message;
        if (!isShared && !isSharedArtifact) refuse(['variants', at, ...path], own);
        else refuse(isShared ? path : [field], `${message} (for variants[${at}])`);
      }
    }
  };
}

/**
 * Removes the shared fields from the list of valid fields in a variant's error message, because a
 * variant may not set them.
 */
function withoutFields(message: string, sharedFields: readonly string[]): string {
  return message.replace(/(?<=valid fields: ).*/, (list) =>
    list
      .split(', ')
      .filter((field) => field === 'artifacts' || !sharedFields.includes(field))
      .join(', '),
  );
}

/**
 * Returns a check for specs without a runtime. If they have no variants either, it reports only the
 * missing runtime, which is what the author most likely forgot.
 */
export function checkHasVariants(message: string) {
  return z.superRefine<{ readonly variants?: unknown }>(
    (spec, { issues }) => {
      if (spec.variants !== undefined) return;
      issues.splice(0, issues.length, { code: 'custom', input: spec, path: ['runtime'], message });
    },
    { when: () => true },
  );
}
