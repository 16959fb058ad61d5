/**
 * Replaces the data of several folders with prepared drafts (ADR 0031). Renaming the folder of the
 * drafts to `volumes/.committed/APPLICATION` commits the replacement, and every later step can be
 * repeated.
 *
 *  - volumes/replace-all-or-nothing: After a crash at any point, instances start either with the
 *    old data in all folders, or with the new data in all folders.
 */
import { existsSync } from 'node:fs';
import {
  lstat,
  mkdir,
  readdir,
  readFile,
  realpath,
  rename,
  statfs,
  writeFile,
} from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import * as z from 'zod/mini';
import { freeBytesOf } from '../../core/base/free-space.ts';
import { CodedError } from '../../core/model/errors.ts';
import { IMAGE_VOLUMES } from '../../core/model/spec/volume.ts';
import { removeFolder } from '../../io/remove-folder.ts';
import { syncFolder } from '../../io/replace-file.ts';
import { syncFileSystem } from '../../io/sync-files.ts';
import { DRAFTS, draftPathOf, type VolumeReplacement } from '../../ports/volume-folders.ts';
import { ioErrorCode } from '../shared/linux/io-errors.ts';
import { makePrivate } from '../shared/linux/private-folder.ts';
import { listMountPoints } from './host-folder-probe.ts';
import { runInSandbox } from './linux/data-sandbox.ts';

const PLAN = 'plan.json';
const planSchema = z.object({
  mountPoints: z.optional(z.array(z.string())),
  application: z.string(),
  volumes: z.array(z.string()),
  hostFolders: z.array(z.string()),
  omittedFolders: z.optional(z.array(z.string())),
  hostVolumes: z.optional(z.array(z.object({ name: z.string(), folders: z.array(z.string()) }))),
  seeded: z.optional(z.array(z.string())),
  receipt: z.optional(z.string()),
});

interface CommittedPlan extends VolumeReplacement {
  /** Where the disks of the folders were mounted, apart from the disk of the drafts. */
  readonly mountPoints?: readonly string[] | undefined;
}

/** What the earlier copies of a replacement add to each disk, by device number. */
type DiskGrowth = Map<number, DiskUsage>;

interface DiskUsage {
  readonly bytes: number;
  readonly inodes: number;
}

/** `directory` contains the node's volumes. Changes no data if it rejects before the rename. */
export async function commitReplacement(
  directory: string,
  committed: string,
  plan: VolumeReplacement,
): Promise<void> {
  const drafts = await realpath(join(directory, DRAFTS, plan.application));
  const mountPoints: string[] = [];
  const growth: DiskGrowth = new Map();
  for (const name of [...plan.volumes, ...plan.hostFolders]) {
    const draft = join(drafts, 'data', draftPathOf(name));
    if ((await realpath(draft).catch(() => null)) !== draft) throw notFolder(name);
    const isHostFolder = plan.hostFolders.includes(name);
    if (isHostFolder && (await lstat(draft)).isFile()) {
      await checkHostFile(draft, name, growth);
      mountPoints.push(...(await findOwnMounts(name, drafts)));
      continue;
    }
    // The engine mounts the subfolders of this volume, and would follow a link there.
    const depth = !isHostFolder && basename(name) === IMAGE_VOLUMES ? 2 : 0;
    if (!(await secureFolders(draft, depth))) throw notFolder(name);
    const folder = isHostFolder ? name : join(directory, name);
    if (isHostFolder) await createHostFolder(folder);
    else await mkdir(dirname(folder), { recursive: true, mode: 0o700 });
    mountPoints.push(...(await findOwnMounts(folder, drafts)));
    if (isHostFolder) await requireSpace(draft, folder, name, growth);
    else if (!(await isRenamable(folder, draft))) {
      await mkdir(folder, { recursive: true });
      await requireSpace(draft, await realpath(folder), name, growth);
    }
  }
  await writeFile(join(drafts, PLAN), JSON.stringify({ ...plan, mountPoints }));
  await mkdir(dirname(committed), { recursive: true, mode: 0o700 });
  await syncFileSystem(drafts);
  await rename(drafts, committed);
  await syncFolder(dirname(committed));
}

export async function readPlan(committed: string): Promise<CommittedPlan> {
  return planSchema.parse(JSON.parse(await readFile(join(committed, PLAN), 'utf8')));
}

/** Moves the drafts that are left in `committed` into place. */
export async function applyReplacement(
  directory: string,
  committed: string,
  plan: CommittedPlan,
): Promise<void> {
  // After a power cut, the new data must not end up beneath a disk that is mounted later.
  const mounted = await listMountPoints();
  const absent = plan.mountPoints?.find((point) => !mounted.includes(point));
  if (absent)
    throw new CodedError('volume_missing', `new data is waiting for its disk; mount ${absent}`);
  const drafts = await realpath(committed);
  for (const [at, volume] of plan.volumes.entries()) {
    const [draft, folder] = [join(drafts, 'data', draftPathOf(volume)), join(directory, volume)];
    if (!existsSync(draft)) continue;
    const replaced = join(drafts, `replaced-${at}`);
    if (!(await isRenamable(folder, draft)) || !(await exchange(folder, draft, replaced)))
      await copyOver(draft, await realpath(folder));
  }
  // A host folder keeps its inode, because programs outside tendril may have it open.
  for (const path of plan.hostFolders) {
    const draft = join(drafts, 'data', draftPathOf(path));
    await ((await lstat(draft)).isFile() ? copyOverFile(draft, path) : copyOver(draft, path));
  }
}

