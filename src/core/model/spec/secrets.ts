/**
 * The sealed secrets of a service. Specs contain them in this form in the log, in the state and in
 * messages. Only the orchestrator writes this form; users write `secrets` and `imageLogin`
 * (docs/adr/0019-secrets-and-values.md).
 */

import * as z from 'zod/mini';
import { limits } from '../../base/limits/limits.ts';
import { CodedError } from '../errors.ts';
import { fileAccessFields, fileAccessOf } from './fields.ts';
import { partsOf } from './paths.ts';
import type { InstanceFile, ServiceSpec } from './service.ts';

export const secretUseSchema = z.strictObject({
  name: z.string(),
  /**
   * The secret's values become files in this folder or, without a folder, environment variables.
   */
  folder: z.optional(z.string()),
  onChange: z._default(z.enum(['restart', 'signal', 'none']), 'restart'),
  ...fileAccessFields,
  /** The values that the instance gets instead of the secret's own. See `fillTemplates`. */
  templates: z.optional(z.record(z.string(), z.string())),
  /** Whether the secret holds the credentials for the image's registry. */
  isImageLogin: z._default(z.boolean(), false),
  /** The variant whose image the registry credentials are for. */
  variant: z.optional(z.string()),
  /**
   * The hosts whose certificate the secret holds. The node uses it to terminate TLS for their
   * users.
   */
  hosts: z.optional(z.array(z.string())),
});
export type SecretUse = z.output<typeof secretUseSchema>;

const usedSecretSchema = z.extend(secretUseSchema, {
  /** A keyed digest of the contents, which changes only when they do. */
  digest: z.string(),
});
export type UsedSecret = z.output<typeof usedSecretSchema>;

export const sealedSecretsSchema = z.strictObject({
  used: z.array(usedSecretSchema),
  /**
   * The sealed values. Once unsealed and concatenated, these strings form a list with the values of
   * each secret in `used`.
   */
  texts: z.array(z.string()),
});
export type UsedSecrets = z.output<typeof sealedSecretsSchema>;

/** Whether the secret's values are passed to the program. */
export function isForProgram({ hosts, isImageLogin }: UsedSecret): boolean {
  return hosts === undefined && !isImageLogin;
}

/** Seals with the key that the voters of an orchestrator share. */
export interface SecretCipher {
  seal(text: string): string;
  /** Throws if the string was sealed with a different key. */
  open(sealed: string): string;
  /** A keyed digest, from which nothing can be guessed without the key. */
  digest(text: string): string;
  /** Replaces the output of `tendril secret encrypt` in a value of this secret, or throws. */
  decrypt?(secret: string, value: string): string;
}

/** How the output of `tendril secret encrypt` begins. */
export const ENCRYPTED_VALUE_START = 'tendril-encrypted(';

/**
 * Derives the gossip keys of a formed cluster. All of its voters derive the same keys (ADR 0048).
 */
export interface GossipKeySource {
  /** Returns the gossip key with this number, as 32 bytes in base64. */
  gossipKey(number: number): string;
}

export type SecretValues = Readonly<Record<string, string>>;

/**
 * Only names of this form can be environment variables. Other values reach an instance only as
 * files.
 */
export const VARIABLE_PATTERN = /^[A-Za-z_][A-Za-z0-9_]{0,254}$/;

/** The certificate and its key, both in PEM form. */
export interface HostCertificate {
  readonly certificate: string;
  readonly key: string;
}

export interface ImageLogin {
  readonly username: string;
  readonly password: string;
  readonly registry: string | undefined;
}

export function imageLoginOf(spec: {
  readonly runtime?: ServiceSpec['runtime'];
  readonly imageLogin?: string | undefined;
}): string | undefined {
  return spec.runtime === 'container' ? spec.imageLogin : undefined;
}

/** `$$`, or `${KEY}` with the key of one of the secret's values. */
const KEY_REFERENCE = /\$\$|\$\{([\w.-]+)\}/g;

/** The keys to which the templates refer, once for each reference. */
export function keysInTemplates(templates: SecretUse['templates'] = {}): string[] {
  return Object.values(templates).flatMap((text) =>
    [...text.matchAll(KEY_REFERENCE)].flatMap(([, key]) => key ?? []),
  );
}

/**
 * Fills the templates in one pass, so that no value is read as a template. The orchestrator has
 * checked the keys (values/skip-if-missing). Throws `conflict` if the result exceeds a config.
 */
function fillTemplates({ name, templates }: SecretUse, values: SecretValues): SecretValues {
  if (!templates) return values;
  const known = new Map(Object.entries(values));
  const fill = (_: string, key?: string) => (key === undefined ? '$' : (known.get(key) ?? ''));
  const filled = Object.entries(templates).map(
    ([key, text]) => [key, text.replace(KEY_REFERENCE, fill)] as const,
  );
  if (filled.reduce((sum, [, text]) => sum + text.length, 0) <= limits.configBytes)
    return Object.fromEntries(filled);
  const problem = `the templates of secret ${name} produce more than ${limits.configBytes} characters`;
  throw new CodedError('conflict', `${problem}; refer to fewer values`);
}

