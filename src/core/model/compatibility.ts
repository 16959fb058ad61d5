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
type Definition = z.core.$ZodTypes['_zod']['def'];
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
export const extensible = createRewriter((def) => (isStrict(def) ? { catchall: undefined } : {}));

/** Like `extensible`, but without the checks that are marked with `forManifests`. */
export const tolerant = createRewriter((def) => ({
  ...(isStrict(def) && { catchall: undefined }),
  ...(def.checks?.some((check) => manifestChecks.has(check)) && {
    checks: def.checks.filter((check) => !manifestChecks.has(check)),
  }),
}));

/**
 * V8 allocates an array of 1,000 for the key "999", unless the object has had a far larger key. A
 * record with three such keys would take 40 kB (ADR 0020).
 */
const keepSparse = observe(({ value }) => {
  if (typeof value !== 'object' || value === null || Array.isArray(value) || 2 ** 31 in value)
    return;
  for (const key in value) {
    // Numeric keys come first.
    if (key < ':' && Reflect.set(value, 2 ** 31, 0)) Reflect.deleteProperty(value, 2 ** 31);
    return;
  }
});

/** A check that never fails, and also sees values that have errors. */
export function observe(look: (payload: z.core.ParsePayload) => void): z.core.$ZodCheck<unknown> {
  const when = (payload: z.core.ParsePayload) => {
    look(payload);
    return false;
  };
  return z.refine(() => true, { when });
}

/**
 * Returns a function that copies a schema, with the fields that `change` returns for each of its
 * definitions. The records of the copy stay small even if they have numeric keys.
 */
export function createRewriter(change: (def: Definition) => object) {
  const cache = new WeakMap<Schema, Schema>();
  return function rewrite<S extends Schema>(schema: S): S {
    const cached = cache.get(schema);
    if (cached) return cached as S;
    const { def } = (schema as Schema as z.core.$ZodTypes)._zod;
    const parts = rewriteParts(def, rewrite);
    const copy = { ...def, ...parts };
    Object.assign(copy, change(copy));
    // The getter returns a new object each time, which the caller may change.
    if ('defaultValue' in def)
      Object.defineProperty(copy, 'defaultValue', { get: () => def.defaultValue });
    if (def.type === 'record' || (def.type === 'object' && isLoose(def)))
      copy.checks = [keepSparse, ...(copy.checks ?? [])];
    // Copies cost start-up time and memory.
    const isSame = [...Object.keys(parts), 'checks'].every(
      (name) => Reflect.get(def, name) === Reflect.get(copy, name),
    );
    const rewritten = isSame ? schema : z.clone(schema, copy);
    cache.set(schema, rewritten);
    return rewritten;
  };
}

/** Returns the fields of the schema's definition that hold other schemas, after `rewrite`. */
function rewriteParts(def: Definition, rewrite: (part: Schema) => Schema): object {
  switch (def.type) {
    case 'object': {
      // zod calls these getters on first use, and most programs never use most schemas.
      const shape = {};
      for (const [name, one] of Object.entries(def.shape as Fields))
        Object.defineProperty(shape, name, { enumerable: true, get: () => rewrite(one) });
      return { shape, catchall: def.catchall && rewrite(def.catchall) };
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

function isStrict(def: Definition): boolean {
  return def.type === 'object' && !isLoose(def);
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
