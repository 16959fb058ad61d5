/**
 * One process that runs a policy module (ADR 0040). It reads lines of JSON from its standard input,
 * and responds to each with one line. The module can write anything, so responses are not trusted.
 */

import type { ChildProcess } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { idRange } from '../../../adapters/native/linux/service-user.ts';
import { withoutFiles } from '../../../adapters/shared/linux/close-files.ts';
import { execute } from '../../../adapters/shared/supervisor/run.ts';
import { must } from '../../../core/base/assert.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { ok, type Result, refused } from '../../../core/base/result.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { Logger } from '../../../ports/logger.ts';

/** An id that owns no files, for machines without a range of generated ids. */
const OVERFLOW_ID = 65_534;
/** Makes the kernel terminate a module that keeps looping after `tendril` was killed. */
const CPU_SECONDS = 60;
const LOGGED_CHARACTERS = 2_000;
const MEMORY_KIB = limits.policyModuleMemoryBytes / 1024;
/** The V8 heap gets a quarter of the memory limit. The rest is for Node itself and for buffers. */
const HEAP_MIB = MEMORY_KIB / 1024 / 4;

/**
 * Responses go to descriptor 3, and everything that the module prints goes to standard error. The
 * data segment limit also covers buffers, which are outside the V8 heap.
 */
const SHELL_SCRIPT = [
  `ulimit -c 0; ulimit -t ${CPU_SECONDS}; ulimit -d "$1"; shift;`,
  '{ echo 1000 > /proc/self/oom_score_adj; } 2> /dev/null; exec "$@" 3>&1 1>&2',
].join(' ');

/**
 * The host program for the module. Its first input line is the source, and each further line is a
 * query. It switches user itself, because Node may be installed where only root can reach it.
 */
const HOST_PROGRAM = `
import { writeFileSync } from 'node:fs';
import { createInterface } from 'node:readline';
const id = Number(process.argv[1]);
if (process.getuid() === 0) {
  process.setgroups([]);
  process.setgid(id);
  process.setuid(id);
}
const reply = (answer) => writeFileSync(3, JSON.stringify(answer) + '\\n');
const portable = (score) => (score === null || Number.isFinite(score) ? score : String(score));
let score;
async function load(source) {
  const url = 'data:text/javascript,' + encodeURIComponent(source);
  score = (await import(url)).default;
  if (typeof score !== 'function') throw 'its default export is not a function';
  return {};
}
async function ask({ service, candidates }) {
  const scores = await score(service, candidates);
  if (scores?.constructor === Array || typeof scores !== 'object' || scores === null) return {};
  const entries = scores instanceof Map ? [...scores] : Object.entries(scores);
  return { scores: entries.map(([name, value]) => [String(name), portable(value)]) };
}
reply({});
for await (const line of createInterface({ input: process.stdin }))
  await (score ? ask : load)(JSON.parse(line)).then(reply, (error) =>
    reply({ error: String(error).replace(/data:text\\S*/g, 'the module') }));
process.exit();
`;

export interface PolicyProcessComponents {
  readonly clock: Clock;
  readonly logger: Logger;
}

/** A line from the process, or the reason why it has exited. */
type ProcessReply = Result<string, string>;

export class PolicyProcess {
  readonly #components: PolicyProcessComponents;
  readonly #child: ChildProcess;
  #line = '';
  /** The bytes of output since the last request. */
  #outputBytes = 0;
  #loggedCharacters = 0;
  #isOutOfMemory = false;
  #ending: string | null = null;
  #resolve: ((reply: ProcessReply) => void) | null = null;

  /** Throws a CodedError if the process cannot be started. */
  constructor(components: PolicyProcessComponents) {
    this.#components = components;
    this.#child = execute({ words: commandWords(), environment: {} }, ['pipe', 'pipe'], 'pipe');
    this.#child.on('error', (error) => this.end(`cannot be started: ${error.message}`));
    this.#child.on('close', (code, signal) => this.end(this.#exitReason(code, signal)));
    this.#child.stdin?.on('error', () => undefined); // `close` follows with the reason
    this.#child.stdout?.setEncoding('utf8').on('data', (text: string) => this.#answered(text));
    this.#child.stderr?.setEncoding('utf8').on('data', (text: string) => this.#printed(text));
  }

