/**
 * Follows the output of the instances on this orchestrator's nodes, as `tendril logs` does. A node
 * that is cut off keeps its output, and a saved position says where to continue.
 */
import { join } from 'node:path';
import * as z from 'zod/mini';
import { makePrivateDirectory, readWhole, writeWhole } from '../../../adapters/file-store/files.ts';
import { sleep } from '../../../async/sleep.ts';
import { backOffMs } from '../../../core/base/back-off.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { parseJson } from '../../../core/base/parse-json.ts';
import { formatTimestamp } from '../../../formats/timed-lines.ts';
import type { Clock } from '../../../ports/clock.ts';
import { telemetryLimits } from '../core/limits.ts';
import type { OutputRecord } from '../core/records.ts';
import type { DiskBuffer } from './disk-buffer.ts';

const FILE = 'positions.json';
const CHECK_MS = 1_000;
const RETRY_MAX_MS = 30_000;
/** How long a stream stays open for the last lines of an instance that is no longer listed. */
const LINGER_MS = 10_000;
/** After a crash, the output of this time is exported twice. */
const SAVE_MS = 10_000;
const TIMESTAMP_LENGTH = formatTimestamp(0).length;

/** Many lines can have one timestamp, so `lines` says how many of them have been read. */
const positionsSchema = z.record(z.string(), z.object({ atMs: z.number(), lines: z.int() }));
type ReadPosition = z.output<typeof positionsSchema>[string];

export interface FollowedInstance extends Omit<OutputRecord, 'atMs' | 'line'> {
  /** Where to begin if there is no saved position. */
  readonly sinceMs: number;
  readonly isReachable: boolean;
}

export interface OutputFollowerComponents {
  readonly clock: Clock;
  readonly buffer: Pick<DiskBuffer, 'add' | 'flush'>;
  readonly instances: () => readonly FollowedInstance[];
  /** Streams timestamped lines until the instance is removed. */
  readonly follow: (
    instance: string,
    sinceMs: number,
    signal: AbortSignal,
  ) => Promise<AsyncIterable<Uint8Array>>;
}

interface OutputStream {
  readonly ended: AbortController;
  listedAtMs: number;
}

export class OutputFollower {
  /** The number of instances that are left out because there are too many. */
  omitted = 0;
  readonly #components: OutputFollowerComponents;
  readonly #directory: string;
  readonly #stopped = new AbortController();
  readonly #streams = new Map<string, OutputStream>();
  readonly #running: Promise<void>;
  #positions = new Map<string, ReadPosition>();
  #isChanged = false;

  constructor(components: OutputFollowerComponents, directory: string) {
    this.#components = components;
    this.#directory = directory;
    this.#running = this.#run();
  }

  stop(): Promise<void> {
    this.#stopped.abort();
    return this.#running;
  }

  async #run(): Promise<void> {
    const { clock } = this.#components;
    const { signal } = this.#stopped;
    const saved = await readWhole(join(this.#directory, FILE), limits.documentBytes).catch(
      () => null,
    );
    const json = parseJson(new TextDecoder().decode(saved ?? undefined));
    this.#positions = new Map(Object.entries(positionsSchema.safeParse(json).data ?? {}));
    for (let round = 1; !signal.aborted; round++) {
      this.#followAll();
      await sleep(clock, CHECK_MS, signal);
      if (round % (SAVE_MS / CHECK_MS) === 0) await this.#save();
    }
    for (const { ended } of this.#streams.values()) ended.abort();
    await this.#save();
  }

  #followAll(): void {
    const all = this.#components.instances();
    const followed = all.slice(0, telemetryLimits.exportedInstances);
    this.omitted = all.length - followed.length;
    const nowMs = this.#components.clock.elapsedMs();
    for (const one of followed) {
      const stream = this.#streams.get(one.instance);
      if (stream) stream.listedAtMs = nowMs;
      if (!one.isReachable)
        stream?.ended.abort(); // the connection may be half-open
      else if (!stream) void this.#follow(one, { ended: new AbortController(), listedAtMs: nowMs });
    }
    for (const { ended, listedAtMs } of this.#streams.values())
      if (nowMs - listedAtMs > LINGER_MS) ended.abort();
    const listed = new Set(followed.map(({ instance }) => instance));
    for (const id of this.#positions.keys())
      if (!listed.has(id) && !this.#streams.has(id)) this.#positions.delete(id);
  }

  async #follow(one: FollowedInstance, stream: OutputStream): Promise<void> {
    const { signal } = stream.ended;
    const position = this.#positions.get(one.instance) ?? { atMs: one.sinceMs, lines: 0 };
    this.#positions.set(one.instance, position);
    this.#streams.set(one.instance, stream);
    for (let attempt = 0; !signal.aborted; attempt++) {
      // It fails if the node is restarting, or does not have the instance yet.
      await this.#read(one, position, signal).catch(() => undefined);
      await sleep(this.#components.clock, backOffMs(attempt, CHECK_MS, RETRY_MAX_MS), signal);
    }
    this.#streams.delete(one.instance);
  }

  async #read(
    { instance, node, service }: FollowedInstance,
    position: ReadPosition,
    signal: AbortSignal,
  ): Promise<void> {
    const { buffer, follow } = this.#components;
    let repeated = position.lines;
    for await (const text of this.#linesOf(await follow(instance, position.atMs, signal), signal)) {
      const atMs = Date.parse(text.slice(0, TIMESTAMP_LENGTH - 1));
      if (signal.aborted) return;
      if (Number.isNaN(atMs) || (atMs === position.atMs && repeated-- > 0)) continue;
      if (atMs > position.atMs) [position.atMs, position.lines, repeated] = [atMs, 0, 0];
      if (atMs === position.atMs) position.lines += 1;
      this.#isChanged = true;
      const line = text.slice(TIMESTAMP_LENGTH);
      buffer.add({ atMs, service, instance, node, line } satisfies OutputRecord);
    }
  }

  /** Cuts long lines, and slows down a busy instance, whose node keeps the rest meanwhile. */
  async *#linesOf(output: AsyncIterable<Uint8Array>, signal: AbortSignal): AsyncGenerator<string> {
    const { exportedBytesPerSecond, exportedLineLength } = telemetryLimits;
    const cut = (line: string) => line.slice(0, TIMESTAMP_LENGTH + exportedLineLength);
    const decoder = new TextDecoder();
    let begun = '';
    for await (const chunk of output) {
      const lines = (begun + decoder.decode(chunk, { stream: true })).split('\n');
      begun = cut(lines.pop() ?? '');
      yield* lines.map(cut);
      await sleep(this.#components.clock, (chunk.length / exportedBytesPerSecond) * 1_000, signal);
    }
    if (begun !== '') yield begun;
  }

  async #save(): Promise<void> {
    if (!this.#isChanged) return;
    this.#isChanged = false;
    const json = JSON.stringify(Object.fromEntries(this.#positions));
    await this.#components.buffer.flush(); // a saved position must not be ahead of the buffer
    try {
      await makePrivateDirectory(this.#directory);
      await writeWhole(this.#directory, FILE, Buffer.from(json));
    } catch {
      this.#isChanged = true; // the disk is probably full
    }
  }
}
