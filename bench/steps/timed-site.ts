/**
 * An orchestrator core with simulated nodes, on virtual time. Each step of the core is timed. The
 * nodes run what they are assigned, and report as real nodes do.
 */
import { assert } from '../../src/core/base/assert.ts';
import { Prng } from '../../src/core/base/prng.ts';
import type {
  DesiredMessage,
  InstanceReport,
  Report,
} from '../../src/core/model/messages/messages.ts';
import { READING_MS } from '../../src/core/model/messages/node-use.ts';
import type { ClientRequest } from '../../src/core/model/requests.ts';
import type {
  OrchestratorEffect,
  OrchestratorInput,
} from '../../src/core/orchestrator/contract.ts';
import { Orchestrator } from '../../src/core/orchestrator/orchestrator.ts';
import {
  helloOf,
  orchestratorInit,
  registrationsOf,
  summaryOfSimulatedNode,
} from '../core-driver.ts';
import { StepTimes } from './step-times.ts';

const TICK_MS = 500;
const USE = { cpu: 20, memory: 30, disk: 40, load: 20 };
const FIGURES = {
  cpuMilli: 10,
  totalCpuMilli: 100,
  memoryBytes: 2 ** 24,
  totalMemoryBytes: 2 ** 26,
  diskPercent: 40,
  loadPercent: 20,
};

interface ReportingNode {
  readonly name: string;
  readonly instances: Set<string>;
  sequence: number;
  version: number;
  heartbeatMs: number;
  heartbeatAtMs: number;
  readingAtMs: number;
}

export class TimedSite {
  readonly core = new Orchestrator(orchestratorInit('spread'));
  readonly times = new StepTimes();
  /** The nodes that run. */
  readonly nodes = new Map<string, ReportingNode>();
  snapshot: readonly string[] = [];
  readonly #random = new Prng(7);
  #inputs: OrchestratorInput[] = [];
  #isSnapshotUnfinished = false;
  #isWorkLeft = false;
  #nowMs = Date.UTC(2026, 0);
  #index = 0;

  join(count: number): void {
    this.#take({ type: 'leadershipChanged', leadership: { leads: true, term: 1, leader: null } });
    const names = Array.from({ length: count }, (_, index) => `n${index}`);
    for (const request of registrationsOf(names)) this.request(request);
    for (const name of names) {
      const hello = helloOf(name);
      this.nodes.set(name, {
        name,
        instances: new Set(),
        sequence: 0,
        version: 0,
        heartbeatMs: 1_000,
        heartbeatAtMs: this.#nowMs + this.#random.next() * 1_000,
        readingAtMs: this.#nowMs + this.#random.next() * READING_MS,
      });
      this.#take({ type: 'childMessageReceived', child: name, message: hello });
    }
  }

  request(request: ClientRequest): void {
    this.#take({ type: 'requestReceived', ticket: 0, request });
  }

  pass(ms: number): void {
    for (const endMs = this.#nowMs + ms; this.#nowMs < endMs;) {
      this.#nowMs += TICK_MS;
      for (const node of this.nodes.values())
        if (node.heartbeatAtMs <= this.#nowMs) this.#sendHeartbeat(node);
      this.#take({ type: 'timePassed' });
    }
  }

  #sendHeartbeat(node: ReportingNode): void {
    node.heartbeatAtMs = this.#nowMs + node.heartbeatMs;
    const hasReading = node.readingAtMs <= this.#nowMs;
    if (hasReading) node.readingAtMs += READING_MS;
    const instances = [...node.instances].map((id) => ({ id, ...FIGURES }));
    this.#report(node, hasReading ? { use: USE, readings: { instances } } : {});
  }

  #report(node: ReportingNode, fields: Partial<Report>): void {
    node.sequence += 1;
    const { heartbeatMs, name, sequence, version } = node;
    const message: Report = {
      type: 'report',
      session: name,
      sequence,
      version,
      // Until a node confirms its interval, the orchestrator waits for the longer initial one.
      heartbeatMs,
      changed: [],
      gone: [],
      ...fields,
    };
    this.#inputs.push({ type: 'childMessageReceived', child: name, message });
  }

  #desiredReceived(node: ReportingNode, { heartbeatMs, set, to, unset }: DesiredMessage): void {
    node.version = to;
    node.heartbeatMs = heartbeatMs;
    node.heartbeatAtMs = Math.min(node.heartbeatAtMs, this.#nowMs + heartbeatMs);
    if (set.length + unset.length === 0) return;
    for (const { id } of set) node.instances.add(id);
    for (const id of unset) node.instances.delete(id);
    const changed = set.map(
      ({ id }): InstanceReport => ({
        id,
        state: 'RUNNING',
        reason: '',
        node: '',
        endpoints: [],
        restarts: 0,
        sinceMs: this.#nowMs,
        exitCode: null,
      }),
    );
    const summary = summaryOfSimulatedNode(node.name, node.instances.size);
    this.#report(node, { changed, gone: [...unset], summary });
  }

  #take(first: OrchestratorInput): void {
    this.#inputs.push(first);
    while (this.#inputs.length > 0)
      for (const input of this.#inputs.splice(0)) {
        this.#step(input);
        while (this.#isSnapshotUnfinished) this.#step({ type: 'snapshotContinued' });
      }
  }

  #step(input: OrchestratorInput): void {
    this.#isSnapshotUnfinished = false;
    if (input.type === 'workContinued') this.#isWorkLeft = false;
    const effects = this.times.measure(input, () => this.core.step(this.#nowMs, input));
    for (const effect of effects) this.#carryOut(effect);
  }

  #carryOut(effect: OrchestratorEffect): void {
    if (effect.type === 'propose') {
      const { data, proposal } = effect;
      this.#inputs.push({ type: 'entryCommitted', index: ++this.#index, data, proposal });
    }
    if (effect.type === 'answer') assert(effect.answer.ok, 'the request was granted');
    if (effect.type === 'continueWork' && !this.#isWorkLeft) {
      this.#isWorkLeft = true;
      this.#inputs.push({ type: 'workContinued' });
    }
    if (effect.type === 'continueSnapshot') this.#isSnapshotUnfinished = true;
    if (effect.type === 'compact') this.snapshot = effect.parts;
    if (effect.type !== 'sendToChild' || effect.message.type !== 'desired') return;
    const node = this.nodes.get(effect.child);
    if (node) this.#desiredReceived(node, effect.message);
  }
}
