import { mkdtemp, readdir, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { expect, onTestFinished, test } from 'vitest';
import { FileStore } from '../../../adapters/file-store/store.ts';
import { must } from '../../../core/base/assert.ts';
import { TestOrchestrator, web } from '../../../core/orchestrator/testing/site.ts';
import type { CallNode } from '../../../io/node-client.ts';
import { writeText } from '../../../server/documents.ts';
import { VirtualClock } from '../../../sim/memory/clock.ts';
import { recoveryLimits } from '../core/limits.ts';
import { backupChunkSchema } from '../core/member-copies.ts';
import { doesRotationNeedBackup, protectionOf } from '../core/protection.ts';
import { DEFAULT_SCHEDULE } from '../core/schema.ts';
import { BackupScheduler } from './backup-scheduler.ts';
import { prepareBackup } from './create-backup.ts';
import { keepChunk } from './kept-backups.ts';
import { sendBackups } from './send-backups.ts';

const KEY = { recipient: `age1${'q'.repeat(58)}`, endorsement: '' };
const history = { caPem: 'second', formerCas: [{ caPem: 'first', crossPem: '' }] };
const next = { history, sealedKeys: {}, offline: [] };
const ROTATION = { type: 'rotateAuthority', generation: 1, next } as const;

/** A root with the sites ulm and graz. Its backups are the real digest, with the state in plain. */
async function startRoot() {
  const directory = await mkdtemp(join(tmpdir(), 'tendril-backups-'));
  onTestFinished(() => rm(directory, { recursive: true }));
  const documents = new FileStore(join(directory, 'documents'));
  await writeText(documents, 'authority.sealed', 'key');
  const [root, clock] = [new TestOrchestrator(), new VirtualClock(Date.parse('2026-01-01T12:00Z'))];
  for (const site of ['ulm', 'graz']) root.cluster(site, ['box']);
  const { state } = root.core;
  const [offline, sent] = [new Set<string>(), [] as string[]];
  const callMember = (async (member, _call, input) => {
    if (offline.has(member)) throw new Error('offline');
    const chunk = backupChunkSchema.parse(input);
    if (chunk.part?.offset === 0) sent.push(member);
    return keepChunk(join(directory, member), chunk);
  }) as CallNode;
  const none = async () => must<never>(undefined, 'a blob');
  const blobs = { filesOf: none, has: none, obtain: none, read: none, verify: none };
  const components: Parameters<typeof sendBackups>[0] = {
    archives: { list: async () => ({ items: [], problems: [] }), put: async () => undefined },
    callMember,
    pacer: { pace: (_child, chunks) => chunks },
    async prepare(saved, maxBytes) {
      const settings = { directory, protocol: 2, software: '1' };
      const backup = await prepareBackup({ blobs, state: saved }, settings, {
        createdAtMs: 0,
        maxBytes,
      });
      const file = Buffer.from(JSON.stringify(saved).padEnd(600_000));
      return { ...backup, open: async () => Readable.from([file]) };
    },
  };
  let runs = 0;
  let recorded: () => void = () => undefined;
  const scheduler = new BackupScheduler({
    clock,
    state,
    claimLead: () => true,
    send(order) {
      runs += 1;
      return sendBackups(components, order, { directory, nowMs: clock.nowMs() });
    },
    async record(run) {
      root.nowMs = clock.nowMs();
      setImmediate(recorded);
      return must(root.request(run), 'a response');
    },
  });
  onTestFinished(() => scheduler.stop());
  /** Resolves to the members that the next backup was sent to. */
  const runNext = async () => {
    const ran = new Promise<void>((resolve) => {
      recorded = resolve;
    });
    scheduler.stateChanged();
    for (const before = runs; runs === before;) clock.advance(30_000);
    await ran;
    return sent.splice(0);
  };
  const setUp = (to: string[], key = KEY) =>
    root.request({
      type: 'configureBackup',
      settings: { ...key, schedule: { ...DEFAULT_SCHEDULE, to } },
    });
  const problem = () => protectionOf(state).problem;
  return { directory, offline, problem, root, runNext, scheduler, setUp, state };
}

test('restore/only-usable-copies-count', async () => {
  const { offline, problem, root, runNext, setUp, state } = await startRoot();
  expect(protectionOf(state)).toMatchObject({ isRequired: true, isStoreOnOwnDisk: true });
  expect(problem()).toContain('no recovery key; run tendril backup setup');
  expect(setUp(['jena'])).toMatchObject({ ok: false });
  setUp([]);
  await runNext();
  expect(protectionOf(state).copies).toMatchObject([{ isOffMachine: false }]);
  expect(problem()).toContain('no place off its machine');

  offline.add('ulm');
  setUp(['ulm']);
  await runNext();
  expect(problem()).toContain('ulm: offline');
  offline.clear();
  await runNext();
  expect(problem()).toBeNull();

  root.request(ROTATION);
  expect(problem()).toContain('current keys');
  await runNext();
  expect(problem()).toBeNull();
  setUp(['ulm'], { ...KEY, recipient: `age1${'p'.repeat(58)}` });
  expect(problem()).toContain('current keys');
  await runNext();
  root.request({ type: 'revokeSite', child: 'ulm' });
  expect(problem()).toContain('no place off its machine');
});

test('a member gets a backup only after a change or a loss, and keeps three', async () => {
  const { directory, offline, root, runNext, setUp } = await startRoot();
  const change = (name: string) => root.request(web({}, name));
  setUp(['ulm', 'graz']);
  expect(await runNext()).toEqual(['ulm', 'graz']);
  expect(await runNext()).toEqual([]);
  await rm(join(directory, 'graz'), { recursive: true });
  expect(await runNext()).toEqual(['graz']);
  change('a');
  expect(await runNext()).toEqual(['ulm', 'graz']);
  offline.add('graz');
  expect(await runNext()).toEqual([]);
  change('b');
  expect(await runNext()).toEqual(['ulm']);
  // The retries for graz do not send each change to ulm.
  change('d');
  expect(await runNext()).toEqual([]);
  setUp(['ulm']);
  expect(await runNext()).toEqual(['ulm']);
  const files = ['latest.age', 'previous-1.age', 'previous-2.age', 'recipient'];
  expect((await readdir(join(directory, 'ulm'))).sort()).toEqual(files);
});

test('rotation/backup-comes-first', async () => {
  const { directory, offline, problem, root, runNext, scheduler, setUp, state } = await startRoot();
  expect([state, new TestOrchestrator().core.state].map(doesRotationNeedBackup)).toEqual([
    true,
    false,
  ]);
  expect(await scheduler.backUpRotation(ROTATION)).toContain('no recovery key');
  setUp(['ulm', 'graz']);
  await runNext();
  offline.add('ulm').add('graz');
  expect(await scheduler.backUpRotation(ROTATION)).toContain('could not leave the machine');
  offline.delete('ulm');
  expect(await scheduler.backUpRotation(ROTATION)).toBeNull();
  expect(await readFile(join(directory, 'ulm/latest.age'), 'utf8')).toContain('"caPem":"second"');
  expect(protectionOf(state).copies).toHaveLength(2);
  root.request(ROTATION);
  expect([problem(), protectionOf(state).copies]).toMatchObject([null, [{ place: 'ulm' }]]);
});

test('a member refuses a backup above the limit, and keeps none that is damaged', async () => {
  const { directory } = await startRoot();
  const part = { recipient: KEY.recipient, fileBytes: 1, offset: 0, base64: 'eA==' };
  const sha256 = '0'.repeat(64);
  const large = { ...part, fileBytes: recoveryLimits.memberBackupBytes + 1 };
  expect(backupChunkSchema.safeParse({ sha256, part: large }).success).toBe(false);
  expect(await keepChunk(join(directory, 'ulm'), { sha256, part })).toEqual({ isKept: false });
  expect(await readdir(join(directory, 'ulm'))).not.toContain('latest.age');
});
