/**
 * Carries out the effects of a simulated replica: writes to its disk, messages to others, and
 * entries for its state machine.
 */
import { assert, must } from '../../base/assert.ts';
import { limits } from '../../base/limits/limits.ts';
import type { RaftEffect } from '../contract.ts';
import type { ReplicaId } from '../membership.ts';
import type { RaftMessage } from '../messages.ts';
import type { Raft } from '../raft.ts';
import type { Cluster } from './cluster.ts';
import type { DiskWrite } from './disk.ts';
import { bytesOf } from './invariants.ts';
import type { SimulatedReplica } from './simulated-replica.ts';

/** How many times as long the syncs of a slow disk take. */
const SLOW_DISK_TIMES = 20;

/** Carries out one effect of a replica. */
export function carryOut(
  cluster: Cluster,
  member: SimulatedReplica,
  raft: Raft,
  effect: RaftEffect,
): void {
  switch (effect.type) {
    case 'persist':
      write(cluster, member, effect.write, { hard: effect.hard, entries: effect.entries });
      return;
    case 'send':
      if (effect.after <= member.durable) transmit(cluster, member, effect.to, effect.message);
      else member.held.push(effect);
      return;
    case 'sendPiece':
      sendPiece(cluster, member, effect);
      return;
    case 'keepPiece':
      if (effect.piece > 0) cluster.fire('snapshotInPieces');
      write(cluster, member, effect.write, { piece: { number: effect.piece, data: effect.data } });
      return;
    case 'adoptSnapshot':
      cluster.fire('snapshotAdopted');
      cluster.invariants.snapshots(member.id, effect.head, cluster.founders);
      write(cluster, member, effect.write, { adopt: effect.head }, () => restore(cluster, member));
      return;
    case 'committed':
      for (const entry of effect.entries) {
        const text = cluster.invariants.applies(member, entry);
        member.applied.push(text);
        if (entry.proposal !== undefined) answer(cluster, member, entry.proposal, text);
      }
      cluster.note(member, 'applies', member.appliedIndex);
      compact(cluster, member, raft);
      return;
    case 'dropped': {
      const name = member.proposals.get(effect.proposal);
      member.proposals.delete(effect.proposal);
      if (name !== undefined && effect.fate === 'never')
        cluster.invariants.drops(name, effect.reason);
      return;
    }
    case 'readReady':
      readReady(cluster, member, effect.read, effect.index);
      return;
    case 'membershipChanged':
      cluster.note(member, 'members', effect.membership.length);
      return;
    case 'leadershipChanged':
      notify(cluster, member);
      return;
  }
}

function answer(cluster: Cluster, member: SimulatedReplica, proposal: number, text: string): void {
  const name = member.proposals.get(proposal);
  if (name === undefined) return; // a change of membership
  member.proposals.delete(proposal);
  cluster.invariants.acknowledges(name, text, member.appliedIndex);
  notify(cluster, member);
}

function notify(cluster: Cluster, member: SimulatedReplica): void {
  for (const listener of cluster.listeners) cluster.after(0, () => listener(member));
}

/**
 * A read is linearizable if its replica has applied every entry that was committed before the
 * read was requested.
 */
function readReady(
  cluster: Cluster,
  member: SimulatedReplica,
  read: number,
  index: number | null,
): void {
  const floor = must(member.reads.get(read), 'a read that was asked');
  member.reads.delete(read);
  if (index === null) return;
  cluster.readsDone += 1;
  const { id, appliedIndex } = member;
  assert(
    appliedIndex >= floor,
    `stale read: ${id} has applied ${appliedIndex}; ${floor} was committed before the read`,
  );
}

function sendPiece(
  cluster: Cluster,
  member: SimulatedReplica,
  { to, term, head, piece }: Extract<RaftEffect, { type: 'sendPiece' }>,
): void {
  const { snapshot } = member.disk;
  if (snapshot?.head.index !== head.index) return;
  cluster.fire('pieceSent');
  const start = piece * limits.snapshotPieceBytes;
  const data = snapshot.content.slice(start, start + limits.snapshotPieceBytes);
  transmit(cluster, member, to, { type: 'snapshotPiece', term, head, piece, data });
}

function compact(cluster: Cluster, member: SimulatedReplica, raft: Raft): void {
  const index = member.appliedIndex;
  if (index - member.snapshotIndex < cluster.knobs.entriesPerSnapshot) return;
  const content = bytesOf(JSON.stringify(member.applied));
  const head = raft.metadataAt(index, content.length);
  if (!head) return;
  cluster.fire('compaction');
  cluster.invariants.snapshots(member.id, head, cluster.founders);
  member.snapshotIndex = index;
  const keepFromIndex = Math.max(1, index - limits.logTailEntries + 1);
  write(cluster, member, null, { snapshot: { head, content, keepFromIndex } }, () =>
    cluster.step(member, { type: 'snapshotTaken', head }),
  );
}

/** Restores the state machine from the snapshot on the disk. */
export function restore(cluster: Cluster, member: SimulatedReplica): void {
  const { snapshot } = member.disk;
  member.applied = snapshot ? JSON.parse(String.fromCharCode(...snapshot.content)) : [];
  member.snapshotIndex = snapshot?.head.index ?? 0;
  for (const [at, text] of member.applied.entries())
    cluster.invariants.holds(member.id, at + 1, text);
}

function write(
  cluster: Cluster,
  member: SimulatedReplica,
  write: number | null,
  change: DiskWrite,
  then: () => void = () => undefined,
): void {
  const { life } = member;
  member.disk.begin(change);
  const isSlow = member.slowDiskUntilMs > cluster.nowMs && !cluster.isCalm;
  const usualMs =
    cluster.random.next() *
    (cluster.isCalm ? 1 : cluster.knobs.syncMs) *
    (isSlow ? SLOW_DISK_TIMES : 1);
  const syncMs = member.syncMs ?? usualMs;
  member.diskBusyUntilMs = Math.max(member.diskBusyUntilMs, cluster.nowMs) + syncMs;
  cluster.after(member.diskBusyUntilMs - cluster.nowMs, () => {
    if (member.life !== life) return;
    member.disk.end();
    const [first] = change.entries ?? [];
    if (change.entries && first)
      cluster.invariants.match(member.id, change.entries, member.disk.termBefore(first.index));
    const ended = (): void => {
      then();
      if (write !== null) isDurable(cluster, member, write);
    };
    if (member.isStopped) member.waiting.push(ended);
    else ended();
  });
}

function isDurable(cluster: Cluster, member: SimulatedReplica, write: number): void {
  member.durable = write;
  const ready = member.held.filter(({ after }) => after <= write);
  if (ready.length > 0) member.held = member.held.filter(({ after }) => after > write);
  for (const { to, message } of ready) transmit(cluster, member, to, message);
  cluster.step(member, { type: 'persisted', write });
}

function transmit(
  cluster: Cluster,
  member: SimulatedReplica,
  to: ReplicaId,
  message: RaftMessage,
): void {
  cluster.invariants.sends(member, to, message);
  if (message.type === 'append' && message.quiesce) cluster.fire('quiesce');
  if (message.type === 'timeoutNow') cluster.fire('timeoutNow');
  cluster.network.send(member.id, to, message);
}
