/**
 * The file with the user's contexts, like kubectl's kubeconfig. It contains tokens, so only its
 * owner can read it. A change replaces the whole file, so a crash leaves the old or the new one.
 * Several programs may change it at once (the demo starts three orchestrators), so a program holds
 * a lock file while it reads, changes and replaces the file.
 */
import { mkdir, open, readFile, rm, stat, utimes } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import * as z from 'zod/mini';
import { boundedString, maxItems } from '../../core/base/length-checks.ts';
import { limits } from '../../core/base/limits/limits.ts';
import { NAMESPACE_HINT, NAMESPACE_PATTERN } from '../../core/base/namespaces.ts';
import { CodedError } from '../../core/model/errors.ts';
import { oidcClientSchema } from '../../core/model/oidc.ts';
import { validate } from '../../core/model/validation.ts';
import { replaceFile } from '../../io/replace-file.ts';
import { CLUSTER_PATH_HINT, isClusterPath } from './cluster-path.ts';

/** A server address in the form `https://host:port`. */
const serverSchema = boundedString(limits.addressLength).check(
  z.regex(/^https:\/\//, 'expected https://HOST:PORT'),
);

export const CONTEXT_NAME_LENGTH = 128;

const contextSchema = z.strictObject({
  name: boundedString(CONTEXT_NAME_LENGTH).check(z.minLength(1)),
  /** The first address that the user or `tendril up` gave. */
  server: serverSchema,
  /**
   * The addresses of the replicas, starting with the one that responded last. Commands keep this up
   * to date.
   */
  servers: z.optional(
    z.array(serverSchema).check(z.minLength(1), maxItems(limits.orchestratorAddresses + 1)),
  ),
  /** The server forwards the commands to this cluster. */
  cluster: z.optional(z.string().check(z.refine(isClusterPath, CLUSTER_PATH_HINT))),
  /** The default for commands without `--namespace`. */
  namespace: z.optional(z.string().check(z.regex(NAMESPACE_PATTERN, `expected ${NAMESPACE_HINT}`))),
  token: boundedString(limits.oidcTokenLength),
  /** Set by `tendril login`. `token` is then an ID token, which is renewed with this provider. */
  login: z.optional(
    z.extend(oidcClientSchema, {
      clientSecret: z.optional(z.string()),
      refreshToken: z.optional(z.string()),
    }),
  ),
  /** The CA that issued the certificate of the server. */
  caPem: boundedString(limits.pemBytes).check(z.startsWith('-----BEGIN CERTIFICATE-----')),
});
export type Context = z.output<typeof contextSchema>;

const configSchema = z.strictObject({
  currentContext: z._default(z.string(), ''),
  contexts: z._default(z.array(contextSchema).check(maxItems(256)), []),
});
export type ConfigFile = z.output<typeof configSchema>;

export interface ConfigPlace {
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly home: string;
}

const CONFIG_BYTES_MAX = 4 * 1024 * 1024;
/** A lock older than this is stale. Its owner keeps touching it, so it must have crashed. */
const LOCK_STALE_MS = 10_000;
const LOCK_RETRY_MS = 25;

export function configPath({ env, home }: ConfigPlace): string {
  return (
    env.TENDRIL_CONFIG ||
    join(env.XDG_CONFIG_HOME || join(home, '.config'), 'tendril', 'config.yaml')
  );
}

/**
 * Reads the config file. A missing file counts as one without contexts. Throws `invalid_config`.
 */
export async function loadConfig(place: ConfigPlace): Promise<ConfigFile> {
  const path = configPath(place);
  const text = await readFile(path, 'utf8').catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT') return null;
    throw broken(path, `it cannot be read (${error.code})`, error);
  });
  if (text === null) return { currentContext: '', contexts: [] };
  if (text.length > CONFIG_BYTES_MAX) throw broken(path, 'it is too large');
  const outcome = validate(configSchema, await parseConfig(path, text));
  if (outcome.ok) return outcome.value;
  throw new CodedError(
    'invalid_config',
    '',
    outcome.error.map(({ field, message }) => ({ file: path, field, message })),
  );
}

