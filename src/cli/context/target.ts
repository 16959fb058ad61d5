/**
 * Chooses the orchestrator for a command. A flag overrides the environment, and the environment
 * overrides the context. `--context` overrides all variables of the environment, because they may
 * belong to another orchestrator.
 */
import { readFile } from 'node:fs/promises';
import { resolve } from 'node:path';
import { NAMESPACE_HINT, NAMESPACE_PATTERN } from '../../core/base/namespaces.ts';
import { CodedError } from '../../core/model/errors.ts';
import { isTokenOfUser } from '../../core/model/token.ts';
import type { Shell } from '../shell.ts';
import { CLUSTER_PATH_HINT, type ClusterPath, isClusterPath } from './cluster-path.ts';
import { type Context, configPath, loadConfig } from './config-file.ts';

export interface ConnectionFlags {
  readonly context?: string | undefined;
  readonly server?: string | undefined;
  readonly token?: string | undefined;
  /** The path of a PEM file with the CA certificate. */
  readonly ca?: string | undefined;
  /** The path of a site or region, such as `garching` or `region/munich`. */
  readonly site?: string | undefined;
  /** The site that is served at `server`, in the same format as `site`. */
  readonly serverSite?: string | undefined;
  readonly namespace?: string | undefined;
}

export interface OrchestratorTarget {
  /** Where these settings came from, such as `context home` or `--server`. Used in messages. */
  readonly origin: string;
  readonly server: string;
  /** The addresses of the replicas, starting with the one that responded last. */
  readonly servers?: readonly string[] | undefined;
  /** The context that contains `server`. */
  readonly context?: string | undefined;
  readonly token: string;
  /** Set for a context from `tendril login`. Used instead of `token`, which expires soon. */
  readonly freshToken?: (() => Promise<string>) | undefined;
  /** Used if `caPem` is null and the token has no hash. */
  readonly caFingerprint?: string | undefined;
  /**
   * Null if the CA is not known yet. The client then fetches it and compares it with the hash in
   * the token.
   */
  readonly caPem: string | null;
  /** If `caPem` is null, the server must prove that it is this cluster below the token's CA. */
  readonly site?: ClusterPath | undefined;
  /** The server forwards each request to this cluster. */
  readonly cluster?: ClusterPath | undefined;
  /** How many leading levels of `cluster` come from the context. */
  readonly contextLevels?: number | undefined;
  /** The namespace for unqualified names. Undefined means `default`. */
  readonly namespace?: string | undefined;
}

/**
 * Chooses the orchestrator from the flags, the environment and the context. Throws `no_context`,
 * `invalid_config` or `invalid_request`.
 */
export async function chooseTarget(
  shell: Pick<Shell, 'env' | 'home' | 'cwd'>,
  flags: ConnectionFlags,
): Promise<OrchestratorTarget> {
  const environment = flags.context === undefined ? environmentFlags(shell.env) : {};
  const name = flags.context ?? environment.context;
  const server = flags.server ?? environment.server;
  const token = flags.token ?? environment.token;
  const ca = flags.ca ?? environment.ca;
  const cluster = checkCluster(flags.site ?? environment.site);

  // The file is not read if the flags and the environment have all values.
  const complete = name === undefined && server !== undefined && token !== undefined;
  const context = complete ? null : await findContext(shell, name);
  const chosenServer = server ?? context?.server;
  if (chosenServer === undefined) throw new CodedError('no_context');
  const origin =
    server !== undefined
      ? flags.server !== undefined
        ? '--server'
        : 'TENDRIL_SERVER'
      : `context ${context?.name}`;
  const code = server === undefined ? 'invalid_config' : 'invalid_request';
  const checked = (text: string) => checkServer(text, origin, code);
  const ofContext = server === undefined ? checkCluster(context?.cluster) : [];
  const chosenToken = token ?? context?.token ?? '';
  const site = checkSite(flags.serverSite ?? environment.serverSite, server, chosenToken);
  // Do not use the context's CA for a site, because a site has its own.
  const knownCa = site ? null : (context?.caPem ?? null);
  const caPem = ca !== undefined ? await readCa(shell.cwd, ca) : knownCa;
  // An ID token names no CA, so only the context says which server may get it.
  if (token === undefined && context?.login && caPem?.trim() !== context.caPem.trim())
    throw new CodedError(
      'invalid_request',
      `the login of context ${context.name} is for a different CA; use --site to reach a site`,
    );
  return {
    origin,
    server: checked(chosenServer),
    ...(server === undefined && {
      context: context?.name,
      servers: context?.servers?.map(checked),
    }),
    token: chosenToken,
    ...(token === undefined &&
      context?.login && { freshToken: (await import('./login.ts')).tokenSource(shell, context) }),
    caPem,
    ...(site && { site }),
    cluster: [...ofContext, ...cluster],
    contextLevels: ofContext.length,
    namespace: checkNamespace(
      flags.namespace ??
        environment.namespace ??
        (server === undefined ? context?.namespace : undefined),
    ),
  };
}

