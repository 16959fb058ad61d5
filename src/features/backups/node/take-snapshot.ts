/**
 * Takes a snapshot in two passes, like the pre-copy phase of a live migration (ADR 0090).
 *
 *  - backups/one-instant: A snapshot has all folders as they were at one instant, unless a service
 *    that writes to them has opted out of being frozen.
 */
import { realpath } from 'node:fs/promises';
import { listMountPoints } from '../../../adapters/native/host-folder-probe.ts';
import { runInSandbox, type SandboxMount } from '../../../adapters/native/linux/data-sandbox.ts';
import { whileFrozen } from '../../../adapters/native/linux/freeze.ts';
import { sleep } from '../../../async/sleep.ts';
import { isEqual } from '../../../core/base/equal.ts';
import { CodedError } from '../../../core/model/errors.ts';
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
import type { LocalApplication } from './application.ts';
import type { JobProgress } from './job.ts';
import type { ResticRepository } from './restic.ts';

/** After a live pass that took this long, so much has changed that another one pays off. */
const SLOW_PASS_MS = 30_000;
/** The kernel stamps files with a clock that lags by up to one tick. */
const TICK_MS = 20;

/**
 * restic skips a file whose change time it has seen before. A write through mmap(2) to a page that
 * is already dirty changes no time, so files that were written during a pass get a new change time,
 * much as Git distrusts "racily clean" files.
 */
const MARK_RACY = `find /data/*/ -type f -newerct "@$1" -exec touch -cah {} + 2>/dev/null; true`;

export interface SnapshotOrder {
  readonly trigger: VolumeSnapshot['trigger'];
  readonly folders: DataFolders;
  readonly progress: JobProgress;
}

