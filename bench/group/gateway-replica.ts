/**
 * A node of Messina's system (Morabito et al., "Distributed Resource Orchestration at the Edge
 * Based on Consensus", section 4.1). A gateway receives a request and becomes the leader. It
 * chooses the node with the least load, as reported with the votes, and commits the choice. The
 * chosen node deploys, which is only a counter here. If there is a leader already, the gateway
 * forwards the request to it.
 */
import { must } from '../../src/core/base/assert.ts';
import type { Leadership } from '../../src/core/model/messages/leadership.ts';
import type { RaftLog } from '../../src/drivers/replica/raft-log.ts';
import type { LogEntry } from '../../src/ports/log.ts';
import { monotonicMs } from '../monotonic-clock.ts';
import { PutClient } from '../put/put-client.ts';
import { PutServer } from '../put/put-server.ts';
import { serveParent } from '../subprocess/serve-parent.ts';
import type { ReplicaConfig, ReplicaStatus } from './group.ts';
import { startReplicaLog } from './replica-log.ts';
import { RequestTrace } from './trace.ts';

/** The key of a put that another gateway forwards. Its value is one request id. */
const FORWARDED = 'forwarded';

interface Decision {
  readonly id: string;
  readonly chosen: string;
}

type ReplyCallback = (isDecided: boolean) => void;

export function runGatewayReplica(): void {
  let gateway: Gateway | null = null;
  serveParent({
    async start(config: ReplicaConfig) {
      gateway = await Gateway.start(config);
    },
    status: () => must(gateway, 'a gateway').status,
    setRecording: (isRecording: boolean) => must(gateway, 'a gateway').setRecording(isRecording),
  });
}

class Gateway {
  readonly #id: string;
  readonly #trace: RequestTrace;
  readonly #log: RaftLog;
  readonly #clients: ReadonlyMap<string, PutClient>;
  readonly #loads: Map<string, number>;
  #leadership: Leadership = { leads: false, term: 0, leader: null };
  #deployedCount = 0;
  readonly #decidedIds = new Set<string>();
  /** Requests that wait for an election. */
  #waitingRequests: (() => void)[] = [];
  readonly #proposals = new Map<number, { readonly id: string; readonly reply: ReplyCallback }>();
  #nextProposal = 0;

  static async start(config: ReplicaConfig): Promise<Gateway> {
    const trace = new RequestTrace();
    const loads = new Map<string, number>();
    let deployed = (): number => 0;
    const { log } = await startReplicaLog(config, (components) => ({
      ...trace.instrument(components),
      attachment: () => Buffer.from(String(deployed())),
      onPeerReport: (name, attachment) =>
        void loads.set(name, Number(Buffer.from(attachment).toString())),
    }));
    const gateway = new Gateway(config, log, trace, loads);
    deployed = () => gateway.#deployedCount;
    await gateway.#open(config.putPort);
    return gateway;
  }

