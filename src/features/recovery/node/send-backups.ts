/** Takes a backup to each of its places, unless the place already has one of the same state. */
import { createReadStream } from 'node:fs';
import { rm, statfs } from 'node:fs/promises';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { finished } from 'node:stream/promises';
import { formatBytes } from '../../../core/base/quantity.ts';
import { CodedError } from '../../../core/model/errors.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import type { CallNode } from '../../../io/node-client.ts';
import { replaceFile } from '../../../io/replace-file.ts';
import type { DownloadPacer } from '../../../services/links/node/download-pacer.ts';
import type { BackupArchives } from '../../backups/node/copies/archives.ts';
import { hashLocal, sizeOfLocal } from '../../backups/node/copies/files.ts';
import { recoveryLimits } from '../core/limits.ts';
import { CALL_KEEP_BACKUP } from '../core/member-copies.ts';
import { type BackupPlace, placesOf } from '../core/protection.ts';
import { DEFAULT_SCHEDULE } from '../core/schema.ts';
import { type BackupCopy, recoveryOf } from '../core/state.ts';
import type { BackupJob, BackupOutcome } from './backup-scheduler.ts';
import { abridge, type PreparedBackup } from './create-backup.ts';
import { nameAt } from './stored-backups.ts';

const CHUNK_BYTES = 256 * 1024;

interface BackupSenderComponents {
  readonly archives: Pick<BackupArchives, 'list' | 'put'>;
  readonly callMember: CallNode;
  readonly pacer: Pick<DownloadPacer, 'pace'>;
  readonly prepare: (state: OrchestratorState, maxBytes: number) => Promise<PreparedBackup>;
}

export async function sendBackups(
  components: BackupSenderComponents,
  order: BackupJob,
  { directory, nowMs }: { readonly directory: string; readonly nowMs: number },
): Promise<BackupOutcome> {
  const { isFresh, keyStamps, signal, state } = order;
  const path = join(directory, 'outgoing-backup');
  const copies = new Map(recoveryOf(state).copies?.map((copy) => [copy.place, copy]));
  const [places, problems]: [BackupPlace[], string[]] = [placesOf(state), []];
  const prepared = new Map<number, PreparedBackup>();
  let written: PreparedBackup | undefined;
  async function update(place: BackupPlace): Promise<void> {
    const { imagesInMemberBytes, imagesInStoreBytes } = recoveryLimits;
    const maxBytes = place.kind === 'member' ? imagesInMemberBytes : imagesInStoreBytes;
    const backup = prepared.get(maxBytes) ?? (await components.prepare(state, maxBytes));
    prepared.set(maxBytes, backup);
    const last = copies.get(place.id);
    const isOverLink = place.kind === 'member' || place.kind === 'store above';
    if (last && (isFresh(last) || (isOverLink && last.digest === backup.digest))) {
      // A place that does not respond may well still have its copy.
      if (await isKept(components, place, last, signal).catch(() => true)) return;
      copies.delete(place.id);
    }
    if (written !== backup) await writeWhileSpaceLasts(backup, path, directory, signal);
    written = backup;
    let file = nameAt(nowMs);
    const { keep } = recoveryOf(state).settings?.schedule ?? DEFAULT_SCHEDULE;
    if (place.kind === 'member') file = await sendToMember(components, place.name, path, order);
    else await components.archives.put(file, path, keep, signal);
    const { digest } = backup;
    const missingImages = abridge(backup.missingImages);
    copies.set(place.id, { place: place.id, file, digest, keyStamps, atMs: nowMs, missingImages });
  }
  for (const place of places)
    await update(place).catch((error: unknown) =>
      problems.push(`${place.name}: ${error instanceof Error ? error.message : error}`),
    );
  await rm(path, { force: true });
  return { problems, copies: places.flatMap(({ id }) => copies.get(id) ?? []) };
}

async function isKept(
  { archives, callMember }: BackupSenderComponents,
  { kind, name }: BackupPlace,
  { file }: BackupCopy,
  signal: AbortSignal,
): Promise<boolean> {
  if (kind === 'member')
    return (await callMember(name, CALL_KEEP_BACKUP, { sha256: file }, { signal })).isKept;
  const { items, problems } = await archives.list('');
  return problems.length > 0 || items.some((one) => one.name === file);
}

async function writeWhileSpaceLasts(
  backup: PreparedBackup,
  path: string,
  directory: string,
  signal: AbortSignal,
): Promise<void> {
  async function* chunks() {
    for await (const chunk of await backup.open()) {
      signal.throwIfAborted();
      const { bavail, bsize } = await statfs(directory);
      if (bavail * bsize < recoveryLimits.backupFreeBytes)
        throw new CodedError('disk_full', `no space for a temporary backup in ${directory}`);
      yield chunk;
    }
  }
  await replaceFile(path, chunks(), { isDurable: false });
}

/** Resolves to the hash of the file. */
async function sendToMember(
  { callMember, pacer }: BackupSenderComponents,
  member: string,
  path: string,
  { signal, state }: BackupJob,
): Promise<string> {
  const [sha256, fileBytes] = [(await hashLocal(path)) ?? '', await sizeOfLocal(path)];
  const { memberBackupBytes } = recoveryLimits;
  if (fileBytes > memberBackupBytes)
    throw new CodedError('too_large', `a member keeps at most ${formatBytes(memberBackupBytes)}`);
  const { recipient = '' } = recoveryOf(state).settings ?? {};
  let offset = 0;
  const chunks: AsyncIterable<Buffer> = createReadStream(path, { highWaterMark: CHUNK_BYTES });
  for await (const chunk of chunks) {
    await finished(Readable.from(pacer.pace(member, Readable.from([chunk]))).resume());
    const part = { recipient, fileBytes, offset, base64: chunk.toString('base64') };
    if ((await callMember(member, CALL_KEEP_BACKUP, { sha256, part }, { signal })).isKept)
      return sha256;
    offset += chunk.length;
  }
  throw new CodedError('unavailable', 'the backup was damaged on the way');
}