async function parseConfig(path: string, text: string): Promise<unknown> {
  // Try JSON first. Tendril writes the file as JSON, so most commands need not load the YAML
  // parser.
  if (text.startsWith('{')) {
    try {
      return JSON.parse(text);
    } catch {
      // Fall back to YAML, because a user may have edited the file into YAML that begins with a
      // brace.
    }
  }
  const { parseYamlDocuments } = await import('../../formats/yaml-documents.ts');
  const documents = parseYamlDocuments(path, text);
  if (!documents.ok) throw new CodedError('invalid_config', '', documents.error);
  return documents.value[0]?.value ?? {};
}

/**
 * Adds the context, or replaces the context of this name. If it is the same orchestrator, the
 * addresses of its replicas and the namespace are kept.
 */
export async function saveContext(
  context: Context,
  options: { readonly makeCurrent: boolean },
  place: ConfigPlace,
): Promise<string> {
  await changeConfig(place, (config) => {
    const before = config.contexts.find((known) => known.name === context.name);
    const isSame = before?.caPem === context.caPem;
    // Commands try only `servers`, so a new address has to join the list.
    const added = before?.servers?.includes(context.server) ? [] : [context.server];
    const servers =
      before?.servers && [...added, ...before.servers].slice(0, limits.orchestratorAddresses + 1);
    const known = isSame ? { servers, namespace: before.namespace } : {};
    return {
      currentContext:
        options.makeCurrent || config.currentContext === '' ? context.name : config.currentContext,
      contexts: [
        ...config.contexts.filter(({ name }) => name !== context.name),
        { ...known, ...context },
      ],
    };
  });
  return configPath(place);
}

/** Saves the addresses of the replicas. */
export async function saveServers(
  name: string,
  servers: readonly string[],
  place: ConfigPlace,
): Promise<void> {
  await changeConfig(place, (config) => ({
    ...config,
    contexts: config.contexts.map((context) =>
      context.name === name ? { ...context, servers: [...servers] } : context,
    ),
  }));
}

/** Replaces the file with the result of `change`. */
export async function changeConfig(
  place: ConfigPlace,
  change: (config: ConfigFile) => ConfigFile,
): Promise<void> {
  const path = configPath(place);
  await mkdir(dirname(path), { recursive: true, mode: 0o700 });
  const unlock = await lock(`${path}.lock`);
  try {
    // Tokens and addresses come from servers, and an invalid one would make the file unreadable.
    const config = change(await loadConfig(place));
    const checked = validate(configSchema, config);
    if (!checked.ok)
      throw new CodedError('invalid_request', `${path} was left unchanged`, checked.error);
    await save(path, `${JSON.stringify(config, null, 2)}\n`);
  } finally {
    await unlock();
  }
}

async function save(path: string, text: string): Promise<void> {
  try {
    await replaceFile(path, text, { isSharedFolder: true });
  } catch (error) {
    throw broken(path, `it cannot be written: ${(error as Error).message}`, error);
  }
}

/** Acquires the lock for a file, and resolves to a function that releases it. */
export async function lock(path: string): Promise<() => Promise<void>> {
  for (;;) {
    try {
      const file = await open(path, 'wx', 0o600);
      await file.close();
      const touch = () => utimes(path, new Date(), new Date()).catch(() => undefined);
      const timer = setInterval(touch, LOCK_STALE_MS / 4).unref();
      return () => {
        clearInterval(timer);
        return rm(path, { force: true });
      };
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'EEXIST')
        throw broken(path, `it cannot be written`, error);
    }
    const held = await stat(path).catch(() => null);
    if (held && Date.now() - held.mtimeMs > LOCK_STALE_MS) await rm(path, { force: true });
    else await delay(LOCK_RETRY_MS);
  }
}

function broken(path: string, message: string, cause?: unknown): CodedError {
  return new CodedError('invalid_config', '', [{ file: path, field: '', message }], cause);
}
