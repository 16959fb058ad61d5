/**
 * A group of replicas with its log in an existing etcd (ADR 0010). The log names the members, and
 * etcd elects the leader. The replicas have no links with each other.
 */
import { randomUUID } from 'node:crypto';
import type { EtcdAccess } from '../../adapters/etcd/gateway.ts';
import { EtcdLog } from '../../adapters/etcd/log.ts';
import type { Leadership } from '../../core/model/messages/leadership.ts';
import type { GroupView } from '../../core/model/views/replicas.ts';
import type { LeaderAddress, Membership, Replica, ReplicaId } from '../../core/raft/membership.ts';
import type { LogListener } from '../../ports/log.ts';
import { readText, writeText } from '../documents.ts';
import type { GroupComponents } from './create-group.ts';
import type { ReplicatedGroup, ReplicatedLog } from './replicated-group.ts';

/**
 * The document that stores the id of the log that this replica follows, so that it never switches
 * to a different log.
 */
const LOG_ID = 'etcd-log';

export interface EtcdGroupInit {
  readonly id: ReplicaId;
  readonly name: string;
  /** The initial membership, which applies until the log names members. */
  readonly membership: Membership;
  readonly access: EtcdAccess;
  readonly logName: string;
}

export type EtcdComponents = Pick<GroupComponents, 'clock' | 'logger' | 'store'>;

export function createEtcdLog(
  { clock, logger, store }: EtcdComponents,
  { access, id, logName, name }: Omit<EtcdGroupInit, 'membership'>,
  mayLead: () => boolean,
): EtcdLog {
  return new EtcdLog(
    {
      clock,
      newId: randomUUID,
      warn: (message, details) => logger.warn(details, message),
      memory: {
        read: async () => (await readText(store, LOG_ID))?.trim() ?? null,
        write: (text) => writeText(store, LOG_ID, `${text}\n`),
      },
      mayLead,
    },
    { access, name: logName, replica: { id, name } },
  );
}

export class EtcdGroup implements ReplicatedGroup {
  readonly log: ReplicatedLog;
  readonly #etcd: EtcdLog;
  readonly #components: GroupComponents;
  readonly #init: EtcdGroupInit;
  #leadership: Leadership | null = null;
  /** The members as last seen, to detect a change. */
  #members = '';

  constructor(components: GroupComponents, init: EtcdGroupInit) {
    this.#components = components;
    this.#init = init;
    const mayLead = () => this.isVoter && components.identity.authority !== null;
    this.#etcd = createEtcdLog(components, init, mayLead);
    this.log = this.#createLog();
  }

  get membership(): Membership {
    const replicas = [...this.#components.core.state.replicas.values()];
    if (replicas.length === 0) return this.#init.membership;
    return replicas.map(({ id, name, url, role }) => ({ id, name, url, role }));
  }

  get leader(): LeaderAddress | null {
    const name = this.#leadership?.leader ?? null;
    return name === null || name === this.#init.name ? null : this.replicaNamed(name);
  }

  get otherVoters(): readonly LeaderAddress[] {
    const name = this.#leadership?.leader;
    const voters = this.membership.filter(
      ({ id, role }) => role === 'voter' && id !== this.#init.id,
    );
    return [...voters].sort((a, b) => Number(b.name === name) - Number(a.name === name));
  }

  get isVoter(): boolean {
    return this.membership.some(({ id, role }) => id === this.#init.id && role === 'voter');
  }

  /** Without a leader, either etcd is unreachable or an election is under way. */
  get hasQuorum(): boolean {
    return (this.#leadership?.leader ?? null) !== null;
  }

  get connected(): readonly string[] {
    return [];
  }

  replicaNamed(name: string): LeaderAddress | null {
    return this.membership.find((replica) => replica.name === name) ?? null;
  }

  dialUrl({ url }: Pick<Replica, 'url'>): string {
    return url;
  }

  view(): GroupView {
    const { leads = false, leader = null, term = 0 } = this.#leadership ?? {};
    const commit = this.#etcd.index;
    return {
      leadership: 'standing',
      term,
      leader,
      paused: false,
      commit,
      quorum: this.hasQuorum,
      replicas: this.membership.map(({ id, name, url, role }) => {
        const self = id === this.#init.id;
        const connected = self ? true : null;
        return {
          id,
          name,
          url,
          role,
          wanted: role,
          self,
          connected,
          leads: name === leader,
          behind: self && leads ? 0 : null,
        };
      }),
    };
  }

  /** Does nothing, because replicas that use etcd do not connect to each other. */
  serve(): void {}

  desiredChanged(): void {
    const members = JSON.stringify(this.membership);
    if (members === this.#members) return;
    this.#members = members;
    this.#etcd.reconsider();
    this.#components.events.emit('groupChanged');
  }

  /** Nothing needs to be handed over, because closing the log gives up the leadership. */
  handOver(): Promise<void> {
    return Promise.resolve();
  }

  close(): void {}

  #createLog(): ReplicatedLog {
    const etcd = this.#etcd;
    const leadershipOf = (): Leadership | null => this.#leadership;
    return {
      get status() {
        const leadership = leadershipOf();
        return leadership && { role: leadership.leads ? 'leader' : 'follower' };
      },
      connected: new Set(),
      open: (listener) => etcd.open(this.#withLeadership(listener)),
      propose: (proposal, data) => etcd.propose(proposal, data),
      compact: (snapshot, index) => etcd.compact(snapshot, index),
      close: () => etcd.close(),
      confirmRead: () => etcd.confirmRead(),
      wantLeadership() {},
      reportToLeader() {},
      requestReports() {},
    };
  }

  /** Wraps `listener` so that the group also learns who the leader is. */
  #withLeadership(listener: LogListener): LogListener {
    return {
      restored: (snapshot, index) => listener.restored(snapshot, index),
      committed: (entries) => listener.committed(entries),
      ready: (leadership) => {
        this.#leadership = leadership;
        listener.ready(leadership);
        this.#components.events.emit('groupChanged');
      },
      dropped: (proposal, reason, fate) => listener.dropped(proposal, reason, fate),
      failed: (error) => listener.failed(error),
    };
  }
}
