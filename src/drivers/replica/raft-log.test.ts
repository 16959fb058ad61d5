/** Three replicas with their drivers, on virtual time and simulated disks. */
import { expect, it } from 'vitest';
import { Prng } from '../../core/base/prng.ts';
import type { Leadership } from '../../core/model/messages/leadership.ts';
import type { Replica, ReplicaId } from '../../core/raft/membership.ts';
import type { RaftMessage } from '../../core/raft/messages.ts';
import type { PeerLink, PeerListener } from '../../ports/peer-link.ts';
import { VirtualClock } from '../../sim/memory/clock.ts';
import { MemoryDisk } from '../../sim/memory/disk.ts';
import { MemoryRaftStorage } from '../../sim/memory/raft-storage.ts';
import { MembershipReconciler } from './membership-reconciler.ts';
import { RaftLog } from './raft-log.ts';

const MEMBERSHIP: readonly Replica[] = ['r1', 'r2', 'r3'].map((id) => ({
  id,
  name: id,
  url: `https://${id}:7443`,
  role: 'voter',
}));

/** The time that a message takes. */
const HOP_MS = 1;

/** Frames contain only a number, under which the message is kept. */
class Wire {
  readonly voterCertificates = new Set<string>();
  readonly clock = new VirtualClock();
  readonly listeners = new Map<ReplicaId, PeerListener>();
  readonly #messages: RaftMessage[] = [];

