/**
 * Takes a snapshot in two passes, like the pre-copy phase of a live migration (ADR 0031).
 *
 *  - backups/one-instant: A snapshot has all folders as they were at one instant, unless a service
 *    that writes to them has opted out of being frozen.
 *  - backups/default-is-harmless: A snapshot under the default policy freezes briefly, gives way
 *    to every change of the instances, and is skipped if the data is unchanged.
 */

import { listMountPoints } from '../../../adapters/native/host-folder-probe.ts';
import { runInSandbox, type SandboxMount } from '../../../adapters/native/linux/data-sandbox.ts';
import { whileFrozen } from '../../../adapters/native/linux/freeze.ts';
import { sleep } from '../../../async/sleep.ts';
import { isEqual } from '../../../core/base/equal.ts';
import { CodedError } from '../../../core/model/errors.ts';
import type { DataRelease } from '../../../core/model/messages/data-releases.ts';
import type { Assignment } from '../../../core/model/messages/messages.ts';
import { isWithin } from '../../../core/model/spec/host-folders.ts';
import type { DataFolders } from '../../../data/core/application-data.ts';
import { backupSettingsOf } from '../../../data/core/backup-settings.ts';
import { whileSpaceLasts } from '../../../data/node/disk-space.ts';
import type { AgentDriver } from '../../../drivers/agent/agent-driver.ts';
import { OutputTail } from '../../../drivers/agent/output-tail.ts';
import type { RunningWorkload } from '../../../drivers/agent/workload-driver.ts';
import { syncFileSystem } from '../../../io/sync-files.ts';
import { draftPathOf } from '../../../ports/volume-folders.ts';
import { backupLimits } from '../core/limits.ts';
import { snapshotSchema, type VolumeSnapshot } from '../core/snapshot.ts';
import { isBackup } from '../core/snapshot-choice.ts';
import type { LocalApplication } from './application.ts';
import type { JobProgress } from './job.ts';
import type { ResticRepository } from './restic.ts';

/** In this time, so much has changed that another live pass pays off. */
const SLOW_PASS_MS = 30_000;
/** The longest freeze of a snapshot that has skipped the live pass. */
const REFRESH_FREEZE_MS = 2_000;
/** The kernel stamps files with a clock that lags by up to one tick. */
const TICK_MS = 20;

/**
 * restic skips a file whose change time it has seen before. A write through mmap(2) to a page that
 * is already dirty changes no time, so files that were written during a pass get a new change time,
 * much as Git distrusts "racily clean" files.
 */
const MARK_RACY = `find /data/*/ -type f -newerct "@$1" -exec touch -cah {} + 2>/dev/null; true`;

/** Every write changes the metadata of a file whose pages are clean. */
const DIGEST = `find "$@" -printf '%p %y %i %s %T@ %C@\\0' 2>&1 | sha256sum`;

export interface SnapshotOrder {
  readonly trigger: VolumeSnapshot['trigger'];
  readonly folders: DataFolders;
  readonly progress: JobProgress;
  readonly freezeMs?: number;
  /** Resolves with the previous backup instead, if that has the same files. */
  readonly skipsUnchanged?: boolean;
  /** When the latest snapshot of these folders was taken, if the application is waiting. */
  readonly refreshesMs?: number | undefined;
  /** Discards the snapshot. It must abort when tendril stops, too. */
  readonly signal?: AbortSignal;
}

