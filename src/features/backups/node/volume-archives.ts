/** Reads and writes the files of a volume with tar, whatever the state of its service. */

import { once } from 'node:events';
import { chmod, mkdir } from 'node:fs/promises';
import { basename, dirname, join, posix } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { createGzip } from 'node:zlib';
import { runInSandbox, startInSandbox } from '../../../adapters/native/linux/data-sandbox.ts';
import { parseJson } from '../../../core/base/parse-json.ts';
import { extensible } from '../../../core/model/compatibility.ts';
import { CodedError } from '../../../core/model/errors.ts';
import {
  type DataRelease,
  dataReleasesSchema,
} from '../../../core/model/messages/data-releases.ts';
import type { ByteStream } from '../../../core/model/messages/node-call.ts';
import { partsOf } from '../../../core/model/spec/paths.ts';
import { IMAGE_VOLUMES, VOLUME_PATTERN } from '../../../core/model/spec/volume.ts';
import { parseBounded } from '../../../core/model/validation.ts';
import { requireSpace, whileSpaceLasts } from '../../../data/node/disk-space.ts';
import type { AgentDriver } from '../../../drivers/agent/agent-driver.ts';
import { draftPathOf } from '../../../ports/volume-folders.ts';
import type { FilesQuery, JobAction } from '../core/node-calls.ts';
import type { LocalApplication } from './application.ts';
import type { RunningJob } from './job.ts';
import { replaceData, waitUntilReady } from './restore.ts';

/**
 * `$1` is a folder, `$2` an entry of it, and `$3` the comment of an export. tar exits with 1 if a
 * file changed meanwhile.
 */
const READERS: Readonly<Record<FilesQuery['format'], string>> = {
  list: 'cd "$1"; ls -lAnb --time-style=long-iso -- "$2"',
  tar: 'tar -c --format=pax --numeric-owner --hard-dereference --no-unquote -C "$1" -- "$2" || [ $? = 1 ]',
  export:
    'tar -c --format=pax --pax-option="comment=$3" --numeric-owner --sparse --xattrs --no-unquote -C "$1" -- "$2" || [ $? = 1 ]',
};

/** The copies belong to the owner of the folder that they are placed in. */
const COPY = `
if [ -d "$2" ]; then folder=$2; else folder=$(dirname "$2"); fi
chown -hR --reference="$folder" /new
chmod --reference="$folder" /new
cp -a --remove-destination "$1" "$2"
sync -f /volume`;

/** A tar archive ends with two blocks of zeros. */
const END_OF_ARCHIVE = Buffer.alloc(1024);

/** The record of migrations is a comment in the global pax header, which other programs ignore. */
const RELEASES_COMMENT = /^\d+ comment=tendril:([\w-]+)\n/;
const TAR_BLOCK_BYTES = 512;
/** Enough for the largest record. */
const HEAD_BYTES = 32_768;

/** Resolves with the compressed output. The stream fails if the program does. */
export async function readVolumeFiles(
  agent: AgentDriver,
  { format, name, path = '' }: FilesQuery,
  signal: AbortSignal,
): Promise<ByteStream> {
  const mounts = [{ source: await locateVolume(agent, name), target: '/volume' }];
  const full = posix.join('/volume', ...partsOf(path));
  const test = ['sh', '-c', 'if [ -e "$1" ] || [ -L "$1" ]; then echo found; fi', 'sh', full];
  if ((await runInSandbox({ command: test, mounts, signal })) === '')
    throw new CodedError('not_found', `${path} in the volume`);
  const entry = full === '/volume' ? [full, '.'] : [dirname(full), basename(full)];
  const { releases = [] } = agent.core.migrated.findByVolumes([name])[0] ?? {};
  const comment = `tendril:${Buffer.from(JSON.stringify(releases)).toString('base64url')}`;
  const command = ['sh', '-ec', READERS[format], 'sh', ...entry, comment];
  const { exit, stdout } = startInSandbox({ command, mounts, signal });
  const gzip = stdout.pipe(createGzip({ level: 1 }), { end: false });
  gzip.on('error', () => undefined); // the reader may already be gone
  Promise.all([exit, once(stdout, 'close')]).then(
    () => gzip.end(),
    (error) => gzip.destroy(error),
  );
  return gzip;
}

