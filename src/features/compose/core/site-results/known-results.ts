/**
 * Spares a per-site project the conversions whose results are known.
 *
 *  - compose/reuse-is-exact: A result is used again only if everything that its conversion has read
 *    is the same, so `apply` stores what it would store after converting every site.
 */
import type { Result } from '../../../../core/base/result.ts';
import type { ErrorDetail } from '../../../../core/model/errors.ts';
import { jsonSizeOf } from '../../../../core/model/messages/json-size.ts';
import type { ConvertedProject } from '../conversion-job.ts';
import { composeLimits } from '../limits.ts';

export type SiteValues = Readonly<Record<string, string>>;

export interface SiteResult {
  /** By the name of the service. */
  readonly patches: ReadonlyMap<string, string>;
  readonly unset: ConvertedProject['unset'];
}

export interface KnownResult {
  /** The variables that the conversion has read. */
  readonly names: readonly string[];
  readonly result: Result<SiteResult, readonly ErrorDetail[]>;
}

/** The results for one source and one base, by the values that their conversions have read. */
export class KnownResults {
  bytes = 0;
  /** By the list of variables. */
  readonly #groups = new Map<string, { names: readonly string[]; all: Map<string, KnownResult> }>();

  find(values: SiteValues): KnownResult | undefined {
    for (const { all, names } of this.#groups.values()) {
      const known = all.get(keyOfValues(names, values));
      if (known) return known;
    }
    return undefined;
  }

  add(values: SiteValues, { names, result }: KnownResult): void {
    const id = names.join();
    const group = this.#groups.get(id) ?? { names, all: new Map() };
    const key = keyOfValues(names, values);
    const kept = result.ok ? [...result.value.patches, result.value.unset] : result.error;
    this.bytes += id.length + jsonSizeOf([key, kept]);
    group.all.set(key, { names: group.names, result });
    this.#groups.set(id, group);
  }
}

export function keyOfValues(names: readonly string[], values: SiteValues): string {
  return JSON.stringify(names.map((name) => (Object.hasOwn(values, name) ? values[name] : null)));
}

/** About what an entry of `RecentResults` takes besides its results. */
const ENTRY_BYTES = 1024;

/** One for the applied version, and one for a version that is being previewed. */
const ENTRIES_PER_APPLICATION = 2;

interface RecentEntry {
  readonly application: string;
  readonly inputs: string;
  readonly results: KnownResults;
  readonly bytes: number;
}

/** The results of each application's latest conversions, as far as they fit into a limit. */
export class RecentResults {
  /** Newest first. */
  #entries: readonly RecentEntry[] = [];

  /** `inputs` stands for everything besides the values of a site that the results depend on. */
  find(application: string, inputs: string): KnownResults | undefined {
    return this.#entries.find((one) => one.application === application && one.inputs === inputs)
      ?.results;
  }

  keep(application: string, inputs: string, results: KnownResults): void {
    const { composeRecentResultsBytes: max } = composeLimits;
    const bytes = ENTRY_BYTES + inputs.length + results.bytes;
    if (bytes > max) return;
    let [total, own] = [bytes, 1];
    const others = this.#entries.filter((one) => {
      const isOwn = one.application === application;
      if (isOwn && (one.inputs === inputs || own === ENTRIES_PER_APPLICATION)) return false;
      own += Number(isOwn);
      total += one.bytes;
      return total <= max;
    });
    this.#entries = [{ application, inputs, results, bytes }, ...others];
  }
}