/** Runs the services' commands, and takes a snapshot. Call it within `runExclusively`. */
export async function takeSnapshot(
  application: LocalApplication,
  order: SnapshotOrder,
): Promise<VolumeSnapshot> {
  const { agent } = application.components;
  const { folders, progress, signal = application.components.signal, trigger } = order;
  const { snapshots } = application;
  // An update checks while it is staged, and not again while the application is down.
  if (trigger !== 'before-update' || application.members.some(({ isStaging }) => isStaging))
    await snapshots.retireIfDamaged(signal, { readsData: false });
  // The update may be the fix for a command that fails.
  for (const member of trigger === 'before-update' ? [] : application.members)
    await runCommands(agent, member, { progress, signal });
  if (!order.skipsUnchanged) return takeInTwoPasses(application, order);
  const mounts = await listMounts(agent, folders);
  for (const { source } of mounts) await syncFileSystem(source);
  const command = ['sh', '-c', DIGEST, 'sh', ...mounts.map(({ target }) => target)];
  const digest = await runInSandbox({ command, mounts, signal });
  const { current, damaged, unchanged } = snapshots.index;
  const previous = snapshots.all.find(isBackup);
  const isSame =
    previous?.id === unchanged?.snapshot &&
    unchanged?.digest === digest &&
    previous?.repository === current &&
    !damaged.includes(unchanged.snapshot);
  const snapshot = (isSame && previous) || (await takeInTwoPasses(application, order));
  await snapshots.change((index) => {
    index.unchanged = { snapshot: snapshot.id, digest, atMs: application.referenceMs };
  });
  return snapshot;
}

function takeInTwoPasses(
  application: LocalApplication,
  order: SnapshotOrder,
): Promise<VolumeSnapshot> {
  const { agent, clock } = application.components;
  const { folders, freezeMs = backupLimits.freezeMs, progress } = order;
  return withSnapshotWriter(application, order, async (writer, limitMs = freezeMs) => {
    const reason = 'a snapshot is being taken';
    const { hostFolders, volumes } = folders;
    const { name } = application;
    const hold = { hostFolders, volumes, application: name, mode: 'freeze', reason } as const;
    progress.step('reading the last changes');
    await agent.holds.run(hold, async () => {
      const isExempt = ({ spec }: Assignment) =>
        backupSettingsOf(spec).some(({ freeze }) => freeze === false);
      const writers = agent.holds.instancesUnder(hold);
      const frozen = writers.filter((one) => !isExempt(one));
      const runLastPass = async () => {
        const pids = await findMainPids(agent, frozen);
        const all = [...pids, ...(await findTaskPids(agent, agent.holds.workloadsUnder(hold)))];
        await whileFrozen({ clock, limitMs }, all, (signal) =>
          writer.runPass(writers.some(isExempt), signal),
        );
        return isEqual(pids, await findMainPids(agent, frozen));
      };
      // A start that was already under way ignores the hold, and was not frozen the first time.
      if (!(await runLastPass()) && !(await runLastPass()))
        throw new CodedError('conflict', 'an instance restarted during the snapshot; try again');
    });
    return writer.commit();
  });
}

/**
 * Reads the folders while the application runs, and calls `finish`, which runs the last pass and
 * commits. Without a commit, the repository is left as it was.
 */
export async function withSnapshotWriter<T>(
  application: LocalApplication,
  order: SnapshotOrder,
  finish: (writer: Pick<SnapshotWriter, 'commit' | 'runPass'>, freezeMs?: number) => Promise<T>,
): Promise<T> {
  const { components, snapshots } = application;
  const { agent, clock } = components;
  const { refreshesMs, signal = components.signal } = order;
  order.progress.step('reading the volumes');
  const mounts = await listMounts(agent, order.folders);
  const omittedMounts = await findOmittedMounts(application, order.folders);
  const id = await snapshots.ensureCurrent(signal);
  const repository = await snapshots.openRepository(id);
  const writer = new SnapshotWriter(application, repository, {
    ...order,
    id,
    mounts,
    omittedMounts,
    signal,
  });
  const before = await repository.listFiles().catch(() => null);
  try {
    if (refreshesMs && application.referenceMs - refreshesMs < SLOW_PASS_MS)
      try {
        await writer.flush();
        return await finish(writer, REFRESH_FREEZE_MS);
      } catch (error) {
        if (writer.isCommitted || signal.aborted) throw error;
        // A large file may have changed, which only a live pass has time for.
      }
    const startMs = clock.elapsedMs();
    await writer.runPass(true);
    if (clock.elapsedMs() - startMs > SLOW_PASS_MS) await writer.runPass(true);
    return await finish(writer);
  } catch (error) {
    if (writer.isCommitted || components.signal.aborted) throw error;
    if (before) await repository.revertTo(before);
    signal.throwIfAborted();
    await snapshots.retireIfDamaged(signal, { readsData: true });
    throw error;
  }
}

