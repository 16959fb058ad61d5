/** Backups in a backup store: sends one there, and reads one from S3 without an orchestrator. */
import { rm, statfs } from 'node:fs/promises';
import { join } from 'node:path';
import type { Shell } from '../../../cli/shell.ts';
import { parseUrl } from '../../../core/base/urls.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { replaceFile } from '../../../io/replace-file.ts';
import { ARCHIVE_FILE, ARCHIVES, folderOfSite } from '../../backups/core/copies/layout.ts';
import type { BackupArchives } from '../../backups/node/copies/archives.ts';
import { S3Storage } from '../../backups/node/copies/s3-storage.ts';
import { recoveryLimits } from '../core/limits.ts';

export async function storeBackup(
  archives: BackupArchives,
  file: AsyncIterable<Uint8Array>,
  init: { readonly directory: string; readonly keep: number; readonly nowMs: number },
  signal: AbortSignal,
): Promise<void> {
  const { directory, keep, nowMs } = init;
  async function* whileSpaceLasts() {
    for await (const chunk of file) {
      signal.throwIfAborted();
      const { bavail, bsize } = await statfs(directory);
      if (bavail * bsize < recoveryLimits.backupFreeBytes)
        throw new CodedError('disk_full', `no space for a temporary backup in ${directory}`);
      yield chunk;
    }
  }
  const path = join(directory, 'outgoing-backup');
  try {
    await replaceFile(path, whileSpaceLasts(), { isDurable: false });
    await archives.put(nameAt(nowMs), path, keep, signal);
  } finally {
    await rm(path, { force: true });
  }
}

/** `address` is `s3:ENDPOINT/BUCKET/PREFIX`, as for restic. Without a name, reads the latest. */
export async function* readFromS3(
  address: string,
  { name, site }: { readonly site: string; readonly name: string | undefined },
  { env, interrupted }: Pick<Shell, 'env' | 'interrupted'>,
): AsyncGenerator<Uint8Array> {
  const [, endpoint = '', bucket, prefix = ''] =
    /^s3:(https?:\/\/[^/]+)\/([^/]+)(?:\/(.*))?$/.exec(address) ?? [];
  if (!bucket || !parseUrl(endpoint))
    throw new CodedError('invalid_request', `${address}: expected s3:https://HOST/BUCKET/PREFIX`);
  const {
    AWS_ACCESS_KEY_ID: accessKey,
    AWS_REGION: region = 'us-east-1',
    AWS_SECRET_ACCESS_KEY: secretKey,
  } = env;
  if (!accessKey || !secretKey)
    throw new CodedError('invalid_request', 'set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY');
  const storage = new S3Storage(
    { endpoint, bucket, prefix, region, accessKey, secretKey },
    interrupted,
  );
  const folder = `${folderOfSite(site)}/${ARCHIVES}`;
  // A name is too late if the clock was ahead, and the time of an object if the bucket was copied.
  const backups = (await storage.list(folder)).flatMap(({ modifiedAtMs, path }) => {
    const [own = '', file] = path.split('/');
    const stored = nameAt(modifiedAtMs);
    return file === ARCHIVE_FILE && own === (name ?? own)
      ? { own, time: [own, stored].sort().join() }
      : [];
  });
  const chosen = backups.sort((a, b) => (a.time < b.time ? -1 : 1)).at(-1)?.own;
  const file = chosen && (await storage.read(`${folder}/${chosen}/${ARCHIVE_FILE}`));
  if (!file) throw new CodedError('not_found', `${name ?? 'a backup'} in ${folder} of ${address}`);
  yield* file;
}

function nameAt(ms: number): string {
  return new Date(ms).toISOString().replace(/[-:]/g, '');
}
