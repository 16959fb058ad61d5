/** Reads the output of an instance from the engine, through all runs of its container. */

import { CodedError } from '../../core/model/errors.ts';
import { selectLines } from '../../formats/timed-lines.ts';
import type { Clock } from '../../ports/clock.ts';
import type { LogQuery } from '../../ports/runtime.ts';
import { runs } from './container-exit.ts';
import { type ContainerInstances, toSeconds } from './container-instances.ts';
import type { EngineApi } from './engine/engine-api.ts';
import type { InstanceQueue } from './instance-queue.ts';

type Container = NonNullable<Awaited<ReturnType<EngineApi['inspectContainer']>>>;

export interface ContainerLogsComponents {
  readonly clock: Clock;
  readonly engine: Pick<EngineApi, 'containerLogs'>;
  readonly instances: Pick<ContainerInstances, 'get'>;
  readonly queue: Pick<InstanceQueue, 'nextChange'>;
  /** The container of the instance. Null: there is none. */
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
      if (query.previous) return yield* readEndedRuns(engine, container, { ...query, signal });
      // A new container is read from its beginning, the same container from where reading ended.
      if (container.Id !== containerId) since = sinceMs ? toSeconds(sinceMs) : undefined;
      containerId = container.Id;
      const endedBefore = instances.get(id)?.endedAt;
      const selection = { follow, since, tailLines, timestamps, signal };
      yield* (await engine.containerLogs(containerId, selection)) ?? [];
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

/** The engine takes the last lines before it applies `until`, so they are taken here. */
async function* readEndedRuns(
  engine: ContainerLogsComponents['engine'],
  { Id, State }: Container,
  query: LogQuery,
): AsyncGenerator<Uint8Array> {
  const finishedMs = Date.parse(State.FinishedAt);
  // Before the first end, the engine reports the year 1.
  if (!(finishedMs > 0)) return;
  // The engine may stamp a last line after the end, and a first line before the start.
  const betweenMs = (finishedMs + Date.parse(State.StartedAt)) / 2;
  const { signal, sinceMs, tailLines, timestamps } = query;
  const timed = await engine.containerLogs(Id, {
    follow: false,
    timestamps: true,
    since: sinceMs ? toSeconds(sinceMs) : undefined,
    until: runs(State.Status) ? toSeconds(betweenMs) : undefined,
    signal,
  });
  yield* selectLines(timed ?? [], { tailLines, timestamps });
}
