/**
 * Restores and verifies snapshots (ADR 0031).
 *
 *  - backups/unpack-before-stop: An application stops for a restore only when its new data is
 *    complete on the node's disk.
 *  - backups/keep-replaced-data: Data is replaced only after a snapshot of it is durable, unless
 *    the operator has chosen to discard it.
 *  - backups/own-data-only: A restore does not replace the files in another application's host
 *    folder, or delete a path that it reads, while that application is running.
 */

import { link, lstat, mkdir, readdir, realpath, rename, rm, stat } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { listMountPoints, requireResponsive } from '../../../adapters/native/host-folder-probe.ts';
import { sleep } from '../../../async/sleep.ts';
import { splitLevel } from '../../../core/base/ids.ts';
import { namespaceOf, shortName } from '../../../core/base/namespaces.ts';
import { roundBytes } from '../../../core/base/quantity.ts';
import { CodedError, withoutTitle } from '../../../core/model/errors.ts';
import {
  hostFoldersOf,
  isOnInnerMount,
  isWithin,
  overlaps,
  writableFoldersOf,
} from '../../../core/model/spec/host-folders.ts';
import { partsOf } from '../../../core/model/spec/paths.ts';
import { IMAGE_VOLUMES } from '../../../core/model/spec/volume.ts';
import {
  applicationOfUser,
  type DataFolders,
  dataUserOf,
} from '../../../data/core/application-data.ts';
import { createReplacementHold } from '../../../data/core/holds.ts';
import { requireSpace, whileSpaceLasts } from '../../../data/node/disk-space.ts';
import { hasFiles } from '../../../io/has-files.ts';
import { emptyFolder } from '../../../io/remove-folder.ts';
import { draftPathOf, type VolumeReplacement } from '../../../ports/volume-folders.ts';
import { findBrokenTerm } from '../core/automatic-restore.ts';
import type { DataLayout, JobAction, JobOrder } from '../core/node-calls.ts';
import type { VolumeSnapshot } from '../core/snapshot.ts';
import { dropUndone } from '../core/undo-points.ts';
import type { OpenedCopy } from '../ports/snapshot-copies.ts';
import { digestProgram, type LocalApplication } from './application.ts';
import { type JobProgress, toCodedError } from './job.ts';
import { dropPrivileges } from './privileged-files.ts';
import { ResticRepository } from './restic.ts';
import { withSnapshotWriter } from './take-snapshot.ts';

const READY_WAIT_MS = 120_000;
/** An orchestrator assigns a waiting application as soon as a node reports its data. */
const ASSIGNMENT_WAIT_MS = 30_000;
const DOWNLOAD_RETRY_MS = 10_000;
/** A restore must not strike long after the operator has given up on it. */
const DOWNLOAD_STALL_MS = 600_000;
const ACCEPT_LOSS = '; if it is missing, run tendril volume accept-loss';

type RestoreAction = Extract<JobAction, { type: 'restore' }> & Pick<JobOrder, 'automatic'>;

interface UnpackOrder extends Pick<RestoreAction, 'allowsOtherSite' | 'automatic' | 'snapshot'> {
  readonly type: 'restore' | 'verify';
  readonly draft: string;
  /** The host folders that the restore may replace. Undefined to unpack all. */
  readonly hostFolders?: readonly string[];
  readonly progress: JobProgress;
}

/** Which of some host folders a snapshot contains. */
interface HostFolderCoverage {
  /** Without those that are inside another one. */
  readonly saved: string[];
  /** These were on another file system or behind a link, so their data was left out. */
  readonly omitted: string[];
  /** These did not exist, or were not backed up. */
  readonly absent: string[];
}