/** Replaces a volume with the job's input. */
export async function importVolume(
  application: LocalApplication,
  volume: string,
  { discardsCurrent = false }: Extract<JobAction, { type: 'import' }>,
  job: RunningJob,
): Promise<void> {
  const { core, volumes } = application.components.agent;
  await volumes.files.withDraft(application.name, async (draft) => {
    const { head } = await receive(application, join(draft, draftPathOf(volume)), job);
    const releases = core.migrated.mergeImport(application.name, volume, readReleases(head));
    const plan = { volumes: [volume], hostFolders: [], releases };
    await replaceData(application, plan, discardsCurrent, job);
  });
  await waitUntilReady(application, job);
}

/** Empty for an archive that is not an export. */
function readReleases(head: Buffer): DataRelease[] {
  const [, encoded = ''] = RELEASES_COMMENT.exec(head.toString('latin1', TAR_BLOCK_BYTES)) ?? [];
  const json = Buffer.from(encoded, 'base64url').toString();
  return parseBounded(extensible(dataReleasesSchema), parseJson(json)).data ?? [];
}

/** Stops the application for the copy, because a program may overwrite its files when it exits. */
export async function copyIntoVolume(
  application: LocalApplication,
  volume: string,
  { entry, path }: Extract<JobAction, { type: 'copy' }>,
  job: RunningJob,
): Promise<void> {
  const { agent, signal } = application.components;
  const parts = partsOf(path).filter((part) => part !== '.');
  // The engine mounts the folders on the second level, so no link may replace one.
  const depth = basename(volume) === IMAGE_VOLUMES ? 2 : 0;
  if (parts.length < depth)
    throw new CodedError(
      'invalid_request',
      `a path in ${IMAGE_VOLUMES} begins with INSTANCE/FOLDER`,
    );
  const source = join(await locateVolume(agent, volume), ...parts.slice(0, depth));
  const target = posix.join('/volume', ...parts.slice(depth), path.endsWith('/') ? '/' : '');
  await agent.volumes.files.withDraft(application.name, async (draft) => {
    await requireSpace(source, (await receive(application, draft, job)).bytes);
    job.step('stopping the application');
    const reason = 'stopped while files are copied into its volume';
    const hold = { application: application.name, volumes: [volume], hostFolders: [], reason };
    const mounts = [
      { source: draft, target: '/new', isWritable: true },
      { source, target: '/volume', isWritable: true },
    ];
    const command = ['sh', '-ec', COPY, 'sh', `/new/${entry}`, target];
    await application.runExclusively(() =>
      agent.holds.run({ ...hold, mode: 'stop' }, () =>
        runInSandbox({ name: 'cp', command, mounts, signal }),
      ),
    );
  });
}

/** Unpacks the job's input into `folder`, and resolves with the archive's size and beginning. */
async function receive(
  { components }: LocalApplication,
  folder: string,
  job: RunningJob,
): Promise<{ readonly bytes: number; readonly head: Buffer }> {
  job.step('receiving the archive');
  await mkdir(folder, { recursive: true });
  await chmod(folder, 0o777); // as a new volume, unless the archive has an entry for the folder
  let [bytes, head, tail] = [0, Buffer.alloc(0), Buffer.alloc(0)];
  async function* count() {
    for await (const chunk of job.openInput()) {
      if (bytes < HEAD_BYTES) head = Buffer.concat([head, chunk]).subarray(0, HEAD_BYTES);
      bytes += chunk.length;
      tail = Buffer.concat([tail, chunk.subarray(-1024)]).subarray(-1024);
      yield chunk;
    }
  }
  await whileSpaceLasts(components, folder, async (signal) => {
    const owners = process.getuid?.() === 0 ? '--numeric-owner' : '--no-same-owner';
    const command = ['tar', '-xp', '--ignore-zeros', '--xattrs', owners, '-C', '/volume'];
    const mounts = [{ source: folder, target: '/volume', isWritable: true }];
    const { exit, stdin, stdout } = startInSandbox({ command, mounts, signal });
    stdout.resume();
    const sent = pipeline(count, stdin);
    sent.catch(() => undefined); // if tar has failed, its error is the cause
    await exit;
    await sent;
  });
  // tar accepts an archive that was cut off between two files.
  if (!tail.equals(END_OF_ARCHIVE))
    throw new CodedError('invalid_request', 'the file is not a complete tar archive');
  return { bytes, head };
}

async function locateVolume(agent: AgentDriver, volume: string): Promise<string> {
  if (!VOLUME_PATTERN.test(volume))
    throw new CodedError('invalid_request', 'expected a volume such as db/data');
  return agent.volumes.files.locate(volume).catch((cause) => {
    throw new CodedError('not_found', `the folder of volume ${volume}`, [], cause);
  });
}