  private constructor(
    config: ReplicaConfig,
    log: RaftLog,
    trace: RequestTrace,
    loads: Map<string, number>,
  ) {
    this.#id = config.id;
    this.#log = log;
    this.#trace = trace;
    this.#loads = loads;
    this.#clients = new Map(
      Object.entries(config.forwardPorts).map(([id, port]) => [id, new PutClient(port)]),
    );
  }

  get status(): ReplicaStatus {
    const { leads, leader } = this.#leadership;
    const { isQuiesced = false, commit = 0, lastIndex = 0 } = this.#log.status ?? {};
    return { leads, leader, isQuiesced, commit, lastIndex };
  }

  /** Starts or stops recording, and returns the events recorded before. */
  setRecording(isRecording: boolean) {
    this.#trace.isRecording = isRecording;
    return this.#trace.takeEvents();
  }

  async #open(putPort: number): Promise<void> {
    await this.#log.open({
      restored: () => undefined,
      committed: (entries) => this.#applyEntries(entries),
      ready: (leadership) => this.#leadershipChanged(leadership),
      dropped: (proposal) => this.#answer(proposal, false),
      failed: (error) => {
        throw error;
      },
    });
    const server = new PutServer(({ key, value }, reply) => {
      if (key === FORWARDED) this.#handleRequest(Buffer.from(value).toString(), reply, true);
      else this.#handleUserPut(value, reply);
    });
    await server.listen(putPort);
  }

  /** Handles a put of a user. It is answered when all of its requests are decided. */
  #handleUserPut(value: Uint8Array, reply: ReplyCallback): void {
    const atMs = monotonicMs();
    // Sent by the client in bench/load/request-load.ts.
    const ids = JSON.parse(Buffer.from(value).toString()) as readonly string[];
    let missing = ids.length;
    let isDecided = true;
    for (const id of ids) {
      this.#trace.add({ atMs, what: 'received', id, term: 0, index: 0 });
      this.#trace.addStep('parsed', id);
      this.#handleRequest(
        id,
        (isRequestDecided) => {
          isDecided &&= isRequestDecided;
          missing -= 1;
          if (missing === 0) reply(isDecided);
        },
        false,
      );
    }
  }

  #handleRequest(id: string, reply: ReplyCallback, isForwarded: boolean): void {
    const { leads, leader, term } = this.#leadership;
    if (this.#decidedIds.has(id)) reply(true);
    else if (leads) this.#decide(id, reply);
    else if (isForwarded) reply(false);
    else if (leader !== null && leader !== this.#id) void this.#forward(id, leader, reply);
    else {
      this.#trace.addStep('leadershipRequested', id, term);
      this.#waitingRequests.push(() => this.#handleRequest(id, reply, false));
      this.#log.wantLeadership();
    }
  }

  async #forward(id: string, leader: string, reply: ReplyCallback): Promise<void> {
    this.#trace.addStep('forwarded', id);
    const isDecided = await must(this.#clients.get(leader), 'a client of the leader').put({
      key: FORWARDED,
      value: Buffer.from(id),
    });
    if (isDecided) reply(true);
    // The other replica is not the leader any more, and may or may not have decided.
    else this.#handleRequest(id, reply, false);
  }

  #decide(id: string, reply: ReplyCallback): void {
    const { term } = this.#leadership;
    this.#trace.addStep('choosing', id, term);
    this.#loads.set(this.#id, this.#deployedCount);
    const [chosen] = [...this.#loads].reduce((leastLoaded, each) =>
      each[1] < leastLoaded[1] ? each : leastLoaded,
    );
    this.#loads.set(chosen, (this.#loads.get(chosen) ?? 0) + 1);
    this.#trace.addStep('chosen', id, term);
    const proposal = this.#nextProposal++;
    this.#proposals.set(proposal, { id, reply });
    this.#log.propose(proposal, Buffer.from(JSON.stringify({ id, chosen } satisfies Decision)));
  }

  #applyEntries(entries: readonly LogEntry[]): void {
    for (const { index, data, proposal } of entries) {
      // Written by a replica of this benchmark.
      const { id, chosen } = JSON.parse(Buffer.from(data).toString()) as Decision;
      // A repeated request may have been decided before. Then the first decision counts.
      const isNew = !this.#decidedIds.has(id);
      this.#decidedIds.add(id);
      if (proposal !== undefined)
        this.#trace.addStep('committed', id, this.#leadership.term, index);
      if (isNew && chosen === this.#id) {
        this.#deployedCount += 1;
        this.#trace.addStep('deployed', id, this.#leadership.term, index);
      }
      if (proposal !== undefined) this.#answer(proposal, true);
    }
  }

  #answer(proposal: number, isDecided: boolean): void {
    const proposed = this.#proposals.get(proposal);
    this.#proposals.delete(proposal);
    if (!proposed) return;
    if (isDecided) proposed.reply(true);
    else this.#handleRequest(proposed.id, proposed.reply, false);
  }

  #leadershipChanged(leadership: Leadership): void {
    this.#leadership = leadership;
    for (const serve of this.#waitingRequests.splice(0)) serve();
  }
}
