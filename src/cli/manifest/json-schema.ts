/**
 * Generates the JSON Schema of manifest files from the schemas that `apply` uses. Rules that span
 * several fields have no JSON Schema form, so `apply` can still reject a file that passes it.
 */
import * as z from 'zod/mini';
import type { ResourceKind } from '../../core/kinds/kind.ts';
import { KINDS } from '../../core/kinds/registry.ts';
import { API_VERSION } from '../../core/model/spec/service.ts';

type JsonSchema = z.core.JSONSchema.BaseSchema;

const PATH: JsonSchema = { type: 'string', description: 'a path, relative to this manifest' };

/** Returns a schema in draft 7, which is the newest draft that all common editors support. */
export function generateManifestSchema(): JsonSchema {
  return {
    $schema: 'http://json-schema.org/draft-07/schema#',
    title: 'Tendril manifest',
    type: 'object',
    required: ['apiVersion', 'kind'],
    properties: {
      apiVersion: { const: API_VERSION },
      kind: { enum: KINDS.map(({ kind }) => kind).toSorted() },
    },
    // With `oneOf` instead of conditions, an editor would report the errors of all the other kinds.
    allOf: KINDS.map((kind) => ({
      if: { properties: { kind: { const: kind.kind } }, required: ['kind'] },
      // biome-ignore lint/suspicious/noThenProperty: `then` is a keyword of JSON Schema.
      then: schemaOf(kind),
    })),
  };
}

function schemaOf({ kind, schema }: ResourceKind): JsonSchema {
  const { $schema: _, ...manifest } = z.toJSONSchema(schema, {
    target: 'draft-7',
    io: 'input',
    unrepresentable: 'any',
    // The API gives schemas ids in the global registry, which would become references.
    metadata: z.registry(),
    override({ jsonSchema, zodSchema }) {
      const { id: _id, ...annotations } = z.globalRegistry.get(zodSchema) ?? {};
      Object.assign(jsonSchema, annotations);
    },
  });
  // A schema that is used in several places is one object, so change only a copy.
  const copy: JsonSchema = JSON.parse(JSON.stringify(manifest));
  for (const spec of alternativesOf(copy.properties?.spec)) addFileFields(kind, spec);
  return copy;
}

function alternativesOf(schema: JsonSchema | boolean | undefined): JsonSchema[] {
  if (typeof schema !== 'object') return [];
  return (schema.oneOf ?? schema.anyOf)?.flatMap(alternativesOf) ?? [schema];
}

/** Adds the fields that exist only in files, because `parseManifests` replaces them. */
function addFileFields(kind: string, spec: JsonSchema): void {
  const { properties = {} } = spec;
  const add = (combine: 'oneOf' | 'anyOf', field: string, fileField: string, type: JsonSchema) => {
    if (!(field in properties)) return;
    properties[fileField] = type;
    spec.required = (spec.required ?? []).filter((name) => name !== field);
    spec[combine] = [{ required: [field] }, { required: [fileField] }];
  };
  if (kind === 'Secret')
    add('anyOf', 'data', 'dataFiles', { type: 'object', additionalProperties: PATH });
  if ('runtime' in properties) {
    add('oneOf', 'script', 'scriptFile', PATH);
    add('oneOf', 'module', 'moduleFile', PATH);
  }
}
