/** Reads a backup from S3 without an orchestrator. */
import type { Shell } from '../../../cli/shell.ts';
import { parseUrl } from '../../../core/base/urls.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { ARCHIVE_FILE, ARCHIVES, folderOfSite } from '../../backups/core/copies/layout.ts';
import { S3Storage } from '../../backups/node/copies/s3-storage.ts';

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

export function nameAt(ms: number): string {
  return new Date(ms).toISOString().replace(/[-:]/g, '');
}
