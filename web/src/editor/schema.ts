/** Looks up a place in a manifest in the JSON Schema that `tendril schema` prints. */

export interface FieldSchema {
  readonly type?: string;
  readonly description?: string;
  readonly default?: unknown;
  readonly const?: unknown;
  readonly enum?: readonly unknown[];
  readonly required?: readonly string[];
  readonly properties?: Readonly<Record<string, FieldSchema>>;
  readonly additionalProperties?: FieldSchema | boolean;
  readonly items?: FieldSchema;
  readonly oneOf?: readonly FieldSchema[];
  readonly anyOf?: readonly FieldSchema[];
}

export interface ManifestReference {
  readonly schema: FieldSchema;
  /** What the fields of a service mean, by paths such as `spec.ports[].name`. */
  readonly meanings: Readonly<Record<string, string>>;
}

/** One level of the path from a document to a value. */
export interface FieldStep {
  /** Null for an item of a list. */
  readonly key: string | null;
  /** The other fields of the mapping, whose values select among kinds and runtimes. */
  readonly siblings: ReadonlyMap<string, string>;
}

const TYPE_NAMES: Readonly<Record<string, string>> = { array: 'list', object: 'mapping' };

/** Returns every alternative that the schema allows at the end of the path. */
function schemasAt(root: FieldSchema, path: readonly FieldStep[]): FieldSchema[] {
  let schemas = alternativesOf(root);
  for (const { key, siblings } of path)
    schemas = matching(schemas, siblings)
      .map((one) =>
        key === null ? one.items : (one.properties?.[key] ?? one.additionalProperties),
      )
      .flatMap((one) => (typeof one === 'object' ? alternativesOf(one) : []));
  return schemas;
}

/** Includes the schema itself, because it has the description and the default of a union. */
function alternativesOf(schema: FieldSchema): FieldSchema[] {
  return [schema, ...(schema.oneOf ?? schema.anyOf ?? []).flatMap(alternativesOf)];
}

/** Keeps the alternatives that fit the fields so far. A value that selects none is ignored. */
function matching(schemas: FieldSchema[], siblings: FieldStep['siblings']): FieldSchema[] {
  let left = schemas;
  for (const [key, value] of siblings) {
    const fitting = left.filter(({ properties }) => {
      const field = properties?.[key];
      return field?.const === undefined ? field?.enum?.includes(value) : `${field.const}` === value;
    });
    if (fitting.length > 0) left = fitting;
  }
  return left;
}

/** The fields that the mapping at `path` may have and does not have yet. */
export function missingFields(
  root: FieldSchema,
  path: readonly FieldStep[],
  present: FieldStep['siblings'],
) {
  const mappings = matching(schemasAt(root, path), present).filter((one) => one.properties);
  return [...new Set(mappings.flatMap(({ properties = {} }) => Object.keys(properties)))]
    .filter((key) => !present.has(key))
    .map((key) => ({ key, isRequired: mappings.every(({ required }) => required?.includes(key)) }));
}

export function valuesAt(root: FieldSchema, path: readonly FieldStep[]): string[] {
  const values = schemasAt(root, path).flatMap(
    (one) => one.const ?? one.enum ?? (one.type === 'boolean' ? [true, false] : []),
  );
  // `per-cluster` is still accepted, but users know it as `per-site`.
  return [...new Set(values.map(String))].filter((value) => value !== 'per-cluster');
}

/** Returns the field's meaning, form and default, each on a line. Empty for an unknown field. */
export function describeField({ schema, meanings }: ManifestReference, path: readonly FieldStep[]) {
  const schemas = schemasAt(schema, path);
  if (schemas.length === 0) return '';
  const types = schemas.flatMap(({ type, const: only, enum: some }) =>
    type && type !== 'boolean' && only === undefined && !some ? (TYPE_NAMES[type] ?? type) : [],
  );
  const form =
    schemas.find((one) => one.description)?.description ??
    [...new Set(types), ...valuesAt(schema, path)].join(' | ');
  const preset = schemas.find((one) => one.default !== undefined)?.default;
  return [
    meanings[pathInService(path)],
    form && `Value: ${form}`,
    preset !== undefined && typeof preset !== 'object' && `Default: ${preset}`,
  ]
    .filter(Boolean)
    .join('\n');
}

/** A service may be a member of an application. Empty outside a service. */
function pathInService(path: readonly FieldStep[]): string {
  const start = path.findLastIndex(({ siblings }) => siblings.get('kind') === 'Service');
  const keys = start < 0 ? [] : path.slice(start).map(({ key }) => (key ? `.${key}` : '[]'));
  return keys.join('').slice(1);
}
