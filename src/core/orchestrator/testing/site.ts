/** An orchestrator without log, links and time of its own, for tests of the core. */

import type { FeatureEffect } from '../../../features/orchestrator.ts';
import { LOOP_WARNING } from '../../../services/reconcile/core/loop-back-off.ts';
import { assert, must } from '../../base/assert.ts';
import { mergeSummaries, summaryOfNode } from '../../capacity/summaries.ts';
import type { InstanceState } from '../../model/instance-state.ts';
import { ALONE } from '../../model/messages/leadership.ts';
import type {
  DesiredMessage,
  Hello,
  InstanceReport,
  Report,
  SentAssignment,
  UpMessage,
} from '../../model/messages/messages.ts';
import type { Summary } from '../../model/messages/summary.ts';
import type { PolicyQuery } from '../../model/policy-module.ts';
import { PROTOCOL_VERSION } from '../../model/protocol-version.ts';
import type { ClientRequest } from '../../model/requests.ts';
import { type Position, serviceSpecSchema } from '../../model/spec/service.ts';
import type { InstanceView } from '../../model/views/views.ts';
import type { OrchestratorEffect, OrchestratorInit, OrchestratorInput } from '../contract.ts';
import { Orchestrator } from '../orchestrator.ts';
import type { RequestResult } from '../state/changes.ts';
import { assertState } from '../state/state.ts';
import { instanceView } from '../views/views.ts';
import { testInit } from './init.ts';

export const INIT = testInit({ name: 'site', epoch: 'e1', entriesPerSnapshot: 50 });

/** An orchestrator whose log commits at once, and children that a test speaks for. */
export class TestOrchestrator {
  readonly core: Orchestrator;
  nowMs = 1_000_000;
  /** What children announce that say hello from now on. */
  software = 'test';
  protocol = PROTOCOL_VERSION;
  /** Whether they gossip, as members of a formed cluster do. */
  gossips = false;
  /** The configs and secrets that children have which say hello from now on. */
  contents: Hello['contents'];
  readonly told = new Map<string, Map<string, SentAssignment>>();
  readonly versions = new Map<string, number>();
  readonly epochs = new Map<string, string>();
  readonly answers: RequestResult[] = [];
  readonly saidToParent: UpMessage[] = [];
  readonly saidToChildren: DesiredMessage[] = [];
  readonly vouches: Extract<OrchestratorEffect, { type: 'vouch' }>[] = [];
  readonly featureEffects: FeatureEffect[] = [];
  /** The hops and the events that belong to a trace. */
  readonly traced: Extract<OrchestratorEffect, { type: 'happened' | 'hopped' }>[] = [];
  /** The open question for the policy module. */
  question: PolicyQuery | null = null;
  snapshot = '';
  readonly entries: string[] = [];
  /** What it does while the leadership is handed over, or while no quorum takes part. */
  log: 'commits' | 'drops' | 'keeps' = 'commits';
  dropped = 0;
  /** Whether each step checks the whole state, which is too slow for a large one. */
  isChecked = true;
  /** The sum of all steps of the wall clock. Null before the first. */
  #clockStepsMs: number | null = null;
  #index = 0;
  #ticket = 0;
  readonly #sequences = new Map<string, number>();
  readonly #greetings = new Map<string, Pick<Hello, 'kind' | 'summary'>>();

  /** Of the nodes that join from now on. */
  runtimes = ['process'];

  constructor(changes: Partial<OrchestratorInit> = {}) {
    this.core = new Orchestrator({ ...INIT, ...changes });
    this.step({ type: 'leadershipChanged', leadership: ALONE });
    this.request({
      type: 'createToken',
      id: 't',
      secretHash: 'h',
      role: 'worker',
      expiresAtMs: null,
      uses: null,
    });
  }

  /** Sets the wall clock, while no time passes. */
  setClock(toMs: number): void {
    this.step({ type: 'timePassed' });
    this.#clockStepsMs = (this.#clockStepsMs ?? 0) + toMs - this.nowMs;
    this.nowMs = toMs;
    this.step({ type: 'timePassed' });
  }

  step(input: OrchestratorInput): void {
    const inputs = [input];
    const entriesMax = this.entries.length + 1_000;
    const elapsedMs = this.#clockStepsMs === null ? undefined : this.nowMs - this.#clockStepsMs;
    for (let next = inputs.shift(); next !== undefined; next = inputs.shift()) {
      for (const effect of this.core.step(this.nowMs, next, elapsedMs)) this.#take(effect, inputs);
      if (this.isChecked) assertState(this.core.state);
      if (this.entries.length > entriesMax)
        throw new Error(`one input causes entries without end: ${this.entries.slice(-3)}`);
    }
  }

