/** A group of replicas on loopback. Each has its own process, certificate and data directory. */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { ChildIdentity } from '../../src/adapters/tls/dial.ts';
import { must } from '../../src/core/base/assert.ts';
import type { Membership } from '../../src/core/raft/membership.ts';
import type { RaftLog } from '../../src/drivers/replica/raft-log.ts';
import { Certificates } from '../../test/rig/certificates.ts';
import { freePort } from '../../test/rig/free-port.ts';
import { until } from '../../test/rig/until.ts';
import { Subprocess } from '../subprocess/subprocess.ts';
import { type ReplicaLogConfig, startReplicaLog } from './replica-log.ts';

export interface BenchGroupOptions {
  readonly voters: number;
  /** Name of the program that each replica runs. */
  readonly program: string;
  /**
   * Opens a link to a port and returns the port of the link. Without it, the replicas connect
   * directly.
   */
  readonly openLink?: (port: number) => Promise<number>;
  /** The caller runs the first replica in this process, with `startLocalLog`. */
  readonly isFirstLocal?: boolean;
}

/** The status that a replica reports to the benchmark. */
export interface ReplicaStatus {
  readonly leads: boolean;
  readonly leader: string | null;
  readonly commit: number;
  readonly lastIndex: number;
}

/** The configuration that a replica receives at its start. */
export interface ReplicaConfig extends ReplicaLogConfig {
  /** Where this replica accepts values from clients. */
  readonly putPort: number;
}

export interface GroupReplica {
  readonly id: string;
  readonly putPort: number;
  readonly peerPort: number;
  subprocess: Subprocess | null;
}

const ELECTION_TIMEOUT_MS = 20_000;

export class BenchGroup {
  readonly replicas: readonly GroupReplica[];
  readonly #options: BenchGroupOptions;
  readonly #directory: string;
  readonly #identities: ReadonlyMap<string, ChildIdentity>;
  readonly #membership: Membership;
  #closeLocal: () => Promise<void> = () => Promise.resolve();

  private constructor(
    options: BenchGroupOptions,
    directory: string,
    replicas: readonly GroupReplica[],
    identities: ReadonlyMap<string, ChildIdentity>,
    membership: Membership,
  ) {
    this.#options = options;
    this.#directory = directory;
    this.replicas = replicas;
    this.#identities = identities;
    this.#membership = membership;
  }

  static async open(options: BenchGroupOptions): Promise<BenchGroup> {
    const certificates = await Certificates.make();
    const openLink = options.openLink ?? ((port) => Promise.resolve(port));
    const replicas: GroupReplica[] = [];
    const identities = new Map<string, ChildIdentity>();
    const membership: Membership[number][] = [];
    for (let number = 1; number <= options.voters; number += 1) {
      const id = `r${number}`;
      const replica = {
        id,
        putPort: await freePort(),
        peerPort: await freePort(),
        subprocess: null,
      };
      replicas.push(replica);
      identities.set(id, await certificates.replicaIdentity(id, id));
      membership.push({
        id,
        name: id,
        url: `https://127.0.0.1:${await openLink(replica.peerPort)}`,
        role: 'voter',
      });
    }
    const directory = await mkdtemp(join(tmpdir(), 'tendril-bench-'));
    const group = new BenchGroup(options, directory, replicas, identities, membership);
    try {
      await Promise.all(
        replicas.slice(options.isFirstLocal ? 1 : 0).map((replica) => group.start(replica)),
      );
      return group;
    } catch (error) {
      await group.close();
      throw error;
    }
  }

  /** Starts the process of a replica. A restarted replica keeps its data. */
  async start(replica: GroupReplica): Promise<void> {
    const subprocess = new Subprocess(this.#options.program);
    replica.subprocess = subprocess;
    await subprocess.call('start', this.#configOf(replica));
  }

  #configOf(replica: GroupReplica): ReplicaConfig {
    return {
      id: replica.id,
      directory: join(this.#directory, replica.id),
      membership: this.#membership,
      identity: must(this.#identities.get(replica.id), 'a certificate'),
      peerPort: replica.peerPort,
      putPort: replica.putPort,
    };
  }

  /**
   * Starts the log of the first replica in this process. The caller opens and closes it.
   * `waitUntilLeader` resolves when this replica is the leader.
   */
  async startLocalLog(): Promise<{
    readonly log: RaftLog;
    readonly waitUntilLeader: () => Promise<unknown>;
  }> {
    const [first, ...others] = this.replicas;
    const { id, ...config } = this.#configOf(must(first, 'a first replica'));
    const { log, closePort } = await startReplicaLog({ id, ...config });
    this.#closeLocal = closePort;
    const waitUntilLeader = () =>
      until(
        'the replica of this process is the leader',
        async () => {
          // Another replica may have been elected first.
          if (log.status?.role !== 'leader')
            await Promise.all(
              others.map((other) => this.subprocessOf(other).call('transferLeadership', id)),
            );
          return log.status?.role === 'leader';
        },
        ELECTION_TIMEOUT_MS,
      );
    return { log, waitUntilLeader };
  }

  subprocessOf(replica: GroupReplica): Subprocess {
    return must(replica.subprocess, `a process of ${replica.id}`);
  }

  status(replica: GroupReplica): Promise<ReplicaStatus> {
    return this.subprocessOf(replica).call('status');
  }

  /** Resolves with the leader when all replicas follow it and have committed its log. */
  async waitForLeader(): Promise<GroupReplica> {
    let statuses: readonly ReplicaStatus[] = [];
    return until(
      'all replicas follow one leader and have its log',
      async () => {
        statuses = await Promise.all(this.replicas.map((replica) => this.status(replica)));
        const leaderAt = statuses.findIndex(({ leads }) => leads);
        const { lastIndex = 0 } = statuses[leaderAt] ?? {};
        const isSettled = statuses.every(
          ({ commit, leader }) => commit === lastIndex && leader === this.replicas[leaderAt]?.id,
        );
        return leaderAt >= 0 && isSettled && this.replicas[leaderAt];
      },
      ELECTION_TIMEOUT_MS,
      () =>
        statuses
          .map((status, index) => `${this.replicas[index]?.id}: ${JSON.stringify(status)}`)
          .join('\n'),
    );
  }

  async close(): Promise<void> {
    await Promise.all(this.replicas.map(({ subprocess }) => subprocess?.kill()));
    await this.#closeLocal();
    await rm(this.#directory, { recursive: true, force: true });
  }
}
