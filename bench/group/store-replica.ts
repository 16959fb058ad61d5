/**
 * A replica with a map of keys and values. This is a minimal application of a log, for comparison
 * with etcd.
 */
import { limits } from '../../src/core/base/limits/limits.ts';
import type { Leadership } from '../../src/core/model/messages/leadership.ts';
import type { RaftLog } from '../../src/drivers/replica/raft-log.ts';
import { decodePut, encodePut, type Put } from '../put/put-message.ts';
import { PutServer } from '../put/put-server.ts';
import { serveParent } from '../subprocess/serve-parent.ts';
import type { ReplicaConfig, ReplicaStatus } from './group.ts';
import { startReplicaLog } from './replica-log.ts';

export function runStoreReplica(): void {
  let store: KeyValueStore | null = null;
  serveParent({
    async start(config: ReplicaConfig) {
      const { log } = await startReplicaLog(config);
      store = new KeyValueStore(log);
      await store.open(config.putPort);
    },
    status: () => store?.status ?? null,
  });
}

class KeyValueStore {
  readonly #log: RaftLog;
  #values = new Map<string, Uint8Array>();
  readonly #pendingPuts = new Map<number, (isCommitted: boolean) => void>();
  #leadership: Leadership = { leads: false, term: 0, leader: null };
  #nextProposal = 0;
  #snapshotIndex = 0;

  constructor(log: RaftLog) {
    this.#log = log;
  }

  get status(): ReplicaStatus {
    const { leads, leader } = this.#leadership;
    const { commit = 0, lastIndex = 0 } = this.#log.status ?? {};
    return { leads, leader, commit, lastIndex };
  }

  async open(putPort: number): Promise<void> {
    await this.#log.open({
      restored: (snapshot, index) => {
        this.#values = new Map(
          (JSON.parse(Buffer.from(snapshot).toString()) as [string, string][]).map(
            ([key, value]) => [key, Buffer.from(value, 'base64')],
          ),
        );
        this.#snapshotIndex = index;
      },
      committed: (entries) => {
        for (const { data, proposal, index } of entries) {
          const put = decodePut(Buffer.from(data.buffer, data.byteOffset, data.byteLength));
          if (put) this.#values.set(put.key, put.value);
          if (proposal !== undefined) this.#answer(proposal, true);
          if (index - this.#snapshotIndex >= limits.logEntriesPerSnapshot) this.#compact(index);
        }
      },
      ready: (leadership) => {
        this.#leadership = leadership;
      },
      dropped: (proposal) => this.#answer(proposal, false),
      failed: (error) => {
        throw error;
      },
    });
    const server = new PutServer((put, reply) => this.#put(put, reply));
    await server.listen(putPort);
  }

  #put(put: Put, reply: (isCommitted: boolean) => void): void {
    // Without an answer, the client would wait for its timeout.
    if (!this.#leadership.leads) reply(false);
    else {
      const proposal = this.#nextProposal++;
      this.#pendingPuts.set(proposal, reply);
      this.#log.propose(proposal, encodePut(put));
    }
  }

  #answer(proposal: number, isCommitted: boolean): void {
    this.#pendingPuts.get(proposal)?.(isCommitted);
    this.#pendingPuts.delete(proposal);
  }

  #compact(index: number): void {
    this.#snapshotIndex = index;
    const content = [...this.#values].map(([key, value]) => [
      key,
      Buffer.from(value).toString('base64'),
    ]);
    this.#log.compact(Buffer.from(JSON.stringify(content)), index).catch((error: unknown) => {
      process.stderr.write(`the snapshot could not be taken: ${String(error)}\n`);
    });
  }
}
