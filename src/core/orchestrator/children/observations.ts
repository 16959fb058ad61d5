/**
 * What the children of an orchestrator have reported: their sessions, their resources, and the
 * state of their instances. None of it is written to the log, so an idle system writes nothing.
 * After a restart, the children report everything again.
 *
 * Invariants:
 *  - reports/current-session-only: Only messages of a child's current session count.
 *  - reports/ignore-stale: A report about an instance counts only if the child already knew the
 *    version that assigned it. Otherwise an old REFUSED could undo a new placement.
 *  - reports/gap-ends-session: A gap in the sequence of reports ends the session. The child sends a
 *    new hello and reports everything.
 *  - reports/silence-is-no-proof: An instance counts as having stayed ready, or unready, only until
 *    its child's last report. A child that has lost its link or its power looks unchanged until its
 *    next heartbeat is due.
 *  - reports/via-other-replica: With leadership on demand, a child may have its session with
 *    another replica (`via`), which reports it. The latest report counts. While this replica is
 *    connected to that one, the child is not silent. A child that no replica reports to a new
 *    leader may have been connected to a replica that has failed, so its silence counts from when
 *    the connection to a peer was last lost.
 *  - reports/omitted-is-unknown: A child that another replica names without its report is not
 *    silent either. It has no session here, and is expected, like one that has yet to connect.
 *  - upgrade/restart-lease: The instances of a child are not replaced during the lease of its
 *    restart. Every replica learns of the lease from the log, and keeps it when the leader changes.
 */

import { idleHeartbeatMs } from '../../../services/links/core/heartbeats.ts';
import { backOffMs } from '../../base/back-off.ts';
import { limits } from '../../base/limits/limits.ts';
import { limitDeviceKinds } from '../../capacity/summary-kinds.ts';
import { observedFieldsOf } from '../../model/messages/feature-fields.ts';
import { HEARTBEAT_MS } from '../../model/messages/heartbeat.ts';
import type { Hello, InstanceReport, Report } from '../../model/messages/messages.ts';
import type { PeerReport } from '../../model/messages/peer-report.ts';
import type { InstanceRecord } from '../state/records.ts';
import type { OrchestratorState } from '../state/state.ts';
import { heartbeatMsFor } from './failure-detection.ts';
import { noteDrop } from './flaky-links.ts';
import { newObservedChild, type ObservedChild } from './observed-child.ts';

/**
 * The initial back-off before a child is offered an instance again that it has refused. It doubles
 * with each refusal.
 */
const REFUSAL_BACK_OFF_MS = 1_000;
/** The maximum back-off if the child has reported a change since its refusal. */
const REFUSAL_BACK_OFF_MAX_MS = 60_000;
/**
 * The maximum back-off if the child has reported no change. Retrying still helps, because no
 * summary shows that a missing program has been installed, but each attempt is written to disk, so
 * the back-off is long.
 */
const UNCHANGED_PAUSE_MAX_MS = 5 * 60_000;

interface AssignmentRefusal {
  readonly reason: string;
  /**
   * The version of the desired state that assigned the refused instance, so that repeated reports
   * of one refusal are counted once.
   */
  readonly since: number;
  readonly count: number;
  untilMs: number;
  /** After this time, a change of the child's free resources ends the back-off. */
  ignoreChangesUntilMs: number;
}

interface UnprovenInstance {
  readonly generation: number;
  /** Both are null while the instance is not placed. */
  readonly child: string | null;
  readonly session: string | null;
  readonly sinceMs: number;
}

export class Observations {
  readonly children = new Map<string, ObservedChild>();
  /** With leadership on demand: the term in which each other replica last reported. */
  readonly peerReportTerms = new Map<string, number>();
  /** The names of the voting replicas, or null if they are unknown. */
  voters: ReadonlySet<string> | null = null;
  /** Refusals by instance, then by child. */
  readonly #refusals = new Map<string, Map<string, AssignmentRefusal>>();
  /** The load that each replica has reported. */
  readonly #loads = new Map<string, number>();
  /**
   * The instances that have not yet stayed ready for `provenAfter`, by id, with the time at which
   * this replica first noticed that in the current session of their child.
   */
  readonly #unproven = new Map<string, UnprovenInstance>();
  /** When each restart lease ends, by child. `reset` keeps them (upgrade/restart-lease). */
  readonly #restartEndsMs = new Map<string, number>();
  #refusalsCheckedMs = 0;
  readonly #isInstance: (id: string) => boolean;