async function listMounts(agent: AgentDriver, folders: DataFolders): Promise<SandboxMount[]> {
  const mounts: SandboxMount[] = [];
  for (const name of [...folders.volumes, ...folders.hostFolders]) {
    const source = name.startsWith('/') ? name : await agent.volumes.files.locate(name);
    mounts.push({ source, target: `/data/${draftPathOf(name)}` });
  }
  return mounts;
}

/** A restore could not tell the mount points inside the host folders from empty folders. */
async function findOmittedMounts(
  application: LocalApplication,
  { hostFolders }: DataFolders,
): Promise<string[]> {
  const isInside = (path: string, outers: readonly string[]) =>
    outers.some((outer) => path.startsWith(`${outer}/`));
  const points = [...new Set(await listMountPoints())].filter((one) => isInside(one, hostFolders));
  const inUse = application.folders.hostFolders;
  const isInUse = (point: string) => Number(inUse.some((path) => isWithin(path, point)));
  return points
    .filter((point) => !isInside(point, points))
    .filter((point) => snapshotSchema.shape.omittedMounts.safeParse([point]).success)
    .sort((a, b) => isInUse(b) - isInUse(a))
    .slice(0, backupLimits.snapshotFolders);
}

interface WriterInit extends SnapshotOrder {
  /** The id of the repository. */
  readonly id: string;
  readonly mounts: readonly SandboxMount[];
  readonly omittedMounts: readonly string[];
  readonly signal: AbortSignal;
}

class SnapshotWriter {
  isCommitted = false;
  readonly #application: LocalApplication;
  readonly #repository: ResticRepository;
  readonly #init: WriterInit;
  /** The result of the latest pass, or else the previous snapshot. */
  #latest: string | undefined;
  #passStartMs = 0;
  #hasRead = false;
  /** Read when a pass starts, so that the files have every migration that it calls complete. */
  #releases: readonly DataRelease[] = [];

  constructor(application: LocalApplication, repository: ResticRepository, init: WriterInit) {
    this.#application = application;
    this.#repository = repository;
    this.#init = init;
    this.#latest = application.snapshots.all[0]?.id;
  }

