/** `tendril up` */

import { setImmediate as nextTurn } from 'node:timers/promises';
import type { Command } from 'commander';
import { chooseDataDirectory } from '../../adapters/file-store/choose-directory.ts';
import {
  jsonLogger,
  LOG_LEVELS,
  recordingLogger,
  textLogger,
} from '../../adapters/log-lines/logger.ts';
import { RecentLines } from '../../adapters/log-lines/recent-lines.ts';
import { takeLaunch } from '../../adapters/versions/launch.ts';
import { Exit } from '../../cli/exit-codes.ts';
import { addExamples } from '../../cli/options.ts';
import type { Shell } from '../../cli/shell.ts';
import { FIRST_PROTOCOL_VERSION, PROTOCOL_VERSION } from '../../core/model/protocol-version.ts';
import type { Logger } from '../../ports/logger.ts';
import { type RunningNode, up } from './up.ts';
import { addFlags, oneOf, parseFlags, type UpFlags } from './up-flags.ts';
import { describeContext, describeNode, writeContext } from './up-summary.ts';

/**
 * The shutdown timeout. It is long enough for a leader to hand over, and shorter than the 90 s
 * after which systemd kills the process.
 */
const STOP_TIMEOUT_MS = 30_000;

export function register(program: Command, shell: Shell): void {
  const command = program
    .command('up')
    .description(
      'Starts a node and runs until Ctrl-C. Instances keep running after the node stops.\n\n' +
        'Without --join and --parent, the node is a new orchestrator that also runs services. ' +
        'A later start with the same data directory needs no flags: the node remembers them.',
    );
  addFlags(command);
  addExamples(
    command,
    'tendril up',
    'tendril up --join https://10.0.0.5:7443 --token-file token',
    'tendril up --join https://10.0.0.5:7443 --token-file token --role voter',
    'tendril up --parent https://root:7443 --token-file token',
  ).action(async (flags: UpFlags) => {
    await runUp(flags, command.optsWithGlobals<{ token?: string }>().token, shell);
  });
}

async function runUp(flags: UpFlags, token: string | undefined, shell: Shell): Promise<void> {
  const directory = await chooseDataDirectory({ option: flags.dataDir, environment: shell.env });
  const recentLines = new RecentLines();
  const loggerOf = createLoggers(flags, shell, recentLines);
  const environmentToken = shell.env.TENDRIL_TOKEN;
  // Child processes must not inherit the token. It remains visible in /proc/PID/environ.
  delete process.env.TENDRIL_TOKEN;
  let failure: Error | null = null;
  const stopped = new AbortController();
  stopped.signal.addEventListener('abort', () => forceExitLater(shell), { once: true });
  // The node may be stopped while it starts.
  shell.interrupted.addEventListener('abort', () => stopped.abort(new Exit('ok')), { once: true });
  if (shell.interrupted.aborted) stopped.abort(new Exit('ok'));
  const launch = takeLaunch();
  const { previous } = launch;
  if (previous !== undefined) await stopWithLauncher(() => stopped.abort());
  let replaceProcess = (): void => undefined;
  const restart = (replace: () => never) => {
    replaceProcess = replace;
    stopped.abort();
  };
  const { DOCKER_HOST: dockerHost } = shell.env;
  const starting: Promise<RunningNode> = up(
    { ...parseFlags(flags), directory, token, environmentToken, dockerHost },
    {
      loggerOf,
      software: shell.software,
      // The previous version must still understand the log and the assignments after a rollback
      // (upgrade/trial-writes-compatible).
      protocol: Math.min(
        PROTOCOL_VERSION,
        Number(previous ?? PROTOCOL_VERSION) || FIRST_PROTOCOL_VERSION,
      ),
      isOnTrial: previous !== undefined,
      signal: stopped.signal,
      control: { launch, recentLines, restart, untilStarted: () => starting },
      onFailure: (error) => {
        failure ??= error;
        stopped.abort();
      },
    },
  );
  const node = await starting;
  const { name } = node.profile;
  const logger = loggerOf(name);
  const context = await announce(node, flags, shell, logger);
  logger.info({ name, api: node.api?.url ?? '', context }, 'up');
  if (launch.failure !== undefined) logger.warn({ problem: launch.failure }, 'upgrade failed');
  await untilAborted(stopped.signal);
  if (failure !== null) {
    // Log first, because closing may fail for the same reason, usually the disk.
    logger.error({ problem: (failure as Error).message }, 'fatal error; instances keep running');
    await node.close().catch(() => undefined);
    throw failure;
  }
  logger.info({}, 'shutting down; instances keep running');
  await node.close();
  if (!shell.interrupted.aborted) replaceProcess();
  throw new Exit('ok');
}

/**
 * Kills the process if shutdown takes too long, which is safe because instances survive a crash.
 * Uses SIGKILL, because `process.exit` would wait for a thread that is stuck in disk I/O.
 */
function forceExitLater(shell: Shell): void {
  setTimeout(() => {
    const seconds = STOP_TIMEOUT_MS / 1000;
    shell.stderr.write(
      `error: stopping took more than ${seconds} s, so tendril exits by force; instances keep running\n`,
    );
    process.kill(process.pid, 'SIGKILL');
    process.exit(1); // the first process of a container cannot kill itself
  }, STOP_TIMEOUT_MS).unref();
}

/** Calls `stop` when the launcher exits, because a version on trial must not run unsupervised. */
async function stopWithLauncher(stop: () => void): Promise<void> {
  // Node 24 loads modules without polling for I/O, and only two turns are sure to include a poll.
  await nextTurn();
  await nextTurn();
  // The launcher may have exited while this program was loading. Its replacement needs the lock.
  if (process.connected === false) throw new Exit('ok');
  process.once('disconnect', stop);
  process.channel?.unref();
}

function createLoggers(
  flags: UpFlags,
  shell: Shell,
  recent: RecentLines,
): (node: string) => Logger {
  const level = oneOf(LOG_LEVELS, flags.logLevel, '--log-level');
  const format = flags.logFormat ?? (shell.stderr.isTTY ? 'text' : 'json');
  const write = (line: string) => void shell.stderr.write(line);
  return (node) => {
    const logger = format === 'text' ? textLogger(level, write) : jsonLogger(level, { node });
    return recordingLogger(logger, level, recent);
  };
}

/**
 * Prints the start-up summary and saves a CLI context. Returns the context's name, or an empty
 * string if none was saved.
 */
async function announce(
  node: RunningNode,
  { saveContext }: UpFlags,
  shell: Shell,
  logger: Logger,
): Promise<string> {
  const lines = describeNode(node);
  let context = '';
  if (node.api && node.api.token !== null && saveContext !== false) {
    const name = typeof saveContext === 'string' ? saveContext : node.profile.name;
    context = await writeContext(node, name, shell, logger);
    lines.push(...describeContext(context));
  }
  if (shell.stdout.isTTY) shell.stdout.write(`${lines.join('\n')}\n\n`);
  return context;
}

function untilAborted(signal: AbortSignal): Promise<void> {
  if (signal.aborted) return Promise.resolve();
  return new Promise((resolve) =>
    signal.addEventListener('abort', () => resolve(), { once: true }),
  );
}
