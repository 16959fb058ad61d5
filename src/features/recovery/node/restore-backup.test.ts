import { randomBytes } from 'node:crypto';
import { mkdir, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { FileStore } from '../../../adapters/file-store/store.ts';
import { certificateFingerprint } from '../../../adapters/tls/fingerprint.ts';
import { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { sha256 } from '../../../drivers/sha256.ts';
import { writeText } from '../../../server/documents.ts';
import { ReplicaIdentity } from '../../../server/replica/replica-identity.ts';
import { writeProfile } from '../../../server/up/profile.ts';
import { recoveryOf } from '../core/state.ts';
import { prepareBackup } from './create-backup.ts';
import {
  createRecoveryKey,
  endorseAuthority,
  type RecoveryKey,
  readRecoveryKey,
} from './recovery-key.ts';
import { restoreBackup } from './restore-backup.ts';

const text = randomBytes(80_000).toString('hex');
const blob = { sha256: sha256(text), bytes: text.length, folder: false };
let folder: string;
let key: RecoveryKey;
let root: Awaited<ReturnType<typeof createOrchestrator>>;
let file: Buffer;

async function createKey(name: string): Promise<RecoveryKey> {
  await createRecoveryKey(join(folder, name));
  return readRecoveryKey(join(folder, name));
}

async function createOrchestrator(name: string) {
  const directory = join(folder, name);
  const store = new FileStore(join(directory, 'documents'));
  const uid = '0123456789abcdef';
  const init = { id: uid, name, serverNames: ['localhost'], lifetimeMs: undefined };
  const { caPem } = await ReplicaIdentity.open(store, init, Date.now());
  const roles = { orchestrates: true, works: false, parent: null };
  await writeProfile(store, {
    uid,
    name,
    ...roles,
    listen: '127.0.0.1:7443',
    advertise: [],
    policy: 'spread',
    labels: {},
  });
  const endorsement = endorseAuthority(key, name, certificateFingerprint(caPem));
  return { caPem, directory, endorsement, name, store };
}

async function backUp({ directory, endorsement, name }: typeof root, stored = text) {
  const state = new OrchestratorState(sha256);
  state.name = name;
  state.putResource({
    kind: 'Artifact',
    name: 'menu',
    labels: {},
    spec: blob,
    createdAtMs: 0,
    updatedAtMs: 0,
  });
  recoveryOf(state).settings = { recipient: key.recipient, endorsement };
  const blobs = {
    filesOf: async () => [],
    verify: async () => true,
    has: async () => true,
    obtain: async () => undefined,
    read: async () => Readable.from([Buffer.from(stored)]),
  };
  const settings = { directory, protocol: 1, software: '1.0.0' };
  const backup = await prepareBackup({ blobs, state }, settings, { createdAtMs: 0, maxBytes: 0 });
  return buffer(await backup.open());
}

async function expectRefusal(content: Buffer, code: string, init = {}): Promise<void> {
  const directory = await mkdtemp(join(folder, 'empty-'));
  const restored = restoreBackup(Readable.from([content]), { directory, key, nowMs: 0, ...init });
  await expect(restored).rejects.toMatchObject({ code });
  expect(await readdir(directory)).toEqual([]);
}

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), 'tendril-restore-'));
  key = await createKey('recovery.key');
  root = await createOrchestrator('root');
  file = await backUp(root);
});
afterAll(() => rm(folder, { recursive: true }));

test('a restore has the authority and the blobs', async () => {
  const directory = join(folder, 'new/data');
  await restoreBackup(Readable.from([file]), { directory, key, nowMs: 0 });
  expect(await readFile(join(directory, 'documents/ca.pem'), 'utf8')).toBe(root.caPem);
  expect(await readFile(join(directory, 'blobs', blob.sha256), 'utf8')).toBe(text);
});

test('restore/all-or-nothing: a wrong key, a flipped bit or a short file leaves nothing', async () => {
  await expectRefusal(file, 'recovery_key_wrong', { key: await createKey('other.key') });
  const firstChunkEnd = file.indexOf('\n', file.indexOf('\n--- ') + 1) + 1 + 16 + 65_552;
  for (const at of [0, 500, firstChunkEnd, file.length - 1]) {
    const flipped = Buffer.from(file);
    flipped[at] = file.readUInt8(at) ^ 1;
    await expectRefusal(flipped, 'backup_damaged');
    await expectRefusal(file.subarray(0, at), 'backup_damaged');
  }
});

test('a directory with files is refused and left alone', async () => {
  const directory = join(folder, 'used');
  await mkdir(directory);
  await writeFile(join(directory, 'sales'), '');
  await expectRefusal(file, 'conflict', { directory });
  expect(await readdir(directory)).toEqual(['sales']);
});

test('restore/no-forgery: a stolen site cannot write a backup of the root', async () => {
  const site = await createOrchestrator('ulm');
  await expectRefusal(await backUp(site), 'backup_forged', { name: 'root' });
  await expectRefusal(await backUp({ ...site, name: 'root' }), 'backup_forged');
  await writeText(site.store, 'ca.pem', root.caPem);
  await expectRefusal(await backUp({ ...root, directory: site.directory }), 'backup_forged');
});

test('a damaged blob fails the backup', async () => {
  await expect(backUp(root, `x${text.slice(1)}`)).rejects.toMatchObject({
    code: 'artifact_damaged',
  });
});
