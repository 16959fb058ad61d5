/** Takes and restores snapshots, and follows these jobs until they end, also after a reload. */
import { useEffect, useState } from 'preact/hooks';
import { formatTime } from '../../../../src/cli/output/age.ts';
import { readableBytes } from '../../../../src/cli/output/amounts.ts';
import {
  describeSilence,
  isLostCall,
  JOB_RETRY_MS,
} from '../../../../src/features/backups/core/lost-calls.ts';
import type { JobAction, VolumeJob } from '../../../../src/features/backups/core/node-calls.ts';
import type { VolumeSnapshot } from '../../../../src/features/backups/core/snapshot.ts';
import { foldersOf, shorten } from '../../../../src/features/backups/core/snapshot-choice.ts';
import { ActionDialog, type Closable, DialogButton } from '../../actions/action-dialog.tsx';
import { request } from '../../api/client.ts';
import { toRequestError } from '../../api/error.ts';
import { Age } from '../../components/age.tsx';
import { Notice } from '../../components/states.tsx';
import { clusterPath } from '../../state/router.ts';
import type { PlacedData } from './site-data.ts';
import { isOffline, mayChange, volumePath } from './use-data.ts';

interface StartedJob {
  readonly action: JobAction;
  readonly view: VolumeJob;
  /** Why the outcome cannot be read. */
  readonly refusal?: string;
}

/** An application's data, with the last job that this tab has started for it. */
export interface DataJobs {
  readonly data: PlacedData;
  readonly job: StartedJob | null;
  readonly isRunning: boolean;
  readonly setJob: (job: StartedJob | null) => void;
}

/** The caller's key must change with the application and the place. */
export function useJobs(data: PlacedData): DataJobs {
  const key = `tendril-job ${clusterPath.value.join('/')} ${data.name} ${data.child}`;
  const [job, showJob] = useState<StartedJob | null>(() =>
    JSON.parse(sessionStorage.getItem(key) ?? 'null'),
  );
  const isRunning = job?.view.state === 'running' && !job.refusal;
  const setJob = (next: StartedJob | null): void => {
    // An outcome is shown once, because it would look current on a later visit.
    if (next?.view.state === 'running' && !next.refusal)
      sessionStorage.setItem(key, JSON.stringify(next));
    else sessionStorage.removeItem(key);
    showJob(next);
  };
  useEffect(() => {
    if (!isRunning) return;
    const stopped = new AbortController();
    void follow(data.name, job, setJob, stopped.signal);
    return () => stopped.abort();
  }, [job?.view.id]);
  return { data, job, isRunning, setJob };
}

async function follow(
  name: string,
  { action, view }: StartedJob,
  report: (job: StartedJob) => void,
  signal: AbortSignal,
): Promise<void> {
  const path = `${volumePath(name, 'jobs')}?${new URLSearchParams({ id: view.id, on: view.on })}`;
  for (let latest = view; latest.state === 'running' && !signal.aborted;)
    try {
      latest = await request<VolumeJob>(path, { signal });
      report({ action, view: latest });
    } catch (cause) {
      if (signal.aborted) return;
      const { code, message } = toRequestError(cause);
      if (!isLostCall(code)) return report({ action, view, refusal: message });
      report({ action, view: { ...latest, step: describeSilence(view.on) } });
      await new Promise((resolve) => setTimeout(resolve, JOB_RETRY_MS));
    }
}

/** The snapshots of a node include those of other nodes, which are restored where they belong. */
function describeTarget({ child, name }: DataJobs['data'], on: string): string {
  return `${name} on ${on.startsWith(`${child}/`) ? child : on}`;
}

/** The properties of an `ActionDialog` that starts a job. */
function useJobRequest({ data, setJob }: DataJobs, on: string, action: JobAction, words: string[]) {
  // The ID lasts as long as the dialog, so that a retry after a lost response starts no second job.
  const [id] = useState(() =>
    Array.from(crypto.getRandomValues(new Uint8Array(32)), (byte) => (byte % 16).toString(16)).join(
      '',
    ),
  );
  return {
    subject: describeTarget(data, on),
    action: {
      command: ['volume', action.type, data.name, ...words, '--on', on],
      path: volumePath(data.name, 'jobs'),
      body: { id, on, action },
    },
    onDone: (view: unknown) => setJob({ action, view: view as VolumeJob }),
  };
}