export async function restoreSnapshot(
  application: LocalApplication,
  action: RestoreAction,
  layout: DataLayout,
  progress: JobProgress,
): Promise<void> {
  const { agent, signal } = application.components;
  await agent.volumes.files.withDraft(application.name, async (draft) => {
    const { hostFolders } = layout;
    const unpacked = await unpack(application, { ...action, draft, hostFolders, progress });
    const snapshot = { ...unpacked, volumes: await applyRenames(unpacked.volumes, layout, draft) };
    const saved = [...snapshot.volumes, ...snapshot.hostFolders];
    // The orchestrator decides which folders are replaced, because a snapshot can be forged.
    const host = await findSavedFolders(hostFolders, snapshot, draft);
    const folders = { volumes: layout.volumes.filter(isAmong(saved)), hostFolders: host.saved };
    if (folders.volumes.length + folders.hostFolders.length === 0)
      throw new CodedError('conflict', `the application uses none of ${saved.join(', ')}`);
    const check = async () => {
      await requireResponsive(hostFolders);
      if (action.automatic)
        await requireNoData(application, { ...folders, volumes: layout.volumes });
      await refuseRunningUsers(application, host.saved, draft);
      await refuseToEmptyOmitted(host);
    };
    const findForeign = () => findForeignFolders(application, layout, host.saved);
    await check();
    const dropped = action.keepsSetuid ? 0 : await dropPrivileges(draft, host.saved, signal);
    if (dropped > 0)
      progress.warn(
        `dropped the setuid and setgid bits and the capabilities of ${dropped} ${dropped === 1 ? 'file' : 'files'} in host folders; to keep them, restore with --keep-setuid`,
      );
    await warnOfOmissions(application, layout, snapshot, { ...folders, ...host }, progress);
    const foreign = await findSavedFolders(await findForeign(), snapshot, draft);
    const omittedFolders = [...host.omitted, ...foreign.omitted];
    const plan = {
      ...folders,
      omittedFolders,
      hostVolumes: layout.hostVolumes,
      releases: snapshot.releases,
    };
    await replaceData(application, plan, action.discardsCurrent === true, progress, async () => {
      // Another application may have been started or restored in the meantime.
      await check();
      for (const path of await findForeign())
        if (await hasData(path))
          progress.warn(`${path}, which another service uses, is replaced too`);
    });
  });
  if (application.findUndoSnapshot())
    await application.snapshots.change((index) => {
      index.undoPoints = dropUndone(index.undoPoints, application.members.map(digestProgram));
    });
  await waitUntilReady(application, progress);
}

/** Gives the volumes in the draft their current names, and returns all their names. */
async function applyRenames(
  saved: readonly string[],
  { formerNames = [] }: DataLayout,
  draft: string,
): Promise<string[]> {
  let volumes = [...saved];
  for (const { former, name } of formerNames) {
    if (isAmong(volumes)(name) || !isAmong(volumes)(former)) continue;
    if ((await inspectDraft(draft, former)) !== 'plain') continue;
    if ((await inspectDraft(draft, name)) !== 'absent') continue;
    const target = join(draft, draftPathOf(name));
    await mkdir(dirname(target), { recursive: true });
    await rename(join(draft, draftPathOf(former)), target);
    volumes = [...volumes.filter((one) => !isAmong([former])(one)), name];
  }
  return volumes;
}

/** Ignores the level in the names of volumes. */
function isAmong(names: readonly string[]): (name: string) => boolean {
  return (name) => names.map(draftPathOf).includes(draftPathOf(name));
}

/** Names the data that only the snapshot has, and the data that only the application has. */
async function warnOfOmissions(
  { components, policy }: LocalApplication,
  layout: DataLayout,
  snapshot: DataFolders,
  restored: DataFolders & HostFolderCoverage,
  progress: JobProgress,
): Promise<void> {
  const isRestored = isAmong([...restored.volumes, ...restored.hostFolders]);
  for (const name of [...snapshot.volumes, ...snapshot.hostFolders]) {
    if (isRestored(name)) continue;
    const isInPart = restored.hostFolders.some((path) => isWithin(path, name));
    const skipped = isInPart ? `the rest of ${name}` : name;
    const outer = layout.hostFolders.find((path) => isWithin(name, path));
    const cause = outer ? `now mounts ${outer} instead` : 'no longer uses it';
    progress.warn(`${skipped} was skipped, because the application ${cause}`);
  }
  const reports = await components.agent.volumes.list();
  for (const name of layout.volumes.filter((one) => !isRestored(one))) {
    if (reports.some((one) => one.name === name && one.state !== 'missing'))
      progress.warn(`${name} is not in the snapshot, and keeps its data`);
    // Most images have no VOLUME.
    else if (!name.endsWith(`/${IMAGE_VOLUMES}`))
      progress.warn(`${name} is not in the snapshot${ACCEPT_LOSS}`);
  }
  const hasHostFolders = policy.hostFolders !== false || snapshot.hostFolders.length > 0;
  for (const path of hasHostFolders ? [...restored.omitted, ...restored.absent] : []) {
    let effect = ACCEPT_LOSS;
    if (!isWithinAny(restored.hostFolders)(path)) {
      if (await hasData(path)) effect = ', and keeps its data';
    } else if (restored.absent.includes(path))
      effect = ', and is removed from the folder around it';
    progress.warn(`${path} is not in the snapshot${effect}`);
  }
}