  #take(effect: OrchestratorEffect, inputs: OrchestratorInput[]): void {
    if (effect.type === 'propose' && this.log === 'drops') {
      if (++this.dropped > 100) throw new Error('proposed again and again, without end');
      inputs.push({ type: 'proposalDropped', proposal: effect.proposal, reason: 'handing over' });
    } else if (effect.type === 'propose' && this.log === 'commits') {
      this.#index += 1;
      this.entries.push(effect.data);
      inputs.push({
        type: 'entryCommitted',
        index: this.#index,
        data: effect.data,
        proposal: effect.proposal,
      });
    }
    if (effect.type === 'happened' && effect.event.message === LOOP_WARNING)
      throw new Error(`${effect.event.subject} is in a loop: ${this.entries.slice(-3)}`);
    if (effect.type === 'answer') this.answers.push(effect.answer);
    if (effect.type === 'featureEffect') this.featureEffects.push(effect.effect);
    if (effect.type === 'askPolicyModule') {
      assert(this.question === null, 'policy-module/one-query-in-flight: one question is open');
      this.question = effect.question;
    }
    if (effect.type === 'hopped' || (effect.type === 'happened' && effect.trace))
      this.traced.push(effect);
    if (effect.type === 'vouch') this.vouches.push(effect);
    if (effect.type === 'sendToParent') this.saidToParent.push(effect.message);
    if (effect.type === 'continueWork') inputs.push({ type: 'workContinued' });
    if (effect.type === 'continueSnapshot') inputs.push({ type: 'snapshotContinued' });
    if (effect.type === 'compact') this.snapshot = effect.parts.join('');
    if (effect.type === 'sendToChild' && effect.message.type === 'desired')
      this.#desired(effect.child, effect.message);
  }

  #desired(child: string, message: DesiredMessage): void {
    this.saidToChildren.push(message);
    const has =
      message.from === 0 ? new Map<string, SentAssignment>() : (this.told.get(child) ?? new Map());
    for (const assignment of message.set) has.set(assignment.id, assignment);
    for (const id of message.unset) has.delete(id);
    this.told.set(child, has);
    this.versions.set(child, message.to);
    if (message.from !== message.to) this.epochs.set(child, message.epoch);
  }

  request(
    request: ClientRequest,
    idempotencyKey?: string,
    actor?: string,
  ): RequestResult | undefined {
    this.#ticket += 1;
    const sender = actor === undefined ? undefined : { name: actor };
    this.step({ type: 'requestReceived', ticket: this.#ticket, request, idempotencyKey, sender });
    return this.answers.at(-1);
  }

  /** A node with one core and 1 GiB joins and says hello. */
  node(name: string, labels: Record<string, string> = {}, position?: Position): void {
    this.#join(name, 't');
    this.#greet(name, 'node', summary(name, labels, this.runtimes, position), []);
  }

  /** The same, but it joins the pool. */
  freeNode(name: string, labels: Record<string, string> = {}, position?: Position): void {
    this.request({
      type: 'createToken',
      id: 'free',
      secretHash: 'h',
      role: 'free',
      expiresAtMs: null,
      uses: null,
    });
    this.#join(name, 'free');
    this.#greet(name, 'node', summary(name, labels, ['process'], position), []);
  }

  #join(name: string, tokenId: string): void {
    this.request({
      type: 'registerChild',
      name,
      kind: 'node',
      publicKeyFingerprint: name,
      tokenId,
      secretHash: 'h',
    });
  }

  /** A cluster of such nodes. */
  cluster(name: string, nodes: readonly string[], position?: Position): void {
    this.request({
      type: 'createToken',
      id: name,
      secretHash: 'h',
      role: 'cluster',
      name,
      expiresAtMs: null,
      uses: null,
    });
    this.request({
      type: 'registerChild',
      name,
      kind: 'cluster',
      publicKeyFingerprint: name,
      tokenId: name,
      secretHash: 'h',
    });
    this.#greet(
      name,
      'cluster',
      mergeSummaries(nodes.map((node) => summary(node, {}, this.runtimes, position))),
      [],
    );
  }

  hello(
    name: string,
    instances: readonly InstanceReport[] = [],
    labels: Record<string, string> = {},
    runtimes = this.runtimes,
  ): void {
    this.#greet(name, 'node', summary(name, labels, runtimes), instances);
  }

  /** The child says hello again with the same nodes, and with these task attempts. */
  reconnect(name: string, tasks: Hello['tasks'] = []): void {
    const { kind, summary: all } = must(this.#greetings.get(name), name);
    this.#greet(name, kind, all, [], { tasks });
  }

  #greet(
    name: string,
    kind: 'node' | 'cluster',
    all: Summary,
    instances: readonly InstanceReport[],
    more: Pick<Hello, 'tasks'> = {},
  ): void {
    this.#greetings.set(name, { kind, summary: all });
    this.#sequences.set(name, 0);
    const version = this.versions.get(name) ?? 0;
    const hello = {
      type: 'hello',
      protocol: this.protocol,
      session: `${name}-${this.nowMs}`,
      kind,
      software: this.software,
      epoch: this.epochs.get(name) ?? 'e1',
      version,
      ...(this.contents ? { contents: this.contents } : {}),
      ...(this.gossips ? { gossipAddress: `${name}:7443` } : {}),
    } as const;
    this.step({
      type: 'childMessageReceived',
      child: name,
      message: { ...hello, ...more, summary: all, instances: [...instances] },
    });
  }

  /** Without `changed`, a heartbeat. Like a real child, it confirms the interval it was sent. */
  report(
    name: string,
    changed: readonly InstanceReport[] = [],
    gone: readonly string[] = [],
    more: Pick<
      Partial<Report>,
      | 'contents'
      | 'heartbeatMs'
      | 'peers'
      | 'published'
      | 'publishedAt'
      | 'readings'
      | 'sites'
      | 'summary'
      | 'tasks'
      | 'use'
      | 'volumes'
    > = {},
  ): void {
    const sequence = (this.#sequences.get(name) ?? 0) + 1;
    this.#sequences.set(name, sequence);
    const link = this.core.viewContext(this.nowMs).observations.children.get(name);
    const message = {
      type: 'report',
      session: link?.session ?? '',
      heartbeatMs: link?.sentHeartbeatMs,
      sequence,
      version: this.versions.get(name) ?? 0,
      changed: [...changed],
      gone: [...gone],
    } as const;
    this.step({
      type: 'childMessageReceived',
      child: name,
      message: { ...message, changed: [...changed], gone: [...gone], ...more },
    });
  }

  /** It is a cluster, and its parent assigns this. */
  fromParent(...set: readonly SentAssignment[]): void {
    this.step({ type: 'uplinkOpened', session: 'up' });
    const message: DesiredMessage = {
      type: 'desired',
      session: 'up',
      epoch: 'p',
      from: 0,
      to: 1,
      more: false,
      set: [...set],
      unset: [],
      heartbeatMs: 1_000,
    };
    this.step({ type: 'uplinkMessageReceived', message });
  }

  /** What it has last reported to its parent about an assignment. */
  reportToParent(id: string): InstanceReport | undefined {
    return this.saidToParent
      .flatMap((message) => (message.type === 'report' ? message.changed : message.instances))
      .findLast((report) => report.id === id);
  }

  /** Every node does what it was told: what is wanted is staged or runs, the rest is gone. */
  converge(...names: readonly string[]): void {
    for (const name of names) {
      const wanted = [...(this.told.get(name)?.keys() ?? [])];
      const known = [
        ...(this.core.viewContext(this.nowMs).observations.children.get(name)?.instances.keys() ??
          []),
      ];
      this.report(
        name,
        wanted.map((id) =>
          this.told.get(name)?.get(id)?.isStaging ? stagedReportOf(id) : reportOf(id, 'RUNNING'),
        ),
        known.filter((id) => !wanted.includes(id)),
      );
    }
  }

  /** These children report their staging instances as staged, and nothing else. */
  stage(...names: readonly string[]): void {
    for (const name of names) {
      const staging = [...(this.told.get(name)?.values() ?? [])].filter((one) => one.isStaging);
      this.report(
        name,
        staging.map(({ id }) => stagedReportOf(id)),
      );
    }
  }

  /** The instances that the child may run: its assignments without those that are staging. */
  activeOn(name: string): string[] {
    return this.on(name).filter((id) => !this.told.get(name)?.get(id)?.isStaging);
  }

  /** Time passes in half seconds, while these nodes let themselves be heard. */
  pass(ms: number, ...heard: readonly string[]): void {
    for (let passed = 0; passed < ms; passed += 500) {
      this.nowMs += 500;
      for (const name of heard) this.report(name);
      this.step({ type: 'timePassed' });
    }
  }

  on(name: string): string[] {
    return [...(this.told.get(name)?.keys() ?? [])];
  }

  view(id: string): InstanceView {
    const context = this.core.viewContext(this.nowMs);
    return instanceView(must(context.state.instances.get(id), id), context);
  }

  states(): Record<string, InstanceState> {
    const context = this.core.viewContext(this.nowMs);
    return Object.fromEntries(
      [...this.core.state.instances.values()].map((one) => [
        one.id,
        instanceView(one, context).state,
      ]),
    );
  }
}

export function summary(
  name: string,
  labels: Record<string, string> = {},
  runtimes = ['process'],
  position?: Position,
): Summary {
  const total = { cpuMilli: 1_000, memoryBytes: 2 ** 30, diskBytes: 0 };
  return summaryOfNode({
    name,
    total,
    free: total,
    load: 0,
    architecture: 'amd64',
    runtimes,
    labels,
    position,
  });
}

export function reportOf(id: string, state: InstanceState, reason = ''): InstanceReport {
  return { id, state, reason, node: '', endpoints: [], restarts: 0, sinceMs: 0, exitCode: null };
}

function stagedReportOf(id: string): InstanceReport {
  return { ...reportOf(id, 'SCHEDULED_NODE'), isStaged: true };
}

export function web(more: Record<string, unknown> = {}, name = 'web'): ClientRequest {
  const spec = serviceSpecSchema.parse({
    runtime: 'process',
    command: ['web'],
    replicas: 2,
    ...more,
  });
  return { type: 'applyService', name, labels: {}, spec };
}
