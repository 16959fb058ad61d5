/** Connects a command to its orchestrator. */
import type { Command } from 'commander';
import { CodedError } from '../core/model/errors.ts';
import { ApiClient } from './api/api-client.ts';
import { ApiTransport } from './api/transport.ts';
import type { ClusterPath } from './context/cluster-path.ts';
import { saveServers } from './context/config-file.ts';
import { type ConnectionFlags, chooseTarget, type OrchestratorTarget } from './context/target.ts';
import { HintedError } from './hinted-error.ts';
import { explainMissing } from './missing.ts';
import { printable, type Shell } from './shell.ts';

interface GlobalFlags extends ConnectionFlags {
  readonly requestTimeout?: number;
}

/** Runs `work` with a client for the chosen orchestrator, then closes the client. */
export async function withClient<T>(
  shell: Shell,
  command: Command,
  work: (client: ApiClient) => Promise<T>,
): Promise<T> {
  const flags = command.optsWithGlobals<GlobalFlags>();
  const target = await chooseTarget(shell, flags);
  const transport = new ApiTransport(target, shell.interrupted, {
    retryMs: flags.requestTimeout,
    waiting: (reason) => void shell.stderr.write(`waiting: ${printable(reason)}\n`),
  });
  const client = new ApiClient(transport);
  try {
    return await work(client);
  } catch (error) {
    throw explainSilence(transport.cluster, await explainMissing(client, error));
  } finally {
    await client.close();
    await remember(shell, target, transport.servers);
  }
}

/** The general hint is about the connection to the server, which works here. */
function explainSilence(cluster: ClusterPath, error: unknown): unknown {
  if (!(error instanceof CodedError) || error.code !== 'unavailable') return error;
  const [, what = '', name = ''] =
    /: ((\S+) (?:is not connected|did not answer.*))$/.exec(error.message) ?? [];
  if (!cluster.includes(name)) return error;
  const hint = 'See which clusters are connected: tendril get clusters -A';
  return new HintedError('unavailable', `cluster ${what}`, [], hint);
}

/** Saves the replicas, so that the next command asks the one that answered this time first. */
async function remember(
  shell: Shell,
  { context }: OrchestratorTarget,
  servers: readonly string[] | null,
): Promise<void> {
  if (context === undefined || servers === null) return;
  try {
    await saveServers(context, servers, shell);
  } catch (error) {
    // The command has succeeded, even if the file cannot be written.
    if (!(error instanceof CodedError) && !isIoError(error)) throw error;
  }
}

function isIoError(error: unknown): boolean {
  return error instanceof Error && 'code' in error;
}
