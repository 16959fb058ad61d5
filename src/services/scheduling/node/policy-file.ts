/**
 * Runs the policy module from the operator's file. A short-lived process is started at the first
 * query. The file is read for each query, so a change needs no restart.
 */

import { readFile, stat } from 'node:fs/promises';
import * as z from 'zod/mini';
import { ioErrorCode } from '../../../adapters/shared/linux/io-errors.ts';
import type { LimitedProcess } from '../../../adapters/shared/linux/limited-process.ts';
import { SerialQueue } from '../../../async/serial-queue.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { parseJson } from '../../../core/base/parse-json.ts';
import { ok, type Result, refused } from '../../../core/base/result.ts';
import { toPrintableLine } from '../../../core/model/messages/unprintable.ts';
import type { PolicyQuery, PolicyResponse } from '../../../core/model/policy-module.ts';
import { parseBounded } from '../../../core/model/validation.ts';
import type { PolicyModule } from '../../../ports/policy-module.ts';
import { type PolicyProcessComponents, startPolicyProcess } from './policy-process.ts';

/**
 * How long a module process is kept. This is well below its CPU time limit, and means that an idle
 * orchestrator runs no such process.
 */
const PROCESS_LIFETIME_MS = 20_000;
const QUOTED_CHARACTERS = 200;

const replySchema = z.object({
  error: z.optional(z.string()),
  scores: z.optional(z.array(z.tuple([z.string(), z.union([z.number(), z.string(), z.null()])]))),
});
type ModuleReply = z.output<typeof replySchema>;

export class PolicyFile implements PolicyModule {
  readonly #components: PolicyProcessComponents;
  readonly #path: string;
  #process: LimitedProcess | null = null;
  #source = '';
  #cancelEnd: (() => void) | null = null;
  /** Resolves when all earlier queries have completed. */
  readonly #queue = new SerialQueue();
  #isStopped = false;

  constructor(components: PolicyProcessComponents, path: string) {
    this.#components = components;
    this.#path = path;
  }

  ask(question: PolicyQuery): Promise<PolicyResponse> {
    return this.#queue.run(async () => {
      const loaded = await this.#loaded();
      const reply = loaded.ok ? await request(loaded.value, question) : loaded;
      if (!reply.ok) return refused({ problem: reply.error, isDown: true });
      const scores = readScores(reply.value, question);
      return scores.ok ? scores : refused({ problem: scores.error, isDown: false });
    });
  }

  /** Loads the module. Returns the reason if that fails, and null otherwise. */
  async load(): Promise<string | null> {
    const loaded = await this.#queue.run(() => this.#loaded());
    return loaded.ok ? null : loaded.error;
  }

  stop(): void {
    this.#isStopped = true;
    this.#endProcess();
  }

  /** A process that runs the current contents of the file. */
  async #loaded(): Promise<Result<LimitedProcess, string>> {
    const source = await readSource(this.#path);
    if (!source.ok) return source;
    if (this.#isStopped) return refused('was stopped');
    if (this.#process?.hasEnded === false && source.value === this.#source)
      return ok(this.#process);
    this.#endProcess();
    const started = await this.#start();
    if (!started.ok) return started;
    const reply = await request(started.value, source.value);
    if (!reply.ok) return reply;
    if (reply.value.error !== undefined) {
      this.#endProcess();
      return refused(`cannot be loaded: ${quote(reply.value.error)}`);
    }
    this.#source = source.value;
    return started;
  }

  async #start(): Promise<Result<LimitedProcess, string>> {
    let started: LimitedProcess;
    try {
      started = startPolicyProcess(this.#components);
    } catch (error) {
      return refused(`cannot be started: ${(error as Error).message}`);
    }
    this.#process = started;
    this.#cancelEnd = this.#components.clock.startTimer(PROCESS_LIFETIME_MS, () => {
      void this.#queue.run(async () => started.end('was stopped'));
    });
    const reply = await started.started();
    return reply.ok ? ok(started) : reply;
  }

  #endProcess(): void {
    this.#cancelEnd?.();
    this.#process?.end('was stopped');
  }
}

async function readSource(path: string): Promise<Result<string, string>> {
  try {
    const found = await stat(path);
    if (!found.isFile()) return refused('is not a file');
    if (found.size > limits.policyModuleBytes)
      return refused(`is larger than ${limits.policyModuleBytes / 2 ** 20} MiB`);
    return ok(await readFile(path, 'utf8'));
  } catch (error) {
    const code = ioErrorCode(error);
    return refused(code === 'ENOENT' ? 'does not exist' : `cannot be read (${code})`);
  }
}

async function request(to: LimitedProcess, value: unknown): Promise<Result<ModuleReply, string>> {
  const line = await to.request(value);
  if (!line.ok) return line;
  const reply = parseBounded(replySchema, parseJson(line.value));
  if (reply.success) return ok(reply.data);
  const problem = 'wrote to the file descriptor reserved for its results';
  to.end(problem);
  return refused(problem);
}

function readScores(
  { error, scores }: ModuleReply,
  { candidates }: PolicyQuery,
): Result<ReadonlyMap<string, number>, string> {
  if (error !== undefined) return refused(`threw ${quote(error)}`);
  if (!scores) return refused('did not return an object with a score for each name');
  const names = new Set(candidates.map(({ name }) => name));
  const accepted = new Map<string, number>();
  for (const [name, score] of scores) {
    if (!names.has(name))
      return refused(`returned a score for "${quote(name)}", which is not a candidate`);
    if (typeof score === 'string')
      return refused(`returned "${quote(score)}" for ${name}, which is not a finite number`);
    if (score !== null) accepted.set(name, score);
  }
  return ok(accepted);
}

/** Quotes a string from the module, which becomes part of an event. */
function quote(text: string): string {
  return toPrintableLine(text.slice(0, QUOTED_CHARACTERS));
}
