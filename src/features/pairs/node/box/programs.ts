/**
 * The agent's own program, which is outside the mirror. The launcher chooses it from the agent's
 * folder as it does for a node, and an upgrade of the node brings the same version there.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync } from 'node:fs';
import { mkdir } from 'node:fs/promises';
import { join, relative } from 'node:path';
import type { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { VersionFolders } from '../../../../adapters/versions/version-folders.ts';
import { isNewer, VERSION_PATTERN } from '../../../../core/base/versions.ts';
import { CodedError } from '../../../../core/model/errors.ts';
import { homeOf } from '../paths.ts';
import { run } from './run.ts';

/** A tar archive of a version in the data directory, with its Node. Empty if it is not there. */
export function packVersion(directory: string, version: string): Readable {
  const versions = join(directory, 'versions');
  const file = join(versions, version, '.node-version');
  const isThere = VERSION_PATTERN.test(version) && existsSync(file);
  const names = isThere ? [version, `node-${readFileSync(file, 'utf8')}`] : [];
  const present = names.filter((name) => existsSync(join(versions, name)));
  const tar = spawn('tar', ['-c', '-C', versions, '--', ...present], {
    stdio: ['ignore', 'pipe', 'ignore'],
  });
  return tar.on('error', () => undefined).stdout;
}

/** Unpacks a version beside the running one, without making it current. */
export async function unpackVersion(
  directory: string,
  { running, version }: { readonly running: string; readonly version: string },
  archive: Readable,
): Promise<void> {
  const home = homeOf(directory);
  const [folders, versions] = [new VersionFolders(home), join(home, 'versions')];
  await folders.keepOnly(running);
  await mkdir(versions, { recursive: true, mode: 0o700 });
  // The Node that is running must stay whole. Any other may be left from an interrupted attempt.
  const own = relative(versions, process.execPath).split('/')[0];
  const tar = spawn('tar', ['-x', '--anchored', `--exclude=${own}`, '-C', versions], {
    stdio: ['pipe', 'ignore', 'ignore'],
  });
  const [[code]] = await Promise.all([once(tar, 'close'), pipeline(archive, tar.stdin)]);
  if (code !== 0 || !existsSync(folders.programOf(version)))
    throw new CodedError('not_found', `cannot get ${version} from the active box; install it`);
  await run('sync', '--file-system', versions);
}

/** Gives this box's agent the version that its node has confirmed, from its next start on. */
export async function followNode(directory: string, running: string): Promise<void> {
  const folders = new VersionFolders(homeOf(directory));
  const version = new VersionFolders(directory).current();
  const own = folders.current();
  if (version === null || isNewer(running, version) || (own && !isNewer(version, own))) return;
  await unpackVersion(directory, { running, version }, packVersion(directory, version));
  await folders.makeCurrent(version);
}
