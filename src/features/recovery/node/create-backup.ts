/** Streams a backup of a running orchestrator. */

import { createHash } from 'node:crypto';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { gzip } from 'node:zlib';
import { FORMAT_VERSION } from '../../../adapters/file-store/data-directory.ts';
import { FileStore } from '../../../adapters/file-store/store.ts';
import { must } from '../../../core/base/assert.ts';
import { jsonTexts } from '../../../core/base/json-texts.ts';
import { CodedError } from '../../../core/model/errors.ts';
import type { BlobReference } from '../../../core/model/spec/artifact.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { readTogether } from '../../../server/documents.ts';
import type { NodeSettings } from '../../../server/up/run-node.ts';
import { namedBlobs, usedBlobs } from '../../artifacts/core/used-blobs.ts';
import type { ArtifactService } from '../../artifacts/node/artifact-service.ts';
import { recoveryOf } from '../core/state.ts';
import {
  type BackupEntry,
  type BackupManifest,
  encryptBackup,
  IDENTITY_DOCUMENTS,
  MANIFEST_FILE,
  STATE_FILE,
} from './backup-file.ts';

/** The size up to which optional blobs may grow a backup. Each scheduled backup is complete. */
const OPTIONAL_BLOBS_BYTES = 2 * 1024 ** 3;

interface BackupSources {
  readonly state: OrchestratorState;
  readonly blobs: Pick<ArtifactService, 'filesOf' | 'has' | 'obtain' | 'read' | 'verify'>;
}

export async function createBackup(
  { blobs, state }: BackupSources,
  { directory, protocol, software }: Pick<NodeSettings, 'directory' | 'protocol' | 'software'>,
  createdAtMs: number,
): Promise<AsyncIterable<Uint8Array>> {
  // The state is read before the first `await`, so that no log entry is applied in between.
  const { endorsement, recipient } = must(recoveryOf(state).settings, 'a recovery key');
  const snapshot = [...jsonTexts(state)].join('');
  const sizes = await listBlobs({ blobs, state });
  const documents = await readIdentity(directory);
  const manifest: BackupManifest = {
    name: state.name,
    createdAtMs,
    software,
    protocol,
    format: FORMAT_VERSION,
    endorsement,
    documents,
  };
  const entryOf = (path: string, data: Buffer) => ({ path, bytes: data.length, content: [data] });
  async function* entries(): AsyncGenerator<BackupEntry> {
    yield entryOf(MANIFEST_FILE, Buffer.from(JSON.stringify(manifest)));
    yield entryOf(STATE_FILE, await promisify(gzip)(snapshot));
    for (const [sha256, bytes] of sizes) {
      const content = verify(sha256, await blobs.read({ sha256, bytes, folder: false }, 0));
      yield { path: `blobs/${sha256}`, bytes, content };
    }
  }
  return encryptBackup(recipient, entries(), createdAtMs);
}

/** A blob that was damaged on disk must fail the backup, not the restore. */
async function* verify(sha256: string, chunks: AsyncIterable<Uint8Array>) {
  const hash = createHash('sha256');
  for await (const chunk of chunks) {
    hash.update(chunk);
    yield chunk;
  }
  if (hash.digest('hex') !== sha256) throw new CodedError('artifact_damaged', `blob ${sha256}`);
}

/** The sizes of the blobs by hash. Blobs of the parent's services can be downloaded again. */
export async function listBlobs({ blobs, state }: BackupSources): Promise<Map<string, number>> {
  const named = namedBlobs(state);
  const used = [...usedBlobs(state, 'user')];
  const optional = state.queries.flatMap((one) => one.optionalBackupBlobs?.(state) ?? []);
  for (const blob of named) await blobs.obtain(blob);
  const sizes = new Map<string, number>();
  for (const blob of used) {
    // A replica may never have had the blobs of an earlier version.
    if (!(await blobs.has(blob))) continue;
    const files = blob.folder ? await blobs.filesOf(blob) : [];
    for (const { bytes, sha256 } of [blob, ...files]) sizes.set(sha256, bytes);
  }
  for (const folder of optional) await addIfItFits(blobs, sizes, folder);
  return sizes;
}

/** Leaves out a folder that is too large or damaged, so that it cannot fail the backup. */
async function addIfItFits(
  blobs: BackupSources['blobs'],
  sizes: Map<string, number>,
  folder: BlobReference,
): Promise<void> {
  if (!(await blobs.verify(folder.sha256))) return;
  const added = [folder, ...(await blobs.filesOf(folder))].filter(
    ({ sha256 }) => !sizes.has(sha256),
  );
  const total = [...sizes.values(), ...added.map(({ bytes }) => bytes)].reduce((a, b) => a + b, 0);
  if (total > OPTIONAL_BLOBS_BYTES) return;
  for (const { sha256 } of added) if (!(await blobs.verify(sha256))) return;
  for (const { bytes, sha256 } of added) sizes.set(sha256, bytes);
}

async function readIdentity(directory: string): Promise<Record<string, string>> {
  const store = new FileStore(join(directory, 'documents'));
  const documents = await readTogether(store, IDENTITY_DOCUMENTS);
  if (!documents['authority.sealed'])
    throw new CodedError('unavailable', 'this replica does not have the CA key yet');
  return documents;
}
