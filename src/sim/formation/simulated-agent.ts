/** A node as the child of one orchestrator: it runs the instances that it is assigned. */
import { integerBetween } from '../../core/base/prng.ts';
import { summaryOfNode } from '../../core/capacity/summaries.ts';
import type { DownMessage, InstanceReport } from '../../core/model/messages/messages.ts';
import { type ChildStatus, UplinkSession } from '../../core/uplink/uplink-session.ts';
import { ChildLink, type ChildLinkInit } from './child-link.ts';
import type { FormationWorld } from './formation-world.ts';

const TOTAL = { cpuMilli: 64_000, memoryBytes: 64 * 2 ** 30, diskBytes: 0 };
const TICK_MS = 1_000;

/** What a node has stored about one orchestrator. */
export class AgentDocuments {
  epoch = '';
  version = 0;
  assigned: ReadonlySet<string> = new Set();
}

export interface SimulatedAgentInit {
  readonly link: ChildLinkInit;
  readonly labels: Readonly<Record<string, string>>;
  readonly documents: AgentDocuments;
  /** The instances on the machine. They run on without this process. */
  readonly running: Set<string>;
  readonly received: (message: Extract<DownMessage, { type: 'desired' }>) => void;
  readonly lost: () => void;
}

export class SimulatedAgent {
  readonly #world: FormationWorld;
  readonly #init: SimulatedAgentInit;
  readonly #session = new UplinkSession('node', 'simulated');
  readonly #link: ChildLink;
  #summary: ChildStatus['summary'];
  readonly #reports = new Map<string, InstanceReport>();
  #isOver = false;

  constructor(world: FormationWorld, init: SimulatedAgentInit) {
    this.#world = world;
    this.#init = init;
    this.#summary = summaryOfNode({
      name: init.link.child,
      total: TOTAL,
      free: TOTAL,
      load: 0,
      labels: init.labels,
      architecture: 'arm64',
      runtimes: ['process'],
    });
    for (const id of init.running)
      if (init.documents.assigned.has(id)) this.#reports.set(id, reportOf(id));
    this.#follow();
    this.#link = new ChildLink(world, init.link, {
      opened: (session) => {
        this.#link.send(this.#session.linkOpened(session, this.#status, this.#nowMs));
      },
      received: (message) => this.#received(message),
      closed: () => {
        this.#session.linkClosed();
        init.lost();
      },
    });
    this.#tick();
  }

  stop(): void {
    this.#isOver = true;
    this.#link.close();
  }

  crash(): void {
    this.#isOver = true;
    this.#link.crash();
  }

  get #nowMs(): number {
    return this.#world.clock.nowMs();
  }

  get #status(): ChildStatus {
    const { epoch, version } = this.#init.documents;
    const { load } = this.#world;
    if (this.#summary.load !== load) this.#summary = { ...this.#summary, load };
    return { epoch, version, summary: this.#summary, instances: this.#reports };
  }

  #tick(): void {
    if (this.#isOver) return;
    this.#report();
    this.#world.clock.startTimer(TICK_MS, () => this.#tick());
  }

  #report(): void {
    const report = this.#session.report(this.#status, this.#nowMs);
    if (report) this.#link.send(report);
  }

  #received(message: DownMessage): void {
    if (message.type !== 'desired') return;
    const result = this.#session.desiredReceived(message);
    if (result.kind === 'broken') this.#link.reopen();
    if (result.kind === 'desired') {
      const { all, epoch, set, unset, version } = result.update;
      const { documents } = this.#init;
      const kept = all ? [] : [...documents.assigned].filter((id) => !unset.includes(id));
      documents.assigned = new Set([...kept, ...set.map(({ id }) => id)]);
      documents.epoch = epoch;
      documents.version = version;
      this.#follow();
    }
    this.#init.received(message);
    if (!this.#isOver) this.#report();
  }

  #follow(): void {
    const { documents, running } = this.#init;
    for (const id of [...running]) {
      if (documents.assigned.has(id)) continue;
      running.delete(id);
      this.#reports.delete(id);
    }
    for (const id of documents.assigned) {
      if (this.#reports.has(id)) continue;
      this.#world.clock.startTimer(integerBetween(this.#world.random, 10, 500), () => {
        if (this.#isOver || !documents.assigned.has(id)) return;
        running.add(id);
        this.#reports.set(id, reportOf(id));
        this.#report();
      });
    }
  }
}

function reportOf(id: string): InstanceReport {
  const report = { id, state: 'RUNNING', reason: '', node: '', endpoints: [] } as const;
  return { ...report, endpoints: [], restarts: 0, sinceMs: 0, exitCode: null };
}
