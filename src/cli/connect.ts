/** Connects a command to its orchestrator. */

import { randomBytes } from 'node:crypto';
import type { Command } from 'commander';
import { DEFAULT_NAMESPACE } from '../core/base/namespaces.ts';
import { CodedError } from '../core/model/errors.ts';
import { TRACE_ID_HEADER } from '../core/model/trace-header.ts';
import type { ApiClient } from './api/api-client.ts';
import { ApiTransport } from './api/transport.ts';
import type { ClusterPath } from './context/cluster-path.ts';
import { saveServers } from './context/config-file.ts';
import { type ConnectionFlags, chooseTarget, type OrchestratorTarget } from './context/target.ts';
import { HintedError } from './hinted-error.ts';
import { ERASE_PROGRESS } from './output/progress.ts';
import { printable, type Shell } from './shell.ts';

interface GlobalFlags extends ConnectionFlags {
  readonly requestTimeout?: number;
  readonly trace?: true;
  readonly yes?: boolean;
}

/** Runs `work` with a client for the chosen orchestrator, then closes the client. */
export function withClient<T>(
  shell: Shell,
  command: Command,
  work: (client: ApiClient) => Promise<T>,
): Promise<T> {
  return withTransport(shell, command, async (transport) => work(await clientOf(transport)));
}

/** Like `withClient`, but without the client, whose schemas are slow to load. */
export async function withTransport<T>(
  shell: Shell,
  command: Command,
  work: (transport: ApiTransport) => Promise<T>,
): Promise<T> {
  const flags = command.optsWithGlobals<GlobalFlags>();
  const target = await chooseTarget(shell, flags);
  // On a slow link, each of a command's requests has the same reason to wait.
  const reasons = new Set<string>();
  const transport = new ApiTransport(target, shell.interrupted, {
    headers: traceHeaders(shell, flags),
    retryMs: flags.requestTimeout,
    async confirm(refusal) {
      const { canAsk, confirmFacts } = await import('./manifest/questions.ts');
      if (!flags.yes && !canAsk(shell)) throw refusal;
      const facts = refusal.details.map(({ message }) => message);
      await confirmFacts(shell, facts, { yes: flags.yes === true });
    },
    waiting: (reason) => {
      if (reasons.has(reason)) return;
      reasons.add(reason);
      // The current line of a terminal may show a progress bar.
      const erase = shell.stderr.isTTY ? ERASE_PROGRESS : '';
      shell.stderr.write(`${erase}waiting: ${printable(reason)}\n`);
    },
  });
  try {
    return await work(transport);
  } catch (error) {
    const { explainMissing } = await import('./missing.ts');
    throw explainSilence(transport.cluster, await explainMissing(await clientOf(transport), error));
  } finally {
    await transport.close();
    await remember(shell, target, transport.servers);
  }
}

/** The trace of each running command. A command may connect several times. */
const traces = new WeakMap<Shell, string>();

/** `TRACEPARENT` is how a CI system with OpenTelemetry passes its trace to the programs it runs. */
function traceHeaders(shell: Shell, { trace }: GlobalFlags): Record<string, string> {
  const { TRACEPARENT: traceparent = '' } = shell.env;
  if (!trace) return /^[0-9a-f-]+$/.test(traceparent) ? { traceparent } : {};
  const id = traces.get(shell) ?? randomBytes(16).toString('hex');
  if (!traces.has(shell)) shell.stderr.write(`trace: ${id}\n`);
  traces.set(shell, id);
  return { [TRACE_ID_HEADER]: id };
}

/** Names the site at which the command acts, if any. Uses standard error to keep pipes clean. */
export function announceSite({ stderr }: Shell, { cluster }: ApiTransport): void {
  if (cluster.length > 0) stderr.write(`Using the site ${cluster.join('/')}.\n`);
}

/** Returns the command's namespace without connecting to the orchestrator. */
export async function chooseNamespace(shell: Shell, command: Command): Promise<string> {
  try {
    const { namespace } = await chooseTarget(shell, command.optsWithGlobals<GlobalFlags>());
    return namespace ?? DEFAULT_NAMESPACE;
  } catch (error) {
    // Ignore a missing context for now, so that errors in the user's files are reported first. The
    // command reports it when it connects.
    if (error instanceof CodedError && error.code === 'no_context') return DEFAULT_NAMESPACE;
    throw error;
  }
}

async function clientOf(transport: ApiTransport): Promise<ApiClient> {
  return new (await import('./api/api-client.ts')).ApiClient(transport);
}

/**
 * If the error says that a cluster on the path is offline, replaces its generic hint, which would
 * wrongly blame the connection to the server.
 */
function explainSilence(cluster: ClusterPath, error: unknown): unknown {
  if (!(error instanceof CodedError) || error.code !== 'unavailable') return error;
  const [, what = '', name = ''] =
    /: ((\S+) (?:is not connected$|did not respond.*))/.exec(error.message) ?? [];
  if (!cluster.includes(name)) return error;
  const hint = 'See which sites are online: tendril get sites';
  return new HintedError('unavailable', `site ${what}`, [], hint);
}

/** Saves the replicas, so that the next command starts with the one that responded this time. */
async function remember(
  shell: Shell,
  { context }: OrchestratorTarget,
  servers: readonly string[] | null,
): Promise<void> {
  if (context === undefined || servers === null) return;
  try {
    await saveServers(context, servers, shell);
  } catch (error) {
    // Ignore a failure to write the config file, because the command itself has succeeded.
    if (!(error instanceof CodedError) && !isIoError(error)) throw error;
  }
}

function isIoError(error: unknown): boolean {
  return error instanceof Error && 'code' in error;
}