  get hasEnded(): boolean {
    return this.#ending !== null;
  }

  /**
   * Resolves when the process has started. Call this right after the constructor, so that Node's
   * start-up time does not count against the module's timeout.
   */
  started(): Promise<ProcessReply> {
    return this.#nextLine(limits.policyModuleStartMs);
  }

  /** Sends a request and resolves to the reply. Only one request may be in flight at a time. */
  request(value: unknown): Promise<ProcessReply> {
    this.#outputBytes = this.#loggedCharacters = 0;
    this.#child.stdin?.write(`${JSON.stringify(value)}\n`);
    return this.#nextLine(limits.policyModuleTimeoutMs);
  }

  /** Terminates the process. `reason` completes a sentence that begins with "the policy module". */
  end(reason: string): void {
    this.#ending ??= reason;
    this.#child.kill('SIGKILL');
    for (const stream of this.#child.stdio ?? []) stream?.destroy();
    this.#resolve?.(refused(this.#ending));
  }

  async #nextLine(timeoutMs: number): Promise<ProcessReply> {
    if (this.#ending !== null) return refused(this.#ending);
    const cancel = this.#components.clock.startTimer(timeoutMs, () =>
      this.end(`did not respond within ${timeoutMs / 1000} s`),
    );
    const reply = await new Promise<ProcessReply>((resolve) => {
      this.#resolve = resolve;
    });
    this.#resolve = null;
    cancel();
    return reply;
  }

  #answered(text: string): void {
    this.#count(text);
    this.#line += text;
    if (!text.endsWith('\n')) return;
    this.#resolve?.(ok(this.#line));
    this.#line = '';
  }

  #printed(text: string): void {
    this.#count(text);
    this.#isOutOfMemory ||= /out of memory|Last few GCs|bad_alloc/.test(text);
    const output = text.slice(0, LOGGED_CHARACTERS - this.#loggedCharacters);
    this.#loggedCharacters += output.length;
    if (output !== '') this.#components.logger.debug({ output }, 'output of the policy module');
  }

  #count(text: string): void {
    this.#outputBytes += Buffer.byteLength(text);
    if (this.#outputBytes > limits.policyModuleOutputBytes)
      this.end(`wrote more than ${limits.policyModuleOutputBytes / 2 ** 20} MiB`);
  }

  #exitReason(code: number | null, signal: string | null): string {
    if (signal === null) return `exited with code ${code}`;
    return this.#isOutOfMemory ? 'ran out of memory' : `was killed by ${signal}`;
  }
}

/**
 * Builds the command line for the process. It enables Node's permission model, which denies access
 * to files, child processes, threads and native code.
 */
function commandWords(): readonly [string, ...string[]] {
  const isStable = process.allowedNodeEnvironmentFlags.has('--permission');
  // Newer versions of Node also deny network access by default. Allow it, because a module may
  // query an HTTP service.
  const network = process.allowedNodeEnvironmentFlags.has('--allow-net') ? ['--allow-net'] : [];
  const dataLimitKib = String(MEMORY_KIB + measureCodeRangeKib());
  const [shell, ...closing] = withoutFiles();
  return [
    must(shell, 'a shell'),
    ...[...closing, '/bin/sh', '-c', SHELL_SCRIPT, 'sh', dataLimitKib, process.execPath],
    ...[isStable ? '--permission' : '--experimental-permission', ...network, '--no-warnings'],
    `--max-old-space-size=${HEAP_MIB}`,
    ...['--input-type=module', '-e', HOST_PROGRAM, String(idRange()?.first ?? OVERFLOW_ID)],
  ];
}

/**
 * Node 24 maps its whole range for compiled code as writable, which is 512 MiB on x64. That range
 * counts against the data limit even while it is unused, and has the same size in this process.
 */
function measureCodeRangeKib(): number {
  let bytes = 0;
  for (const line of readFileSync('/proc/self/maps', 'utf8').split('\n')) {
    const [start = '', end = '', access] = line.split(/[- ]/, 3);
    if (access === 'rwxp') bytes += Number.parseInt(end, 16) - Number.parseInt(start, 16);
  }
  return bytes / 1024;
}
