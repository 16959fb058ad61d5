/**
 * A minimal driver between the orchestrator core and its log, with simulated children. All are
 * connected and send a heartbeat every second.
 */
import { performance } from 'node:perf_hooks';
import { setTimeout as delay } from 'node:timers/promises';
import { systemClock } from '../src/adapters/system-clock/clock.ts';
import { InputQueue } from '../src/async/input-queue.ts';
import { assert } from '../src/core/base/assert.ts';
import { limits } from '../src/core/base/limits/limits.ts';
import { Prng } from '../src/core/base/prng.ts';
import { textHash } from '../src/core/base/text-hash.ts';
import { summaryOfNode } from '../src/core/capacity/summaries.ts';
import type { DesiredMessage, Hello, Report } from '../src/core/model/messages/messages.ts';
import type { Summary } from '../src/core/model/messages/summary.ts';
import type { ClientRequest } from '../src/core/model/requests.ts';
import type { PlacementPolicyName } from '../src/core/model/spec/service.ts';
import type {
  OrchestratorEffect,
  OrchestratorInit,
  OrchestratorInput,
} from '../src/core/orchestrator/contract.ts';
import { Orchestrator } from '../src/core/orchestrator/orchestrator.ts';
import { StepPacer } from '../src/drivers/orchestrator/step-pacer.ts';
import { sha256 } from '../src/drivers/sha256.ts';
import type { Log } from '../src/ports/log.ts';

const TICK_MS = 500;
/** Children connect in groups, so that the leader can send its own heartbeats between them. */
const CHILDREN_PER_TURN = 200;
const MIB = 2 ** 20;

export function orchestratorInit(policy: PlacementPolicyName): OrchestratorInit {
  return {
    name: 'site',
    epoch: 'e1',
    software: 'bench',
    random: new Prng(1),
    policy,
    entriesPerSnapshot: limits.logEntriesPerSnapshot,
    hash: sha256,
  };
}

/** A token, and a node of each name. */
export function registrationsOf(names: readonly string[]): readonly ClientRequest[] {
  const secretHash = 'h';
  return [
    { type: 'createToken', id: 't', secretHash, role: 'worker', expiresAtMs: null, uses: null },
    ...names.map((name): ClientRequest => {
      const publicKeyFingerprint = name;
      return {
        type: 'registerChild',
        name,
        kind: 'node',
        publicKeyFingerprint,
        tokenId: 't',
        secretHash,
      };
    }),
  ];
}

/** The free resources and the load differ by node. Each instance takes 0.1 cores. */
export function summaryOfSimulatedNode(name: string, instances: number): Summary {
  const random = new Prng(textHash([name]));
  const total = { cpuMilli: 8_000, memoryBytes: 16_384 * MIB, diskBytes: 10 ** 11 };
  const cpuMilli = 2_000 + Math.floor(random.next() * 6_000) - 100 * instances;
  return summaryOfNode({
    name,
    total,
    free: { ...total, cpuMilli },
    load: random.next(),
    architecture: 'amd64',
    runtimes: ['process'],
    labels: {},
  });
}

export function helloOf(name: string): Hello {
  return {
    type: 'hello',
    protocol: 1,
    session: name,
    kind: 'node',
    software: 'bench',
    epoch: 'e1',
    version: 0,
    summary: summaryOfSimulatedNode(name, 0),
    instances: [],
  };
}

interface CoreDriverOptions {
  readonly policy: PlacementPolicyName;
  readonly children: number;
  readonly desired: (child: string, message: DesiredMessage) => void;
}

export interface CoreTimes {
  readonly seconds: number;
  /** The longest time that another input, such as a heartbeat, had to wait. */
  readonly longestStepMs: number;
}

