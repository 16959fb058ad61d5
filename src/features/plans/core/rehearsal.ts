/**
 * Runs a copy of an orchestrator's core in virtual time (ADR 0027). Its log commits at once, and
 * models stand in for its children. The generators yield wherever the caller may take a break.
 *
 *  - plans/change-nothing: No effect of the copy leaves this file, and the live core is only read.
 */
import { must } from '../../../core/base/assert.ts';
import type { Result } from '../../../core/base/result.ts';
import { HEARTBEAT_MS } from '../../../core/model/messages/heartbeat.ts';
import type { DesiredMessage, UpMessage } from '../../../core/model/messages/messages.ts';
import type { ClientRequest } from '../../../core/model/requests.ts';
import { splitSitePath } from '../../../core/model/sites/site-path.ts';
import type { OrchestratorContext } from '../../../core/orchestrator/context.ts';
import type { OrchestratorEffect, OrchestratorInput } from '../../../core/orchestrator/contract.ts';
import type { Orchestrator } from '../../../core/orchestrator/orchestrator.ts';
import type { RequestResult } from '../../../core/orchestrator/state/changes.ts';
import { RolloutQueue } from '../../../services/waves/core/rollout-queue.ts';
import { contextOf } from './fork.ts';
import { planLimits } from './limits.ts';
import { addReport, ModelledCluster, PLAN_SESSION } from './modelled-cluster.ts';
import { ModelledNode } from './modelled-node.ts';
import type { RehearsalRequest, RehearsalResponse, TimedReport } from './schema.ts';
import { findNextHoldEnd, findNextTimeout, isNews, isProgress } from './virtual-time.ts';

export class Rehearsal {
  readonly core: Orchestrator;
  readonly context: OrchestratorContext;
  readonly nodes = new Map<string, ModelledNode>();
  readonly clusters = new Map<string, ModelledCluster>();
  /** What the copy has reported to its parent. */
  readonly reports: TimedReport[] = [];
  readonly lostNodes = new Set<string>();
  /** Whether the orchestrator itself is lost, so that it decides nothing. */
  isLost = false;
  readonly #startMs: number;
  readonly #inputs: OrchestratorInput[] = [];
  /** The parent's messages that are not due yet. */
  readonly #messages: RehearsalRequest['messages'];
  readonly #lastMessageAfterMs: number;
  readonly #dueNodes = new Set<ModelledNode>();
  readonly #dueClusters = new Set<string>();
  #progressAtMs: number;
  /** The last tick of the rollouts before the latest jump in time. */
  #rolloutTick = -1;
  #index = 0;
  #result: RequestResult | undefined;

  constructor(copy: Orchestrator, messages: RehearsalRequest['messages'] = []) {
    this.core = copy;
    this.context = contextOf(copy);
    this.#startMs = this.#progressAtMs = this.context.nowMs;
    this.#messages = [...messages];
    this.#lastMessageAfterMs = messages.at(-1)?.afterMs ?? 0;
  }