/** Jobs need the node, and a service that says which folders belong together. */
function canStart({ data, isRunning }: DataJobs): boolean {
  return !isRunning && !isOffline(data) && data.volumes.some(({ application }) => application);
}

export function mayRestore(jobs: DataJobs): boolean {
  return canStart(jobs) && mayChange(jobs.data, 'instances.exec');
}

export function SnapshotButton({ jobs }: { readonly jobs: DataJobs }) {
  if (!canStart(jobs) || !mayChange(jobs.data)) return null;
  return (
    <DialogButton label="Take a snapshot" isPrimary>
      {(close) => <SnapshotDialog jobs={jobs} onClose={close} />}
    </DialogButton>
  );
}

function SnapshotDialog({ jobs, onClose }: Closable & { readonly jobs: DataJobs }) {
  const start = useJobRequest(jobs, jobs.data.child, { type: 'snapshot' }, []);
  return (
    <ActionDialog verb="Snapshot" {...start} onClose={onClose}>
      <p>
        The node saves all volumes of the application, and copies them as its policy says. The
        services that write to them are frozen while it reads the last changes.
      </p>
    </ActionDialog>
  );
}

interface RestoreProps {
  readonly jobs: DataJobs;
  readonly snapshot: VolumeSnapshot;
  /** The site or node that gets the data. */
  readonly on: string;
}

export function RestoreButton({ label, ...props }: RestoreProps & { readonly label: string }) {
  if (!mayRestore(props.jobs)) return null;
  return (
    <DialogButton label={label}>
      {(close) => <RestoreDialog {...props} onClose={close} />}
    </DialogButton>
  );
}

function RestoreDialog({ jobs, onClose, ...props }: RestoreProps & Closable) {
  // A backup that arrives while the dialog is open must not change what the button does.
  const [{ on, snapshot }] = useState(props);
  const { createdAtMs, id, node } = snapshot;
  const [discardsCurrent, setDiscardsCurrent] = useState(false);
  const words = [shorten(id), ...(discardsCurrent ? ['--discard-current'] : [])];
  const start = useJobRequest(jobs, on, { type: 'restore', snapshot: id, discardsCurrent }, words);
  return (
    <ActionDialog verb="Restore" {...start} isDestructive onClose={onClose}>
      <p>
        This stops {jobs.data.name} on {on}, and replaces {foldersOf(snapshot).join(', ')} with
        snapshot {shorten(id)}, taken on {node} <Age sinceMs={createdAtMs} /> ago, at{' '}
        {formatTime(createdAtMs)}.
      </p>
      <label class="choice">
        <input
          type="checkbox"
          checked={!discardsCurrent}
          onChange={({ currentTarget }) => setDiscardsCurrent(!currentTarget.checked)}
        />
        Take a snapshot of the current data first, so that this can be undone
      </label>
    </ActionDialog>
  );
}

export function JobNotice({ jobs }: { readonly jobs: DataJobs }) {
  return (
    <div class="data-status" role="status">
      {jobs.job && <JobState jobs={jobs} {...jobs.job} />}
    </div>
  );
}

function JobState({ action, jobs, refusal, view }: StartedJob & { readonly jobs: DataJobs }) {
  const { error, on, state, step, taken, warnings } = view;
  const subject = describeTarget(jobs.data, on);
  const title = `The ${action.type} of ${subject}`;
  if (refusal)
    return (
      <Notice health="warning" title={`${title} cannot be followed`}>
        {refusal}
      </Notice>
    );
  if (state === 'running')
    return (
      <Notice health="busy" title={`${title} is in progress`}>
        {step}
      </Notice>
    );
  const isRestore = action.type === 'restore';
  const success = isRestore
    ? `Restored ${subject} from snapshot ${shorten(action.snapshot)}`
    : `Took snapshot ${shorten(taken?.id)} of ${subject} (${readableBytes(taken?.sizeBytes ?? 0)})`;
  return (
    <Notice
      health={error ? 'bad' : warnings.length > 0 ? 'warning' : 'good'}
      title={error ? `${title} has failed` : success}
    >
      {[...(error ? [error.what] : []), ...warnings].map((text) => (
        <p key={text}>{text}</p>
      ))}
      {isRestore && taken && !error && (
        <div class="data-actions">
          <RestoreButton label="Undo the restore" jobs={jobs} snapshot={taken} on={on} />
        </div>
      )}
    </Notice>
  );
}
