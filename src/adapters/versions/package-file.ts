/** Reads the tarball that `npm run package` builds. */
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { promisify } from 'node:util';
import { gunzip } from 'node:zlib';
import * as z from 'zod/mini';
import { limits } from '../../core/base/limits/limits.ts';
import { parseJson } from '../../core/base/parse-json.ts';
import { type PackageFacts, VERSION_PATTERN } from '../../core/base/versions.ts';
import { CodedError } from '../../core/model/errors.ts';
import { readTar, segmentsOf } from '../../formats/tar.ts';
import { PROGRAM_PATH } from './version-folders.ts';

export interface PackageContents extends PackageFacts {
  /** The files, keyed by their path in the package. */
  readonly files: ReadonlyMap<string, Uint8Array>;
}

const manifestSchema = z.object({
  name: z.literal('tendril'),
  version: z.string().check(z.regex(VERSION_PATTERN)),
  os: z.tuple([z.string()]),
  cpu: z.tuple([z.string()]),
});

/** Unpacks and validates a package. Rejects with `invalid_package`. */
export async function readPackage(packed: Uint8Array): Promise<PackageContents> {
  const archive = await promisify(gunzip)(packed, { maxOutputLength: limits.packageBytes }).catch(
    (error: NodeJS.ErrnoException) => {
      throw new CodedError('invalid_package', whyNotUnpacked(error), [], error);
    },
  );
  const files = await filesIn(archive).catch((error: Error) => {
    const what =
      error instanceof CodedError ? 'its archive is damaged or incomplete' : error.message;
    throw new CodedError('invalid_package', what, [], error);
  });
  const manifest = manifestSchema.safeParse(parseJson(files.get('package.json')?.toString() ?? ''));
  if (!manifest.success || !files.has(PROGRAM_PATH))
    throw new CodedError('invalid_package', 'it is not a tendril package for a specific platform');
  const { cpu, os, version } = manifest.data;
  return { version, platform: `${os[0]}-${cpu[0]}`, files };
}

function whyNotUnpacked({ code }: NodeJS.ErrnoException): string {
  if (code === 'Z_BUF_ERROR') return 'it is truncated';
  if (code === 'ERR_BUFFER_TOO_LARGE') return `it unpacks to over ${limits.packageBytes} bytes`;
  return 'it is damaged, or it is not a .tgz file';
}

async function filesIn(archive: Buffer): Promise<Map<string, Buffer>> {
  const files = new Map<string, Buffer>();
  for await (const { content, kind, path } of readTar(Readable.from([archive]))) {
    if (kind === 'folder') continue;
    const [top, ...segments] = segmentsOf(path);
    if (kind !== 'file' || top !== 'package' || segments.includes('..'))
      throw new Error(`${path} is not a plain file of the package`);
    files.set(segments.join('/'), await buffer(Readable.from(content)));
  }
  return files;
}