/** Ends the commit in one durable step. The replaced data is left in the folder of the drafts. */
export async function endReplacement(directory: string, committed: string): Promise<void> {
  const drafts = join(directory, DRAFTS, basename(committed));
  await removeFolder(drafts);
  await mkdir(dirname(drafts), { recursive: true, mode: 0o700 });
  await rename(committed, drafts);
  await syncFolder(dirname(committed));
}

/**
 * The mount points that `folder` depends on and `drafts` does not. Rejects if there is one inside
 * the folder, because deleting the old data would fail halfway.
 */
async function findOwnMounts(folder: string, drafts: string): Promise<string[]> {
  const path = await realpath(folder).catch(() => folder);
  const all = await listMountPoints();
  const nested = all.find((point) => point.startsWith(`${path}/`));
  if (nested)
    throw new CodedError('conflict', `the data contains another file system; unmount ${nested}`);
  return all.filter(
    (point) => `${path}/`.startsWith(`${point}/`) && !drafts.startsWith(`${point}/`),
  );
}

/** False for a mount point or a link to another disk, which must stay where it is. */
async function isRenamable(folder: string, draft: string): Promise<boolean> {
  const found = await lstat(folder).catch(() => lstat(dirname(folder)));
  return found.isDirectory() && found.dev === (await lstat(draft)).dev;
}

/** Returns false for a bind mount, which looks like a plain folder. */
async function exchange(folder: string, draft: string, replaced: string): Promise<boolean> {
  try {
    if (existsSync(folder)) await rename(folder, replaced);
    await rename(draft, folder);
  } catch (error) {
    if (!['EBUSY', 'EXDEV'].includes(ioErrorCode(error))) throw error;
    await mkdir(folder, { recursive: true });
    return false;
  }
  await syncFolder(dirname(folder));
  return true;
}

function runOnBoth(script: string, draft: string, folder: string): Promise<string> {
  return runInSandbox({
    command: ['sh', '-ec', script],
    mounts: [
      { source: draft, target: '/new' },
      { source: folder, target: '/old', isWritable: true },
    ],
  });
}

async function copyOver(draft: string, folder: string): Promise<void> {
  await runOnBoth('find /old -mindepth 1 -delete; cp -a /new/. /old; sync -f /old', draft, folder);
}

async function copyOverFile(draft: string, path: string): Promise<void> {
  if (!existsSync(path))
    await runInSandbox({
      command: ['sh', '-Cc', 'umask 077; : >"/old/$0"', basename(path)],
      mounts: [{ source: dirname(path), target: '/old', isWritable: true }],
    });
  // cp would leave the new contents with the old setuid bit (backups/no-restored-privileges).
  await runOnBoth('chmod ug-s /old; cp -aT /new /old; sync -f /old', draft, path);
}

/** The sandbox also refuses a path with a link, but only after the folders have been created. */
async function createHostFolder(path: string): Promise<void> {
  let existing = path;
  while (!existsSync(existing)) existing = dirname(existing);
  if ((await realpath(existing)) !== existing)
    throw new CodedError('volume_failed', `${path} is behind a symbolic link`);
  await mkdir(path, { recursive: true, mode: 0o755 });
}

/** An absent file is created only after the commit, so that no service starts with an empty one. */
async function checkHostFile(draft: string, path: string, growth: DiskGrowth): Promise<void> {
  const found = await lstat(path).catch(() => null);
  if (found?.isFile()) return requireSpace(draft, path, path, growth);
  if (found) throw new CodedError('conflict', `${path} is a file only in the new data; remove it`);
  const folder = dirname(path);
  await createHostFolder(folder);
  await runOnBoth('touch /old', draft, folder);
  await addGrowth(growth, folder, path, { bytes: (await lstat(draft)).blocks * 512, inodes: 1 });
}

/** A copy that fails after the commit would keep the application stopped. */
async function requireSpace(
  draft: string,
  folder: string,
  name: string,
  growth: DiskGrowth,
): Promise<void> {
  const script = 'touch /old; for unit in -k --inodes; do du -s $unit /new; du -s $unit /old; done';
  const lines = (await runOnBoth(script, draft, folder)).split('\n');
  const [newKiB = 0, oldKiB = 0, newInodes = 0, oldInodes = 0] = lines.map((line) =>
    Number.parseInt(line, 10),
  );
  const added = { bytes: 1024 * (newKiB - oldKiB), inodes: newInodes - oldInodes };
  await addGrowth(growth, folder, name, added);
}

/** Rejects with `disk_full` if the disk of `folder` cannot take that much more. */
async function addGrowth(
  growth: DiskGrowth,
  folder: string,
  name: string,
  added: DiskUsage,
): Promise<void> {
  const [{ dev }, disk] = [await lstat(folder), await statfs(folder)];
  const bytes = (growth.get(dev)?.bytes ?? 0) + added.bytes;
  const inodes = (growth.get(dev)?.inodes ?? 0) + added.inodes;
  growth.set(dev, { bytes, inodes });
  // Btrfs has no fixed number of inodes, and reports 0.
  if (bytes > freeBytesOf(disk) || (disk.files > 0 && inodes > disk.ffree))
    throw new CodedError('disk_full', `the new data does not fit on the disk of ${name}`);
}

/**
 * Makes `depth` levels of folders private, and resolves with whether those levels and the next one
 * consist only of plain folders. No service can then put a link in their place, so root may mount
 * them by path. This enforces docker/private-image-volumes.
 */
async function secureFolders(folder: string, depth: number): Promise<boolean> {
  if (!(await lstat(folder)).isDirectory()) return false;
  if (depth === 0) return true;
  await makePrivate(folder);
  for (const entry of await readdir(folder))
    if (!(await secureFolders(join(folder, entry), depth - 1))) return false;
  return true;
}

function notFolder(name: string): CodedError {
  return new CodedError(
    'volume_failed',
    `the new data has no plain folder where ${name} needs one`,
  );
}
