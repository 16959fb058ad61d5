/**
 * Runs `git` with limits, and without the configuration of this machine.
 *
 *  - git/bounded-cost: No repository can make a sync exceed its limits for time, memory and disk.
 */
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { withoutFiles } from '../../../adapters/shared/linux/close-files.ts';
import { signalProcess } from '../../../adapters/shared/linux/proc.ts';
import { execute } from '../../../adapters/shared/supervisor/run.ts';
import { must } from '../../../core/base/assert.ts';
import { formatBytes } from '../../../core/base/quantity.ts';
import { gitLimits } from '../core/limits.ts';
import { SourceError } from './source-error.ts';

const { gitListBytes, gitMemoryBytes, gitPackBytes, gitPollMs, gitSyncMs } = gitLimits;
const ERROR_LENGTH = 8_192;
const NOT_FOUND = 127;
const NOT_INSTALLED = 'git is not installed on the leader; install git and ssh on each voter';

const SETTINGS = [
  'core.hooksPath=/dev/null',
  'http.followRedirects=false',
  // Git follows a server's `packfile-uris` to any host, even if it has not asked for them. This
  // unreachable proxy stops those downloads, while the remote has a proxy setting of its own.
  'http.proxy=127.0.0.1:1',
  // These two also end a stalled transfer whose orchestrator was killed.
  'http.lowSpeedLimit=100',
  `http.lowSpeedTime=${gitPollMs / 1000}`,
  // The download stays one file, to which the limit for file sizes applies.
  'fetch.unpackLimit=1',
  'fetch.recurseSubmodules=no',
  'pack.threads=1',
  'gc.auto=0',
  'maintenance.auto=false',
].flatMap((setting) => ['-c', setting]);

const ENVIRONMENT = {
  HOME: '/dev/null',
  GIT_DIR: '/dev/null',
  GIT_CONFIG_NOSYSTEM: '1',
  GIT_TERMINAL_PROMPT: '0',
  // Only the environment of a `GitRemote` allows a protocol.
  GIT_ALLOW_PROTOCOL: '',
};

/**
 * A command prefix for a process that reads untrusted data. The kernel kills it first if memory
 * runs out, and its limit for CPU time holds even if the orchestrator is gone.
 */
export function withLimits(...more: readonly string[]): [string, ...string[]] {
  const script = [
    ...['-c 0', `-t ${gitSyncMs / 1000}`, ...more].map((limit) => `ulimit ${limit}`),
    // Otherwise git does not say that a file has reached its limit.
    "trap '' XFSZ",
    '{ echo 1000 > /proc/self/oom_score_adj; } 2> /dev/null',
    'exec "$@"',
  ];
  const [shell, ...closing] = withoutFiles();
  return [must(shell, 'a shell'), ...closing, '/bin/sh', '-c', script.join('; '), 'sh'];
}

export interface GitOptions {
  readonly signal: AbortSignal;
  readonly environment: Readonly<Record<string, string>>;
  readonly input?: string;
  readonly maxBytes?: number;
}

/** Resolves to the output. Rejects with a `SourceError`, or with the reason of the signal. */
export async function runGit(words: readonly string[], options: GitOptions): Promise<Buffer> {
  const { input, maxBytes = gitListBytes, signal } = options;
  signal.throwIfAborted();
  const limited = withLimits(`-f ${gitPackBytes / 512}`, `-d ${gitMemoryBytes / 1024}`);
  const environment = {
    PATH: process.env.PATH ?? '/usr/bin',
    ...ENVIRONMENT,
    ...options.environment,
  };
  const child = execute(
    { words: [...limited, 'git', ...SETTINGS, ...words], environment },
    ['pipe', 'pipe'],
    'pipe',
  );
  const kill = () => killGroup(child);
  const chunks: Buffer[] = [];
  let bytes = 0;
  let errors = '';
  child.stdin?.on('error', () => undefined).end(input);
  child.stdout?.on('data', (chunk: Buffer) => {
    bytes += chunk.length;
    if (bytes > maxBytes) kill();
    else chunks.push(chunk);
  });
  child.stderr?.on('data', (chunk: Buffer) => {
    if (errors.length < ERROR_LENGTH) errors += chunk.toString();
  });
  signal.addEventListener('abort', kill);
  // Spawning fails in an image without a shell.
  const [code] = await once(child, 'close').catch(() => [NOT_FOUND]);
  signal.removeEventListener('abort', kill);
  signal.throwIfAborted();
  if (bytes > maxBytes)
    throw new SourceError(
      `the repository is too large: git ${words[0]} lists more than ${formatBytes(maxBytes)}`,
    );
  if (code !== 0)
    throw new SourceError(code === NOT_FOUND ? NOT_INSTALLED : explainFailure(errors));
  return Buffer.concat(chunks);
}

function killGroup({ pid }: ChildProcess): void {
  if (pid !== undefined) signalProcess(-pid, 'SIGKILL');
}

const KNOWN_FAILURES: readonly (readonly [RegExp, string])[] = [
  [
    /File too large/,
    `the repository is too large: one commit has more than ${formatBytes(gitPackBytes)}`,
  ],
  [
    /out of memory/i,
    `the repository is too large: git needs more than ${formatBytes(gitMemoryBytes)} of memory`,
  ],
  [/Host key verification failed/, "the server's key is not in spec.knownHosts"],
  [/Load key/, 'sshKey is not a private key without a passphrase'],
  [
    /could not read Username|Authentication failed|Permission denied \(|returned error: 403/,
    'the server refused the login; check spec.credentials',
  ],
  [/returned error: 30\d/, 'the server redirects; use the final URL, which may end in .git'],
  [/ssh: (?:command )?not found/, 'ssh is not installed on the leader; install it on each voter'],
];

/** Omits what an HTTP server has sent, because the URL may be that of any internal service. */
function explainFailure(errors: string): string {
  const lines = errors.split(/[\r\n]/).filter((line) => !line.startsWith('remote:'));
  const known = KNOWN_FAILURES.find(([pattern]) => lines.some((line) => pattern.test(line)));
  const first = lines.find((line) => /^(?:fatal|error|ssh): /i.test(line)) ?? 'git has failed';
  return known?.[1] ?? first.replace(/^fatal: (?:unable to access '[^']*': )?/, '');
}
