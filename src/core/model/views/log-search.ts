/**
 * A search in the output of services (constellations 4.8). An orchestrator passes the query to its
 * children, the nodes filter, and each level merges the results in the same way.
 *
 *  - logs/no-silent-omission: A result that may lack a matching line says so in `unanswered`,
 *    `gaps` or `isTruncated`, unless the line's instance has expired on its node.
 */
import * as z from 'zod/mini';
import { levelOf, serviceOfId } from '../../base/ids.ts';
import { limits } from '../../base/limits/limits.ts';
import { idPrefixOf } from '../../base/namespaces.ts';
import { splitServiceKey } from '../../base/parent-key.ts';
import type { NodeCall } from '../messages/node-call.ts';

/**
 * `all` includes the instances that have ended. `previous` selects the earlier runs on each node
 * or, if there are none, the instances that ended last.
 */
export const SEARCHED_RUNS = ['current', 'all', 'previous'] as const;

const count = z.coerce.number().check(z.minimum(0), z.multipleOf(1));

const logSearchSchema = z.object({
  /** The keys of the services, separated by commas. */
  service: z.string(),
  /** Only this instance, and its copies in the clusters below. */
  instance: z.optional(z.string()),
  runs: z.enum(SEARCHED_RUNS),
  grep: z.optional(z.string()),
  ignoreCase: z.optional(z.stringbool()),
  sinceMs: z.optional(count),
  untilMs: z.optional(count),
  /** The number of matching lines of each instance. */
  tail: z.optional(count),
  /** The number of lines of the whole result. */
  limit: count,
  withinMs: count,
});
export type LogSearch = z.output<typeof logSearchSchema>;

const originShape = {
  /** The path of the site. Empty for the nodes of the orchestrator that responds. */
  site: z.string(),
  /** The path of the node, such as `ulm/till-1`. */
  node: z.string(),
  service: z.string(),
  /** The id on the node, which has one more number for each level. */
  instance: z.string(),
};
const originSchema = z.strictObject(originShape);
export type LogOrigin = z.output<typeof originSchema>;

const logLineSchema = z.strictObject({
  // The maximum is the latest time that a `Date` can have.
  atMs: z.number().check(z.minimum(0), z.maximum(8.64e15)),
  ...originShape,
  text: z.string(),
});
type LogLine = z.output<typeof logLineSchema>;

export const logResultSchema = z.strictObject({
  /** Oldest first. */
  lines: z.array(logLineSchema),
  /** Whether older matching lines were left out because of a limit. */
  isTruncated: z.boolean(),
  /** The sites and nodes whose lines are missing or incomplete. */
  unanswered: z.array(z.strictObject({ name: z.string(), reason: z.string() })),
  /** The instances whose node has discarded output that the search would have covered. */
  gaps: z.array(originSchema),
});
export type LogResult = z.output<typeof logResultSchema>;

/** Searches a node or a cluster. An older version lacks the path, so it cannot ignore a filter. */
export const SEARCH_LOGS: NodeCall<LogSearch, LogResult> = {
  method: 'GET',
  path: '/v1/logs',
  input: logSearchSchema,
  output: logResultSchema,
  timeoutMs: limits.logSearchMs,
};

/** Whether the instance belongs to the service with this key, and to `instance` if that is set. */
export function isSearched(id: string, key: string, instance: string | undefined): boolean {
  const { level, name } = splitServiceKey(key);
  if (levelOf(id) !== level || serviceOfId(id) !== idPrefixOf(name)) return false;
  return instance === undefined || `${id}.`.startsWith(`${instance}.`);
}

/** Translates the result of a child to its parent's names, and cuts names that cannot exist. */
export function fromChild(result: LogResult, child: string, kind: 'node' | 'cluster'): LogResult {
  const cut = (name: string) => name.slice(0, limits.nodePathLength);
  const below = (path: string) =>
    kind === 'node' || path === '' ? child : cut(`${child}/${path}`);
  const move = <Item extends LogOrigin>(item: Item): Item => ({
    ...item,
    site: kind === 'node' ? '' : below(item.site),
    node: below(item.node),
    instance: cut(item.instance),
  });
  return {
    lines: result.lines.map(move),
    isTruncated: result.isTruncated,
    unanswered: result.unanswered.map(({ name, reason }) => ({ name: below(name), reason })),
    gaps: result.gaps.map(move),
  };
}

/** Merges results, and keeps the newest lines that fit into `limit` and `logSearchLength`. */
export class LogMerger {
  readonly #limit: number;
  #lines: { readonly line: LogLine; readonly length: number }[] = [];
  #isTruncated = false;
  #cutMs: number | undefined;
  readonly #unanswered: LogResult['unanswered'] = [];
  readonly #gaps: LogOrigin[] = [];

  constructor(limit: number) {
    this.#limit = limit;
  }

  /** Set once the result is full. Lines from before this time would be left out. */
  get cutMs(): number | undefined {
    return this.#cutMs;
  }

  add({ gaps = [], isTruncated = false, lines = [], unanswered = [] }: Partial<LogResult>): void {
    this.#isTruncated ||= isTruncated;
    for (const one of unanswered.slice(0, limits.logSearchLines)) this.#unanswered.push(one);
    this.#gaps.push(...gaps.slice(0, limits.logSearchGaps - this.#gaps.length));
    if (lines.length === 0) return;
    const all = this.#lines
      .concat(lines.map((line) => ({ line, length: JSON.stringify(line).length })))
      .sort((one, other) => compareLines(one.line, other.line));
    let room = limits.logSearchLength;
    const cut = all.findLastIndex(({ length }, at) => {
      room -= length;
      return room < 0 || all.length - at > this.#limit;
    });
    this.#lines = all.slice(cut + 1);
    if (cut < 0) return;
    this.#isTruncated = true;
    this.#cutMs = all[cut]?.line.atMs;
  }

  get result(): LogResult {
    return {
      lines: this.#lines.map(({ line }) => line),
      isTruncated: this.#isTruncated,
      unanswered: this.#unanswered.toSorted((one, other) => compareTexts(one.name, other.name)),
      gaps: this.#gaps,
    };
  }
}

/** Lines of one instance that share a timestamp stay together, in their order. */
function compareLines(one: LogLine, other: LogLine): number {
  return (
    one.atMs - other.atMs ||
    compareTexts(one.node, other.node) ||
    compareTexts(one.instance, other.instance)
  );
}

function compareTexts(one: string, other: string): number {
  return one === other ? 0 : one < other ? -1 : 1;
}