function checkCluster(text: string | undefined): ClusterPath {
  if (text === undefined) return [];
  if (isClusterPath(text)) return text.split('/');
  throw new CodedError('invalid_request', `site ${JSON.stringify(text)}: ${CLUSTER_PATH_HINT}`);
}

function checkSite(
  text: string | undefined,
  server: string | undefined,
  token: string,
): ClusterPath | undefined {
  if (text === undefined) return undefined;
  if (server === undefined)
    throw new CodedError(
      'invalid_request',
      '--server-site needs the address of the site in --server',
    );
  if (!isTokenOfUser(token))
    throw new CodedError('invalid_request', '--server-site needs a user token');
  return checkCluster(text);
}

export function checkNamespace(text: string | undefined): string | undefined {
  if (text === undefined || NAMESPACE_PATTERN.test(text)) return text;
  throw new CodedError(
    'invalid_request',
    `namespace ${JSON.stringify(text)}: expected ${NAMESPACE_HINT}`,
  );
}

function environmentFlags(env: Shell['env']): ConnectionFlags {
  return {
    context: env.TENDRIL_CONTEXT || undefined,
    server: env.TENDRIL_SERVER || undefined,
    token: env.TENDRIL_TOKEN || undefined,
    ca: env.TENDRIL_CA || undefined,
    site: env.TENDRIL_SITE || undefined,
    serverSite: env.TENDRIL_SERVER_SITE || undefined,
    namespace: env.TENDRIL_NAMESPACE || undefined,
  };
}

async function findContext(
  shell: Pick<Shell, 'env' | 'home'>,
  name: string | undefined,
): Promise<Context | null> {
  const config = await loadConfig(shell);
  const wanted = name ?? config.currentContext;
  const found = config.contexts.find((context) => context.name === wanted);
  if (found || (name === undefined && wanted === '')) return found ?? null;
  const known = config.contexts.map((context) => context.name).join(', ') || 'none';
  throw new CodedError(
    'no_context',
    `${configPath(shell)} has no context ${JSON.stringify(wanted)}; its contexts: ${known}`,
  );
}

/**
 * Validates a server address, given as `host`, `host:port` or `https://host:port/`. The default
 * port is 7443. `origin` says where the address came from, for the error message.
 */
export function checkServer(
  text: string,
  origin: string,
  code: 'invalid_config' | 'invalid_request',
): string {
  const written = text.includes('://') ? text : `https://${text}`;
  const url = URL.canParse(written) ? new URL(written) : null;
  if (
    url?.protocol !== 'https:' ||
    url.hostname === '' ||
    url.pathname !== '/' ||
    url.username !== ''
  )
    throw new CodedError(
      code,
      `${origin}: ${JSON.stringify(text)} is not an address; expected https://HOST:PORT`,
    );
  const saysPort = url.port !== '' || /:443\/?$/.test(text);
  return `https://${url.hostname}:${saysPort ? url.port || '443' : '7443'}`;
}

async function readCa(cwd: string, path: string): Promise<string> {
  const pem = await readFile(resolve(cwd, path), 'utf8').catch((error: NodeJS.ErrnoException) => {
    throw new CodedError(
      'invalid_request',
      `the CA file ${path} cannot be read (${error.code})`,
      [],
      error,
    );
  });
  if (!pem.includes('-----BEGIN CERTIFICATE-----'))
    throw new CodedError('invalid_request', `${path} is not a certificate in PEM format`);
  return pem;
}
