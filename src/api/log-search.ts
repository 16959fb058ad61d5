/** Decides which children a search in logs has to ask, asks them concurrently, and merges. */

import { mapInLanes } from '../async/map-in-lanes.ts';
import { limits } from '../core/base/limits/limits.ts';
import { parentKey, splitServiceKey } from '../core/base/parent-key.ts';
import { describeAbsence, isConnected } from '../core/model/child-state.ts';
import { CodedError } from '../core/model/errors.ts';
import {
  fromChild,
  isSearched,
  LogMerger,
  type LogResult,
  type LogSearch,
  SEARCH_LOGS,
} from '../core/model/views/log-search.ts';
import type { ChildView } from '../core/model/views/views.ts';
import { callNode, type NodeCallOptions } from '../io/node-client.ts';
import type { Clock } from '../ports/clock.ts';
import type { Backend } from './backend.ts';

/** A child gets less time than its parent, so that it can still name its own silent children. */
const SHARE_BELOW = 0.8;
const OLDER_VERSION = 'its version of Tendril cannot search logs; upgrade it, or read one instance';

type SearchedBackend = Pick<
  Backend,
  'child' | 'decisions' | 'dialChild' | 'instance' | 'names' | 'children'
>;

export interface LogSearchOptions extends Pick<NodeCallOptions, 'headersFor'> {
  readonly clock: Clock;
  readonly signal: AbortSignal;
}

/** Children do not check permissions, so the caller must have checked them for each service. */
export async function searchChildren(
  backend: SearchedBackend,
  search: LogSearch,
  { clock, ...options }: LogSearchOptions,
): Promise<LogResult> {
  const merger = new LogMerger(search.limit);
  const dialer = { clock, dial: (name: string) => backend.dialChild(name) };
  const endMs = clock.elapsedMs() + search.withinMs;
  const keys = search.service.split(',');
  const keysBelow = keys.map(splitServiceKey).map(({ level, name }) => parentKey(name, level + 1));

  const ask = async (child: ChildView): Promise<LogResult | string> => {
    if (!isConnected(child)) return describeAbsence(child);
    const timeoutMs = Math.round(endMs - clock.elapsedMs());
    if (timeoutMs <= 0) return 'the search timed out before its turn';
    const input = {
      ...search,
      service: (child.kind === 'node' ? keys : keysBelow).join(),
      sinceMs: Math.floor(Math.max(search.sinceMs ?? 0, merger.cutMs ?? 0)) || undefined,
      withinMs: Math.ceil(timeoutMs * SHARE_BELOW),
    };
    try {
      return await callNode(dialer, child.name, SEARCH_LOGS, input, { ...options, timeoutMs });
    } catch (error) {
      if (!(error instanceof CodedError)) throw error;
      return error.code === 'not_found' ? OLDER_VERSION : error.message;
    }
  };

  const searched = search.tail === 0 ? [] : findSearched(backend, keys, search);
  await mapInLanes(searched, limits.logSearchChildren, async (child) => {
    if (options.signal.aborted) return;
    const result = await ask(child);
    if (typeof result === 'string')
      merger.add({ unanswered: [{ name: child.name, reason: result }] });
    else merger.add(fromChild(result, child.name, child.kind));
  });
  return merger.result;
}

/** The children that run one of the services, or may have the output of an ended instance. */
function findSearched(
  backend: SearchedBackend,
  keys: readonly string[],
  { instance, runs }: LogSearch,
): ChildView[] {
  const names = new Set<string | null | undefined>();
  for (const service of keys)
    for (const id of backend.names({ of: 'instances', service }))
      if (isSearched(id, service, instance)) names.add(backend.instance(id)?.child);
  const placements = backend.decisions(limits.decisionRecords);
  const places = (key: string) =>
    placements.filter((one) => one.service === key && isSearched(one.instance, key, instance));
  for (const key of keys) {
    if (runs !== 'current') for (const { choice } of places(key)) names.add(choice);
    // The parent's instance exists while it is stopped here, and has the output of its last copy.
    else if (
      splitServiceKey(key).level > 0 &&
      backend.names({ of: 'instances', service: key }).length === 0
    )
      names.add(places(key).at(-1)?.choice);
  }
  // Once the oldest placements are forgotten, any child may have had an instance.
  if (runs !== 'current' && (placements[0]?.number ?? 1) > 1)
    for (const child of backend.children())
      if (isConnected(child) && child.state !== 'used') names.add(child.name);
  return [...names].flatMap((name) => (name && backend.child(name)) || []);
}
