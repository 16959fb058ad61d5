/** Data that a service waits for, with the ways to end the wait: restore, adopt or start empty. */
import './volumes.css';
import { useState } from 'preact/hooks';
import { scopeOfInstance, scopeOfVolume } from '../../../../src/core/access/scopes.ts';
import { splitLevel } from '../../../../src/core/base/ids.ts';
import { splitServiceKey } from '../../../../src/core/base/parent-key.ts';
import { awaitsData } from '../../../../src/core/model/sites/data-wait.ts';
import type { VolumeView } from '../../../../src/core/model/views/views.ts';
import { findSnapshot } from '../../../../src/features/backups/core/snapshot-choice.ts';
import { ActionButton } from '../../actions/action-dialog.tsx';
import { ErrorNotice, Notice } from '../../components/states.tsx';
import { nowMs } from '../../state/clock.ts';
import { applications, instances } from '../../state/live.ts';
import { type DataJobs, mayRestore, RestoreButton } from './jobs.tsx';
import { type DataQuestion, listQuestions, ownRestorePlace, type PlacedData } from './site-data.ts';
import { dataHref, isOffline, mayChange, useSnapshots, volumePath } from './use-data.ts';

export function findQuestions(data: PlacedData, all: readonly VolumeView[]): DataQuestion[] {
  const { name } = splitLevel(data.name);
  const members = applications.value
    .filter((one) => splitServiceKey(one.name).name === name)
    .flatMap(({ services }) => services.map((one) => splitServiceKey(one.name).name));
  const waiting = instances.value.filter(
    ({ child, id, reason, service }) =>
      (child ?? data.child) === data.child &&
      awaitsData(reason) &&
      scopeOfInstance(id).level === scopeOfVolume(data.name).level &&
      [name, ...members].includes(splitServiceKey(service).name),
  );
  return listQuestions(
    data,
    waiting,
    all.filter(({ child }) => child === data.child),
  );
}

interface QuestionsProps {
  readonly jobs: DataJobs;
  readonly questions: readonly DataQuestion[];
}

export function DataQuestions({ jobs, questions }: QuestionsProps) {
  const { data, isRunning } = jobs;
  const [outcome, setOutcome] = useState('');
  const delay = isOffline(data) ? ', which applies this when it reconnects' : '';
  const decision = { child: data.child, onDecided: (text: string) => setOutcome(text + delay) };
  return (
    <>
      <div class="data-status" role="status">
        {outcome && <Notice health="good" title={outcome} />}
      </div>
      {questions.length > 0 && !isRunning && (
        <Notice health="bad" title={`${data.name} on ${data.child} is waiting for its data`}>
          {questions.map(({ reason, volume }) => (
            <p key={volume}>{reason || `${volume} is missing.`}</p>
          ))}
          {mayChange(data) && (
            <div class="data-actions">
              {questions
                .flatMap(({ adoptions }) => adoptions)
                .map((one) => (
                  <AdoptButton key={one.from + one.to} {...one} {...decision} />
                ))}
              {mayRestore(jobs) && <LatestBackup jobs={jobs} />}
              {questions.map(({ volume }) => (
                <StartEmptyButton key={volume} volume={volume} {...decision} />
              ))}
            </div>
          )}
        </Notice>
      )}
    </>
  );
}

function LatestBackup({ jobs }: { readonly jobs: DataJobs }) {
  const { child: on, name } = jobs.data;
  const { error, value } = useSnapshots(jobs.data);
  if (!value) return error ? <ErrorNotice error={error} /> : <p>Looking for backups…</p>;
  const { items, problems } = value;
  const found = findSnapshot(
    { items, isComplete: problems.length === 0 },
    { name, on },
    nowMs.value,
  );
  const place = found.ok ? ownRestorePlace(found.value, on) : null;
  const lack =
    found.ok || found.error.code === 'not_found'
      ? `No backup of ${on} was found`
      : found.error.what;
  return (
    <>
      {problems.map((problem) => (
        <p key={problem}>The list of backups may be incomplete: {problem}</p>
      ))}
      {found.ok && place !== null ? (
        <RestoreButton
          label="Restore the latest backup"
          jobs={jobs}
          snapshot={found.value}
          on={place}
        />
      ) : (
        <span>{lack}.</span>
      )}
      {location.hash !== dataHref(jobs.data) && <a href={dataHref(jobs.data)}>All snapshots</a>}
    </>
  );
}

interface DecisionProps {
  readonly child: string;
  readonly onDecided: (outcome: string) => void;
}

function AdoptButton({
  child,
  from,
  onDecided,
  to,
}: DecisionProps & DataQuestion['adoptions'][number]) {
  return (
    <ActionButton
      verb={`Adopt ${from} as ${to}`}
      subject={`on ${child}`}
      action={{
        command: ['volume', 'adopt', from, to, '--on', child],
        path: volumePath(to, 'adopt'),
        body: { from, child },
      }}
      onDone={() => onDecided(`${to} gets the data of ${from} on ${child}`)}
    >
      <p>
        The node renames {from} to {to} when the new instance starts. A rollback renames it back.
      </p>
    </ActionButton>
  );
}

function StartEmptyButton({
  child,
  onDecided,
  volume,
}: DecisionProps & { readonly volume: string }) {
  return (
    <ActionButton
      verb={`Start without ${volume}`}
      subject={`on ${child}`}
      action={{
        command: ['volume', 'accept-loss', volume, '--on', child],
        path: volumePath(volume, 'accept-loss'),
        body: { child },
      }}
      isDestructive
      onDone={() => onDecided(`Accepted the loss of ${volume} on ${child}`)}
    >
      <p>
        Services will start without the data of {volume}. If there is a backup, restore it instead.
      </p>
      <p>No files are deleted. They start empty, unless the volume's folder has files.</p>
    </ActionButton>
  );
}
