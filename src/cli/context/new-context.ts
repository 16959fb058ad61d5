/** Creates the context for `tendril context add`. */

import { CodedError } from '../../core/model/errors.ts';
import { caResponseSchema, type Endorsement } from '../../core/model/messages/join.ts';
import { isTokenOfUser } from '../../core/model/token.ts';
import { leadsToCa } from '../../formats/endorsements.ts';
import { fingerprintOfCa, followRotations, lineageOf } from '../../formats/pinned-ca.ts';
import { accept } from '../api/accept.ts';
import { ApiClient } from '../api/api-client.ts';
import { fetchCaHistory } from '../api/ca-history.ts';
import { credentialFor } from '../api/credential.ts';
import { inCluster } from '../api/in-cluster.ts';
import { ApiTransport } from '../api/transport.ts';
import { HintedError } from '../hinted-error.ts';
import type { Shell } from '../shell.ts';
import { CONTEXT_NAME_LENGTH, type Context, loadConfig } from './config-file.ts';
import type { OrchestratorTarget } from './target.ts';

export interface ContextRequest {
  /** Defaults to the name of the orchestrator. */
  readonly name: string | undefined;
  readonly isViewer: boolean;
}

/**
 * The timeout for connecting to a site directly. It is short because a site's private address is
 * often unreachable, in which case the attempt hangs instead of being refused.
 */
const DIRECT_TIMEOUT_MS = 3_000;

/**
 * Builds a context for `target`, using `client` to reach it. Throws if the target does not accept
 * the token.
 */
export async function newContext(
  shell: Shell,
  client: ApiClient,
  target: OrchestratorTarget,
  { isViewer, ...request }: ContextRequest,
): Promise<Context> {
  const { cluster } = client.transport;
  // Two contexts cannot share a refresh token.
  if (target.freshToken) {
    const hint = `Sign in for the site: tendril login NAME --site ${cluster.join('/')}`;
    throw new HintedError('conflict', 'a login cannot be copied to another context', [], hint);
  }
  const status = await client.status();
  // A site may be hostile, so neither the name nor the CA that it reports is taken on trust.
  const name = request.name ?? cluster.at(-1) ?? target.site?.at(-1) ?? status.name;
  const ofServer = await inCluster(client, [], ({ transport }) => fetchCaHistory(transport));
  const serverCas = lineageOf(ofServer);
  const own = cluster.length === 0 ? ofServer : await caOf(client);
  const ownCa = own.caPem;
  const group = cluster.length === 0 ? null : status.group;
  const servers =
    group?.replicas.filter(({ role }) => role === 'voter').map(({ url }) => url) ?? [];
  const [server] = servers;
  const endorsements = server
    ? await fetchEndorsements(shell, { server, servers, caPem: ownCa })
    : [];
  const isTheSite = serverCas.some((fingerprint) =>
    leadsToCa({ fingerprint, path: cluster }, ownCa, endorsements, Date.now()),
  );
  const siteCas = isTheSite ? lineageOf(own) : [];
  await checkName(shell, name, (before) => {
    const ca = fingerprintOfCa(before.caPem) ?? '';
    if ((before.cluster ?? '') === cluster.join('/')) return serverCas.includes(ca);
    return before.cluster === undefined && siteCas.includes(ca);
  });

  if (server !== undefined && isTheSite) {
    const direct =
      isTokenOfUser(target.token) && !isViewer
        ? credentialFor(target.token, ownCa)
        : await client.createToken({ role: isViewer ? 'viewer' : 'admin' });
    // `direct` is null for a region's site token, from which no tokens for its sites can be
    // derived. Those sites are then reached through the region.
    if (direct) return { name, server, servers, token: direct.token, caPem: ownCa };
  }
  const { token } = isViewer
    ? await inCluster(client, [], (root) => root.createToken({ role: 'viewer' }))
    : target;
  return {
    name,
    server: target.server,
    ...(target.servers && { servers: [...target.servers] }),
    ...(cluster.length > 0 && { cluster: cluster.join('/') }),
    token: followRotations(token, ofServer),
    caPem: ofServer.caPem,
  };
}

async function caOf({ transport }: ApiClient) {
  return accept(caResponseSchema, await transport.json('GET', '/v1/ca'));
}

/**
 * Throws if the name is invalid or belongs to the context of another orchestrator. That context is
 * never replaced, because it may hold the only copy of its token.
 */
async function checkName(
  shell: Shell,
  name: string,
  isSameOrchestrator: (before: Context) => boolean,
): Promise<void> {
  if (name.length === 0 || name.length > CONTEXT_NAME_LENGTH)
    throw new CodedError(
      'invalid_request',
      `the context name must be 1 to ${CONTEXT_NAME_LENGTH} characters long`,
    );
  const before = (await loadConfig(shell)).contexts.find((context) => context.name === name);
  if (before === undefined || isSameOrchestrator(before)) return;
  const hint = `Choose another name, or delete it first: tendril context delete ${name}`;
  throw new HintedError('conflict', `context ${name} may belong to another orchestrator`, [], hint);
}

/** Asks the holder of the CA which site it is. Empty if the address is unreachable. */
async function fetchEndorsements(
  shell: Shell,
  address: Pick<OrchestratorTarget, 'server' | 'servers' | 'caPem'>,
): Promise<readonly Endorsement[]> {
  const target = { ...address, origin: '--site', token: '' };
  const options = { retryMs: DIRECT_TIMEOUT_MS };
  const client = new ApiClient(new ApiTransport(target, shell.interrupted, options));
  try {
    return (await caOf(client)).endorsements ?? [];
  } catch (error) {
    if (error instanceof CodedError) return [];
    throw error;
  } finally {
    await client.close();
  }
}
