/** Calls the routes for the data of one application, and follows its jobs. */

import { randomBytes } from 'node:crypto';
import { pipeline, Readable } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { createGunzip, gzipSync } from 'node:zlib';
import type { Command } from 'commander';
import { accept } from '../../../cli/api/accept.ts';
import { StreamBroken } from '../../../cli/api/failures.ts';
import type { ApiTransport } from '../../../cli/api/transport.ts';
import { withTransport } from '../../../cli/connect.ts';
import { HintedError } from '../../../cli/hinted-error.ts';
import { fullNameIn } from '../../../cli/namespaces.ts';
import { showProgress } from '../../../cli/output/progress.ts';
import { printable, type Shell } from '../../../cli/shell.ts';
import { CodedError, withoutTitle } from '../../../core/model/errors.ts';
import {
  type ByteStream,
  type NodeCall,
  targetOf,
} from '../../../core/model/messages/node-call.ts';
import { backupLimits } from '../core/limits.ts';
import { describeSilence, isLostCall, JOB_RETRY_MS } from '../core/lost-calls.ts';
import {
  type DataTarget,
  FEED_JOB,
  type FilesQuery,
  type JobAction,
  type JobReference,
  LIST_SNAPSHOTS,
  READ_FILES,
  READ_JOB,
  START_JOB,
  snapshotListSchema,
  type VolumeJob,
  volumeJobSchema,
} from '../core/node-calls.ts';
import type { ListedSnapshot } from '../core/snapshot.ts';

export const ON_OPTION = ['--on <place>', 'the site or node, such as ulm or ulm/box2'] as const;

/** Connects as the command says. `name` is an application, a service or a volume. */
export function withVolumes(
  shell: Shell,
  command: Command,
  name: string,
  use: (client: VolumeClient) => Promise<void>,
): Promise<void> {
  const { on } = command.opts<{ on?: string }>();
  return withTransport(shell, command, (transport) =>
    use(
      new VolumeClient(shell, transport, { name: fullNameIn({ transport }, 'volume', name), on }),
    ),
  );
}

export class VolumeClient {
  readonly transport: ApiTransport;
  readonly target: DataTarget;
  readonly #shell: Shell;

  constructor(shell: Shell, transport: ApiTransport, target: DataTarget) {
    this.#shell = shell;
    this.transport = transport;
    this.target = target;
  }

  at(on: string | undefined): VolumeClient {
    return new VolumeClient(this.#shell, this.transport, { ...this.target, on });
  }

  /** Newest first. Warns of the places that could not be asked. */
  async listSnapshots(): Promise<{ items: readonly ListedSnapshot[]; isComplete: boolean }> {
    const path = targetOf(LIST_SNAPSHOTS, this.target);
    const response = await this.transport.json('GET', path, { waitMs: LIST_SNAPSHOTS.timeoutMs });
    const { items, problems } = accept(snapshotListSchema, response);
    for (const problem of problems) this.warn(`the list may be incomplete: ${problem}`);
    return { items, isComplete: problems.length === 0 };
  }

  async *readFiles(query: Omit<FilesQuery, 'name'>): AsyncGenerator<Buffer> {
    const path = targetOf(READ_FILES, { ...this.target, ...query });
    const compressed = Readable.from(this.transport.stream(path, 'application/octet-stream'));
    try {
      yield* pipeline(compressed, createGunzip(), () => undefined);
    } catch (error) {
      if (!(error instanceof StreamBroken)) throw error;
      // Any link on the way may have failed, and a site's uplink is the likeliest.
      const { name, on = 'its node' } = this.target;
      const hint = 'See which sites are online: tendril get sites. Then try again.';
      throw new HintedError(
        'unreachable',
        `the transfer of ${name} from ${on} broke off`,
        [],
        hint,
      );
    }
  }

  /** Starts a job, sends it `input`, and waits for its end. Rejects with the job's error. */
  async runJob(action: JobAction, input?: ByteStream): Promise<VolumeJob> {
    const id = randomBytes(16).toString('hex');
    const events = `${this.transport.program} events`;
    const hasEvent = ['copy', 'restore', 'import'].includes(action.type);
    let job = await this.#call(START_JOB, { ...this.target, action, id }).catch((error) => {
      if (!hasEvent || !isLost(error)) throw error;
      const hint = `If the ${action.type} has begun, ${events} shows its outcome.`;
      throw new HintedError(error.code, withoutTitle(error.code, error.message), [], hint);
    });
    const reference = { ...this.target, id, on: job.on };
    let status = job.step;
    const progress = showProgress(this.#shell.stderr, () => ({
      outline: status,
      summary: status,
      obstacles: [],
    }));
    const follow = async (call: () => Promise<VolumeJob>) => {
      for (let isAnswered = false; !isAnswered; progress.changed())
        try {
          job = await call();
          [status, isAnswered] = [job.step, true];
        } catch (error) {
          if (!isLost(error)) throw error;
          status = describeSilence(job.on);
          await sleep(JOB_RETRY_MS);
        }
    };
    try {
      let from = 0;
      for await (const chunk of input ? splitIntoChunks(input) : []) {
        if (job.state !== 'running') break;
        const data = gzipSync(chunk, { level: 1 }).toString('base64');
        await follow(() => this.#call(FEED_JOB, { ...reference, data, from }));
        from += chunk.length;
      }
      while (job.state === 'running') await follow(() => this.#call(READ_JOB, reference));
    } finally {
      progress.end();
      if (this.#shell.interrupted.aborted && !input)
        this.warn(
          `the job continues on ${job.on}${hasEvent ? `; ${events} shows its outcome` : ''}`,
        );
    }
    for (const warning of job.warnings) this.warn(warning);
    if (job.error) throw new CodedError(job.error.code, job.error.what);
    return job;
  }

  warn(text: string): void {
    this.#shell.stderr.write(`warning: ${printable(text)}\n`);
  }

  async #call<Input extends JobReference>(
    call: NodeCall<Input, VolumeJob>,
    input: Input,
  ): Promise<VolumeJob> {
    const options = { body: call.method === 'POST' ? input : undefined, waitMs: call.timeoutMs };
    return accept(
      volumeJobSchema,
      await this.transport.json(call.method, targetOf(call, input), options),
    );
  }
}

function isLost(error: unknown): error is CodedError {
  return error instanceof CodedError && isLostCall(error.code);
}

/** The last chunk is empty. */
async function* splitIntoChunks(input: ByteStream): AsyncGenerator<Buffer> {
  const size = backupLimits.importChunkBytes;
  let pending = Buffer.alloc(0);
  for await (const bytes of input)
    for (
      pending = Buffer.concat([pending, bytes]);
      pending.length >= size;
      pending = pending.subarray(size)
    )
      yield pending.subarray(0, size);
  if (pending.length > 0) yield pending;
  yield Buffer.alloc(0);
}
