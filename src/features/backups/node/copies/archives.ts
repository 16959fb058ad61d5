/** Keeps the backups of orchestrators in the store. Each is one opaque, already encrypted file. */
import { abortAfter } from '../../../../async/sleep.ts';
import { CodedError } from '../../../../core/model/errors.ts';
import { verifiedChunks } from '../../../../formats/verified-chunks.ts';
import type { Clock } from '../../../../ports/clock.ts';
import { ARCHIVE_FILE, ARCHIVES } from '../../core/copies/layout.ts';
import { copyLimits } from '../../core/copies/limits.ts';
import { expectReply, LIST_COPIES_MS, type StoredArchive } from '../../core/copies/messages.ts';
import { hashLocal, hashOf, sizeOfLocal } from './files.ts';
import { throwCoded } from './node-copies.ts';
import { ChunkTransfer, type TransferComponents } from './transfer.ts';

/** `site` is a path from this orchestrator, or empty for itself. Failures are CodedErrors. */
export interface BackupArchives {
  /**
   * Stores a file in the nearest store above this orchestrator, or in its own if it is the root.
   * `name` has letters, digits, `.`, `_` and `-`. Rejects with `conflict` if another file has it.
   */
  put(name: string, filePath: string, keep: number, signal: AbortSignal): Promise<void>;
  /** The oldest comes first. `problems` are the reasons why archives may be missing. */
  list(site: string): Promise<{ items: StoredArchive[]; problems: string[] }>;
  /** If the file is damaged, the iteration ends with `snapshot_damaged`. */
  read(site: string, name: string): Promise<AsyncIterable<Uint8Array>>;
}

export function createArchives(
  components: TransferComponents & { readonly clock: Clock },
  stopped: AbortSignal,
): BackupArchives {
  return {
    async put(name, filePath, keep, signal) {
      const sha256 = await hashLocal(filePath).catch(throwCoded);
      if (sha256 === null) throw new CodedError('not_found', filePath);
      const bytes = await sizeOfLocal(filePath);
      if (bytes > copyLimits.copyFileBytes)
        throw new CodedError(
          'too_large',
          `a backup store takes files of up to ${copyLimits.copyFileBytes} bytes`,
        );
      const header = { id: hashOf(name), repository: name, keep, password: '' };
      const files = [{ path: ARCHIVE_FILE, bytes, sha256 }];
      const transfer = new ChunkTransfer(components, ARCHIVES, signal);
      await transfer
        .upload({ to: 'store', header, files, localPathOf: () => filePath })
        .catch(throwCoded);
    },
    list: (site) =>
      abortAfter(components.clock, LIST_COPIES_MS, stopped, async (signal) => {
        const reply = await components.send({ type: 'list', site, application: ARCHIVES }, signal);
        const { archives, problems } = expectReply('list', reply);
        if (archives.length === 0 && problems.length > 0)
          throw new CodedError('unavailable', problems.join('; '));
        return { items: archives.sort((a, b) => a.storedAtMs - b.storedAtMs), problems };
      }),
    async read(site, name) {
      const transfer = new ChunkTransfer(components, ARCHIVES, stopped, site);
      const found = await transfer.open(hashOf(name), []).catch((error: unknown) => {
        const isMissing = error instanceof CodedError && error.code === 'not_found';
        throw isMissing ? new CodedError('not_found', `${name} in the backup store`) : error;
      });
      const file = found.files.find(({ path }) => path === ARCHIVE_FILE);
      if (!file) throw new CodedError('snapshot_damaged', name);
      const damaged = () => new CodedError('snapshot_damaged', name);
      return verifiedChunks(transfer.read(found, file, 0), file.sha256, damaged);
    },
  };
}
