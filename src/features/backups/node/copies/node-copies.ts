/** Uploads the snapshots of a node, and downloads copies into its repositories. */
import { appendFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { mapInLanes } from '../../../../async/map-in-lanes.ts';
import { limits } from '../../../../core/base/limits/limits.ts';
import { CodedError } from '../../../../core/model/errors.ts';
import { systemCode } from '../../../../io/system-code.ts';
import { inPhases } from '../../core/copies/layout.ts';
import { type CopyFile, PEER_SOURCE } from '../../core/copies/messages.ts';
import type { CopyTransfer, SnapshotCopies } from '../../ports/snapshot-copies.ts';
import {
  createFolder,
  hashLocal,
  hashOf,
  isDiskFull,
  moveDurably,
  sizeOfLocal,
  spareBytesAt,
} from './files.ts';
import {
  ChunkTransfer,
  type FoundCopy,
  isNotFound,
  TRANSFER_LANES,
  type TransferComponents,
} from './transfer.ts';

/** The folder in a repository for the files that are being downloaded. restic ignores it. */
const INCOMING = '.incoming';

export function createNodeCopies(components: TransferComponents): SnapshotCopies {
  return {
    async upload(to, { files, password, snapshot }, { allowance, directory, onProgress, signal }) {
      const { application, id, keep, repository } = snapshot;
      const config = await hashLocal(join(directory, 'config')).catch(throwCoded);
      if (config === null) throw new CodedError('snapshot_damaged', 'config on this node');
      const upload = {
        to,
        header: { id, repository, keep, snapshot, password },
        files: files.map(({ bytes, path }) => ({
          path,
          bytes,
          sha256: path === 'config' ? config : path.slice(-64),
        })),
        localPathOf: (path: string) => join(directory, path),
        allowance,
        onProgress,
      };
      const transfer = new ChunkTransfer(components, application, signal);
      await transfer.upload(upload).catch(throwCoded);
      return transfer.depth;
    },
    sendAhead: ({ application, files, repository }, { directory, signal }) =>
      new ChunkTransfer(components, application, signal).sendAhead({
        to: 'store',
        header: { repository },
        files: files.map(({ bytes, path }) => ({ path, bytes, sha256: path.slice(-64) })),
        localPathOf: (path) => join(directory, path),
      }),
    async open(application, id, signal) {
      const found = await new ChunkTransfer(components, application, signal).open(id, []);
      const { password, snapshot } = found.copy;
      if (!snapshot) throw new CodedError('not_found', `snapshot ${id.slice(0, 8)}`);
      return {
        snapshot,
        password,
        files: found.files.map(({ bytes, path }) => ({ path, bytes })),
        isForeign: found.isForeign,
        location: found.source.startsWith(PEER_SOURCE) ? 'peer' : 'store',
        download: (target) =>
          download(new ChunkTransfer(components, application, target.signal), found, target).catch(
            throwCoded,
          ),
      };
    },
    check: (to, application, id, signal) =>
      new ChunkTransfer(components, application, signal).check(to, id),
    list: (application, signal) => new ChunkTransfer(components, application, signal).list(),
    async findStored(application, id, signal) {
      const transfer = new ChunkTransfer(components, application, signal);
      return (await transfer.check('store', id, Number.MAX_SAFE_INTEGER)) ? transfer.depth : null;
    },
  };
}

export function throwCoded(error: unknown): never {
  if (error instanceof CodedError || !systemCode(error)) throw error;
  throw new CodedError(isDiskFull(error) ? 'disk_full' : 'volume_failed', String(error), [], error);
}

async function download(
  transfer: ChunkTransfer,
  nearest: FoundCopy,
  { directory, onProgress }: CopyTransfer,
): Promise<void> {
  const partialOf = ({ path }: CopyFile) => join(directory, INCOMING, hashOf(path));
  const wanted: CopyFile[] = [];
  let [doneBytes, totalBytes] = [0, 0];
  for (const file of nearest.files) {
    if ((await hashLocal(join(directory, file.path))) === file.sha256) continue;
    wanted.push(file);
    totalBytes += file.bytes;
    doneBytes += await sizeOfLocal(partialOf(file));
  }
  if (wanted.length === 0) return;
  await createFolder(join(directory, INCOMING));
  // A low disk would make the node stop workloads.
  if (totalBytes - doneBytes > (await spareBytesAt(directory, 1 / 10, limits.lowDiskMaxBytes)))
    throw new CodedError(
      'disk_full',
      `this node has no space to download ${Math.ceil(totalBytes / 1024 ** 2)} MiB`,
    );

  const fetchFrom = async (copy: FoundCopy, file: CopyFile): Promise<void> => {
    const partial = partialOf(file);
    await appendFile(partial, '', { mode: 0o600 });
    const from = await sizeOfLocal(partial);
    for await (const chunk of transfer.read(copy, file, from)) {
      await appendFile(partial, chunk);
      doneBytes += chunk.length;
      onProgress?.(Math.min(doneBytes, totalBytes), totalBytes);
    }
    if ((await hashLocal(partial)) === file.sha256)
      return moveDurably(partial, join(directory, file.path));
    await rm(partial);
    // The damage may be in the part from an earlier attempt.
    if (from > 0) return fetchFrom(copy, file);
    throw new CodedError('snapshot_damaged', `no copy has an intact ${file.path}`);
  };

  const tried = [nearest.source];
  const copies: Promise<FoundCopy | null>[] = [Promise.resolve(nearest)];
  const fetchFromAny = async (file: CopyFile) => {
    let failure: CodedError | undefined;
    for (let at = 0; ; at += 1) {
      copies[at] ??= transfer
        .open(nearest.copy.id, tried)
        .catch((error) => (isNotFound(error) ? null : Promise.reject(error)));
      const copy = await copies[at];
      if (!copy) throw failure;
      try {
        return await fetchFrom(copy, file);
      } catch (error) {
        if (!(error instanceof CodedError)) throw error;
        // The snapshot does not count as damaged while a copy is merely out of reach.
        if (!failure || error.code === 'unreachable') failure = error;
      }
    }
  };
  for (const phase of inPhases(wanted)) await mapInLanes(phase, TRANSFER_LANES, fetchFromAny);
  await rm(join(directory, INCOMING), { recursive: true, force: true });
}
