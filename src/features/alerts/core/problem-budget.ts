/**
 * Shares the replicated table of problems among the children, any of which could invent alerts and
 * sites. A child may add something only while it holds less than what is still free, so one child
 * gets at most about half, and many small ones can use nearly everything (ADR 0021). The sites of a
 * region divide its share in the same way.
 *
 *  - alerts/bounded-per-child: What one child reports leaves capacity for the alerts of the others,
 *    and the sources of all problems stay within `alertLimits.problemSourceBytes`.
 */
import { Ledger, takeInTurns } from '../../../core/base/collections/ledger.ts';
import { splitSitePath } from '../../../core/model/sites/site-path.ts';
import { alertLimits } from './limits.ts';
import { BELOW, OWN_SOURCE, type Problem, type ProblemSubject } from './problems.ts';

/** The quotes and the comma around a path in JSON. Paths are ASCII. */
const SOURCE_OVERHEAD_BYTES = 3;

/** Lasts for one check. What a step frees becomes available once that step is in the log. */
export class ProblemBudget {
  readonly #problems = new Ledger();
  readonly #bytes = new Ledger();
  /** The problems that each site below a region has added to the region's share. */
  readonly #bySite = new Ledger();
  #freeProblems: number;
  /** For the problems that only children report. */
  #freeReported = alertLimits.problems / 2;

  constructor(problems: ReadonlyMap<string, Problem>) {
    this.#freeProblems = alertLimits.problems - problems.size;
    for (const { sources } of problems.values()) {
      if (sources[0] !== OWN_SOURCE) this.#freeReported -= 1;
      const named = new Set<string>();
      for (const source of sources) if (source !== OWN_SOURCE) this.#charge(source, named);
    }
  }

  /** Returns the sources that the problem may have, sorted. `before` has its stored sources. */
  admit(
    subject: ProblemSubject,
    sources: readonly string[],
    before: ReadonlySet<string>,
  ): string[] {
    if (before.size === 0 && this.#freeProblems <= 0) return [];
    const stored = sources.filter((source) => before.has(source));
    const added = sources.filter((source) => !before.has(source));
    const named = new Set(stored.map(childOf));
    const kept: string[] = [];
    for (const source of inTurns([...stored, ...added.sort()])) {
      if (kept.length >= alertLimits.problemSources) break;
      if (source !== OWN_SOURCE && !before.has(source)) {
        if (!this.#hasCapacity(subject, source, named)) continue;
        this.#charge(source, named);
      }
      kept.push(source);
    }
    if (before.size === 0 && kept.length > 0) {
      this.#freeProblems -= 1;
      if (!kept.includes(OWN_SOURCE)) this.#freeReported -= 1;
    }
    return kept.sort();
  }

  /** `named` has the children that already have a source in the problem. */
  #hasCapacity({ level }: ProblemSubject, source: string, named: ReadonlySet<string>): boolean {
    const child = childOf(source);
    const usedBytes = this.#bytes.total + source.length + SOURCE_OVERHEAD_BYTES;
    const freeBytes = alertLimits.problemSourceBytes - usedBytes;
    if (named.has(child)) return this.#bytes.useOf(child) < freeBytes;
    // A region that has used up its share still raises alerts, which then name only one site. The
    // larger share keeps its node alerts from silencing the alerts for its assigned services.
    const left = this.#freeReported * (level === BELOW ? 1 : 2) - this.#problems.useOf(child);
    return freeBytes >= 0 && this.#bySite.useOf(siteBelowOf(source)) < left;
  }

  #charge(source: string, named: Set<string>): void {
    const child = childOf(source);
    const site = siteBelowOf(source);
    if (!named.has(child)) this.#problems.add(child, 1);
    if (!named.has(child) && site) this.#bySite.add(site, 1);
    named.add(child);
    this.#bytes.add(child, source.length + SOURCE_OVERHEAD_BYTES);
  }
}

export function childOf(source: string): string {
  return splitSitePath(source)[0];
}

/** The child of a region that the source is in, which the region has authenticated, or empty. */
export function siteBelowOf(source: string): string {
  return source.includes('/') ? source.split('/', 2).join('/') : '';
}

/**
 * Orders the sources so that each child has one before any has a second. The own source comes
 * first, because the parent only learns of the problems that have it.
 */
function inTurns(sources: readonly string[]): string[] {
  const reported = sources.filter((source) => source !== OWN_SOURCE);
  return [...sources.filter((source) => source === OWN_SOURCE), ...takeInTurns(reported, childOf)];
}