  /** Once a page is clean, the next write to it updates the file's times. */
  async flush(): Promise<void> {
    const { clock } = this.#application.components;
    await sleep(clock, TICK_MS);
    this.#passStartMs = clock.nowMs() - TICK_MS;
    for (const { source } of this.#init.mounts) await syncFileSystem(source);
  }

  async runPass(isLive: boolean, limit?: AbortSignal): Promise<void> {
    const { components, node: host } = this.#application;
    const { clock } = components;
    const { mounts } = this.#init;
    this.#releases = components.agent.core.migrated.releasesOf(this.#application.name);
    const signal = limit ? AbortSignal.any([limit, this.#init.signal]) : this.#init.signal;
    if (this.#hasRead) await this.#runOnData(MARK_RACY, signal);
    this.#hasRead = true;
    if (isLive) await this.flush();
    const pass = { host, isLive, mounts, parent: this.#latest };
    this.#latest = await whileSpaceLasts({ clock, signal }, this.#repository.directory, (guarded) =>
      this.#repository.backUp(pass, guarded),
    );
  }

  async commit(): Promise<VolumeSnapshot> {
    const { members, name, node, policy, snapshots } = this.#application;
    const { folders, id, omittedMounts, progress, signal, trigger } = this.#init;
    const createdAtMs = this.#application.referenceMs;
    const size = await this.#runOnData(`${MARK_RACY}; du -sk /data; true`, signal);
    const lastOrder = snapshots.all[0]?.order;
    const snapshot = snapshotSchema.parse({
      id: this.#latest,
      repository: id,
      application: name,
      volumes: folders.volumes,
      hostFolders: folders.hostFolders,
      ...(omittedMounts.length > 0 && { omittedMounts }),
      ...(this.#releases.length > 0 && { releases: this.#releases }),
      node,
      createdAtMs,
      // The application may have moved on to another node, whose snapshots must stay the latest.
      order: Math.max(members.length === 0 && lastOrder ? 0 : createdAtMs, (lastOrder ?? 0) + 1),
      trigger,
      keep: policy.keep,
      sizeBytes: 1024 * (Number.parseInt(size, 10) || 0),
    });
    await syncFileSystem(this.#repository.directory);
    this.isCommitted = true; // the index may reach the disk even if its write reports an error
    await snapshots.change((index) => index.snapshots.push(snapshot));
    progress.taken(snapshot);
    return snapshot;
  }

  #runOnData(script: string, signal: AbortSignal): Promise<string> {
    const sinceSeconds = (this.#passStartMs / 1000).toFixed(3);
    const mounts = this.#init.mounts.map((mount) => ({ ...mount, isWritable: true }));
    return runInSandbox({ command: ['sh', '-c', script, 'sh', sinceSeconds], mounts, signal });
  }
}

/** The main processes of the running instances. Rejects if an instance may run out of reach. */
export async function findMainPids(
  agent: AgentDriver,
  instances: readonly Assignment[],
): Promise<number[]> {
  const pids = new Set<number>();
  for (const { id, spec } of instances) {
    const found = await agent.runtime(spec.runtime).listeningProcess(id, []);
    if (found) pids.add(found.pid);
    else if (agent.core.reports.get(id)?.state === 'RUNNING')
      throw new CodedError('volume_failed', `the processes of ${id} are not visible to tendril`);
  }
  return [...pids];
}

/** Like `findMainPids`, for tasks. */
export async function findTaskPids(
  agent: AgentDriver,
  tasks: readonly RunningWorkload[],
): Promise<number[]> {
  const pids: number[] = [];
  for (const { id, runtime } of tasks) {
    const found = await runtime.listeningProcess(id, []);
    if (found) pids.push(found.pid);
    else if (agent.workloads?.isRunning(id))
      throw new CodedError('volume_failed', `the processes of ${id} are not visible to tendril`);
  }
  return pids;
}

async function runCommands(
  agent: AgentDriver,
  member: Assignment,
  { progress, signal: stopped }: { readonly progress: JobProgress; readonly signal: AbortSignal },
): Promise<void> {
  const { id, isStaging, spec } = member;
  for (const { command } of isStaging ? [] : backupSettingsOf(spec)) {
    if (!command) continue;
    if (agent.core.reports.get(id)?.state !== 'RUNNING') {
      progress.warn(`backup.command was skipped, because ${id} is not running`);
      continue;
    }
    progress.step(`running backup.command in ${id}`);
    const timeout = AbortSignal.timeout(backupLimits.backupCommandMs);
    const signal = AbortSignal.any([stopped, timeout]);
    const { assignment, secrets } = agent.complete(member);
    const runtime = agent.runtime(spec.runtime);
    const running = await runtime.execute(assignment, { command, secrets, signal });
    const tail = new OutputTail();
    for await (const chunk of running.output) tail.add(chunk);
    const { exitCode, reason } = await running.exit;
    if (exitCode === 0) continue;
    const causes = [timeout.aborted ? 'timed out' : reason, agent.output.messageOf(id, tail)];
    const cause = causes.filter(Boolean).join(': ');
    throw new CodedError('volume_failed', `backup.command of ${id} ${cause}`);
  }
}
