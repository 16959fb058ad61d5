/**
 * The children as placement candidates. Each candidate has the free resources that its child
 * reported, minus those of instances that the child does not report yet. Candidates are cached
 * between rounds, and only recomputed for children that have changed.
 *
 * Invariants:
 *  - placer/fresh-candidates: A round begins with the current state of every candidate. Uncommitted
 *    placements of an earlier round are undone. A child becomes silent only when time passes.
 *  - placer/reuse-candidates: If exactly the proposed placements of a child are committed, in their
 *    order and with nothing in between, its candidate is kept and not recomputed.
 */

import { assert, must } from '../../../core/base/assert.ts';
import { problemsIn } from '../../../core/model/conditions.ts';
import type { Summary } from '../../../core/model/messages/summary.ts';
import { confirmedLabelsOf } from '../../../core/orchestrator/children/confirmed-labels.ts';
import { dedicationOf } from '../../../core/orchestrator/children/dedication.ts';
import { isSilent } from '../../../core/orchestrator/children/failure-detection.ts';
import { summaryOf } from '../../../core/orchestrator/children/node-labels.ts';
import type { Observations } from '../../../core/orchestrator/children/observations.ts';
import type { ObservedChild } from '../../../core/orchestrator/children/observed-child.ts';
import type { ChildState, InstanceRecord } from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import type { Candidate } from '../../../core/placement/requirement.ts';
import { reserveDemand } from '../../../core/placement/scoring.ts';
import { pathOfChild, specForPlacement } from '../../values/core/child-specs.ts';
import type { DemandCache, PlacementDemand } from './demands.ts';

/**
 * The capacity of one child. It is valid until the summary, a version or a flag of the child
 * changes.
 */
interface ChildCapacity {
  readonly summary: Summary;
  readonly linkVersion: number;
  readonly memberVersion: number;
  /** Instances that are stopping still count, because they hold their host ports. */
  readonly instances: number;
  readonly candidate: Candidate;
}

interface TentativePlacement {
  readonly instance: string;
  readonly demanded: PlacementDemand;
  readonly displaces?: readonly string[] | undefined;
}

export class Candidates {
  readonly #state: OrchestratorState;
  readonly #observed: Observations;
  readonly #demands: DemandCache;
  readonly #known = new Map<string, ChildCapacity>();
  /** The candidates after the placements of this round. Their `instancesOfService` is 0. */
  readonly #candidates = new Map<string, Candidate>();
  /** The candidates that are not `connected`. This set is usually small, so lookups are fast. */
  readonly #disconnected = new Set<string>();
  /** The candidates with faults or warnings. */
  readonly #unhealthy = new Map<string, Candidate>();
  /** The placements of this round by child, in order. They may not be committed. */
  readonly #given = new Map<string, TentativePlacement[]>();
  /** Children that may have changed. Null means all of them. */
  #touched: Set<string> | null = null;
  #changes: string[] = [];
  #nowMs = 0;

  constructor(state: OrchestratorState, observed: Observations, demands: DemandCache) {
    this.#state = state;
    this.#observed = observed;
    this.#demands = demands;
  }

  get size(): number {
    return this.#candidates.size;
  }

  /** The children whose candidates have changed, in order. */
  get changes(): readonly string[] {
    return this.#changes;
  }

  get(child: string): Candidate | undefined {
    return this.#candidates.get(child);
  }

  all(): Iterable<Candidate> {
    return this.#candidates.values();
  }

  unhealthy(): Iterable<Candidate> {
    return this.#unhealthy.values();
  }

  /** The placements of this round on the child. */
  givenTo(child: string): readonly TentativePlacement[] {
    return this.#given.get(child) ?? [];
  }