/** Runs the services' commands, and takes a snapshot. Call it within `runExclusively`. */
export async function takeSnapshot(
  application: LocalApplication,
  order: SnapshotOrder,
): Promise<VolumeSnapshot> {
  const { agent, clock } = application.components;
  const { folders, progress, trigger } = order;
  // An update checks while it is staged, and not again while the application is down.
  if (trigger !== 'before-update' || application.members.some(({ isStaging }) => isStaging))
    await application.snapshots.retireIfDamaged(application.components.signal, {
      readsData: false,
    });
  // The update may be the fix for a command that fails.
  for (const member of trigger === 'before-update' ? [] : application.members)
    await runCommands(application, member, progress);
  return withSnapshotWriter(application, order, async (writer) => {
    const reason = 'a snapshot is being taken';
    const hold = { ...folders, application: application.name, mode: 'freeze', reason } as const;
    progress.step('reading the last changes');
    await agent.holds.run(hold, async () => {
      const isExempt = ({ spec }: Assignment) =>
        backupSettingsOf(spec).some(({ freeze }) => freeze === false);
      const writers = agent.holds.instancesUnder(hold);
      const frozen = writers.filter((one) => !isExempt(one));
      const pids = await findMainPids(agent, frozen);
      const all = [...pids, ...(await findTaskPids(agent, agent.holds.workloadsUnder(hold)))];
      await whileFrozen({ clock, limitMs: backupLimits.freezeMs }, all, (signal) =>
        writer.runPass(writers.some(isExempt), signal),
      );
      // A start that was already under way ignores the hold.
      if (!isEqual(pids, await findMainPids(agent, frozen)))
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
  finish: (writer: Pick<SnapshotWriter, 'commit' | 'runPass'>) => Promise<T>,
): Promise<T> {
  const { components, snapshots } = application;
  const { agent, clock, signal } = components;
  order.progress.step('reading the volumes');
  const mounts: SandboxMount[] = [];
  for (const name of [...order.folders.volumes, ...order.folders.hostFolders]) {
    const source = name.startsWith('/') ? name : await agent.volumes.files.locate(name);
    mounts.push({ source, target: `/data/${draftPathOf(name)}` });
  }
  const omittedMounts = await findOmissions(application, order, mounts);
  const id = await snapshots.ensureCurrent(signal);
  const repository = await snapshots.openRepository(id);
  const writer = new SnapshotWriter(application, repository, {
    ...order,
    id,
    mounts,
    omittedMounts,
  });
  const before = await repository.listFiles().catch(() => null);
  try {
    const startMs = clock.elapsedMs();
    await writer.runPass(true);
    if (clock.elapsedMs() - startMs > SLOW_PASS_MS) await writer.runPass(true);
    return await finish(writer);
  } catch (error) {
    if (writer.isCommitted || signal.aborted) throw error;
    if (before) await repository.revertTo(before);
    await snapshots.retireIfDamaged(signal, { readsData: true });
    throw error;
  }
}

/**
 * Warns about the data that the sandbox cannot see, and returns the mount points inside the host
 * folders. A restore could not tell those from empty folders, whereas it does recognise links.
 */
async function findOmissions(
  application: LocalApplication,
  { folders: { hostFolders }, progress }: SnapshotOrder,
  mounts: readonly SandboxMount[],
): Promise<string[]> {
  const isInside = (path: string, outers: readonly string[]) =>
    outers.some((outer) => path.startsWith(`${outer}/`));
  const sources = mounts.map(({ source }) => source);
  const points = [...new Set(await listMountPoints())].filter((one) => isInside(one, sources));
  for (const point of points) progress.warn(`${point} is another file system, and is left out`);
  const inUse = application.folders.hostFolders;
  for (const path of inUse.filter((one) => isInside(one, hostFolders)))
    if ((await realpath(path).catch(() => path)) !== path)
      progress.warn(`${path} is behind a symbolic link, and is left out`);
  const isInUse = (point: string) => Number(inUse.some((path) => isWithin(path, point)));
  return points
    .filter((point) => isInside(point, hostFolders) && !isInside(point, points))
    .filter((point) => snapshotSchema.shape.omittedMounts.safeParse([point]).success)
    .sort((a, b) => isInUse(b) - isInUse(a))
    .slice(0, backupLimits.snapshotFolders);
}

interface WriterInit extends SnapshotOrder {
  /** The id of the repository. */
  readonly id: string;
  readonly mounts: readonly SandboxMount[];
  readonly omittedMounts: readonly string[];
}

class SnapshotWriter {
  isCommitted = false;
  readonly #application: LocalApplication;
  readonly #repository: ResticRepository;
  readonly #init: WriterInit;
  /** The result of the latest pass, or else the previous snapshot. */
  #latest: string | undefined;
  #passStartMs: number | undefined;

  constructor(application: LocalApplication, repository: ResticRepository, init: WriterInit) {
    this.#application = application;
    this.#repository = repository;
    this.#init = init;
    this.#latest = application.snapshots.all[0]?.id;
  }

  async runPass(isLive: boolean, limit?: AbortSignal): Promise<void> {
    const { components, node: host } = this.#application;
    const { clock } = components;
    const { mounts } = this.#init;
    const signal = limit ? AbortSignal.any([limit, components.signal]) : components.signal;
    if (this.#passStartMs !== undefined) await this.#runOnData(MARK_RACY, signal);
    if (isLive) {
      await sleep(clock, TICK_MS);
      this.#passStartMs = clock.nowMs() - TICK_MS;
      // Once a page is clean, the next write to it updates the file's times.
      for (const { source } of mounts) await syncFileSystem(source);
    }
    const pass = { host, isLive, mounts, parent: this.#latest };
    this.#latest = await whileSpaceLasts({ clock, signal }, this.#repository.directory, (guarded) =>
      this.#repository.backUp(pass, guarded),
    );
  }

  async commit(): Promise<VolumeSnapshot> {
    const { components, name, node, policy, snapshots } = this.#application;
    const { folders, id, omittedMounts, progress, trigger } = this.#init;
    const createdAtMs = this.#application.referenceMs;
    const size = await this.#runOnData(`${MARK_RACY}; du -sk /data; true`, components.signal);
    const snapshot = snapshotSchema.parse({
      id: this.#latest,
      repository: id,
      application: name,
      ...folders,
      ...(omittedMounts.length > 0 && { omittedMounts }),
      node,
      createdAtMs,
      order: Math.max(createdAtMs, (snapshots.all[0]?.order ?? 0) + 1),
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
    const sinceSeconds = ((this.#passStartMs ?? 0) / 1000).toFixed(3);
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
  { components: { agent, signal: stopped } }: LocalApplication,
  member: Assignment,
  progress: JobProgress,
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
