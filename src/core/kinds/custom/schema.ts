/** A Kind, which registers a custom kind, and the resources of such a kind. */
import * as z from 'zod/mini';
import { KIND_NAME_PATTERN } from '../../base/ids.ts';
import { limits } from '../../base/limits/limits.ts';
import { labelsSchema } from '../../model/labels.ts';
import { jsonSizeOf } from '../../model/messages/json-size.ts';
import { metadataSchema } from '../../model/names.ts';
import { API_VERSION } from '../../model/spec/service.ts';

/** The kind whose resources register custom kinds. */
export const DEFINITION_KIND = 'Kind';

const jsonObjectSchema = z.record(z.string(), z.unknown());

/** An object that the log and every recursive function can store and read back unchanged. */
function boundedJson(maxBytes: number) {
  return jsonObjectSchema.check((context) => {
    const input = context.value;
    const message =
      findJsonProblem(input, 1) ??
      (jsonSizeOf(input) > maxBytes ? `expected at most ${maxBytes} bytes as JSON` : undefined);
    if (message) context.issues.push({ code: 'custom', input, message });
  });
}

function findJsonProblem(value: unknown, depth: number): string | undefined {
  if (typeof value === 'number' && !(Math.abs(value) <= Number.MAX_SAFE_INTEGER))
    return `has the number ${value}, which JSON cannot store exactly; write it as a string`;
  if (typeof value !== 'object' || value === null) return undefined;
  if (depth > limits.customDepth) return `is nested more than ${limits.customDepth} levels deep`;
  if (Object.hasOwn(value, '__proto__')) return 'has a field named __proto__';
  for (const inner of Object.values(value)) {
    const problem = findJsonProblem(inner, depth + 1);
    if (problem) return problem;
  }
  return undefined;
}

export const kindNameSchema = z
  .string()
  .check(
    z.regex(
      KIND_NAME_PATTERN,
      'expected 2 to 40 letters and digits that start with a capital, such as PriceTag',
    ),
  );

const definitionSpecSchema = z.strictObject({
  /** For commands such as `tendril get`. Defaults to the name in lower case, with an s. */
  plural: z.optional(
    z.string().check(z.regex(/^[a-z][a-z0-9]{1,47}$/, 'expected 2 to 48 lower-case letters')),
  ),
  /** The JSON Schema of the `spec` of the kind's resources. */
  schema: boundedJson(limits.customSchemaBytes),
});
export type DefinitionSpec = z.output<typeof definitionSpecSchema>;

export const definitionSchema = z.strictObject({
  apiVersion: z.literal(API_VERSION),
  kind: z.literal(DEFINITION_KIND),
  metadata: z.strictObject({ name: kindNameSchema, labels: z._default(labelsSchema, {}) }),
  spec: definitionSpecSchema,
});

/** The lower-case words by which commands accept a kind: its singular and its plural. */
export function wordsOfKind(name: string, { plural }: Pick<DefinitionSpec, 'plural'>) {
  return [name.toLowerCase(), plural ?? `${name.toLowerCase()}s`] as const;
}

const viewFields = {
  name: z.string(),
  labels: labelsSchema,
  createdAtMs: z.number(),
  updatedAtMs: z.number(),
};

export const definitionViewSchema = z.strictObject({ ...viewFields, spec: definitionSpecSchema });
export type DefinitionView = z.output<typeof definitionViewSchema>;

/** What a command needs in order to recognise a custom kind. */
export const kindSummarySchema = z.strictObject({ name: z.string(), plural: z.string() });

export const customSchema = z.strictObject({
  apiVersion: z.literal(API_VERSION),
  kind: kindNameSchema,
  metadata: metadataSchema,
  spec: z.prefault(boundedJson(limits.customSpecBytes), {}),
});

export const customViewSchema = z.strictObject({
  ...viewFields,
  /** Starts at 1, and increases with each change of the spec. */
  generation: z.int(),
  /** The generation that `status` describes. Both are null until a controller has written them. */
  observedGeneration: z.nullable(z.int()),
  status: z.nullable(jsonObjectSchema),
  spec: jsonObjectSchema,
});
export type CustomView = z.output<typeof customViewSchema>;

export const statusUpdateSchema = z.strictObject({
  observedGeneration: z.int().check(z.minimum(1)),
  /** From the resource. If set, a later resource with the same name does not get this status. */
  createdAtMs: z.optional(z.number()),
  status: boundedJson(limits.customStatusBytes),
});