  /**
   * `isInstance` tells whether an instance with this id exists. Reports about other ids are
   * dropped, because a child could invent any number of them.
   */
  constructor(isInstance: (id: string) => boolean) {
    this.#isInstance = isInstance;
  }

  reset(): void {
    this.children.clear();
    this.#refusals.clear();
    this.#loads.clear();
    this.#unproven.clear();
    this.#refusalsCheckedMs = 0;
  }

  /**
   * Copies what a rehearsal needs. All sessions count as this replica's, and time alone ends no
   * refusal, because a rehearsal cannot find out whether the cause has gone.
   */
  copyFrom(other: Observations): this {
    const copyOf = (link: ObservedChild): ObservedChild => ({
      ...link,
      via: null,
      sentContents: new Map(link.sentContents),
      instances: new Map(link.instances),
      runs: new Map([...link.runs].map(([id, run]) => [id, { ...run }])),
    });
    for (const [child, link] of other.children) this.children.set(child, copyOf(link));
    for (const [id, byChild] of other.#refusals) {
      const lasting = new Map<string, AssignmentRefusal>();
      for (const [child, one] of byChild) lasting.set(child, { ...one, untilMs: Infinity });
      this.#refusals.set(id, lasting);
    }
    return this;
  }

  getOrCreate(child: string, startedAtMs: number): ObservedChild {
    const known = this.children.get(child);
    if (known) return known;
    const link = newObservedChild(startedAtMs);
    this.children.set(child, link);
    return link;
  }

