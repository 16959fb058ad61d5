/**
 * A Node process for work whose cost a user controls, so that the work can neither block nor crash
 * the orchestrator (ADR 0035, ADR 0020). The program writes one line to descriptor 3 when it has
 * started, and another for each line of JSON on its standard input.
 */
import type { ChildProcess } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { must } from '../../../core/base/assert.ts';
import { ok, type Result, refused } from '../../../core/base/result.ts';
import type { Clock } from '../../../ports/clock.ts';
import { execute } from '../supervisor/run.ts';
import { withoutFiles } from './close-files.ts';

const LOGGED_CHARACTERS = 2_000;

export interface LimitedProcessInit {
  /** The arguments of Node. */
  readonly args: readonly string[];
  /** The V8 heap gets a quarter. The rest is for Node itself and for buffers. */
  readonly memoryBytes: number;
  /** Makes the kernel terminate a program that keeps looping after `tendril` was killed. */
  readonly cpuSeconds: number;
  readonly startMs: number;
  /** The limits for one request. */
  readonly timeoutMs: number;
  readonly outputBytes: number;
  /** Receives the beginning of what the program prints during each request. */
  readonly onOutput: (output: string) => void;
}

/** A line from the process, or the reason why it has exited. */
type ProcessReply = Result<string, string>;

export class LimitedProcess {
  readonly #clock: Clock;
  readonly #init: LimitedProcessInit;
  readonly #child: ChildProcess;
  #line = '';
  /** The bytes of output since the last request. */
  #outputBytes = 0;
  #loggedCharacters = 0;
  #isOutOfMemory = false;
  #ending: string | null = null;
  #resolve: ((reply: ProcessReply) => void) | null = null;

  /** Throws a CodedError if the process cannot be started. */
  constructor(clock: Clock, init: LimitedProcessInit) {
    this.#clock = clock;
    this.#init = init;
    this.#child = execute({ words: commandWords(init), environment: {} }, ['pipe', 'pipe'], 'pipe');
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
   * start-up time does not count against a request's timeout.
   */
  started(): Promise<ProcessReply> {
    return this.#nextLine(this.#init.startMs);
  }

  /** Sends a request and resolves to the reply. Only one request may be in flight at a time. */
  request(value: unknown): Promise<ProcessReply> {
    this.#outputBytes = this.#loggedCharacters = 0;
    this.#child.stdin?.write(`${JSON.stringify(value)}\n`);
    return this.#nextLine(this.#init.timeoutMs);
  }

  /** Terminates the process. `reason` completes a sentence about the process. */
  end(reason: string): void {
    this.#ending ??= reason;
    this.#child.kill('SIGKILL');
    for (const stream of this.#child.stdio ?? []) stream?.destroy();
    this.#resolve?.(refused(this.#ending));
  }

  async #nextLine(timeoutMs: number): Promise<ProcessReply> {
    if (this.#ending !== null) return refused(this.#ending);
    const cancel = this.#clock.startTimer(timeoutMs, () =>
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
    if (output !== '') this.#init.onOutput(output);
  }

  #count(text: string): void {
    this.#outputBytes += Buffer.byteLength(text);
    if (this.#outputBytes > this.#init.outputBytes)
      this.end(`wrote more than ${this.#init.outputBytes / 2 ** 20} MiB`);
  }

  #exitReason(code: number | null, signal: string | null): string {
    if (signal === null) return `exited with code ${code}`;
    return this.#isOutOfMemory ? 'ran out of memory' : `was killed by ${signal}`;
  }
}

/**
 * Everything that the program prints goes to standard error. The data segment limit also covers
 * buffers, which are outside the V8 heap.
 */
function commandWords({
  args,
  cpuSeconds,
  memoryBytes,
}: LimitedProcessInit): [string, ...string[]] {
  const script = [
    `ulimit -c 0; ulimit -t ${cpuSeconds}; ulimit -d ${memoryBytes / 1024 + measureCodeRangeKib()}`,
    '{ echo 1000 > /proc/self/oom_score_adj; } 2> /dev/null; exec "$@" 3>&1 1>&2',
  ].join('; ');
  const node = [process.execPath, `--max-old-space-size=${memoryBytes / 4 / 2 ** 20}`, ...args];
  const [shell, ...closing] = withoutFiles();
  return [must(shell, 'a shell'), ...closing, '/bin/sh', '-c', script, 'sh', ...node];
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
