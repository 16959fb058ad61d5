/**
 * A node that exists only as its messages, which the real session makes. It runs what it is
 * assigned, and reports another load once a minute. No two nodes have the same free resources.
 */
import { assert } from '../../src/core/base/assert.ts';
import type { Prng } from '../../src/core/base/prng.ts';
import { summaryOfNode } from '../../src/core/capacity/summaries.ts';
import { requirementOf, subtract } from '../../src/core/capacity/vectors.ts';
import type { InstanceReport, SentAssignment } from '../../src/core/model/messages/messages.ts';
import { type NodeUse, READING_MS } from '../../src/core/model/messages/node-use.ts';
import type { ChildReadings } from '../../src/core/model/messages/readings.ts';
import type { ResourceVector, Summary } from '../../src/core/model/messages/summary.ts';
import type { Position } from '../../src/core/model/spec/service.ts';
import {
  type ChildStatus,
  type DesiredUpdate,
  UplinkSession,
} from '../../src/core/uplink/uplink-session.ts';
import type { Payload } from './level.ts';
import type { VirtualChild, VirtualOrchestrator } from './virtual-orchestrator.ts';

const START_MS = 500;
const GIB = 2 ** 30;
const RUNTIMES = ['container', 'process', 'python'];

export interface VirtualNodeInit {
  readonly name: string;
  readonly parent: VirtualOrchestrator;
  readonly position: Position;
  readonly random: Prng;
  readonly clockOffsetMs: number;
}

export class VirtualNode implements VirtualChild {
  readonly name: string;
  readonly kind = 'node';
  readonly assignments = new Map<string, SentAssignment>();
  /** How many instances it has started. */
  starts = 0;
  readonly #init: VirtualNodeInit;
  readonly #session = new UplinkSession('node', '0.0.0');
  readonly #reports = new Map<string, InstanceReport>();
  readonly #total: ResourceVector;
  #desired = { epoch: '', version: 0 };
  #load = 0.1;
  #summary: Summary;
  #use: NodeUse | undefined;
  #readings: ChildReadings | undefined;
  #inbox: Payload[] = [];
  #newSession: string | null = null;
  /** These three are in virtual time. */
  #wakeAtMs = Number.POSITIVE_INFINITY;
  #startedAtMs = Number.POSITIVE_INFINITY;
  #readingAtMs: number;

  constructor(init: VirtualNodeInit, virtualMs: number) {
    const { name, random } = init;
    this.name = name;
    this.#init = init;
    const cores = random.next() < 0.5 ? 4 : 8;
    const diskBytes = Math.floor((20 + 80 * random.next()) * GIB);
    this.#total = { cpuMilli: 1_000 * cores, memoryBytes: 2 * cores * GIB, diskBytes };
    this.#readingAtMs = virtualMs + random.next() * READING_MS;
    this.#summary = this.#summarise();
  }

  /** Whether all its instances run. */
  get isSettled(): boolean {
    return this.#startedAtMs === Number.POSITIVE_INFINITY;
  }

  linkOpened(session: string): void {
    this.#newSession = session;
    this.#wakeAtMs = 0;
  }

  linkClosed(): void {
    this.#session.linkClosed();
  }

  received(payload: Payload): void {
    this.#inbox.push(payload);
    this.#wakeAtMs = 0;
  }

  tick(virtualMs: number): void {
    if (virtualMs < this.#wakeAtMs) return;
    const { clockOffsetMs, parent } = this.#init;
    const nowMs = virtualMs + clockOffsetMs;
    if (this.#newSession !== null)
      parent.sendUp(this.name, this.#session.linkOpened(this.#newSession, this.#status(), nowMs));
    this.#newSession = null;
    for (const payload of this.#inbox.splice(0)) {
      const message = parent.level.decodeDown(payload);
      assert(message.type === 'desired', 'no stream is opened');
      const result = this.#session.desiredReceived(message);
      assert(result.kind !== 'broken', 'the session is in order');
      if (result.kind === 'desired') this.#update(result.update, virtualMs);
    }
    if (virtualMs >= this.#startedAtMs) this.#finishStarts(nowMs);
    if (virtualMs >= this.#readingAtMs) this.#measure();
    const report = this.#session.report(this.#status(), nowMs);
    if (report) parent.sendUp(this.name, report);
    this.#wakeAtMs = Math.min(this.#session.nextHeartbeatMs() - clockOffsetMs, this.#startedAtMs);
  }

  #update({ all, epoch, set, unset, version }: DesiredUpdate, virtualMs: number): void {
    this.#desired = { epoch, version };
    const isSet = (id: string) => set.some((assignment) => assignment.id === id);
    for (const id of all ? [...this.assignments.keys()].filter((one) => !isSet(one)) : unset) {
      this.assignments.delete(id);
      this.#reports.delete(id);
    }
    for (const assignment of set) {
      const { id } = assignment;
      this.assignments.set(id, assignment);
      const known = this.#reports.get(id);
      if (known && (assignment.isStaging || !known.isStaged)) continue;
      if (!assignment.isStaging) {
        this.starts += 1;
        this.#startedAtMs = virtualMs + START_MS;
      }
      this.#reports.set(id, {
        id,
        state: assignment.isStaging ? 'SCHEDULED_NODE' : 'STARTING',
        ...(assignment.isStaging && { isStaged: true }),
        reason: '',
        node: '',
        endpoints: [],
        restarts: 0,
        sinceMs: virtualMs + this.#init.clockOffsetMs,
        exitCode: null,
      });
    }
    this.#summary = this.#summarise();
  }

  #finishStarts(sinceMs: number): void {
    this.#startedAtMs = Number.POSITIVE_INFINITY;
    const endpoints = [{ name: 'http', address: `${this.name}.example.org`, port: 28_080 }];
    for (const [id, report] of this.#reports)
      if (report.state === 'STARTING')
        this.#reports.set(id, { ...report, state: 'RUNNING', endpoints, sinceMs });
  }

  #measure(): void {
    this.#readingAtMs += READING_MS;
    this.#load = Math.round(20 * this.#init.random.next()) / 100;
    this.#summary = this.#summarise();
    const cpu = Math.round(100 * this.#load);
    this.#use = { cpu, memory: 40, disk: 30, load: cpu };
    const instances = [...this.assignments.keys()].map((id) => ({
      id,
      cpuMilli: cpu,
      totalCpuMilli: 100,
      memoryBytes: 2 ** 25,
      totalMemoryBytes: 2 ** 26,
      diskPercent: 30,
      loadPercent: cpu,
    }));
    this.#readings = { instances };
  }

  #summarise(): Summary {
    const total = this.#total;
    let free = total;
    for (const { spec } of this.assignments.values()) free = subtract(free, requirementOf(spec));
    const { name, parent, position } = this.#init;
    const architecture = total.cpuMilli > 4_000 ? 'amd64' : 'arm64';
    const labels = { site: parent.name };
    const load = this.#load;
    return summaryOfNode({
      name,
      total,
      free,
      load,
      architecture,
      runtimes: RUNTIMES,
      labels,
      position,
    });
  }

  #status(): ChildStatus {
    const { epoch, version } = this.#desired;
    const summary = this.#summary;
    return {
      epoch,
      version,
      summary,
      instances: this.#reports,
      use: this.#use,
      readings: this.#readings,
    };
  }
}
