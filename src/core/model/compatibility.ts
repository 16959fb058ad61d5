/**
 * Makes messages and stored state readable for the previous and the next version of tendril. A
 * newer version may add fields, so:
 *
 *   reading   `extensible(schema)` and `tolerant(schema)` ignore unknown fields, at every depth;
 *   writing   `withoutDefaults(schema, value)` omits fields that have their default value.
 *
 * They know the schemas that messages and specs use, so a new field needs no change here. Manifests
 * stay strict, because an unknown field in a manifest is a typing error.
 */
import * as z from 'zod/mini';
import { isEqual } from '../base/equal.ts';

type Schema = z.core.$ZodType;
type Fields = Readonly<Record<string, Schema>>;

const manifestChecks = new WeakSet<z.core.$ZodCheck<never>>();

/**
 * Marks a check that applies to manifests only. Data that was stored before the check existed stays
 * readable.
 */
export function forManifests<C extends z.core.$ZodCheck<never>>(check: C): C {
  manifestChecks.add(check);
  return check;
}

/** Returns a schema like this one that ignores unknown fields, and keeps all of its checks. */
export const extensible = createRewriter(() => true);

/** Like `extensible`, but without the checks that are marked with `forManifests`. */
export const tolerant = createRewriter((check) => !manifestChecks.has(check));

function createRewriter(isKept: (check: z.core.$ZodCheck<never>) => boolean) {
  const cache = new WeakMap<Schema, Schema>();
  return function rewrite<S extends Schema>(schema: S): S {
    const cached = cache.get(schema);
    if (cached) return cached as S;
    const { def } = schema._zod;
    const parts = rewriteParts(schema, rewrite);
    const checks = (def.checks ?? []).filter(isKept);
    // Copies cost start-up time and memory.
    const isSame =
      checks.length === (def.checks?.length ?? 0) &&
      Object.entries(parts).every(([name, value]) => Reflect.get(def, name) === value);
    const rewritten = isSame ? schema : z.clone(schema, { ...def, ...parts, checks });
    cache.set(schema, rewritten);
    return rewritten;
  };
}

/** Returns the fields of the schema's definition that hold other schemas, after `rewrite`. */
function rewriteParts(schema: Schema, rewrite: (part: Schema) => Schema): object {
  const { def } = (schema as z.core.$ZodTypes)._zod;
  switch (def.type) {
    case 'object': {
      const fields = Object.entries(def.shape as Fields).map(([name, one]) => [name, rewrite(one)]);
      const catchall = isLoose(def) ? def.catchall : undefined;
      return { shape: Object.fromEntries(fields), catchall };
    }
    case 'array':
      return { element: rewrite(def.element) };
    case 'tuple':
      return { items: def.items.map(rewrite) };
    case 'record':
      return { valueType: rewrite(def.valueType) };
    case 'union':
      return { options: def.options.map(rewrite) };
    case 'pipe':
      return { in: rewrite(def.in), out: rewrite(def.out) };
    default:
      return 'innerType' in def ? { innerType: rewrite(def.innerType) } : {};
  }
}

/** Whether unknown fields are part of the value, as they are in a variant. */
function isLoose({ catchall }: z.core.$ZodObjectDef): boolean {
  return catchall?._zod.def.type === 'unknown';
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
