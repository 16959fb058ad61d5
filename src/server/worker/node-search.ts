/** Filters the output that this node has of current and removed instances. */
import { FairQueue } from '../../async/fair-queue.ts';
import { abortAfter } from '../../async/sleep.ts';
import { limits } from '../../core/base/limits/limits.ts';
import { splitServiceKey } from '../../core/base/parent-key.ts';
import { CodedError } from '../../core/model/errors.ts';
import {
  isSearched,
  LogMerger,
  type LogResult,
  type LogSearch,
} from '../../core/model/views/log-search.ts';
import { compilePattern } from '../../formats/line-pattern.ts';
import { formatTimestamp, isGap, linesBefore, type TimedLine } from '../../formats/timed-lines.ts';
import type { LogQuery } from '../../ports/runtime.ts';
import { type LineCriteria, LineFilter } from './line-filter.ts';
import { type NodeLogs, type NodeLogsComponents, readIfStarted } from './node-logs.ts';

interface SearchedInstance {
  readonly id: string;
  readonly runs: LogSearch['runs'];
}

export class NodeSearch {
  readonly #components: NodeLogsComponents;
  readonly #logs: Pick<NodeLogs, 'read'>;
  readonly #filter: LineFilter;
  readonly #searches = new FairQueue({ limit: limits.logSearchesOnNode });

  constructor(components: NodeLogsComponents, logs: Pick<NodeLogs, 'read'>) {
    this.#components = components;
    this.#logs = logs;
    this.#filter = new LineFilter(components.clock);
  }

  async search(search: LogSearch, caller: AbortSignal): Promise<LogResult> {
    const { grep, ignoreCase, sinceMs, untilMs, withinMs } = search;
    const pattern = grep === undefined ? undefined : await compilePattern(grep, ignoreCase);
    const merger = new LogMerger(search.limit);
    const fail = (reason: string) => merger.add({ unanswered: [{ name: '', reason }] });
    const searchAll = async (signal: AbortSignal) => {
      const criteria = { pattern, sinceMs, untilMs, signal };
      for (const key of search.service.split(','))
        for (const instance of await this.#findInstances(key, search, signal))
          try {
            if (!signal.aborted) merger.add(await this.#searchOne(key, instance, search, criteria));
          } catch (error) {
            if (!(error instanceof CodedError)) throw error;
            fail(`${instance.id}: ${error.message}`);
          }
      if (signal.aborted) fail(`it did not finish the search within ${withinMs} ms`);
    };
    await abortAfter(this.#components.clock, withinMs, caller, (signal) =>
      this.#searches.run(() => searchAll(signal)),
    );
    return merger.result;
  }

  /** Like `NodeLogs.read`, for the lines that match. Rejects before the response has begun. */
  async readMatches(id: string, query: LogQuery): Promise<AsyncIterable<Uint8Array>> {
    const { grep = '', ignoreCase, signal, tailLines, timestamps } = query;
    const criteria = { pattern: await compilePattern(grep, ignoreCase), signal };
    const select = (follow: boolean) => {
      const whole = { ...query, follow, tailLines: undefined, timestamps: true };
      return this.#filter.select(this.#logs.read(id, whole), criteria);
    };
    const stored = tailLines === undefined ? [] : select(false);
    const shown = select(query.follow);
    return (async function* () {
      // The first pass counts the stored matches, and the second one skips all but the last ones.
      const times: number[] = [];
      for await (const lines of stored) for (const { atMs } of lines) times.push(atMs);
      let skipped = times.length - (tailLines ?? 0);
      // The time keeps new lines from being skipped if old ones were discarded in between.
      const skippedUntilMs = times[skipped - 1] ?? 0;
      for await (const lines of shown) {
        const texts = lines
          .filter(({ atMs }) => skipped-- <= 0 || atMs > skippedUntilMs)
          .map(({ atMs, text }) => `${timestamps ? formatTimestamp(atMs) : ''}${text}\n`);
        yield Buffer.from(texts.join(''));
      }
    })();
  }

  async #findInstances(
    key: string,
    { instance, runs }: LogSearch,
    signal: AbortSignal,
  ): Promise<SearchedInstance[]> {
    const { agent, removedOutputs } = this.#components;
    const isWanted = (id: string) => isSearched(id, key, instance);
    const current = [...new Set(agent.core.assignments.map(({ id }) => id))].filter(isWanted);
    const removed = removedOutputs.ids().filter((id) => isWanted(id) && !current.includes(id));
    if (runs === 'all') return [...removed, ...current].map((id) => ({ id, runs }));
    if (runs === 'current' && current.length > 0) return current.map((id) => ({ id, runs }));
    const restarted: SearchedInstance[] = [];
    for (const id of current) {
      const output = this.#read({ id, runs }, { follow: false, tailLines: 1, signal });
      // If the output cannot be read, the search itself reports that.
      if (!(await output.next().catch(() => null))?.done) restarted.push({ id, runs });
      await output.return();
    }
    if (restarted.length > 0) return restarted;
    return removed.slice(-Math.max(1, current.length)).map((id) => ({ id, runs: 'all' }));
  }

  async #searchOne(
    key: string,
    instance: SearchedInstance,
    { limit, tail = Number.POSITIVE_INFINITY }: LogSearch,
    criteria: LineCriteria,
  ): Promise<Partial<LogResult>> {
    const { pattern, signal, sinceMs, untilMs } = criteria;
    // One line more than the limit shows that the result is truncated.
    const wanted = Math.min(tail, limit + 1);
    let hasGap = false;
    const output = this.#read(instance, {
      follow: false,
      sinceMs,
      tailLines: pattern || untilMs !== undefined ? undefined : wanted,
      signal,
      onDiscarded: () => {
        hasGap = true;
      },
    });
    let found: TimedLine[] = [];
    for await (const lines of this.#filter.select(output, criteria)) {
      hasGap ||= lines.some(isGap);
      for (const line of lines) if (!isGap(line)) found.push(line);
      if (found.length > 2 * wanted) found = found.slice(found.length - wanted);
    }
    const origin = {
      site: '',
      node: '',
      service: splitServiceKey(key).name,
      instance: instance.id,
    };
    const last = found.slice(Math.max(0, found.length - wanted));
    return {
      lines: last.map(({ atMs, text }) => ({ atMs, ...origin, text })),
      gaps: hasGap && last.length < wanted ? [origin] : [],
    };
  }

  /**
   * Yields the timed output of an instance. An id can have both kept and live output, because an
   * instance keeps its id when its program or its container is replaced.
   */
  async *#read({ id, runs }: SearchedInstance, query: LogQuery): AsyncGenerator<Uint8Array, void> {
    const { agent, removedOutputs } = this.#components;
    const runtime = agent.core.runtimeOf(id);
    const timed = { ...query, timestamps: true, previous: runs === 'previous' };
    const live = runtime ? readIfStarted(agent.runtime(runtime).logs(id, timed)) : [];
    let isFirst = true;
    const readKept = (next: Uint8Array) => {
      const kept = isFirst && runs !== 'current' ? removedOutputs.read(id) : null;
      isFirst = false;
      return kept ? [linesBefore(kept, next)].filter(({ length }) => length > 0) : [];
    };
    for await (const chunk of live) if (chunk.length > 0) yield* [...readKept(chunk), chunk];
    yield* readKept(new Uint8Array(0));
  }
}