  /** Models the children that are online, and connects the parent if the live core has one. */
  *begin(live: OrchestratorContext): Generator<void, void> {
    const { observations, state } = this.context;
    for (const [name, { record }] of state.children) {
      const { instances, session, summary } = observations.children.get(name) ?? {};
      if (!session || !summary) continue;
      if (record.kind === 'cluster') this.clusters.set(name, new ModelledCluster());
      else this.nodes.set(name, new ModelledNode(this.context, name, summary));
      // A site that waits for its window switches without a further message.
      const isWaiting = [...(instances?.values() ?? [])].some(({ hold }) => hold);
      if (isWaiting && record.kind === 'cluster') this.#dueClusters.add(name);
      yield;
    }
    for (const node of this.nodes.values()) this.#dueNodes.add(node);
    if (!live.isParentConnected && this.#messages.length === 0) return;
    const { epoch = PLAN_SESSION, version = 0 } = state.upstream ?? {};
    const message: DesiredMessage = {
      type: 'desired',
      session: PLAN_SESSION,
      epoch,
      from: version,
      to: version,
      more: false,
      set: [],
      unset: [],
      heartbeatMs: planLimits.planHorizonMs,
      clockMs: live.referenceClock.nowMs,
    };
    this.#inputs.push({ type: 'uplinkOpened', session: PLAN_SESSION });
    this.#inputs.push({ type: 'uplinkMessageReceived', message });
  }

  /** Commits a request. Its consequences follow in `settle`. */
  *submit(request: ClientRequest): Generator<void, RequestResult> {
    this.#result = undefined;
    this.#inputs.push({ type: 'requestReceived', ticket: 0, request });
    while (!this.#result) yield this.#step(must(this.#inputs.shift(), 'the entry of a request'));
    return this.#result;
  }

  /** Fails the node or site at `path`, or everything if it is empty. False if there is none. */
  lose(path: string): boolean {
    const { children, replicas } = this.context.state;
    const [child, below] = splitSitePath(path);
    const kind = children.get(child)?.record.kind;
    if (path !== '' && kind !== 'cluster' && (!kind || below !== '')) return false;
    for (const [name, { record }] of children) {
      if (path !== '' && name !== child) continue;
      const cluster = this.clusters.get(name);
      if (cluster) {
        cluster.lose = below;
        this.#dueClusters.add(name);
      } else if (record.kind === 'node') this.#loseNode(name);
    }
    const voters = [...replicas.values()].filter(({ role }) => role === 'voter');
    const { length: left } = voters.filter(({ name }) => !this.lostNodes.has(name));
    this.isLost = path === '' || (voters.length > 0 && 2 * left <= voters.length);
    return true;
  }

  #loseNode(name: string): void {
    this.lostNodes.add(name);
    this.nodes.get(name)?.fail();
    this.#inputs.push({ type: 'childLinkClosed', child: name });
  }

  /** Runs until nothing more happens at the current time. Returns the clusters to ask. */
  *settle(): Generator<void, string[]> {
    if (!this.isLost) {
      while ((this.#messages[0]?.afterMs ?? Infinity) <= this.#afterMs) {
        const { message } = must(this.#messages.shift(), 'a message');
        this.#inputs.push({ type: 'uplinkMessageReceived', message });
      }
      yield* this.#drain();
      for (const [name, cluster] of this.clusters)
        for (
          let report = cluster.takeReport(this.#afterMs);
          report;
          report = cluster.takeReport(this.#afterMs)
        )
          yield this.#report(name, report);
      yield* this.#drain();
    }
    const due = [...this.#dueClusters];
    this.#dueClusters.clear();
    return due;
  }

  /** Takes a cluster's response, or the reason why there is none. */
  responded(child: string, response: Result<RehearsalResponse, string>): void {
    const cluster = must(this.clusters.get(child), `cluster ${child}`);
    if (response.ok) cluster.responded(response.value);
    else cluster.failure = response.error;
    if (!response.ok || cluster.sites.some(({ isLost, path }) => isLost && path === ''))
      this.#inputs.push({ type: 'childLinkClosed', child });
  }

  /** Jumps to the next time at which anything can happen. Returns false if there is none. */
  advance(): boolean {
    const { context } = this;
    let afterMs = findNextTimeout(context, this.#progressAtMs) - this.#startMs;
    afterMs = Math.min(afterMs, this.#messages[0]?.afterMs ?? Infinity);
    for (const one of this.clusters.values()) afterMs = Math.min(afterMs, one.nextReportAfterMs);
    if (this.isLost || afterMs > planLimits.planHorizonMs) return false;
    const holdEndMs = findNextHoldEnd(context);
    // The core would take a jump between two of its steps for a suspension, in which no timer runs.
    context.nowMs = this.#startMs + Math.ceil(afterMs / HEARTBEAT_MS) * HEARTBEAT_MS;
    // Deadlines begin when a hold ends, even if nothing else happens then.
    if (context.nowMs >= holdEndMs) this.#progressAtMs = context.nowMs;
    // This replaces the heartbeats. A cluster that has merely not responded must not become lost.
    for (const [name, link] of context.observations.children)
      if (link.session !== null || this.clusters.get(name)?.failure)
        link.lastHeardMs = link.confirmedMs = context.nowMs;
    this.#rolloutTick = context.local(RolloutQueue).tick;
    this.#inputs.push({ type: 'timePassed' });
    return true;
  }

  get #afterMs(): number {
    return Math.round(this.context.nowMs - this.#startMs);
  }

  *#drain(): Generator<void, void> {
    while (this.#inputs.length + this.#dueNodes.size > 0) {
      for (let next = this.#inputs.shift(); next; next = this.#inputs.shift())
        yield this.#step(next);
      for (const node of [...this.#dueNodes]) {
        this.#dueNodes.delete(node);
        yield this.#report(node.name, node.takeReport());
      }
      // The next jump skips the ticks in which the other rollouts would have had their turn.
      if (this.context.local(RolloutQueue).isBehind(this.#rolloutTick))
        this.#inputs.push({ type: 'timePassed' });
    }
  }

  #report(child: string, report: TimedReport['report']): void {
    const {
      instances,
      sequence = 0,
      session,
    } = this.context.observations.children.get(child) ?? {};
    if (!session) return;
    if (report.changed.some((one) => isNews(one, instances?.get(one.id))))
      this.#progressAtMs = this.context.nowMs;
    const message = { ...report, type: 'report', session, sequence: sequence + 1 } as const;
    this.#step({ type: 'childMessageReceived', child, message });
  }

  #step(input: OrchestratorInput): void {
    for (const effect of this.core.step(this.context.nowMs, input)) this.#carryOut(effect);
  }

  #carryOut(effect: OrchestratorEffect): void {
    if (effect.type === 'propose') {
      const { data, proposal } = effect;
      if (isProgress(data)) this.#progressAtMs = this.context.nowMs;
      this.#inputs.push({ type: 'entryCommitted', index: ++this.#index, data, proposal });
    } else if (effect.type === 'answer') this.#result = effect.answer;
    else if (effect.type === 'continueWork') this.#inputs.push({ type: 'workContinued' });
    else if (effect.type === 'sendToParent') this.#sendToParent(effect.message);
    else if (effect.type === 'sendToChild' && effect.message.type === 'desired')
      this.#sendToChild(effect.child, effect.message);
  }

  #sendToChild(child: string, message: DesiredMessage): void {
    if (this.clusters.get(child)?.receive(this.#afterMs, message)) this.#dueClusters.add(child);
    const node = this.nodes.get(child);
    if (!node || message.from === message.to || this.lostNodes.has(child)) return;
    node.receive(message);
    this.#dueNodes.add(node);
  }

  #sendToParent(message: UpMessage): void {
    // The parent already knows what a hello says.
    if (message.type === 'hello') return;
    const { changed, gone, sites, summary } = message;
    const afterMs = Math.max(this.#afterMs, this.#lastMessageAfterMs);
    const isHeartbeat = changed.length + gone.length === 0 && !sites && !summary;
    if (!isHeartbeat || message.version !== this.reports.at(-1)?.report.version)
      addReport(this.reports, { afterMs, report: message });
  }
}
