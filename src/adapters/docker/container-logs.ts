/** Reads an instance's output from the engine, across all runs of its container. */

import { stat } from 'node:fs/promises';
import { limits } from '../../core/base/limits/limits.ts';
import { CodedError } from '../../core/model/errors.ts';
import { selectLines } from '../../formats/timed-lines.ts';
import type { Clock } from '../../ports/clock.ts';
import type { LogQuery } from '../../ports/runtime.ts';
import { runs } from './container-exit.ts';
import { type ContainerInstances, toSeconds } from './container-instances.ts';
import type { EngineApi } from './engine/engine-api.ts';
import type { InstanceQueue } from './instance-queue.ts';

type Container = NonNullable<Awaited<ReturnType<EngineApi['inspectContainer']>>>;

/** What Docker's log file needs for a line, in addition to its text and a timestamp of ours. */
const STORED_BYTES_PER_LINE = 50;
/** A container's first log file is created within this time, because it starts at once. */
const FIRST_START_MS = 30_000;

export interface ContainerLogsComponents {
  readonly clock: Clock;
  readonly engine: Pick<EngineApi, 'containerLogs' | 'version'>;
  readonly instances: Pick<ContainerInstances, 'get'>;
  readonly queue: Pick<InstanceQueue, 'nextChange'>;
  /** Inspects the instance's container. Resolves with null if there is none. */
  readonly inspect: () => Promise<Container | null>;
}

export async function* readContainerLogs(
  { clock, engine, inspect, instances, queue }: ContainerLogsComponents,
  id: string,
  query: LogQuery,
): AsyncGenerator<Uint8Array> {
  const done = new AbortController();
  const signal = AbortSignal.any([query.signal, done.signal]);
  const isOver = AbortSignal.any([signal, ...(query.ended ? [query.ended] : [])]);
  const { follow, sinceMs, timestamps } = query;
  let tailLines = query.tailLines;
  let since: string | undefined;
  let containerId: string | undefined;
  try {
    for (;;) {
      const change = queue.nextChange(id, isOver);
      const container = await inspect();
      if (container === null && containerId === undefined)
        throw new CodedError('not_found', `instance ${id}`);
      if (container === null) return;
      if (query.onDiscarded && (await isLogRestarted(engine, container, sinceMs)))
        query.onDiscarded();
      if (query.previous) return yield* readEndedRuns(engine, container, { ...query, signal });
      // Read a new container from the beginning, and the same container from where reading stopped.
      if (container.Id !== containerId) since = sinceMs ? toSeconds(sinceMs) : undefined;
      containerId = container.Id;
      const endedBefore = instances.get(id)?.endedAt;
      const hasTerminal = container.Config.Tty;
      const selection = { follow, since, tailLines, timestamps, hasTerminal, signal };
      yield* noteRotation((await engine.containerLogs(containerId, selection)) ?? [], query);
      if (!follow) return;
      tailLines = undefined;
      const readUntil = toSeconds(clock.nowMs());
      await change;
      if (isOver.aborted) return;
      const endedAt = instances.get(id)?.endedAt;
      since = endedAt === endedBefore ? readUntil : endedAt;
    }
  } catch (error) {
    if (!signal.aborted) throw error;
  } finally {
    done.abort();
  }
}

/**
 * Reads the output of the container's finished runs. Selects the last lines itself, because the
 * engine applies `tail` before `until`.
 */
async function* readEndedRuns(
  engine: ContainerLogsComponents['engine'],
  { Config, Id, State }: Container,
  query: LogQuery,
): AsyncGenerator<Uint8Array> {
  const finishedMs = Date.parse(State.FinishedAt);
  // The engine reports the year 1 for a container that has never exited.
  if (!(finishedMs > 0)) return;
  // Split the runs halfway between the exit and the next start, because the engine may timestamp a
  // run's last line after its exit, and its first line before its start.
  const betweenMs = (finishedMs + Date.parse(State.StartedAt)) / 2;
  const { signal, sinceMs, tailLines, timestamps } = query;
  const timed = await engine.containerLogs(Id, {
    follow: false,
    timestamps: true,
    hasTerminal: Config.Tty,
    since: sinceMs ? toSeconds(sinceMs) : undefined,
    until: runs(State.Status) ? toSeconds(betweenMs) : undefined,
    signal,
  });
  yield* selectLines(noteRotation(timed ?? [], query), { tailLines, timestamps });
}

/** Podman starts a full log anew, which shows only in the age of the file. */
async function isLogRestarted(
  engine: ContainerLogsComponents['engine'],
  { Created = '', LogPath = '' }: Container,
  sinceMs = 0,
): Promise<boolean> {
  if (!(await engine.version()).isPodman) return false;
  const { birthtimeMs = 0 } = (await stat(LogPath).catch(() => null)) ?? {};
  return birthtimeMs > Math.max(sinceMs, Date.parse(Created) + FIRST_START_MS);
}

/**
 * Docker does not say whether it has deleted a log file. That is possible only if the output
 * that it returns fills a file.
 */
async function* noteRotation(
  output: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
  { onDiscarded }: LogQuery,
): AsyncGenerator<Uint8Array> {
  if (!onDiscarded) return yield* output;
  let storedBytes = 0;
  for await (const chunk of output) {
    for (const byte of chunk) storedBytes += storedSizeOf(byte);
    yield chunk;
  }
  if (storedBytes >= limits.instanceLogBytes) onDiscarded();
}

/** The file is JSON, in which Docker also escapes `&`, `<` and `>`. */
function storedSizeOf(byte: number): number {
  if (byte === 0x0a) return STORED_BYTES_PER_LINE;
  if (byte < 0x20 || byte === 0x26 || byte === 0x3c || byte === 0x3e) return 6;
  return byte === 0x22 || byte === 0x5c ? 2 : 1;
}
