/** Streams a backup of a running orchestrator. */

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
import { verifiedChunks } from '../../../formats/verified-chunks.ts';
import { readTogether } from '../../../server/documents.ts';
import type { NodeSettings } from '../../../server/up/run-node.ts';
import { namedBlobs, usedBlobs } from '../../artifacts/core/used-blobs.ts';
import type { ArtifactService } from '../../artifacts/node/artifact-service.ts';
import { recoveryLimits } from '../core/limits.ts';
import { keyStampOf } from '../core/protection.ts';
import { recoveryOf } from '../core/state.ts';
import {
  type BackupEntry,
  type BackupManifest,
  encryptBackup,
  IDENTITY_DOCUMENTS,
  MANIFEST_FILE,
  STATE_FILE,
} from './backup-file.ts';

interface BackupSources {
  readonly state: OrchestratorState;
  readonly blobs: Pick<ArtifactService, 'filesOf' | 'has' | 'obtain' | 'read' | 'verify'>;
}

export interface PreparedBackup {
  /** Differs between two backups only if the older one lacks something that matters. */
  readonly digest: string;
  readonly missingImages: readonly string[];
  open(): Promise<AsyncIterable<Uint8Array>>;
}

/** Pushed images are included while the backup stays within `maxBytes`. */
export async function prepareBackup(
  { blobs, state }: BackupSources,
  { directory, protocol, software }: Pick<NodeSettings, 'directory' | 'protocol' | 'software'>,
  { createdAtMs, maxBytes }: { readonly createdAtMs: number; readonly maxBytes: number },
): Promise<PreparedBackup> {
  // The state is read before the first `await`, so that no log entry is applied in between.
  const { endorsement, recipient } = must(recoveryOf(state).settings, 'a recovery key');
  const snapshot = [...jsonTexts(state)].join('');
  const essentials = JSON.stringify(essentialsOf(state));
  const { missingImages, sizes } = await listBlobs({ blobs, state }, maxBytes);
  const documents = await readIdentity(directory);
  const manifest: BackupManifest = {
    name: state.name,
    createdAtMs,
    software,
    protocol,
    format: FORMAT_VERSION,
    endorsement,
    documents,
    missingImages,
  };
  const entryOf = (path: string, data: Buffer) => ({ path, bytes: data.length, content: [data] });
  async function* entries(): AsyncGenerator<BackupEntry> {
    yield entryOf(MANIFEST_FILE, Buffer.from(JSON.stringify(manifest)));
    yield entryOf(STATE_FILE, await promisify(gzip)(snapshot));
    for (const [sha256, bytes] of sizes) {
      // A blob that was damaged on disk must fail the backup, not the restore.
      const damaged = () => new CodedError('artifact_damaged', `blob ${sha256}`);
      const chunks = await blobs.read({ sha256, bytes, folder: false }, 0);
      const content = verifiedChunks(chunks, sha256, damaged);
      yield { path: `blobs/${sha256}`, bytes, content };
    }
  }
  const digest = state.hash(JSON.stringify([essentials, [...sizes], documents, software]));
  return { digest, missingImages, open: () => encryptBackup(recipient, entries(), createdAtMs) };
}

/**
 * Every request of a user moves the tip of the audit trail. The rest is what changes without one,
 * apart from what members report again after a restore, such as their status and their traffic.
 */
function essentialsOf(state: OrchestratorState): unknown[] {
  const members = [...state.children].map(([name, { record }]) => [
    record,
    state.instancesOn(name).map(({ generation, id }) => [id, generation]),
    state.volumes.recordsAt(name).map(({ id }) => id),
  ]);
  const services = [...state.services.values()].map(({ generation, key }) => [key, generation]);
  return [state.audit.tip, keyStampOf(state), members, services];
}

export function abridge(images: readonly string[]): string[] {
  const more = images.length - recoveryLimits.namedMissingImages;
  return more > 0 ? [...images.slice(0, -more), `and ${more} more`] : [...images];
}

/** The sizes of the blobs by hash. Blobs of the parent's services can be downloaded again. */
export async function listBlobs({ blobs, state }: BackupSources, maxBytes: number) {
  const named = namedBlobs(state);
  const used = [...usedBlobs(state, 'user')];
  const images = state.queries.flatMap((one) => one.pushedImages?.(state) ?? []);
  for (const blob of named) await blobs.obtain(blob);
  const sizes = new Map<string, number>();
  for (const blob of used) {
    // A replica may never have had the blobs of an earlier version.
    if (!(await blobs.has(blob))) continue;
    const files = blob.folder ? await blobs.filesOf(blob) : [];
    for (const { bytes, sha256 } of [blob, ...files]) sizes.set(sha256, bytes);
  }
  const missingImages: string[] = [];
  for (const { folders, name } of images)
    if (!(await addIfItFits(blobs, sizes, folders, maxBytes))) missingImages.push(name);
  return { sizes, missingImages };
}

/** Leaves out an image that is too large or damaged, so that it cannot fail the backup. */
async function addIfItFits(
  blobs: BackupSources['blobs'],
  sizes: Map<string, number>,
  folders: readonly BlobReference[],
  maxBytes: number,
): Promise<boolean> {
  const added = new Map<string, number>();
  for (const folder of folders) {
    if (!(await blobs.verify(folder.sha256))) return false;
    for (const { bytes, sha256 } of [folder, ...(await blobs.filesOf(folder))])
      if (!sizes.has(sha256)) added.set(sha256, bytes);
  }
  const total = [...sizes.values(), ...added.values()].reduce((a, b) => a + b, 0);
  if (added.size > 0 && total > maxBytes) return false;
  for (const sha256 of added.keys()) if (!(await blobs.verify(sha256))) return false;
  for (const [sha256, bytes] of added) sizes.set(sha256, bytes);
  return true;
}

async function readIdentity(directory: string): Promise<Record<string, string>> {
  const store = new FileStore(join(directory, 'documents'));
  const documents = await readTogether(store, IDENTITY_DOCUMENTS);
  if (!documents['authority.sealed'])
    throw new CodedError('unavailable', 'this replica does not have the CA key yet');
  return documents;
}
