/**
 * Adds up the readings of the children: for each cluster, for each service, and for all nodes. A
 * cluster reports its sums to its parent, so the parent has their history while the cluster is
 * offline. As in node-uses.ts, a new leader starts without history.
 */

import { longestHeartbeatMs } from '../../../services/links/core/heartbeats.ts';
import { activeAssignments } from '../../../services/reconcile/core/assignments.ts';
import { limits } from '../../base/limits/limits.ts';
import {
  addReadings,
  minuteOf,
  ReadingHistory,
  readingOfNode,
  viewOfReadings,
} from '../../capacity/reading-history.ts';
import type { Report } from '../../model/messages/messages.ts';
import { readingValidMs } from '../../model/messages/node-use.ts';
import type { ChildReadings, Reading } from '../../model/messages/readings.ts';
import type { ReadingSubject, ReadingsView } from '../../model/views/readings-view.ts';
import type { Observations } from '../children/observations.ts';
import type { ChangeFeed } from '../state/change-feed.ts';
import type { OrchestratorState } from '../state/state.ts';
import type { StepBudget } from '../step-budget.ts';
import type { NodeUses } from './node-uses.ts';

/**
 * Children report at different times, so this delay lets one round include many of their reports.
 */
const ROUND_PAUSE_MS = 3_000;

export interface ReadingSumsComponents {
  readonly state: OrchestratorState;
  readonly feed: ChangeFeed;
  readonly observations: Observations;
  readonly uses: NodeUses;
  readonly budget: StepBudget;
}

/** The latest readings by name. `all` is the sum of the nodes and clusters. */
export interface LatestReadings {
  readonly all: Reading | undefined;
  readonly nodes: ReadonlyMap<string, Reading>;
  readonly clusters: ReadonlyMap<string, Reading>;
  readonly services: ReadonlyMap<string, Reading>;
}