/** A snapshot lists no nested folders, and the member that mounted the outer one may be gone. */
async function findSavedFolders(
  paths: readonly string[],
  { hostFolders: listed, omittedMounts = [] }: VolumeSnapshot,
  draft: string,
): Promise<HostFolderCoverage> {
  const coverage: HostFolderCoverage = { saved: [], omitted: [], absent: [] };
  for (const path of paths.toSorted()) {
    const found = isWithinAny(listed)(path) ? await inspectDraft(draft, path) : 'absent';
    if (found === 'link' || isWithinAny(omittedMounts)(path)) coverage.omitted.push(path);
    else if (found === 'absent') coverage.absent.push(path);
    else if (!isWithinAny(coverage.saved)(path)) coverage.saved.push(path);
  }
  return coverage;
}

/** Follows no link, because a service has chosen its target. */
async function inspectDraft(draft: string, path: string): Promise<'plain' | 'link' | 'absent'> {
  let current = draft;
  for (const part of partsOf(draftPathOf(path))) {
    current = join(current, part);
    const found = await lstat(current).catch(() => null);
    if (found === null) return 'absent';
    if (found.isSymbolicLink()) return 'link';
  }
  return 'plain';
}

/** Enforces backups/own-data-only. */
async function refuseRunningUsers(
  { components, name, neighbours }: LocalApplication,
  hostFolders: readonly string[],
  draft: string,
): Promise<void> {
  for (const assignment of neighbours) {
    const { id, spec, stop } = assignment;
    if (stop || components.agent.core.reports.get(id)?.state === 'COMPLETED') continue;
    const other = splitLevel(applicationOfUser(dataUserOf(assignment))).name;
    const isOwnTeam = namespaceOf(other) === namespaceOf(splitLevel(name).name);
    const user = isOwnTeam ? shortName(other) : "another team's service";
    for (const { isWritable, path } of hostFoldersOf(spec)) {
      if (!isWithinAny(hostFolders)(path) || !(await hasData(path))) continue;
      if (!isWritable && (await inspectDraft(draft, path)) !== 'absent') continue;
      const effect = isWritable
        ? `replace ${path}, which ${user} writes to`
        : `delete ${path}, which ${user} reads`;
      throw new CodedError(
        'conflict',
        `the restore would also ${effect}; if you want that, stop ${user} first`,
      );
    }
  }
}

/** An omitted folder that has since moved into the folder around it would be emptied with it. */
async function refuseToEmptyOmitted({ omitted, saved }: HostFolderCoverage): Promise<void> {
  const mountPoints = await listMountPoints();
  for (const path of omitted) {
    const outer = saved.find((one) => isWithin(path, one));
    if (!outer || isOnInnerMount(path, outer, mountPoints)) continue;
    if ((await hasData(path)) && (await realpath(path)) === path)
      throw new CodedError(
        'conflict',
        `the restore would empty ${path}, which is not in the snapshot; restore a newer snapshot, or move its files out of ${outer} first`,
      );
  }
}

/** The folders within `hostFolders` that other services use, even if they have no instance now. */
async function findForeignFolders(
  { components, neighbours }: LocalApplication,
  { hostFolders: ownFolders, hostVolumes = [] }: DataLayout,
  hostFolders: readonly string[],
): Promise<string[]> {
  const recorded = (await components.agent.volumes.list())
    .filter(({ name }) => !hostVolumes.some((own) => own.name === name))
    .flatMap(({ folders = [] }) => folders)
    // A member that has been renamed leaves a record of the same folder behind.
    .filter((path) => !ownFolders.includes(path));
  const assigned = neighbours.flatMap(({ spec }) => writableFoldersOf(spec));
  return [...new Set([...recorded, ...assigned])].filter(isWithinAny(hostFolders));
}

function isWithinAny(outers: readonly string[]): (path: string) => boolean {
  return (path) => outers.some((outer) => isWithin(path, outer));
}

/** Unpacks a snapshot into a scratch folder, and reads it back. Rejects with `snapshot_damaged`. */
export async function verifySnapshot(
  application: LocalApplication,
  snapshot: string,
  progress: JobProgress,
): Promise<void> {
  // A draft of its own, so that a scheduled check never refuses an operator's restore.
  await application.components.agent.volumes.files.withDraft(
    `${application.name}+verify`,
    (draft) => unpack(application, { type: 'verify', draft, progress, snapshot }),
  );
}

