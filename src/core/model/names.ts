/** Schemas of names that have a namespace (ADR 0017). */
import * as z from 'zod/mini';
import { NAME_HINT } from '../base/ids.ts';
import { maxItems } from '../base/length-checks.ts';
import { limits } from '../base/limits/limits.ts';
import {
  FULL_NAME_PATTERN,
  fullName,
  NAMESPACE_HINT,
  NAMESPACE_PATTERN,
} from '../base/namespaces.ts';
import { labelsSchema } from './labels.ts';

export const namespaceNameSchema = z
  .string()
  .check(z.regex(NAMESPACE_PATTERN, `expected ${NAMESPACE_HINT}`));

/**
 * A resource name with an optional namespace, such as `db` or `db.shop`. A spec field with this
 * schema must be listed in kinds/references.ts.
 */
export const fullNameSchema = z.string().check(z.regex(FULL_NAME_PATTERN, `expected ${NAME_HINT}`));
z.globalRegistry.add(fullNameSchema, { description: `NAME or NAME.NAMESPACE: ${NAME_HINT}` });

/** The other namespaces that may use a service, an artifact or an object, or `SITES`. */
export const sharedWithSchema = z.array(namespaceNameSchema).check(maxItems(limits.sharedWith));

/** The metadata of a namespaced resource. */
export const metadataSchema = z
  .strictObject({
    name: fullNameSchema,
    namespace: z.optional(namespaceNameSchema),
    labels: z._default(labelsSchema, {}),
  })
  .check(
    z.refine(
      ({ name, namespace }) =>
        namespace === undefined || [undefined, namespace].includes(name.split('.')[1]),
      { path: ['namespace'], error: 'does not match the namespace at the end of the name' },
    ),
  );

/**
 * Returns the full name from a manifest's metadata. `fallback` is the namespace to use if the
 * manifest specifies none.
 */
export function fullNameOf(
  { name, namespace }: { readonly name: string; readonly namespace?: string | undefined },
  fallback: string,
): string {
  return fullName(name, namespace ?? fallback);
}