export class ReadingSums {
  readonly #components: ReadingSumsComponents;
  readonly #maxHistories: number;
  readonly #reports = new Map<string, { readings: ChildReadings; atMs: number }>();
  readonly #histories = {
    all: new Map<string, ReadingHistory>(),
    cluster: new Map<string, ReadingHistory>(),
    service: new Map<string, ReadingHistory>(),
  };
  #roundMs = 0;
  #hasNews = false;
  #round: Generator<void, LatestReadings> | null = null;
  /** The readings to report to the parent. The object's identity is stable until the next round. */
  forParent: ChildReadings | undefined;

  constructor(components: ReadingSumsComponents, maxHistories: number = limits.readingHistories) {
    const { feed, state } = components;
    this.#components = components;
    this.#maxHistories = maxHistories;
    feed.subscribe({
      observationsReset: () => {
        this.#reports.clear();
        this.#round = null;
        for (const histories of Object.values(this.#histories)) histories.clear();
        this.forParent = undefined;
      },
      sessionsChanged: () => {
        this.#hasNews = true;
      },
      serviceRemoved: (key) => this.#histories.service.delete(key),
      childChanged: (name) => {
        if (state.children.has(name)) return;
        this.#reports.delete(name);
        this.#histories.cluster.delete(name);
      },
    });
  }

  /**
   * Records the readings in a child's report. With leadership on demand, they can also come from
   * the replica to which the child is connected.
   */
  reported(child: string, { readings, use }: Pick<Report, 'readings' | 'use'>, nowMs: number) {
    if (use) this.#components.uses.reported(child, use, nowMs);
    if (readings) this.#reports.set(child, { readings, atMs: nowMs });
    if (use || readings) this.#hasNews = true;
  }

  /** Returns the readings from the child's last report, or undefined if that report is too old. */
  reportOf(child: string, nowMs: number): ChildReadings | undefined {
    const report = this.#reports.get(child);
    const validMs = readingValidMs(longestHeartbeatMs(this.#components.state, child));
    return report && nowMs - report.atMs <= validMs ? report.readings : undefined;
  }

  timePassed(nowMs: number): void {
    const isDue = this.#hasNews && Math.abs(nowMs - this.#roundMs) >= ROUND_PAUSE_MS;
    if (this.#round === null && (isDue || minuteOf(nowMs) !== minuteOf(this.#roundMs))) {
      this.#roundMs = nowMs;
      this.#hasNews = false;
      this.#round = this.#addUp(nowMs);
    }
    this.continueRound();
  }

  continueRound(): void {
    const next = this.#round?.next();
    if (!next) return;
    if (next.done) this.#endRound(next.value, this.#roundMs);
    else this.#components.budget.continueLater();
  }

  #endRound({ all, clusters, services }: LatestReadings, nowMs: number): void {
    this.#round = null;
    if (all) this.#record('all', '', all, nowMs);
    for (const [name, reading] of clusters) this.#record('cluster', name, reading, nowMs);
    for (const [key, reading] of services) this.#record('service', key, reading, nowMs);
    const instances = [...services].flatMap(([key, reading]) => {
      const service = this.#components.state.services.get(key);
      // The parent adds up the readings by service, so one assignment can carry the whole sum.
      const [first] = service ? activeAssignments(service) : [];
      return first ? { ...reading, id: first.id } : [];
    });
    this.forParent = { total: all, instances: instances.slice(0, limits.instanceReadings) };
  }

  /** Sums up the latest readings of all connected children. */
  latest(nowMs: number): LatestReadings {
    const round = this.#addUp(nowMs);
    let next = round.next();
    while (!next.done) next = round.next();
    return next.value;
  }

  /**
   * Sums up the children's readings incrementally, yielding each time it has used up the budget of
   * one step.
   */
  *#addUp(nowMs: number): Generator<void, LatestReadings> {
    const { budget, observations, state, uses } = this.#components;
    let records = 0;
    const nodes = new Map<string, Reading>();
    const clusters = new Map<string, Reading>();
    const services = new Map<string, Reading>();
    let all: Reading | undefined;
    let isComplete = true;
    for (const [name, { session, summary, via }] of observations.children) {
      if (session === null || summary === null) continue;
      const isCluster = state.children.get(name)?.record.kind === 'cluster';
      const report = this.reportOf(name, nowMs);
      const use = uses.of(name)?.latest(nowMs);
      const reading = isCluster ? report?.total : use && readingOfNode(use, summary.total);
      // With leadership on demand, other replicas report their children only on request.
      if (via !== null && !report && !use) isComplete = false;
      if (reading) {
        (isCluster ? clusters : nodes).set(name, reading);
        all = addReadings(all, reading);
      }
      for (const one of report?.instances ?? []) {
        const { child, service = '' } = state.instances.get(one.id) ?? {};
        if (child === name) services.set(service, addReadings(services.get(service), one));
      }
      records += 1 + (report?.instances.length ?? 0);
      if (records < budget.records) continue;
      records = 0;
      yield;
    }
    if (isComplete) return { all, nodes, clusters, services };
    return { all: undefined, nodes, clusters, services: new Map() };
  }

  view(subject: ReadingSubject, nowMs: number): ReadingsView {
    const { observations, uses } = this.#components;
    const name = subject.kind === 'all' ? '' : subject.name;
    if (subject.kind !== 'node') {
      const history = this.#histories[subject.kind].get(name) ?? new ReadingHistory();
      return history.view(nowMs, uses.retentionMs);
    }
    // A node's history is stored as percentages, so convert them using its current capacity.
    const total = observations.children.get(name)?.summary?.total;
    const history = uses.of(name);
    const readings = total && history?.all().map((use) => use && readingOfNode(use, total));
    return viewOfReadings(readings ?? [], history?.lastReadingMs ?? 0, nowMs, uses.retentionMs);
  }

  #record(kind: 'all' | 'cluster' | 'service', name: string, reading: Reading, nowMs: number) {
    const histories = this.#histories[kind];
    if (!histories.has(name) && histories.size < this.#maxHistories)
      histories.set(name, new ReadingHistory());
    histories.get(name)?.add(reading, nowMs, this.#components.uses.retentionMs);
  }
}