  /**
   * Moves all times forward by a period in which this orchestrator did not run
   * (orchestrator/count-observed-silence).
   */
  shiftClock(ms: number): void {
    for (const link of this.children.values()) {
      link.lastHeardMs += ms;
      link.confirmedMs += ms;
      link.watchedUntilMs += ms;
      for (const run of link.runs.values()) run.sinceMs += ms;
    }
    for (const byChild of this.#refusals.values()) {
      for (const refusal of byChild.values()) {
        refusal.untilMs += ms;
        refusal.ignoreChangesUntilMs += ms;
      }
    }
    this.#refusalsCheckedMs += ms;
    for (const [child, endsMs] of this.#restartEndsMs) this.#restartEndsMs.set(child, endsMs + ms);
    for (const [id, unproven] of this.#unproven)
      this.#unproven.set(id, { ...unproven, sinceMs: unproven.sinceMs + ms });
  }

  /**
   * Starts a new session from the child's hello. `isKnown` tells whether the version in the hello
   * was issued by this log; if not, the child is treated as having version 0.
   */
  helloReceived(link: ObservedChild, hello: Hello, isKnown: boolean, nowMs: number): void {
    noteDrop(link, hello, nowMs);
    link.via = null;
    link.isMissed = false;
    link.session = hello.session;
    link.sequence = 0;
    link.version = isKnown ? hello.version : 0;
    link.sentVersion = link.version;
    link.sentLabels = null;
    link.sentImageRetentionMs = undefined;
    link.sentClockOffsetMs = null;
    link.software = hello.software;
    link.protocol = hello.protocol;
    link.features = observedFieldsOf(hello) ?? {};
    noteContents(link, hello.contents);
    link.sentContents.clear();
    for (const { digest, id } of link.contents.values()) link.sentContents.set(id, digest);
    link.summary = limitDeviceKinds(hello.summary);
    link.volumes = hello.volumes;
    link.isRecovering = hello.isRecovering;
    link.lastHeardMs = link.confirmedMs = nowMs;
    link.hasConnected = true;
    const present = new Set(hello.instances.map(({ id }) => id));
    for (const id of link.instances.keys()) if (!present.has(id)) link.instances.delete(id);
    for (const instance of hello.instances) this.#storeReport(link, instance, nowMs);
    for (const id of link.runs.keys()) if (!link.instances.has(id)) link.runs.delete(id);
  }

  /**
   * Stores an instance's report and tracks since when it has been ready. That uses the local clock,
   * because the child's may differ.
   */
  #storeReport(link: ObservedChild, report: InstanceReport, nowMs: number): void {
    if (!this.#isInstance(report.id)) return;
    const previous = report.isUnheard && link.instances.get(report.id);
    if (previous) {
      // The previous report still routes clients, but cannot show that the instance stayed ready.
      link.runs.delete(report.id);
      // A cluster knows without its nodes that it has ended a rollback and begun another update.
      const { rolledBack, updateFailures } = report;
      if (previous.rolledBack && updateFailures !== undefined)
        link.instances.set(report.id, { ...previous, rolledBack, updateFailures });
      return;
    }
    link.instances.set(report.id, report);
    // The deadline of an update begins anew when a stopped instance starts (stops/keep-place), and
    // when a deferred or preempted one can continue.
    if (report.state === 'STOPPED' || report.isDeferred || report.preemption)
      this.#unproven.delete(report.id);
    // Count the instance as ready only once a cluster has finished updating all of its instances,
    // so that `provenAfter` starts from then.
    if (!isReadyIn(report) || report.updateFailures !== undefined) link.runs.delete(report.id);
    else if (link.runs.get(report.id)?.restarts !== report.restarts)
      link.runs.set(report.id, { restarts: report.restarts, sinceMs: nowMs });
  }

  /**
   * Records a child's report. Returns false if there is a gap in the sequence of reports
   * (reports/gap-ends-session).
   */
  reportReceived(link: ObservedChild, report: Report, nowMs: number): boolean {
    if (report.sequence !== link.sequence + 1) return false;
    link.sequence = report.sequence;
    link.lastHeardMs = link.confirmedMs = nowMs;
    link.version = Math.max(link.version, report.version);
    if (report.heartbeatMs !== undefined)
      link.heartbeatMs = Math.max(report.heartbeatMs, link.sentHeartbeatMs);
    if (report.summary) link.summary = limitDeviceKinds(report.summary);
    else if (report.load !== undefined && link.summary)
      link.summary = { ...link.summary, load: report.load };
    const fields = observedFieldsOf(report);
    if (fields) link.features = { ...link.features, ...fields };
    if (report.volumes) link.volumes = report.volumes;
    if (report.contents) noteContents(link, report.contents);
    for (const instance of report.changed) this.#storeReport(link, instance, nowMs);
    for (const id of report.gone) {
      link.instances.delete(id);
      link.runs.delete(id);
    }
    return true;
  }

  restartExpected(child: string, sinceMs: number): void {
    this.#restartEndsMs.set(child, sinceMs + limits.restartLeaseMs);
  }

  /** Whether the child is restarting for an upgrade, so that its work does not count as lost. */
  isRestarting(child: string, nowMs: number): boolean {
    return nowMs < (this.#restartEndsMs.get(child) ?? -Infinity);
  }

  /** Whether the child has a session with this replica or with another one. */
  hasSession(child: string): boolean {
    return typeof this.children.get(child)?.session === 'string';
  }

  /**
   * Returns the child's report about the instance, or null if there is none or it is stale
   * (reports/ignore-stale).
   */
  reportOf(instance: InstanceRecord): InstanceReport | null {
    if (instance.child === null) return null;
    const link = this.children.get(instance.child);
    const report = link?.instances.get(instance.id);
    return link && report && (instance.leaving !== null || link.version >= instance.since)
      ? report
      : null;
  }

  /** Whether clients can be routed to the instance, or it has completed and has no endpoints. */
  isReady(instance: InstanceRecord): boolean {
    const report = this.reportOf(instance);
    return instance.leaving === null && !instance.lost && report !== null && isReadyIn(report);
  }

  /**
   * Whether the instance has been ready for long enough that the one it replaces may stop
   * (reports/silence-is-no-proof).
   */
  isProven(instance: InstanceRecord, provenAfterMs: number): boolean {
    const { confirmedMs = 0, runs, version = 0 } = this.children.get(instance.child ?? '') ?? {};
    const run = runs?.get(instance.id);
    const isPresent = version >= (instance.updatedSince ?? 0);
    if (!this.isReady(instance) || !isPresent || !run) return false;
    return Math.max(0, confirmedMs - run.sinceMs) >= provenAfterMs || this.isCompleted(instance);
  }

  isCompleted(instance: InstanceRecord): boolean {
    return this.reportOf(instance)?.state === 'COMPLETED';
  }

  /**
   * Since when the instance has been unproven, that is, has not stayed ready for `provenAfterMs`.
   * Returns `nowMs` if it is proven. Time without a connection to its child does not count, nor
   * does time in its cluster's queue.
   */
  unprovenSinceMs(
    instance: InstanceRecord,
    provenAfterMs: number,
    nowMs: number,
    isQueued = false,
  ): number {
    const { child, generation, id } = instance;
    const isAway = child !== null && !this.hasSession(child);
    const isWaiting = isAway || isQueued || this.reportOf(instance)?.isQueued;
    if (isWaiting || this.isProven(instance, provenAfterMs)) {
      this.#unproven.delete(id);
      return nowMs;
    }
    const known = this.#unproven.get(id);
    // A rollout skips an offline place without asking here, so only a new session shows the gap.
    const session = this.children.get(child ?? '')?.session ?? null;
    const hasReturned = known?.child === child && known.session !== session;
    const isSame = known?.generation === generation && !hasReturned;
    const sinceMs = isSame ? Math.min(known.sinceMs, nowMs) : nowMs;
    this.#unproven.set(id, { generation, child, session, sinceMs });
    return sinceMs;
  }

  /** Makes `unprovenSinceMs` count from its next call. */
  restartDeadline(instance: string): void {
    this.#unproven.delete(instance);
  }

  /** Whether the child has confirmed that a stopped instance is gone. */
  isGone(instance: InstanceRecord): boolean {
    if (instance.child === null) return true;
    const link = this.children.get(instance.child);
    return (
      link !== undefined &&
      link.session !== null &&
      link.version >= instance.since &&
      !link.instances.has(instance.id)
    );
  }

  refused({ id, since }: InstanceRecord, child: string, reason: string, nowMs: number): void {
    const byChild = this.#refusals.get(id) ?? new Map<string, AssignmentRefusal>();
    const before = byChild.get(child);
    if (before?.since === since) return;
    const count = (before?.count ?? 0) + 1;
    const pauseMs = backOffMs(count - 1, REFUSAL_BACK_OFF_MS, UNCHANGED_PAUSE_MAX_MS);
    const ignoreChangesUntilMs = nowMs + Math.min(pauseMs, REFUSAL_BACK_OFF_MAX_MS);
    byChild.set(child, { reason, since, count, untilMs: nowMs + pauseMs, ignoreChangesUntilMs });
    this.#refusals.set(id, byChild);
  }

  /**
   * The children that have refused the instance and are still in their back-off, with their
   * reasons.
   */
  refusalsOf(
    instance: string,
    nowMs: number,
  ): { readonly child: string; readonly reason: string; readonly untilMs: number }[] {
    return [...(this.#refusals.get(instance) ?? [])]
      .filter(([, refusal]) => refusal.untilMs > nowMs)
      .map(([child, { reason, untilMs }]) => ({ child, reason, untilMs }));
  }

  /**
   * Shortens the back-off of the child's refusals, because its free resources have changed and it
   * may now accept those instances.
   */
  capacityChanged(child: string, nowMs: number): void {
    for (const byChild of this.#refusals.values()) {
      const refusal = byChild.get(child);
      if (refusal)
        refusal.untilMs = Math.min(refusal.untilMs, Math.max(nowMs, refusal.ignoreChangesUntilMs));
    }
  }

  /** Whether any back-off after a refusal has expired since the last call. */
  refusalsExpired(nowMs: number): boolean {
    let expired = false;
    for (const byChild of this.#refusals.values()) {
      for (const refusal of byChild.values())
        expired ||= refusal.untilMs > this.#refusalsCheckedMs && refusal.untilMs <= nowMs;
    }
    this.#refusalsCheckedMs = nowMs;
    return expired;
  }

  /** What this replica reports to the others about the children that it serves. */
  peerReport(nowMs: number): PeerReport {
    const own = [...this.children].filter(
      ([, link]) => link.via === null && link.session !== null && link.summary !== null,
    );
    const summaries = own.flatMap(([, { summary }]) => summary ?? []);
    const nodes = summaries.reduce((sum, summary) => sum + summary.nodes, 0);
    return {
      load:
        nodes === 0
          ? 0
          : summaries.reduce((sum, summary) => sum + summary.load * summary.nodes, 0) / nodes,
      children: own.flatMap(([name, link]) => {
        const { protocol, session, software, summary, version } = link;
        if (session === null || summary === null) return [];
        return [
          {
            name,
            session,
            software,
            protocol,
            version,
            summary,
            instances: [...link.instances.values()],
            runningForMs: Object.fromEntries(
              [...link.runs].map(([id, { sinceMs }]) => [id, Math.max(0, nowMs - sinceMs)]),
            ),
            heardAgoMs: Math.max(0, nowMs - link.lastHeardMs),
            ...link.features,
            ...(link.volumes ? { volumes: [...link.volumes] } : {}),
            ...(link.isRecovering && { isRecovering: true }),
            ...(link.contents.size > 0 ? { contents: [...link.contents.values()] } : {}),
          },
        ];
      }),
    };
  }

  /**
   * Records a peer's report on its children (reports/via-other-replica), and returns whether
   * anything was new.
   */
  peerReported(peer: string, report: PeerReport, nowMs: number, state: OrchestratorState): boolean {
    let isNews = false;
    const there = new Set<string>();
    for (const child of report.children) {
      if (!state.children.has(child.name)) continue;
      there.add(child.name);
      const link = this.getOrCreate(child.name, nowMs);
      const heardMs = nowMs - child.heardAgoMs;
      if (link.via === null && link.session !== null && link.lastHeardMs >= heardMs) continue;
      isNews = true;
      link.via = peer;
      link.isMissed = false;
      link.session = child.session;
      link.software = child.software;
      link.protocol = child.protocol;
      link.version = child.version;
      link.sentVersion = child.version;
      link.summary = child.summary;
      link.volumes = child.volumes;
      link.isRecovering = child.isRecovering;
      link.features = observedFieldsOf(child) ?? {};
      noteContents(link, child.contents);
      link.lastHeardMs = link.confirmedMs = heardMs;
      link.heartbeatMs = Math.max(
        heartbeatMsFor(this.children.size, link.heartbeatMs),
        idleHeartbeatMs(state, child.name, HEARTBEAT_MS),
      );
      link.hasConnected = true;
      link.instances.clear();
      link.runs.clear();
      for (const instance of child.instances) {
        if (!this.#isInstance(instance.id)) continue;
        link.instances.set(instance.id, instance);
        const runningForMs = child.runningForMs[instance.id];
        if (isReadyIn(instance) && runningForMs !== undefined)
          link.runs.set(instance.id, {
            restarts: instance.restarts,
            sinceMs: nowMs - runningForMs,
          });
      }
    }
    for (const name of report.omitted ?? []) {
      const link = state.children.has(name) ? this.getOrCreate(name, nowMs) : null;
      if (!link || (link.session !== null && link.via !== peer)) continue;
      there.add(name);
      isNews ||= !isOmitted(link);
      link.via = peer;
      link.session = null;
      link.hasConnected = link.isMissed = false;
      link.lastHeardMs = nowMs;
    }
    for (const [name, link] of this.children) {
      if (link.via !== peer || there.has(name) || (link.session === null && !isOmitted(link)))
        continue;
      link.session = null;
      link.hasConnected = true;
      link.lastHeardMs = nowMs;
      link.heartbeatMs = HEARTBEAT_MS;
      isNews = true;
    }
    this.#loads.set(peer, report.load);
    return isNews;
  }

  /** Keeps the children of connected peers from counting as silent (reports/via-other-replica). */
  refreshViaPeers(connected: ReadonlySet<string>, nowMs: number): void {
    for (const link of this.children.values()) {
      if (link.via === null || !connected.has(link.via)) continue;
      if (link.session !== null) link.lastHeardMs = link.confirmedMs = nowMs;
      else if (isOmitted(link)) link.lastHeardMs = nowMs;
    }
  }

  /**
   * Called when this replica becomes the leader. Corrects the time since which children count as
   * silent if no connected replica reports them (reports/via-other-replica). `isComplete` means
   * that all replicas have voted, so a child that is missing now has no session with any of them.
   */
  takenOver(connected: ReadonlySet<string>, lastGoneAtMs: number, isComplete: boolean): void {
    for (const link of this.children.values()) {
      const isSpokenOf = link.session !== null && (link.via === null || connected.has(link.via));
      if (isSpokenOf) link.isMissed = false;
      else if (!link.isMissed) {
        link.lastHeardMs = Math.max(link.lastHeardMs, lastGoneAtMs);
        link.isMissed = isComplete;
      }
    }
  }

  /** The last load that the peer has reported, or 0. */
  loadOf(peer: string): number {
    return this.#loads.get(peer) ?? 0;
  }

  forgetInstance(instance: string): void {
    this.#refusals.delete(instance);
    this.#unproven.delete(instance);
  }

  forgetChild(child: string): void {
    this.children.delete(child);
    this.#restartEndsMs.delete(child);
  }
}

function isOmitted({ hasConnected, via }: ObservedChild): boolean {
  return via !== null && !hasConnected;
}

function noteContents(link: ObservedChild, reports: Hello['contents'] = []): void {
  link.contents = new Map(reports.map((report) => [report.id, report]));
}

function isReadyIn({ state, ready }: InstanceReport): boolean {
  return (state === 'RUNNING' && ready !== false) || state === 'COMPLETED';
}
