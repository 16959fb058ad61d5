/** The backups of all applications on a node, and the jobs that operators start there. */

import { setMaxListeners } from 'node:events';
import { readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { thaw } from '../../../adapters/native/linux/freeze.ts';
import { unreachable } from '../../../core/base/assert.ts';
import { CodedError } from '../../../core/model/errors.ts';
import type { Assignment } from '../../../core/model/messages/messages.ts';
import type { ByteStream } from '../../../core/model/messages/node-call.ts';
import type { BackupReport, VolumeReport } from '../../../core/model/messages/volume-ids.ts';
import type { Orchestrator } from '../../../core/orchestrator/orchestrator.ts';
import { applicationOfUser, dataUserOf } from '../../../data/core/application-data.ts';
import { isStoreOnLeader } from '../core/copies/store-place.ts';
import { backupLimits } from '../core/limits.ts';
import type {
  DataLayout,
  FilesQuery,
  JobOrder,
  JobReference,
  SnapshotList,
  VolumeJob,
} from '../core/node-calls.ts';
import { type BackupComponents, LocalApplication, listDataNames } from './application.ts';
import { BackupRunner } from './backup-runner.ts';
import { RunningJob } from './job.ts';
import { concludeJob, reportLastJob, storeJob } from './job-outcomes.ts';
import { LocalSnapshots } from './local-snapshots.ts';
import { restoreSnapshot } from './restore.ts';
import { findMainPids, findTaskPids } from './take-snapshot.ts';
import { UpdateSnapshots } from './update-snapshots.ts';
import { copyIntoVolume, importVolume, readVolumeFiles } from './volume-archives.ts';

interface NodeBackupsInit {
  /** Has a folder for each application. */
  readonly directory: string;
  readonly node: string;
  readonly startedWithParent: boolean;
}

interface NodeBackupsComponents extends Omit<BackupComponents, 'isStoreLocal' | 'signal'> {
  /** The replica that runs in the same process, if there is one. */
  readonly orchestrator: Pick<Orchestrator, 'leads' | 'state'> | undefined;
}

interface ApplicationBackups {
  readonly application: LocalApplication;
  readonly runner: BackupRunner;
  readonly updates: UpdateSnapshots;
}

export class NodeBackups {
  readonly #components: BackupComponents;
  readonly #init: NodeBackupsInit;
  readonly #stopped = new AbortController();
  readonly #applications = new Map<string, ApplicationBackups>();
  /** By name and id, so that a job can be reached only under a name that was authorised. */
  readonly #jobs = new Map<string, RunningJob>();
  #isThawDue = false;

  constructor({ orchestrator, ...components }: NodeBackupsComponents, init: NodeBackupsInit) {
    const isStoreLocal = () =>
      orchestrator !== undefined &&
      (orchestrator.leads || orchestrator.state.replicas.size < 2) &&
      isStoreOnLeader(orchestrator.state, init.startedWithParent);
    this.#components = { ...components, isStoreLocal, signal: this.#stopped.signal };
    this.#init = init;
    setMaxListeners(0, this.#stopped.signal);
  }

  /** Of several applications that write to a volume, one that backs it up reports. */
  findStatus(data: VolumeReport): BackupReport | undefined {
    const all = [...this.#applications.values()].flatMap(({ application, runner, updates }) => {
      const backup = runner.statusOf(data);
      return backup
        ? { backup, ...updates.report(), ...reportLastJob(application, data.name) }
        : [];
    });
    return all.find(({ backup }) => !backup.exemption) ?? all[0];
  }

  /** Reads what an earlier process has left. */
  async open(): Promise<void> {
    for (const name of await readdir(this.#init.directory).catch(() => [])) {
      const { application } = await this.#load(name);
      for (const stored of application.snapshots.index.jobs ?? []) {
        const { action, view } = stored;
        if (this.#jobs.has(`${stored.name} ${view.id}`)) continue;
        const job = this.#addJob(name, stored.name, view.id);
        Object.assign(job.view, view);
        if (view.state === 'running')
          void this.#run(job, stored, () => concludeJob(application, action, job));
      }
    }
    this.#isThawDue = true;
  }

  async check(): Promise<void> {
    const { agent } = this.#components;
    const isIdle = () => [...this.#applications.values()].every((one) => !one.application.isBusy);
    if (this.#isThawDue && isIdle()) {
      this.#isThawDue = false;
      for (const one of agent.core.assignments) {
        const pids = await findMainPids(agent, [one]).catch(() => []);
        if (isIdle()) thaw(pids);
      }
      for (const one of agent.workloads?.running.filter(({ access }) => access) ?? []) {
        const pids = await findTaskPids(agent, [one]).catch(() => []);
        if (isIdle()) thaw(pids);
      }
    }
    const { reported } = agent.volumes;
    for (const one of agent.core.assignments) {
      const names = listDataNames([one]);
      if (reported.some(({ name }) => names.includes(name)))
        await this.#load(applicationOfUser(dataUserOf(one)));
    }
    for (const { runner } of this.#applications.values()) runner.check(reported);
  }

  async loadUpdateSnapshots(assignment: Assignment): Promise<UpdateSnapshots> {
    return (await this.#load(applicationOfUser(dataUserOf(assignment)))).updates;
  }

  /** Undefined if the application has no snapshots, and none of its instances was staged. */
  findUpdateSnapshots(assignment: Assignment): UpdateSnapshots | undefined {
    return this.#applications.get(applicationOfUser(dataUserOf(assignment)))?.updates;
  }

  startJob(order: JobOrder): VolumeJob {
    const { action, id, layout, name } = order;
    const known = this.#jobs.get(`${name} ${id}`);
    if (known) return known.view;
    if (!layout) throw new CodedError('invalid_request', 'a job needs a layout');
    if ((action.type === 'copy' || action.type === 'import') && !layout.volumes.includes(name))
      throw new CodedError('not_found', `volume ${name}; list the volumes: tendril get volumes`);
    const { application } = layout;
    const running = [...this.#jobs.values()].filter(
      (job) => job.application === application && job.view.state === 'running',
    );
    if (running.length >= backupLimits.runningVolumeJobs)
      throw new CodedError('limit_reached', 'too many jobs are waiting for these volumes');
    const job = this.#addJob(application, name, id);
    void this.#run(job, order, () => this.#perform(order, layout, job));
    return job.view;
  }

  findJob({ id, name }: JobReference): RunningJob {
    const job = this.#jobs.get(`${name} ${id}`);
    if (job) return job;
    throw new CodedError('not_found', `the job on ${this.#init.node}; see tendril events`);
  }

  listSnapshots(application: string): SnapshotList {
    const own = this.#applications.get(application)?.application.snapshots.all ?? [];
    return {
      items: own.map((one) => ({
        ...one,
        site: '',
        keptOn: this.#init.node,
        locations: ['local'],
      })),
      problems: [],
    };
  }

  readFiles(query: FilesQuery, signal: AbortSignal): Promise<ByteStream> {
    return readVolumeFiles(this.#components.agent, query, signal);
  }

  /** Kills the running programs, which also resumes frozen instances. */
  stop(): void {
    this.#stopped.abort(new CodedError('unavailable', 'tendril is stopping on the node'));
  }

  #addJob(application: string, name: string, id: string): RunningJob {
    for (const [key, { view }] of this.#jobs)
      if (this.#jobs.size >= backupLimits.volumeJobs && view.state !== 'running')
        this.#jobs.delete(key);
    const receipt = join(this.#init.directory, application, `${id}.replaced`);
    const job = new RunningJob(this.#components.clock, { application, id, receipt });
    this.#jobs.set(`${name} ${id}`, job);
    return job;
  }

  async #run(
    job: RunningJob,
    { action, name }: Pick<JobOrder, 'action' | 'name'>,
    work: () => Promise<unknown>,
  ): Promise<void> {
    const { agent, logger, signal } = this.#components;
    const { application } = job;
    const store = async (view: VolumeJob) => {
      // The next process finds out how far a job has come that this one had to abort.
      if (signal.aborted) return;
      await storeJob((await this.#load(application)).application, { action, name, view });
      if (view.state !== 'running') await rm(job.receipt, { force: true });
    };
    // A full disk must not prevent the job that frees space.
    await job.run(
      () => work().finally(() => agent.volumes.refresh()),
      (view) => store(view).catch(() => undefined),
    );
    const outcome = job.view.error?.code ?? 'succeeded';
    logger.info({ application, action: action.type, outcome }, 'a volume job ended');
    await agent.volumes.refresh();
  }

  async #perform(
    { action, automatic, name }: JobOrder,
    layout: DataLayout,
    job: RunningJob,
  ): Promise<void> {
    const { application, runner } = await this.#load(layout.application);
    const conclude = (error: unknown) => concludeJob(application, action, job, error);
    runner.giveWay();
    switch (action.type) {
      case 'snapshot':
        return runner.snapshotNow(job);
      case 'verify':
        return runner.verify(action.snapshot, job);
      case 'forget': {
        const found = application.snapshots.all.filter(({ id }) => id === action.snapshot);
        if (found.length === 0) throw new CodedError('not_found', 'the snapshot');
        return runner.remove(found);
      }
      case 'restore':
        return restoreSnapshot(application, { ...action, automatic }, layout, job).catch(conclude);
      case 'import':
        return importVolume(application, name, action, job).catch(conclude);
      case 'copy':
        return copyIntoVolume(application, name, action, job);
      default:
        return unreachable(action);
    }
  }

  async #load(name: string): Promise<ApplicationBackups> {
    const known = this.#applications.get(name);
    if (known) return known;
    const { directory, node } = this.#init;
    const snapshots = await LocalSnapshots.open(join(directory, name));
    const application = new LocalApplication(this.#components, { name, node, snapshots });
    const loaded = this.#applications.get(name) ?? {
      application,
      runner: new BackupRunner(application),
      updates: new UpdateSnapshots(application),
    };
    this.#applications.set(name, loaded);
    return loaded;
  }
}
