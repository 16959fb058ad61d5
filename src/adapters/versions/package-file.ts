/** Reads the tarball that `npm run package` builds: a tar archive (POSIX ustar) in gzip. */
import { promisify } from 'node:util';
import { gunzip } from 'node:zlib';
import * as z from 'zod/mini';
import { limits } from '../../core/base/limits.ts';
import { parseJson } from '../../core/base/parse-json.ts';
import { CodedError } from '../../core/model/errors.ts';
import { releaseSchema } from '../../core/model/upgrade.ts';
import type { PackageFacts } from '../../core/upgrade/node-upgrade.ts';
import { PROGRAM_PATH } from './version-folders.ts';

export interface PackageContents extends PackageFacts {
  /** By their paths in the package. */
  readonly files: ReadonlyMap<string, Uint8Array>;
}

const BLOCK = 512;
/** No part begins with two dots, so no file is outside the folder. */
const PATH = /^package((?:\/(?!\.\.)[^/]+)+)$/;

const manifestSchema = z.object({
  name: z.literal('tendril'),
  version: releaseSchema,
  os: z.tuple([z.string()]),
  cpu: z.tuple([z.string()]),
});

/** Rejects with `invalid_package`. */
export async function readPackage(packed: Uint8Array): Promise<PackageContents> {
  const archive = await promisify(gunzip)(packed, { maxOutputLength: limits.packageBytes }).catch(
    (error: NodeJS.ErrnoException) => {
      throw new CodedError('invalid_package', whyNotUnpacked(error), [], error);
    },
  );
  const files = filesIn(archive);
  const manifest = manifestSchema.safeParse(parseJson(files.get('package.json')?.toString() ?? ''));
  if (!manifest.success || !files.has(PROGRAM_PATH))
    throw new CodedError('invalid_package', 'it is not tendril for one platform');
  const { cpu, os, version } = manifest.data;
  return { version, platform: `${os[0]}-${cpu[0]}`, files };
}

function whyNotUnpacked({ code }: NodeJS.ErrnoException): string {
  if (code === 'Z_BUF_ERROR') return 'it is truncated';
  if (code === 'ERR_BUFFER_TOO_LARGE') return `it unpacks to over ${limits.packageBytes} bytes`;
  return 'it is damaged, or it is not a .tgz file';
}

function filesIn(archive: Buffer): Map<string, Buffer> {
  const files = new Map<string, Buffer>();
  for (let at = 0; archive[at] !== 0; ) {
    const field = (from: number, bytes: number) =>
      archive.toString('utf8', at + from, at + from + bytes).split('\0', 1)[0] ?? '';
    const bytes = Number.parseInt(field(124, 12), 8);
    const end = at + BLOCK + bytes;
    if (!(bytes >= 0 && end <= archive.length))
      throw new CodedError('invalid_package', 'its archive is incomplete');
    const name = [field(345, 155), field(0, 100)].filter((part) => part !== '').join('/');
    const path = PATH.exec(name)?.[1]?.slice(1);
    const type = field(156, 1);
    if (type === '0' && path !== undefined) files.set(path, archive.subarray(at + BLOCK, end));
    else if (type !== '5')
      throw new CodedError('invalid_package', `${name} is not a plain file of the package`);
    at = Math.ceil(end / BLOCK) * BLOCK;
  }
  return files;
}
