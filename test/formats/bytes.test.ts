/** Binary formats: this program writes the recorded bytes, and reads them back. */
import { PassThrough, Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { expect, test } from 'vitest';
import { packAppends, RecordReader } from '../../src/adapters/etcd/records.ts';
import { decodeEntry, encodeEntry } from '../../src/adapters/level/raft-records.ts';
import { entryKey, pieceKey } from '../../src/adapters/level/records.ts';
import { decode, encode, newCounters } from '../../src/adapters/mqtt/payload.ts';
import { DOWN_TOPICS, PARENT_TOPIC, topicOf, UP_TOPICS } from '../../src/adapters/mqtt/topics.ts';
import { decodeFrame, encodeFrame } from '../../src/adapters/peer/frames.ts';
import { encodeHeader, FRAME } from '../../src/adapters/streams/frames.ts';
import { must } from '../../src/core/base/assert.ts';
import { limits } from '../../src/core/base/limits/limits.ts';
import { upMessageSchema } from '../../src/core/model/messages/messages.ts';
import { readSpec } from '../../src/core/model/spec/stored-spec.ts';
import { encodeMembership } from '../../src/core/raft/membership.ts';
import type { PeerMessage, RaftEntry } from '../../src/core/raft/messages.ts';
import { decodeSwimMessage, encodeSwimMessage } from '../../src/core/swim/frames.ts';
import type { SwimMessage } from '../../src/core/swim/messages.ts';
import { packSpec } from '../../src/drivers/packing/packed-specs.ts';
import { applyPatch } from '../../src/features/artifacts/node/deltas/apply-patch.ts';
import { createPatch } from '../../src/features/artifacts/node/deltas/create-patch.ts';
import { RECORDS, SEGMENT_BYTES } from '../../src/features/artifacts/node/deltas/format.ts';
import { splitFrame } from '../../src/features/backups/node/copies/frames.ts';
import {
  controlFrame,
  dataFrames,
  writeFrame,
} from '../../src/features/debug/formats/debug-frames.ts';
import { formatHeader, paddingOf } from '../../src/formats/tar.ts';
import { readRecorded, readRecordedText } from './recorded.ts';

/** Compares with a sample that has one line of hex digits for each name. */
async function expectRecorded(file: string, written: readonly (readonly [string, Uint8Array])[]) {
  const lines = written.map(([name, bytes]) => `${name} ${Buffer.from(bytes).toString('hex')}`);
  const recorded = await readRecordedText(file, () => `${lines.join('\n')}\n`);
  expect(lines).toEqual(expect.arrayContaining(recorded.trim().split('\n')));
}

const data = Uint8Array.of(1, 2, 3);
const id = '0123456789abcdef';
const members = [{ id, name: 'hq', url: 'https://hq.example.com:7443', role: 'voter' }] as const;
const entries: readonly RaftEntry[] = [
  { index: 301, term: 5, kind: 'data', data },
  { index: 302, term: 6, kind: 'membership', data: encodeMembership(members) },
  { index: 303, term: 7, kind: 'blank', data: new Uint8Array(0) },
];

test('messages between replicas', async () => {
  const term = 7;
  const round = { term, previousIndex: 300, round: 9, sentAtMs: 1234.5 };
  const head = { index: 300, term: 4, membership: members, bytes: data.length };
  const messages: readonly PeerMessage[] = [
    { type: 'voteRequest', term, pre: true, transfer: false, lastIndex: 300, lastTerm: 4 },
    { type: 'voteResponse', term, pre: false, granted: true, leader: id, attachment: data },
    {
      type: 'append',
      ...round,
      previousTerm: 4,
      entries,
      commit: 299,
      electionTimeoutMs: 800,
      quiesce: true,
    },
    { type: 'appendResponse', ...round, success: true, index: 303, hintTerm: 3 },
    { type: 'snapshotPiece', term, head, piece: 0, data },
    { type: 'snapshotResponse', term, snapshotIndex: 300, piece: 1 },
    { type: 'timeoutNow', term },
    { type: 'readRequest', term, read: 11 },
    { type: 'readResponse', term, read: 11, index: 303 },
    { type: 'reportRequest', term },
    { type: 'report', term, attachment: data },
    { type: 'membership', term, version: 2, members },
  ];
  await expectRecorded(
    'peer-frames.txt',
    messages.map((one) => [one.type, encodeFrame(one)]),
  );
  expect(messages.map(encodeFrame).map(decodeFrame)).toEqual(messages);
});

test('the log in LevelDB', async () => {
  const records = entries.map((entry) => {
    const key = entryKey(entry.index);
    const value = encodeEntry(key, entry);
    expect(decodeEntry(entry.index, key, value)).toEqual({
      ...entry,
      data: Buffer.from(entry.data),
    });
    return [key.toString('hex'), value] as const;
  });
  await expectRecorded('leveldb-records.txt', [...records, ['piece', pieceKey(2, 3)]]);
});

test('the log in etcd', async () => {
  const proposals = [data, new Uint8Array(limits.etcdRecordBytes)].map((one, at) => ({
    proposal: at,
    data: one,
  }));
  const appends = packAppends(proposals, { term: 7, firstRecord: 1, firstIndex: 1 });
  const records = appends.flatMap((append) => append.records);
  // The checksum in the header covers the rest of a record.
  await expectRecorded(
    'etcd-records.txt',
    records.map((one, at) => [String(at + 1), one.subarray(0, 32)]),
  );
  const reader = new RecordReader();
  expect(records.flatMap((one) => reader.read(one)).map(({ index }) => index)).toEqual([1, 2]);
});

test('gossip', async () => {
  const updates = [{ member: 2, state: 8, witness: 1 }];
  const common = { ping: 300, target: 3, period: 5, list: 77, sender: 9, receiver: 16, updates };
  const messages: readonly SwimMessage[] = [
    { ...common, type: 'ping', table: { type: 'known', bits: data } },
    { ...common, type: 'ack', table: { type: 'page', from: 1, states: [8, 17] } },
    ...(['pingRequest', 'nack', 'news'] as const).map((type) => ({ ...common, type, table: null })),
  ];
  const write = (message: SwimMessage) => encodeSwimMessage(message, new Uint8Array(100));
  await expectRecorded(
    'gossip-messages.txt',
    messages.map((one) => [one.type, write(one)]),
  );
  expect(messages.map(write).map(decodeSwimMessage)).toEqual(messages);
});

test('frames of tunnels, debug sessions and backup copies', async () => {
  const session = new PassThrough();
  for (const channel of ['input', 'output', 'errors'] as const)
    for (const frame of dataFrames(channel, data)) await writeFrame(session, frame);
  await writeFrame(session, controlFrame({ type: 'heartbeat' }));
  await expectRecorded('stream-frames.txt', [
    ...Object.entries(FRAME).map(([name, type]) => [name, encodeHeader(type, 3, 300)] as const),
    ['debug', await buffer(session.end())],
    ['copy', Buffer.concat(splitFrame({ type: 'write', isAccepted: true, data }))],
  ]);
});

test('topics, and the sizes that both ends have to agree on', async () => {
  const topics = [...UP_TOPICS, ...DOWN_TOPICS].map((leaf) => topicOf('ulm', leaf));
  const { snapshotPieceBytes } = limits;
  const constants = { topics, PARENT_TOPIC, RECORDS, SEGMENT_BYTES, snapshotPieceBytes };
  const recorded = await readRecordedText('constants.txt', () => JSON.stringify(constants));
  expect(constants).toMatchObject(JSON.parse(recorded));
});

test('a compressed message on a metered uplink', async () => {
  const gone = Array.from({ length: 20 }, (_, at) => `till-${at + 1}`);
  const report = upMessageSchema.parse({
    type: 'report',
    session: id,
    sequence: 2,
    version: 3,
    changed: [],
    gone,
  });
  const payload = await readRecorded('metered-report.bin', () =>
    must(encode(report, newCounters(), true), 'a payload'),
  );
  expect(payload.includes('report')).toBe(false);
  expect(decode(upMessageSchema, 'report', payload, newCounters(), expect.unreachable)).toEqual(
    report,
  );
});

test('a spec and its text by digest', async () => {
  const files = [{ path: 'a.conf', text: 'größe = 1\n'.repeat(60) }];
  const sealed = { used: [{ name: 'db', digest: 'keyed' }], texts: ['ciphertext'] };
  const { digest, json, texts } = packSpec(
    readSpec({ runtime: 'process', command: ['web'], files, sealed }),
  );
  const written = `${JSON.stringify({ digest, json, digests: [...texts.keys()] })}\n`;
  expect(written).toBe(await readRecordedText('packed-spec.txt', () => written));
});

test('a delta between two layers', async () => {
  const layerOf = (version: number) => {
    const content = Buffer.from(`${Array.from({ length: 2_000 }, (_, at) => at * at)} ${version}`);
    const file = {
      kind: 'file',
      path: 'till.py',
      mode: 0o644,
      uid: 0,
      gid: 0,
      target: '',
    } as const;
    const header = formatHeader({ ...file, bytes: content.length, modifiedMs: version * 1_000 });
    return Buffer.concat([header, content, paddingOf(content.length)]);
  };
  const store = { read: (_: string, from: number) => Readable.from([layerOf(1).subarray(from)]) };
  const old = { hash: 'a'.repeat(64), at: 0, bytes: layerOf(1).length };
  const patch = await readRecorded('delta.bin', () =>
    createPatch(store, [{ ...old, old }], layerOf(2), 0),
  );
  expect(patch.length).toBeLessThan(500);
  expect(await applyPatch(store, [old.hash], patch, old.bytes)).toEqual(layerOf(2));
});
