/**
 * Makes messages and stored state readable for the previous and the next version of tendril. A
 * newer version may add fields, so:
 *
 *   reading   `tolerant(schema)` ignores unknown fields, at every depth;
 *   writing   `withoutDefaults(schema, value)` omits fields that have their default value.
 *
 * Both know the schemas that messages and specs use, so a new field needs no change here. Manifests
 * stay strict, because an unknown field in a manifest is a typing error.
 */
import * as z from 'zod/mini';
import { isEqual } from '../base/equal.ts';

type Schema = z.core.$ZodType;
type Fields = Readonly<Record<string, Schema>>;

const tolerantSchemas = new WeakMap<Schema, Schema>();

const manifestChecks = new WeakSet<z.core.$ZodCheck<never>>();

/**
 * Marks a check that applies to manifests only. Data that was stored before the check existed stays
 * readable.
 */
export function forManifests<C extends z.core.$ZodCheck<never>>(check: C): C {
  manifestChecks.add(check);
  return check;
}

/** Returns a schema like this one that ignores unknown fields. */
export function tolerant<S extends Schema>(schema: S): S {
  const cached = tolerantSchemas.get(schema);
  if (cached) return cached as S;
  const rebuilt = rebuild(schema);
  tolerantSchemas.set(schema, rebuilt);
  return rebuilt as S;
}

function rebuild(schema: Schema): Schema {
  const { def } = (schema as z.core.$ZodTypes)._zod;
  switch (def.type) {
    case 'object': {
      const fields = Object.entries(def.shape as Fields).map(([name, field]) => [
        name,
        tolerant(field),
      ]);
      const catchall = isLoose(def) ? def.catchall : undefined;
      return changed(schema, { shape: Object.fromEntries(fields), catchall });
    }
    case 'array':
      return changed(schema, { element: tolerant(def.element) });
    case 'record':
      return changed(schema, { valueType: tolerant(def.valueType) });
    case 'union':
      return changed(schema, { options: def.options.map(tolerant) });
    case 'optional':
    case 'nullable':
    case 'default':
    case 'prefault':
      return changed(schema, { innerType: tolerant(def.innerType) });
    default:
      return changed(schema, {});
  }
}

/** Whether unknown fields are part of the value, as they are in a variant. */
function isLoose({ catchall }: z.core.$ZodObjectDef): boolean {
  return catchall?._zod.def.type === 'unknown';
}

/** Returns the schema itself if nothing changes, because copies cost start-up time and memory. */
function changed(schema: Schema, changes: object): Schema {
  const { def } = schema._zod;
  const checks = (def.checks ?? []).filter((check) => !manifestChecks.has(check));
  const isSame =
    checks.length === (def.checks?.length ?? 0) &&
    Object.entries(changes).every(([name, value]) => Reflect.get(def, name) === value);
  return isSame ? schema : z.clone(schema, { ...def, ...changes, checks });
}

/** Returns the parsed `value` without the fields that parsing it again would add. */
export function withoutDefaults(schema: Schema, value: unknown): unknown {
  const { def } = (schema as z.core.$ZodTypes)._zod;
  switch (def.type) {
    case 'object':
      if (isLoose(def)) return value;
      return objectWithoutDefaults(def.shape as Fields, value as Readonly<Record<string, unknown>>);
    case 'array':
      return (value as readonly unknown[]).map((element) => withoutDefaults(def.element, element));
    case 'union': {
      const option = optionOf(def, value);
      return option ? withoutDefaults(option, value) : value;
    }
    case 'optional':
    case 'nullable':
      return value === null || value === undefined ? value : withoutDefaults(def.innerType, value);
    case 'default':
    case 'prefault':
      return withoutDefaults(def.innerType, value);
    default:
      return value;
  }
}

function objectWithoutDefaults(
  shape: Fields,
  value: Readonly<Record<string, unknown>>,
): Record<string, unknown> {
  const written: Record<string, unknown> = {};
  for (const [name, field] of Object.entries(shape)) {
    const present = value[name];
    if (present === undefined) continue;
    const { def } = (field as z.core.$ZodTypes)._zod;
    const short = withoutDefaults(field, present);
    const isDefault =
      (def.type === 'default' && isEqual(present, def.defaultValue)) ||
      (def.type === 'prefault' && isEqual(short, def.defaultValue));
    if (!isDefault) written[name] = short;
  }
  return written;
}

/**
 * The option that matches `value` in a union of objects discriminated by one field, such as
 * `runtime`.
 */
function optionOf(def: z.core.$ZodUnionDef, value: unknown): Schema | undefined {
  if (!('discriminator' in def)) return undefined;
  const discriminator = String(def.discriminator);
  const present = (value as Readonly<Record<string, z.core.util.Primitive>>)[discriminator];
  return def.options.find((option) => option._zod.propValues?.[discriminator]?.has(present));
}
