/**
 * Turns a backup into the data directory of an orchestrator with one replica.
 *
 *  - restore/no-forgery: Anyone can encrypt to the public key, so a backup counts only if it
 *    contains the private key of a CA that the recovery key has endorsed under the backup's name.
 *  - restore/all-or-nothing: The directory gets its format file last, so `tendril up` refuses an
 *    interrupted restore. A failed restore removes what it has written.
 */

import { createPrivateKey, randomBytes, sign, verify, X509Certificate } from 'node:crypto';
import { mkdir, readdir, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import {
  isReadableFormat,
  openDataDirectory,
} from '../../../adapters/file-store/data-directory.ts';
import { codedFileError } from '../../../adapters/file-store/files.ts';
import { FileStore } from '../../../adapters/file-store/store.ts';
import { LevelRaftStorage } from '../../../adapters/level/raft-storage.ts';
import { certificateFingerprint } from '../../../adapters/tls/fingerprint.ts';
import { keysOf } from '../../../adapters/tls/key-ring.ts';
import { makeToken } from '../../../adapters/tls/token-secret.ts';
import { must } from '../../../core/base/assert.ts';
import { jsonTexts } from '../../../core/base/json-texts.ts';
import { parseJson } from '../../../core/base/parse-json.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { PROTOCOL_VERSION } from '../../../core/model/protocol-version.ts';
import { apply } from '../../../core/orchestrator/state/apply.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { syncFolder } from '../../../io/replace-file.ts';
import type { Store } from '../../../ports/store.ts';
import { writeText } from '../../../server/documents.ts';
import { ADMIN_TOKEN } from '../../../server/orchestrator/first-start.ts';
import { withoutOthers } from '../../../server/replica/recover.ts';
import {
  CA,
  readCaHistory,
  readCaKey,
  readReplicaKey,
} from '../../../server/replica/replica-identity.ts';
import { restoreState } from '../../../server/replica/restore-state.ts';
import { groupOf } from '../../../server/up/listen.ts';
import { type Profile, readProfile, writeProfile } from '../../../server/up/profile.ts';
import { FileBlobStore } from '../../artifacts/node/blob-store/blob-store.ts';
import { recoveryLimits } from '../core/limits.ts';
import { holdRestoredState } from '../core/state.ts';
import {
  type BackupEntry,
  type BackupManifest,
  backupManifestSchema,
  decryptBackup,
  IDENTITY_DOCUMENTS,
  MANIFEST_FILE,
  STATE_FILE,
} from './backup-file.ts';
import { endorseAuthority, type RecoveryKey } from './recovery-key.ts';

interface RestoreInit {
  readonly directory: string;
  readonly key: RecoveryKey;
  readonly nowMs: number;
  /** If set, the backup must belong to the orchestrator with this name. */
  readonly name?: string | undefined;
}

export async function restoreBackup(
  file: AsyncIterable<Uint8Array>,
  init: RestoreInit,
): Promise<BackupManifest> {
  const { directory } = init;
  const draft = join(directory, 'restoring');
  const written: string[] = [];
  try {
    const created = await mkdir(directory, { recursive: true, mode: 0o700 });
    if ((await readdir(directory)).some((name) => name !== 'lost+found'))
      throw new CodedError('conflict', `${directory} is not empty; restore into a new directory`);
    await mkdir(draft, { mode: 0o700 });
    written.push(created ?? draft);
    await (await openDataDirectory(draft)).release();
    const formatFiles = await readdir(draft);
    const manifest = await unpack(decryptBackup(init.key, file), { ...init, directory: draft });
    const contents = (await readdir(draft)).filter((name) => !formatFiles.includes(name));
    for (const name of [...contents, ...formatFiles]) {
      written.push(join(directory, name));
      await rename(join(draft, name), join(directory, name));
      await syncFolder(directory);
    }
    await rm(draft, { recursive: true });
    return manifest;
  } catch (error) {
    for (const path of written) await rm(path, { recursive: true, force: true });
    throw codedFileError(error);
  }
}

async function unpack(
  entries: AsyncGenerator<BackupEntry>,
  init: RestoreInit,
): Promise<BackupManifest> {
  const { directory, nowMs } = init;
  const manifest = parseManifest(await readEntry(entries, MANIFEST_FILE));
  const store = new FileStore(join(directory, 'documents'));
  for (const [name, text] of Object.entries(manifest.documents))
    if (IDENTITY_DOCUMENTS.includes(name)) await writeText(store, name, text);
  if (!(await isAuthentic(store, manifest, init.key).catch(() => false)))
    throw new CodedError('backup_forged', 'the recovery key was never set up for its authority');
  if ((init.name ?? manifest.name) !== manifest.name)
    throw new CodedError('backup_forged', `it belongs to ${manifest.name}, not to ${init.name}`);
  const snapshot = gunzipSync(await readEntry(entries, STATE_FILE), {
    maxOutputLength: recoveryLimits.backupDocumentBytes,
  });
  const blobs = new FileBlobStore(join(directory, 'blobs'));
  for await (const entry of entries) await writeBlob(blobs, entry);

  // The restored replica continues alone, with a log of its own even if the original was in etcd.
  // It chooses its container backend again, because this may be another machine.
  const {
    containers: __,
    log: _,
    ...profile
  } = withoutOthers(must(await readProfile(store), 'a profile'));
  await writeProfile(store, profile);
  const state = await restoreState({ snapshot: snapshot.toString(), entries: [] });
  const epoch = randomBytes(12).toString('hex');
  const { name, uid: id } = profile;
  apply(state, { atMs: nowMs, command: { type: 'recovered', epoch, id, name, former: [] } });
  holdRestoredState(state, manifest.createdAtMs);
  await writeText(store, ADMIN_TOKEN, `${addAdminToken(state, manifest, nowMs)}\n`);
  await writeLog(join(directory, 'log'), state, profile);
  return manifest;
}

async function readEntry(entries: AsyncGenerator<BackupEntry>, path: string): Promise<Buffer> {
  const next = await entries.next();
  if (
    next.done ||
    next.value.path !== path ||
    next.value.bytes > recoveryLimits.backupDocumentBytes
  )
    throw new CodedError('backup_damaged', `${path} is missing or too large`);
  const chunks = [];
  for await (const chunk of next.value.content) chunks.push(chunk);
  return Buffer.concat(chunks);
}

function parseManifest(content: Buffer): BackupManifest {
  const manifest = backupManifestSchema.safeParse(parseJson(content.toString())).data;
  if (!manifest) throw new CodedError('backup_damaged', `${MANIFEST_FILE} is invalid`);
  if (!isReadableFormat(manifest.format) || manifest.protocol > PROTOCOL_VERSION)
    throw new CodedError(
      'conflict',
      `this version cannot read the backup; restore it with tendril ${manifest.software}`,
    );
  return manifest;
}

async function isAuthentic(
  store: Store,
  { endorsement, name }: BackupManifest,
  key: RecoveryKey,
): Promise<boolean> {
  // The endorsement names the first CA, so that it outlasts rotations.
  const history = await readCaHistory(store);
  const ca = new X509Certificate((history?.formerCas?.[0] ?? history)?.caPem ?? '');
  const caKeys = keysOf((await readCaKey(store, await readReplicaKey(store))) ?? '');
  const caKey = createPrivateKey(caKeys.at(-1) ?? '');
  // A key file states its own public half, so only a signature proves that it has the private one.
  const challenge = randomBytes(32);
  return (
    verify('sha256', challenge, ca.publicKey, sign('sha256', challenge, caKey)) &&
    endorsement === endorseAuthority(key, name, certificateFingerprint(ca))
  );
}

async function writeBlob(blobs: FileBlobStore, { content, path }: BackupEntry): Promise<void> {
  const hash = /^blobs\/([0-9a-f]{64})$/.exec(path)?.[1];
  if (!hash) throw new CodedError('backup_damaged', 'it contains an unexpected file');
  const draft = await blobs.draft(hash, 'restore');
  try {
    for await (const chunk of content) await draft.write(chunk);
    await draft.complete();
  } finally {
    await draft.close();
  }
}

/** The operator may have lost every login together with the machine. */
function addAdminToken(
  state: OrchestratorState,
  { documents }: BackupManifest,
  atMs: number,
): string {
  const { id, secretHash, text } = makeToken(certificateFingerprint(documents[CA] ?? ''));
  const request = {
    type: 'createToken',
    id,
    secretHash,
    role: 'admin',
    expiresAtMs: null,
    uses: null,
  } as const;
  const audit = { sender: { name: 'tendril restore' } };
  const { answer } = apply(state, { atMs, command: { type: 'request', request, audit } });
  if (answer?.ok === false) throw new CodedError(answer.error.code, answer.error.what);
  return text;
}

async function writeLog(path: string, state: OrchestratorState, profile: Profile): Promise<void> {
  const content = Buffer.from([...jsonTexts(state)].join(''));
  const membership = groupOf(profile).map((replica) => ({ ...replica, role: 'voter' as const }));
  const storage = new LevelRaftStorage(path);
  try {
    await storage.load();
    // A snapshot can only replace entries that exist.
    const first = { index: 1, term: 1 };
    await storage.persist({ term: 1, votedFor: profile.uid, commit: 1 }, [
      { ...first, kind: 'data', data: new Uint8Array() },
    ]);
    await storage.takeSnapshot({ ...first, membership, bytes: content.length }, content, 2);
  } finally {
    await storage.close();
  }
}