/** Stops the application, and replaces the folders with their drafts, unless `confirm` rejects. */
export function replaceData(
  application: LocalApplication,
  {
    releases = [],
    ...folders
  }: Omit<VolumeReplacement, 'application'> & Pick<VolumeSnapshot, 'releases'>,
  discardsCurrent: boolean,
  progress: JobProgress,
  confirm?: () => Promise<void>,
): Promise<void> {
  const { components, name, snapshots } = application;
  const { agent, signal } = components;
  const plan = { ...folders, application: name, receipt: progress.receipt };
  let isSaving = false;
  const replace = async (save?: () => Promise<unknown>) => {
    isSaving = false;
    // Even with a folder that is not restored, the application could not start again.
    await requireResponsive([...folders.hostFolders, ...application.folders.hostFolders]);
    progress.step('stopping the application');
    return agent.holds.run(createReplacementHold(plan), async () => {
      await confirm?.();
      isSaving = true;
      await save?.();
      isSaving = false;
      progress.step('replacing the data');
      // If tendril exits in between, the data has no record, and no migration is skipped.
      agent.noteData({ type: 'dataReplaced', application: name, releases: [] });
      await agent.volumes.files.replace(plan);
      await agent.volumes.refresh();
      agent.noteData({ type: 'dataReplaced', application: name, releases });
    });
  };
  return application.runExclusively(async () => {
    await application.refuseOwnFolders(folders.hostFolders);
    const current = discardsCurrent ? null : await application.keepExisting(folders);
    if (current === null) return replace();
    try {
      isSaving = true;
      progress.step('checking the local snapshots');
      await snapshots.retireIfDamaged(signal, { readsData: true });
      const order = { folders: current, progress, trigger: 'before-restore' } as const;
      await withSnapshotWriter(application, order, (writer) =>
        replace(() => writer.runPass(false).then(() => writer.commit())),
      );
    } catch (error) {
      if (!isSaving) throw error;
      const { code, message } = toCodedError(error);
      const advice =
        'the current data could not be saved, so it was not replaced; to give it up, add --discard-current';
      throw new CodedError(code, `${withoutTitle(code, message)}; ${advice}`, [], error);
    }
  });
}

/** Warns if the application does not become ready with its new data. */
export async function waitUntilReady(
  application: LocalApplication,
  progress: JobProgress,
): Promise<void> {
  const { clock, signal } = application.components;
  const startMs = clock.elapsedMs();
  for (let problem = application.findUnready(); problem; problem = application.findUnready()) {
    const { members } = application;
    const waitMs = members.length === 0 ? ASSIGNMENT_WAIT_MS : READY_WAIT_MS;
    const isOver = signal.aborted || clock.elapsedMs() - startMs > waitMs;
    if (isOver || members.some(({ stop }) => stop))
      return progress.warn(`the data is in place, but ${problem}`);
    progress.step(`the data is in place; ${problem}`);
    await sleep(clock, 100, signal);
  }
}

/** Unpacks the node's own snapshot or, if it has no intact one, a copy. */
async function unpack(application: LocalApplication, order: UnpackOrder): Promise<VolumeSnapshot> {
  const { snapshots } = application;
  const local = snapshots.all.find(({ id }) => id === order.snapshot);
  if (!local) return unpackCopy(application, order);
  await requireTerms(application, order, local);
  try {
    const repository = await snapshots.openRepository(local.repository);
    await application.runExclusively(() => unpackFrom(application, repository, local, order));
    return local;
  } catch (error) {
    const isGone = (error as NodeJS.ErrnoException).code === 'ENOENT';
    if (!isGone && toCodedError(error).code !== 'snapshot_damaged') throw error;
    await snapshots.retire(local.repository);
    if (!snapshots.index.copies[local.id]?.length) throw error;
    order.progress.warn(`the snapshot is damaged on ${application.node}, so a copy is used`);
    await emptyFolder(order.draft);
    return unpackCopy(application, order);
  }
}

