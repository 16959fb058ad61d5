/**
 * Stores the jobs of an application with its snapshots, and reports their outcomes.
 *
 *  - backups/outcome-is-known: A job is stored before it begins and when it ends. After a restart
 *    or an error in between, it has succeeded if and only if its data has replaced the earlier
 *    data.
 */
import { existsSync } from 'node:fs';
import { sleep } from '../../../async/sleep.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { CodedError } from '../../../core/model/errors.ts';
import type { BackupReport } from '../../../core/model/messages/volume-ids.ts';
import { backupLimits } from '../core/limits.ts';
import type { JobAction } from '../core/node-calls.ts';
import type { LocalApplication } from './application.ts';
import { type RunningJob, toCodedError } from './job.ts';
import type { StoredJob } from './local-snapshots.ts';

const RETRY_MS = 2_000;

/** What a job that changes data leaves behind if it is interrupted. */
const REMAINS: Partial<Record<JobAction['type'], string>> = {
  restore: 'the data is unchanged',
  import: 'the data is unchanged',
  copy: 'some of the files may have been copied',
};

export function storeJob({ snapshots }: LocalApplication, job: StoredJob): Promise<void> {
  return snapshots.change((index) => {
    const jobs = [...(index.jobs ?? []).filter(({ view }) => view.id !== job.view.id), job];
    const lastChange = jobs.findLast(isEndedWrite);
    index.jobs = jobs.filter(
      (one, at) =>
        one === lastChange ||
        one.view.state === 'running' ||
        at >= jobs.length - backupLimits.runningVolumeJobs,
    );
  });
}

/**
 * Ends a job that `failure` has interrupted, or else that an earlier process has left. Finishes a
 * committed replacement first, and rejects unless the job has replaced the data.
 */
export async function concludeJob(
  { components, name }: LocalApplication,
  { type }: JobAction,
  job: RunningJob,
  failure?: unknown,
): Promise<void> {
  const { agent, clock, signal } = components;
  for (; type === 'restore' || type === 'import'; await sleep(clock, RETRY_MS, signal))
    try {
      await agent.volumes.files.finishReplacement(name);
      break;
    } catch (error) {
      signal.throwIfAborted();
      job.step(toCodedError(error).message);
    }
  if (existsSync(job.receipt)) return;
  if (failure) throw failure;
  const remains = REMAINS[type] ?? 'run the command again';
  throw new CodedError('volume_failed', `the node restarted before the job finished; ${remains}`);
}

export function reportLastJob(
  { snapshots }: LocalApplication,
  volume: string,
): Pick<BackupReport, 'lastJob'> {
  const job = snapshots.index.jobs?.findLast(isEndedWrite);
  if (!job || (job.action.type !== 'restore' && job.name !== volume)) return {};
  const { action, view } = job;
  const title =
    action.type === 'restore' ? `restore of snapshot ${action.snapshot.slice(0, 8)}` : action.type;
  const problem = view.error?.what.slice(0, limits.backupProblemLength);
  return { lastJob: { id: view.id, title, ...(problem !== undefined && { problem }) } };
}

function isEndedWrite({ action, view }: StoredJob): boolean {
  return action.type in REMAINS && view.state !== 'running';
}
