/**
 * The form in which specs of services are stored and sent. It omits defaults, so that the previous
 * and the next version of tendril can read it.
 */

import * as z from 'zod/mini';
import { assert } from '../../base/assert.ts';
import { tolerant, withoutDefaults } from '../compatibility.ts';
import { namespaceNameSchema } from '../names.ts';
import { instanceBlobSchema } from './artifact.ts';
import { membershipSchema } from './membership.ts';
import { sealedSecretsSchema } from './secrets.ts';
import {
  fileSchema,
  type PlainSpec,
  type ServiceSpec,
  serviceSpecSchema,
  variantsSpecSchema,
} from './service.ts';
import { sitePatchesSchema, siteTableSchema } from './site-table-schema.ts';
import { checkVariants, variantNameSchema } from './variant-schema.ts';

const [processSpec, scriptSpec, containerSpec, vmSpec, wasmSpec] = serviceSpecSchema.def.options;
const contents = {
  // Configs and templates add to these two. The manifest's limits would make a snapshot or a whole
  // message unreadable because of one service (ADR 0021).
  env: z._default(z.record(processSpec.shape.env.def.innerType.def.keyType, z.string()), {}),
  files: z._default(z.array(z.extend(fileSchema, { text: z.string() })), []),
  namespace: z.optional(namespaceNameSchema),
  application: z.optional(membershipSchema),
  sealed: z.optional(sealedSecretsSchema),
  isConfidential: z.optional(z.literal(true)),
  siteTable: z.optional(siteTableSchema),
  sitePatches: z.optional(sitePatchesSchema),
  blobs: z.optional(z.readonly(z.array(instanceBlobSchema))),
  variant: z.optional(variantNameSchema),
};
export const storedPlainSpecSchema = z.discriminatedUnion('runtime', [
  z.extend(processSpec, contents),
  z.extend(scriptSpec, contents),
  z.extend(containerSpec, contents),
  z.extend(vmSpec, contents),
  z.extend(wasmSpec, contents),
]);
/** A spec in the log, in the state and in messages. */
export const storedSpecSchema = z.discriminatedUnion('runtime', [
  ...storedPlainSpecSchema.def.options,
  z.extend(variantsSpecSchema, contents).check(checkVariants(tolerant(storedPlainSpecSchema), [])),
]);

const storedForms = new WeakMap<ServiceSpec, unknown>();

/**
 * Converts a spec to its stored form, without defaults. The result is cached, because thousands of
 * instances can share one spec.
 */
export function writeSpec(spec: ServiceSpec): unknown {
  const cached = storedForms.get(spec);
  if (cached !== undefined) return cached;
  const stored = withoutDefaults(storedSpecSchema, spec);
  storedForms.set(spec, stored);
  return stored;
}

/** Reads the spec that a node or a task has stored. Throws if it is invalid or has variants. */
export function readPlainSpec(stored: unknown): PlainSpec {
  const spec = readSpec(stored);
  assert(spec.runtime !== undefined, 'a spec without variants');
  return spec;
}

/** Parses a spec from its stored form. Throws if the spec is invalid. */
export function readSpec(stored: unknown): ServiceSpec {
  return tolerant(storedSpecSchema).parse(stored);
}

/** The ciphertexts of `sealed`, or of each secret in the site table. Null if there are none. */
export function ciphertextsOf({ sealed, siteTable }: ServiceSpec): string[][] | null {
  if (sealed) return [sealed.texts];
  const secrets = siteTable?.items.filter((item) => typeof item !== 'string') ?? [];
  return secrets.length > 0 ? secrets.map(({ texts }) => texts) : null;
}

/** Reverses `ciphertextsOf`. With an empty list, it removes the ciphertexts. */
export function withCiphertexts(spec: ServiceSpec, ciphertexts: readonly string[][]): ServiceSpec {
  const { sealed, siteTable } = spec;
  const remaining = ciphertexts.values();
  const next = () => remaining.next().value ?? [];
  if (sealed) return { ...spec, sealed: { ...sealed, texts: next() } };
  if (!siteTable) return spec;
  const items = siteTable.items.map((item) =>
    typeof item === 'string' ? item : { ...item, texts: next() },
  );
  return { ...spec, siteTable: { ...siteTable, items } };
}