async function unpackCopy(
  application: LocalApplication,
  order: UnpackOrder,
): Promise<VolumeSnapshot> {
  const { components, name, snapshots } = application;
  const copy = await (await components.openCopies()).open(name, order.snapshot, components.signal);
  const { isForeign, password, snapshot } = copy;
  if (splitLevel(snapshot.application).name !== splitLevel(name).name)
    throw new CodedError('conflict', 'the snapshot belongs to another application');
  if (isForeign && !order.allowsOtherSite)
    throw new CodedError(
      'conflict',
      'the snapshot has the data of another site; name it with --from',
    );
  await requireTerms(application, order, snapshot);
  // Only the latest download is kept, so that the next attempt can continue it.
  const downloads = join(snapshots.directory, `${order.type}-download`);
  const directory = join(downloads, snapshot.id);
  await mkdir(directory, { recursive: true, mode: 0o700 });
  const remove = (path: string) => rm(path, { recursive: true, force: true });
  for (const other of await readdir(downloads))
    if (other !== snapshot.id) await remove(join(downloads, other));
  await requireSpace(order.draft, snapshot.sizeBytes);
  try {
    await download(application, copy, directory, order.progress);
    await unpackFrom(application, new ResticRepository(directory, password), snapshot, order);
    if (!isForeign && snapshot.application === name)
      await application
        .runExclusively(() => snapshots.adopt(copy, directory))
        .catch(() => undefined);
  } catch (error) {
    if (!isLinkFailure(error)) await remove(downloads);
    throw error;
  }
  await remove(downloads);
  return snapshot;
}

async function download(
  { components, snapshots }: LocalApplication,
  copy: OpenedCopy,
  directory: string,
  progress: JobProgress,
): Promise<void> {
  const { clock } = components;
  // Packs that the node still has need not cross the link. The download checks their hashes.
  for (const { path } of copy.files.filter((file) => file.path.startsWith('data/'))) {
    await mkdir(dirname(join(directory, path)), { recursive: true });
    const own = join(snapshots.directory, copy.snapshot.repository, path);
    await link(own, join(directory, path)).catch(() => undefined);
  }
  let latest = { bytes: 0, atMs: clock.elapsedMs() };
  const onProgress = (bytes: number, totalBytes: number) => {
    if (bytes > latest.bytes) latest = { bytes, atMs: clock.elapsedMs() };
    progress.step(`downloading: ${roundBytes(bytes)} of ${roundBytes(totalBytes)}`);
  };
  for (; ; await sleep(clock, DOWNLOAD_RETRY_MS, components.signal))
    try {
      return await whileSpaceLasts(components, directory, (signal) =>
        copy.download({ directory, onProgress, signal }),
      );
    } catch (error) {
      const isStalled = clock.elapsedMs() - latest.atMs > DOWNLOAD_STALL_MS;
      if (!isLinkFailure(error) || isStalled || components.signal.aborted) throw error;
    }
}

async function unpackFrom(
  { components }: LocalApplication,
  repository: ResticRepository,
  { hostFolders: saved, id, sizeBytes }: VolumeSnapshot,
  { draft, hostFolders = saved, progress, type }: UnpackOrder,
): Promise<void> {
  // restic links files that had the same inode, which a volume can inherit from a host folder.
  const skippedFolders = saved.filter((path) => !hostFolders.some((one) => overlaps(one, path)));
  progress.step('unpacking the snapshot');
  await requireSpace(draft, sizeBytes);
  const devices = await whileSpaceLasts(components, draft, (signal) =>
    repository.restore(id, draft, { rereads: type === 'verify', skippedFolders }, signal),
  );
  if (devices > 0) progress.warn(`device files are never restored; skipped: ${devices}`);
}

/** Enforces backups/no-silent-fallback before anything is downloaded. */
async function requireTerms(
  application: LocalApplication,
  { automatic }: UnpackOrder,
  snapshot: VolumeSnapshot,
): Promise<void> {
  if (!automatic) return;
  const { agent, clock } = application.components;
  const broken = findBrokenTerm(automatic, snapshot.createdAtMs, {
    nowMs: clock.nowMs(),
    skewMs: agent.clockSkewMs,
  });
  if (broken !== null) throw new CodedError('conflict', broken);
  await requireNoData(application, snapshot);
}

/** A volume that counts as missing may still have files, which only an operator can judge. */
async function requireNoData(application: LocalApplication, folders: DataFolders): Promise<void> {
  const { volumes } = application.components.agent;
  const existing = await application.keepExisting(folders);
  const found = (await volumes.list()).flatMap(({ name, state }) =>
    state !== 'missing' && folders.volumes.includes(name) ? name : [],
  );
  for (const name of existing?.volumes ?? [])
    if (await hasFiles(await volumes.files.locate(name))) found.push(name);
  for (const path of existing?.hostFolders ?? []) if (await hasData(path)) found.push(path);
  if (found.length > 0) throw new CodedError('conflict', `the node has data in ${found[0]}`);
}

async function hasData(hostPath: string): Promise<boolean> {
  const found = await stat(hostPath).catch(() => null);
  return found !== null && (!found.isDirectory() || (await hasFiles(hostPath)));
}

function isLinkFailure(error: unknown): boolean {
  return ['unreachable', 'unavailable'].includes(toCodedError(error).code);
}