  readonly frames = {
    encode: (message: RaftMessage) =>
      Uint8Array.from(String(this.#messages.push(message) - 1), (digit) => Number(digit)),
    decode: (frame: Uint8Array) => this.#messages[Number(frame.join(''))] ?? null,
  };

  link(from: ReplicaId): PeerLink {
    return {
      open: (listener) => {
        for (const [other, its] of this.listeners) {
          this.clock.startTimer(0, () => listener.connected(other));
          this.clock.startTimer(0, () => its.connected(from));
        }
        this.listeners.set(from, listener);
      },
      setPeers: () => undefined,
      send: (to, frame) =>
        void this.clock.startTimer(HOP_MS, () => this.listeners.get(to)?.received(from, frame)),
      refuse: () => undefined,
      close: () => Promise.resolve(),
    };
  }

  die(id: ReplicaId): void {
    this.listeners.delete(id);
    for (const listener of this.listeners.values()) listener.disconnected(id);
  }
}

class Running {
  readonly disk: MemoryDisk;
  readonly log: RaftLog;
  readonly texts: string[] = [];
  readonly own: number[] = [];
  leadership: Leadership | null = null;
  index = 0;

  constructor(
    wire: Wire,
    id: ReplicaId,
    disk = new MemoryDisk(wire.clock),
    leadership: 'standing' | 'on-demand' = 'standing',
    random = new Prng(id.charCodeAt(1)),
    membership = MEMBERSHIP,
  ) {
    this.disk = disk;
    this.log = new RaftLog(
      {
        clock: wire.clock,
        random,
        storage: new MemoryRaftStorage(disk),
        link: wire.link(id),
        frames: wire.frames,
        attachment: () =>
          leadership === 'standing' ? null : new TextEncoder().encode(`load of ${id}`),
        hasVoterCertificate: (peer) => wire.voterCertificates.has(peer),
        onMembershipChanged: () => undefined,
      },
      {
        id,
        membership,
        leadership,
        electionTimeoutMinMs: 150,
        electionTimeoutMaxMs: 3_000,
        quietMs: 1_000,
      },
    );
    void this.log.open({
      restored: (snapshot, index) => {
        this.texts.splice(
          0,
          Number.POSITIVE_INFINITY,
          ...JSON.parse(new TextDecoder().decode(snapshot)),
        );
        this.index = index;
      },
      committed: (entries) => {
        for (const { data, proposal, index } of entries) {
          this.texts.push(new TextDecoder().decode(data));
          if (proposal !== undefined) this.own.push(proposal);
          this.index = index;
        }
      },
      ready: (leadership) => {
        this.leadership = leadership;
      },
      dropped: () => undefined,
      failed: (error) => expect.unreachable(String(error)),
    });
  }

  propose(number: number): void {
    this.log.propose(number, new TextEncoder().encode(`entry ${number}`));
  }
}

/** Lets virtual time pass until the condition holds. */
async function until(wire: Wire, holds: () => boolean, what: string): Promise<void> {
  const endMs = wire.clock.nowMs() + 30_000;
  while (!holds()) {
    expect(wire.clock.nowMs(), `not within 30 s: ${what}`).toBeLessThan(endMs);
    await new Promise((resolve) => setImmediate(resolve));
    wire.clock.runNext();
  }
}

it('goes on without losing an entry when its leader dies', async () => {
  const wire = new Wire();
  const replicas = new Map(MEMBERSHIP.map(({ id }) => [id, new Running(wire, id)]));
  const leader = () => [...replicas].find(([, { leadership }]) => leadership?.leads);
  await until(wire, () => leader() !== undefined, 'a leader');
  const [first, leading] = leader() ?? expect.unreachable('a leader');
  for (let number = 0; number < 100; number += 1) leading.propose(number);
  await until(
    wire,
    () => [...replicas.values()].every(({ texts }) => texts.length === 100),
    'all replicas have all',
  );
  expect(leading.own).toHaveLength(100);
  expect([...replicas.values()].map(({ leadership }) => leadership?.leader)).toEqual([
    first,
    first,
    first,
  ]);
  expect(await settled(wire, leading.log.confirmRead())).toBe(true);

  leading.disk.crash(new Prng(1));
  replicas.delete(first);
  wire.die(first);
  const diedAtMs = wire.clock.nowMs();
  await until(wire, () => leader() !== undefined, 'another leader');
  expect(wire.clock.nowMs() - diedAtMs).toBeLessThan(400); // virtual time, so it depends on the protocol alone
  const [second, next] = leader() ?? expect.unreachable('another leader');
  expect(next.texts).toHaveLength(100);
  for (let number = 100; number < 150; number += 1) next.propose(number);
  await until(wire, () => next.texts.length === 150, 'the new leader commits');
  await settled(
    wire,
    next.log.compact(new TextEncoder().encode(JSON.stringify(next.texts)), next.index),
  );

  const back = new Running(wire, first, leading.disk);
  replicas.set(first, back);
  await until(wire, () => back.texts.length === 150, 'the old leader catches up');
  expect(back.texts).toEqual(next.texts);
  expect(back.leadership).toMatchObject({ leads: false, leader: second });
});

async function settled<T>(wire: Wire, promise: Promise<T>): Promise<T> {
  let value: { readonly is: T } | null = null;
  void promise.then((is) => {
    value = { is };
  });
  await until(wire, () => value !== null, 'an answer');
  return promise;
}

it('decides on demand within two and a half round trips and three syncs', async () => {
  const wire = new Wire();
  const syncMs = 7;
  const replicas = new Map(
    MEMBERSHIP.map(({ id }) => {
      const disk = new MemoryDisk(wire.clock);
      disk.syncMs = syncMs;
      return [id, new Running(wire, id, disk, 'on-demand')] as const;
    }),
  );
  const all = [...replicas.values()];
  await until(
    wire,
    () => all.every(({ log }) => log.status?.isQuiesced && log.status.commit === 1),
    'all are paused',
  );
  const [gateway, chosen] = all;
  if (!gateway || !chosen) expect.unreachable('replicas');
  const beganAtMs = wire.clock.nowMs();
  gateway.log.wantLeadership();
  await until(wire, () => gateway.leadership?.leads === true, 'the gateway leads');
  expect(gateway.leadership?.votes).toEqual(['r1', 'r2', 'r3']);
  gateway.propose(1);
  await until(wire, () => chosen.texts.length === 1, 'another one knows of the decision');
  // Syncs: term, vote, entry. Messages: vote request and vote, entry and acknowledgement, and the
  // commit index.
  expect(wire.clock.nowMs() - beganAtMs).toBe(3 * syncMs + 5 * HOP_MS);
});

it('restores a snapshot before it delivers later entries, even if the disk finishes both at once (log/snapshot-first)', async () => {
  const wire = new Wire();
  const disk = new MemoryDisk(wire.clock);
  disk.syncMs = 10;
  const follower = new Running(wire, 'r2', disk);
  await until(wire, () => wire.listeners.has('r2'), 'it is open');
  const texts = Buffer.from(JSON.stringify(['one', 'two']));
  const head = { index: 2, term: 1, membership: MEMBERSHIP, bytes: texts.length };
  const heard = (from: ReplicaId, message: RaftMessage) =>
    wire.listeners.get('r2')?.received(from, wire.frames.encode(message));
  const append = {
    type: 'append',
    term: 2,
    round: 0,
    sentAtMs: 0,
    electionTimeoutMs: 150,
    quiesce: false,
  } as const;
  const entries = [{ index: 3, term: 2, kind: 'data', data: Buffer.from('three') }] as const;
  heard('r1', { type: 'snapshotPiece', term: 1, head, piece: 0, data: texts });
  heard('r3', { ...append, previousIndex: 2, previousTerm: 1, entries, commit: 2 });
  heard('r3', { ...append, previousIndex: 3, previousTerm: 2, entries: [], commit: 3 });
  await until(wire, () => follower.index === 3, 'it has all');
  expect(follower.texts).toEqual(['one', 'two', 'three']);
});

it('numbers reads differently in each process, because responses to the process before may still arrive', async () => {
  const wire = new Wire();
  const asked: number[] = [];
  const heard = (_: ReplicaId, frame: Uint8Array): void => {
    const message = wire.frames.decode(frame);
    if (message?.type === 'readRequest') asked.push(message.read);
  };
  wire.listeners.set('r1', {
    connected: () => undefined,
    received: heard,
    disconnected: () => undefined,
  });
  for (const seed of [1, 2]) {
    const follower = new Running(
      wire,
      'r2',
      new MemoryDisk(wire.clock),
      'standing',
      new Prng(seed),
    );
    await until(wire, () => wire.listeners.has('r2'), 'it is open');
    const heartbeat = {
      type: 'append',
      term: 1,
      previousIndex: 0,
      previousTerm: 0,
      entries: [],
      commit: 0,
      quiesce: false,
    } as const;
    wire.listeners
      .get('r2')
      ?.received(
        'r1',
        wire.frames.encode({ ...heartbeat, round: 0, sentAtMs: 0, electionTimeoutMs: 3_000 }),
      );
    void follower.log.confirmRead();
    await until(wire, () => asked.length === seed, 'it asks the leader');
    follower.disk.crash();
    wire.die('r2');
  }
  expect(asked[1]).not.toBe(asked[0]);
});

it('promotes a learner on demand although preparing it takes longer than the quiet period', async () => {
  const wire = new Wire();
  const { clock } = wire;
  const [first] = MEMBERSHIP.map(({ id }) => new Running(wire, id, undefined, 'on-demand'));
  const { log } = first ?? expect.unreachable('a replica');
  await until(wire, () => log.status?.isQuiesced === true, 'the group is quiesced');
  const joined = { publicKeyFingerprint: '', joinedAtMs: 0, joinedWith: '' };
  for (const role of ['learner', 'voter'] as const) {
    const desired = () =>
      MEMBERSHIP.map((one) => ({ ...one, ...joined, role: one.id === 'r3' ? role : one.role }));
    const prepareVoter = () =>
      new Promise<boolean>((resolve) => clock.startTimer(3_000, () => resolve(true)));
    const components = {
      clock,
      log,
      desired,
      prepareVoter,
      hasVoterCertificate: () => true,
      onEvent: () => undefined,
    };
    const reconciler = new MembershipReconciler(components, 'r1');
    const hasRole = (): boolean => {
      if (log.status?.role === 'leader') reconciler.changed();
      return log.status?.membership.at(-1)?.role === role;
    };
    reconciler.changed();
    await until(wire, hasRole, `r3 is a ${role}`);
    await until(wire, () => log.status?.isQuiesced === true, 'the group quiesces again');
    reconciler.close();
  }
});

it("removes a replica while a promotion waits for a voter's certificate", async () => {
  const wire = new Wire();
  const members = MEMBERSHIP.map(
    (one): Replica => ({ ...one, role: one.id === 'r1' ? 'voter' : 'learner' }),
  );
  const [first] = members.map(
    ({ id }) => new Running(wire, id, undefined, undefined, undefined, members),
  );
  const { log } = first ?? expect.unreachable('a replica');
  await until(wire, () => (log.status?.matchIndices.get('r2') ?? 0) > 0, 'r2 has caught up');
  const joined = { publicKeyFingerprint: '', joinedAtMs: 0, joinedWith: '' };
  const components = {
    clock: wire.clock,
    log,
    desired: () => MEMBERSHIP.slice(0, 2).map((one) => ({ ...one, ...joined })),
    prepareVoter: async () => true,
    hasVoterCertificate: (id: string) => wire.voterCertificates.has(id),
    onEvent: () => undefined,
  };
  new MembershipReconciler(components, 'r1').changed();
  const roles = () => log.status?.membership.map(({ role }) => role).join();
  await until(wire, () => roles() === 'voter,learner', 'r3 is removed');
  wire.voterCertificates.add('r2');
  await until(wire, () => roles() === 'voter,voter', 'r2 is promoted');
});

it.each([
  ['ignores a stolen learner that claims to lead', false, 0],
  ['follows a leader whose promotion it has missed', true, 9],
])('a voter %s', async (_, hasVoterCertificate, term) => {
  const wire = new Wire();
  if (hasVoterCertificate) wire.voterCertificates.add('r2');
  const members = MEMBERSHIP.map(
    (one): Replica => ({ ...one, role: one.id === 'r2' ? 'learner' : 'voter' }),
  );
  const { log } = new Running(wire, 'r1', undefined, undefined, undefined, members);
  await until(wire, () => log.status !== null, 'r1 has started');
  const position = { previousIndex: 0, previousTerm: 0, commit: 0, entries: [] };
  const timing = { round: 0, sentAtMs: 0, electionTimeoutMs: 150, quiesce: false };
  const link = wire.link('r2');
  link.send('r1', wire.frames.encode({ type: 'readRequest', term: 8, read: 1 }));
  link.send('r1', wire.frames.encode({ type: 'append', term: 9, ...position, ...timing }));
  const endMs = wire.clock.nowMs() + 100;
  await until(wire, () => wire.clock.nowMs() > endMs, 'the messages have arrived');
  expect(log.status?.term).toBe(term);
});

it.each([
  ['announces its members and takes a snapshot if it knows a voter', 'voter', true],
  ['announces no members and takes no snapshot while it knows no voter', 'learner', false],
] as const)('a learner %s', async (_, role, expected) => {
  const wire = new Wire();
  wire.voterCertificates.add('r2');
  const members = MEMBERSHIP.map(
    (one): Replica => ({ ...one, role: one.id === 'r2' ? role : 'learner' }),
  );
  const received = new Set<string | undefined>();
  const link = wire.link('r2');
  link.open({
    connected: () => undefined,
    received: (_from, frame) => void received.add(wire.frames.decode(frame)?.type),
    disconnected: () => undefined,
  });
  const { disk, log } = new Running(wire, 'r1', undefined, undefined, undefined, members);
  await until(wire, () => log.status !== null, 'r1 has started');
  const entries = [{ index: 1, term: 1, kind: 'data', data: Uint8Array.of(1) }] as const;
  const position = { previousIndex: 0, previousTerm: 0, commit: 1, entries };
  const timing = { round: 0, sentAtMs: 0, electionTimeoutMs: 150, quiesce: false };
  link.send('r1', wire.frames.encode({ type: 'append', term: 1, ...position, ...timing }));
  await until(wire, () => received.has('appendResponse'), 'r1 has the entry');
  expect.soft(received.has('membership'), 'announced').toBe(expected);

  await settled(wire, log.compact(Uint8Array.of(1), 1));
  await settled(wire, log.close());
  const { snapshot } = await settled(wire, new MemoryRaftStorage(disk).load());
  expect(snapshot !== null, 'has a snapshot').toBe(expected);
});