export class CoreDriver {
  readonly core: Orchestrator;
  readonly #log: Log;
  readonly #options: CoreDriverOptions;
  readonly #inputs = new InputQueue<OrchestratorInput>((input) => {
    const startMs = performance.now();
    for (const effect of this.core.step(Date.now(), input)) this.#carryOut(effect);
    this.#longestStepMs = Math.max(this.#longestStepMs, performance.now() - startMs);
  });
  readonly #pacer: StepPacer;
  readonly #sequences = new Map<string, number>();
  #ticks = 0;
  #entries: Uint8Array[] = [];
  #longestStepMs = 0;
  #answeredCount = 0;
  #isClosed = false;
  #awaited: {
    readonly isMet: () => boolean;
    readonly resolve: () => void;
    readonly reject: (error: Error) => void;
  } | null = null;

  constructor(log: Log, options: CoreDriverOptions) {
    this.#log = log;
    this.#options = options;
    this.core = new Orchestrator(orchestratorInit(options.policy));
    this.#pacer = new StepPacer({
      clock: systemClock,
      log,
      take: (input) => this.#step(input),
      onFailure: (error) => assert(this.#isClosed, error.message),
    });
  }

  /** What has been proposed since `measure` was called. */
  get entries(): readonly Uint8Array[] {
    return this.#entries;
  }

  get answeredCount(): number {
    return this.#answeredCount;
  }

  /** Opens the log and connects all children. The core stops when `use` has ended. */
  async run<T>(use: () => Promise<T>): Promise<T> {
    try {
      await this.#open();
      await this.#connectChildren();
      return await use();
    } finally {
      this.#isClosed = true;
      this.#pacer.close();
    }
  }

  async #open(): Promise<void> {
    const ready = this.#until(() => this.core.state.epoch !== '');
    await this.#log.open({
      restored: () => assert(false, 'the directory is new'),
      ready: (leadership) => {
        if (this.core.leads && !leadership.leads)
          this.#awaited?.reject(new Error('the leadership was lost'));
        this.#pacer.takeAfterEntries({ type: 'leadershipChanged', leadership });
      },
      committed: (entries) => this.#pacer.committed(entries),
      dropped: (_, reason) => this.#awaited?.reject(new Error(reason)),
      failed: (error) => assert(false, error.message),
    });
    await ready;
  }

  async #connectChildren(): Promise<void> {
    const names = Array.from({ length: this.#options.children }, (_, index) => `n${index}`);
    const requests = registrationsOf(names);
    for (let from = 0; from < requests.length; from += CHILDREN_PER_TURN) {
      const group = requests.slice(from, from + CHILDREN_PER_TURN);
      const answered = this.#until(() => this.#answeredCount === from + group.length);
      for (const [at, request] of group.entries()) this.request(from + at, request);
      await answered;
    }
    for (const [at, child] of names.entries()) {
      this.#step({ type: 'childMessageReceived', child, message: helloOf(child) });
      if (at % CHILDREN_PER_TURN === 0) await delay(1);
    }
    assert(this.core.leads, 'the leadership was lost');
  }

  /** The time from the first request until `isMet`. Heartbeats continue meanwhile. */
  async measure(request: () => void, isMet: () => boolean): Promise<CoreTimes> {
    this.#entries = [];
    this.#longestStepMs = 0;
    this.#answeredCount = 0;
    const timer = setInterval(() => this.#tick(), TICK_MS);
    const startMs = performance.now();
    const finished = this.#until(isMet);
    request();
    await finished.finally(() => clearInterval(timer));
    const seconds = (performance.now() - startMs) / 1_000;
    return { seconds, longestStepMs: this.#longestStepMs };
  }

  request(ticket: number, request: ClientRequest): void {
    this.#step({ type: 'requestReceived', ticket, request });
  }

  #sendHeartbeat(child: string): void {
    const sequence = (this.#sequences.get(child) ?? 0) + 1;
    this.#sequences.set(child, sequence);
    const message: Report = {
      type: 'report',
      session: child,
      sequence,
      version: 0,
      changed: [],
      gone: [],
    };
    this.#step({ type: 'childMessageReceived', child, message });
  }

  /** Lets time pass. Half of the children send a report, so each sends one per second. */
  #tick(): void {
    this.#ticks += 1;
    for (let index = this.#ticks % 2; index < this.#options.children; index += 2)
      this.#sendHeartbeat(`n${index}`);
    this.#step({ type: 'timePassed' });
  }

  #until(isMet: () => boolean): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#awaited = { isMet, resolve, reject };
    });
  }

  #step(input: OrchestratorInput): void {
    if (this.#isClosed) return;
    if (this.#inputs.take(input) && this.#awaited?.isMet()) this.#awaited.resolve();
  }

  #carryOut(effect: OrchestratorEffect): void {
    if (effect.type === 'propose') {
      const data = new TextEncoder().encode(effect.data);
      this.#entries.push(data);
      this.#log.propose(effect.proposal, data);
    }
    if (effect.type === 'answer') {
      assert(effect.answer.ok, 'the request was granted');
      this.#answeredCount += 1;
    }
    this.#pacer.carryOut(effect);
    if (effect.type === 'sendToChild' && effect.message.type === 'desired')
      this.#options.desired(effect.child, effect.message);
  }
}