  names(): string[] {
    return [...this.#candidates.keys()];
  }

  reset(): void {
    this.#known.clear();
    this.#candidates.clear();
    this.#disconnected.clear();
    this.#unhealthy.clear();
    this.#given.clear();
    this.#changes = [];
    this.touchAll(0);
  }

  touch(child: string): void {
    this.#touched?.add(child);
  }

  touchAll(nowMs: number): void {
    this.#touched = null;
    this.#nowMs = nowMs;
  }

  /**
   * Detects children that have gone silent. This is the only change caused by time alone, and all
   * others are reported through `touch`.
   */
  timePassed(nowMs: number): void {
    this.#nowMs = nowMs;
    if (this.#touched === null) return;
    for (const [name, link] of this.#observed.children) {
      const hasChanged = this.#isConnected(link) === this.#disconnected.has(name);
      if (hasChanged && this.#candidates.has(name)) this.#touched.add(name);
    }
  }

  forgetChanges(): void {
    this.#changes = [];
  }

  /**
   * Called at the start of a round (placer/fresh-candidates). Examines at most `limit` children,
   * and returns whether all candidates are up to date.
   */
  refresh(limit = Number.POSITIVE_INFINITY): boolean {
    this.#touched ??= new Set([...this.#state.children.keys(), ...this.#candidates.keys()]);
    const touched = this.#touched;
    for (const name of this.#given.keys()) touched.add(name);
    let count = 0;
    for (const name of touched) {
      if (++count > limit) return false;
      this.#refreshOne(name);
      this.#given.delete(name);
      touched.delete(name);
    }
    return true;
  }

  give(child: string, given: TentativePlacement, left: Summary): void {
    const candidate = must(this.#candidates.get(child), `candidate ${child}`);
    const { hostPorts } = given.demanded.demand;
    const usedHostPorts =
      hostPorts.length === 0
        ? candidate.usedHostPorts
        : new Set([...(candidate.usedHostPorts ?? []), ...hostPorts]);
    const before = this.#given.get(child);
    if (before) before.push(given);
    else this.#given.set(child, [given]);
    this.#changed({ ...candidate, summary: left, usedHostPorts });
  }

  #refreshOne(name: string): void {
    const member = this.#state.children.get(name);
    const link = this.#observed.children.get(name);
    const before = this.#candidates.get(name);
    const summary = member && link && summaryOf(member, link);
    if (!member || member.record.isFree || !link || !summary) {
      if (before) this.#drop(name);
      return;
    }
    const known = this.#known.get(name);
    const isFresh =
      known?.summary === summary &&
      known.linkVersion === link.version &&
      known.memberVersion === member.version &&
      known.instances === this.#state.countOn(name);
    const connected = this.#isConnected(link);
    const cordoned = member.cordoned || member.draining;
    const dedication = dedicationOf(this.#state, name);
    const confirmedLabels = confirmedLabelsOf(member, link);
    const same =
      before?.connected === connected &&
      before.dedication?.namespace === dedication?.namespace &&
      before.cordoned === cordoned &&
      before.confirmedLabels === confirmedLabels &&
      before.kind === member.record.kind;
    const given = this.#given.get(name);
    if (isFresh && same && !given) return;
    if (given && known && before && same && this.#isCommitted(given, known, member, link)) {
      this.#know(member, link, summary, before); // placer/reuse-candidates
      return;
    }
    const { candidate } = isFresh ? known : this.#learn(member, link, summary);
    if (connected) this.#disconnected.delete(name);
    else this.#disconnected.add(name);
    this.#changed({ ...candidate, connected, cordoned, dedication, confirmedLabels });
  }

  #isConnected(link: ObservedChild): boolean {
    return link.session !== null && !isSilent(link, this.#nowMs);
  }

  #changed(candidate: Candidate): void {
    this.#candidates.set(candidate.name, candidate);
    if (problemsIn(candidate.summary).length > 0) this.#unhealthy.set(candidate.name, candidate);
    else this.#unhealthy.delete(candidate.name);
    this.#changes.push(candidate.name);
  }

  #drop(name: string): void {
    this.#candidates.delete(name);
    this.#disconnected.delete(name);
    this.#unhealthy.delete(name);
    this.#known.delete(name);
    this.#changes.push(name);
  }

  /** Whether exactly the proposed placements were committed (placer/reuse-candidates). */
  #isCommitted(
    given: readonly TentativePlacement[],
    known: ChildCapacity,
    member: ChildState,
    link: ObservedChild,
  ): boolean {
    if (known.summary !== summaryOf(member, link) || known.linkVersion !== link.version)
      return false;
    const added = addedSince(known, member, this.#state.instancesOn(member.record.name));
    if (added?.length !== given.length) return false;
    return given.every(({ instance, demanded }, at) => {
      const record = must(added[at], 'as many');
      return (
        record.id === instance &&
        this.#demands.of(this.#state.specOf(record), { service: record.service }) === demanded
      );
    });
  }

  #learn(member: ChildState, link: ObservedChild, summary: Summary): ChildCapacity {
    const { name, kind } = member.record;
    const all = this.#state.instancesOn(name);
    const before = this.#known.get(name);
    const added =
      before && before.summary === summary && before.linkVersion === link.version
        ? addedSince(before, member, all)
        : null;
    const usedHostPorts = new Set(added ? before?.candidate.usedHostPorts : []);
    const blank: Candidate = {
      name,
      kind,
      summary,
      connected: true,
      cordoned: false,
      dedication: undefined,
      confirmedLabels: undefined,
      instancesOfService: 0,
      protocol: link.protocol,
      usedHostPorts,
    };
    let left = (added && before?.candidate.summary) ?? summary;
    for (const instance of added ?? all) {
      const spec = specForPlacement(this.#state.specOf(instance), pathOfChild(this.#state, name));
      for (const port of spec.ports)
        if (kind === 'node' && port.hostPort !== undefined)
          usedHostPorts.add(`${port.protocol}/${port.hostPort}`);
      const shown = instance.leaving !== null || instance.since <= link.version;
      if (!shown)
        left = reserveDemand(this.#demands.of(spec, { service: instance.service }).demand, {
          ...blank,
          summary: left,
        });
    }
    return this.#know(member, link, summary, { ...blank, summary: left });
  }

  #know(
    { record: { name }, version }: ChildState,
    link: ObservedChild,
    summary: Summary,
    candidate: Candidate,
  ): ChildCapacity {
    const instances = this.#state.countOn(name);
    const known = {
      summary,
      linkVersion: link.version,
      memberVersion: version,
      instances,
      candidate,
    };
    this.#known.set(name, known);
    return known;
  }

  /**
   * Checks placer/fresh-candidates in simulations and tests: every candidate that would not be
   * recomputed is up to date.
   */
  assertFresh(): void {
    const touched = this.#touched;
    if (touched === null) return;
    const anew = new Candidates(this.#state, this.#observed, this.#demands);
    anew.touchAll(this.#nowMs);
    anew.refresh();
    for (const name of new Set([...this.#candidates.keys(), ...anew.#candidates.keys()])) {
      if (touched.has(name) || this.#given.has(name)) continue;
      const [kept, found] = [this.get(name), anew.get(name)];
      if (isSame(kept, found)) continue;
      assert(
        textOf(kept) === textOf(found),
        `placer/fresh-candidates: ${name} is kept as ${textOf(kept)} and would be found as ${textOf(found)}`,
      );
    }
  }
}

/** A quick comparison that may report equal candidates as different. */
function isSame(a: Candidate | undefined, b: Candidate | undefined): boolean {
  if (!a || !b) return a === b;
  const hasPorts = (a.usedHostPorts?.size ?? 0) + (b.usedHostPorts?.size ?? 0) > 0;
  return (
    a.summary === b.summary &&
    a.connected === b.connected &&
    a.cordoned === b.cordoned &&
    a.confirmedLabels === b.confirmedLabels &&
    a.dedication?.namespace === b.dedication?.namespace &&
    a.kind === b.kind &&
    !hasPorts
  );
}

/**
 * Serialises a candidate for comparison. A cluster's host ports are omitted, because they do not
 * affect placement.
 */
function textOf(candidate: Candidate | undefined): string {
  if (!candidate) return 'none';
  const { usedHostPorts = [] } = candidate;
  return JSON.stringify({
    ...candidate,
    usedHostPorts: candidate.kind === 'node' ? [...usedHostPorts].sort() : [],
  });
}

/**
 * The instances assigned to the child since then, or null if anything else has changed. Each change
 * has its own version (state/unique-versions), so it is enough to compare the number of new
 * instances with the number of new versions.
 */
function addedSince(
  before: ChildCapacity,
  member: ChildState,
  all: readonly InstanceRecord[],
): readonly InstanceRecord[] | null {
  const added = all.filter(
    ({ since, leaving }) => leaving === null && since > before.memberVersion,
  );
  const came = all.length - before.instances;
  return came === added.length && came === member.version - before.memberVersion ? added : null;
}