/** What an instance gets from its secrets. */
export interface SecretContents {
  readonly env: Readonly<Record<string, string>>;
  readonly files: readonly InstanceFile[];
  readonly imageLogin: ImageLogin | null;
}

/**
 * Turns a service's secrets into the variables, files and credentials for one instance. `values`
 * holds the values of each secret in `used`, and a later secret overrides an earlier one. `variant`
 * is the instance's variant, whose registry must not receive the credentials of another variant.
 */
export function contentsOf(
  used: readonly UsedSecret[],
  values: readonly SecretValues[],
  variant?: string,
): SecretContents {
  const env: Record<string, string> = {};
  const files = new Map<string, InstanceFile>();
  let imageLogin: ImageLogin | null = null;
  for (const [index, use] of used.entries()) {
    const { folder, onChange } = use;
    const { username = '', password = '', registry } = values[index] ?? {};
    if (use.isImageLogin && use.variant === variant) imageLogin = { username, password, registry };
    else if (isForProgram(use))
      for (const [key, text] of Object.entries(fillTemplates(use, values[index] ?? {}))) {
        if (folder !== undefined) {
          const path = `${folder.startsWith('/') ? '/' : ''}${[...partsOf(folder), key].join('/')}`;
          files.set(path, { path, text, onChange, ...fileAccessOf(use) });
        } else if (VARIABLE_PATTERN.test(key)) env[key] = text;
      }
  }
  return { env, files: [...files.values()], imageLogin };
}

/**
 * The index of a secret whose folder also contains something else, or null if there is none. A
 * process gets the folder as a link into memory, whereas a container mounts each file.
 */
export function findSharedFolder({
  configs,
  files,
  runtime,
  secrets,
}: Pick<ServiceSpec, 'configs' | 'files' | 'runtime' | 'secrets'>): number | null {
  if (runtime === 'container') return null;
  const folders = secrets.map(({ folder }) => locationOf(folder));
  const others = [...configs.map(({ folder }) => folder), ...files.map(({ path }) => path)];
  const isShared = (own: string | null): boolean =>
    own !== null &&
    (own === '/' ||
      others.some((path) => locationOf(path)?.startsWith(own)) ||
      folders.some((folder) => folder !== own && folder?.startsWith(own)));
  const index = folders.findIndex(isShared);
  return index < 0 ? null : index;
}

/**
 * Normalises a path so that it can be compared by prefix: `a//b`, `/a/b` and `./a/b` all become
 * `/a/b/`.
 */
function locationOf(path: string | undefined): string | null {
  return path === undefined
    ? null
    : `/${partsOf(path)
        .map((part) => `${part}/`)
        .join('')}`;
}

/**
 * Secret values shorter than this are not masked in output, because they cannot be told apart from
 * ordinary text.
 */
const HIDDEN_MIN_LENGTH = 4;

/**
 * Returns the beginning of a line of output, with `values` replaced by `***`. Each line of a
 * multi-line value is replaced separately. The values are not searched for one by one, because
 * there can be thousands.
 */
export function hideValues(line: string, values: readonly string[], maxLength: number): string {
  /** The values to hide, indexed by their first characters. */
  const hidden = new Map<string, string[]>();
  const parts = values.flatMap((value) => value.split('\n')).map((part) => part.trim());
  for (const part of new Set(parts)) {
    if (part.length < HIDDEN_MIN_LENGTH) continue;
    const start = part.slice(0, HIDDEN_MIN_LENGTH);
    const others = hidden.get(start);
    if (others) others.push(part);
    else hidden.set(start, [part]);
  }
  let shown = '';
  let hiddenTo = 0;
  for (let at = 0; at < line.length && shown.length < maxLength; at += 1) {
    const similar = hidden.get(line.slice(at, at + HIDDEN_MIN_LENGTH)) ?? [];
    const lengths = similar.filter((part) => line.startsWith(part, at)).map(({ length }) => length);
    if (at >= hiddenTo) shown += lengths.length > 0 ? '***' : line.charAt(at);
    for (const length of lengths) hiddenTo = Math.max(hiddenTo, at + length);
  }
  return shown.slice(0, maxLength);
}

/** What replaces a private value (access/private-environment). Only previews have the second. */
export const HIDDEN_ENV = { same: '(hidden)', changed: '(hidden, may differ)' } as const;

/**
 * The conversion of a Compose project has always set `plainEnvironment`, so this also recognises
 * stored projects. `x-tendril` may set it to false.
 */
export function hasPrivateEnv(spec: ServiceSpec): boolean {
  return spec.runtime === 'container' && spec.plainEnvironment !== undefined;
}
