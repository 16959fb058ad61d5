/** The data of one application at one place: its policy, volumes, snapshots and open questions. */

import { formatTime } from '../../../../src/cli/output/age.ts';
import type { VolumeView } from '../../../../src/core/model/views/views.ts';
import { describePolicy } from '../../../../src/data/cli/describe-policy.ts';
import type { ListedSnapshot } from '../../../../src/features/backups/core/snapshot.ts';
import {
  placeOf,
  restorePlaceOf,
  shorten,
} from '../../../../src/features/backups/core/snapshot-choice.ts';
import type { RequestError } from '../../api/error.ts';
import { Badge } from '../../components/badge.tsx';
import { ageColumn, linkColumn, stateColumn } from '../../components/columns.tsx';
import { Facts, Page, Section } from '../../components/page.tsx';
import { ErrorNotice, Loading, Notice } from '../../components/states.tsx';
import { Table, type TableColumn } from '../../components/table.tsx';
import { findSite, sites } from '../../state/places.ts';
import { href } from '../../state/router.ts';
import { Missing } from '../missing.tsx';
import {
  type DataJobs,
  JobNotice,
  mayRestore,
  RestoreButton,
  SnapshotButton,
  useJobs,
} from './jobs.tsx';
import { DataQuestions, findQuestions } from './questions.tsx';
import { ReplaceLink } from './replace-page.tsx';
import {
  dataCondition,
  oldestOf,
  type PlacedData,
  reasonOf,
  volumeCondition,
} from './site-data.ts';
import { dataHref, isOffline, useSnapshots, useVolumes } from './use-data.ts';
import { lastCopyColumn, SIZE_COLUMN, showAge } from './volumes.tsx';

const WAITING = { health: 'bad', label: 'waiting for data' } as const;

const VOLUME_COLUMNS: readonly TableColumn<VolumeView>[] = [
  { title: 'Volume', wraps: true, value: ({ name }) => name },
  stateColumn(volumeCondition),
  {
    ...linkColumn<VolumeView>(
      'Instance',
      ({ instance }) => instance ?? '',
      ({ instance }) => href('instances', instance ?? ''),
    ),
    isOptional: true,
  },
  SIZE_COLUMN,
  lastCopyColumn(({ backup }) => backup?.copiedAtMs),
];

const SNAPSHOT_COLUMNS: readonly TableColumn<ListedSnapshot>[] = [
  { title: 'Snapshot', width: '6rem', isOptional: true, value: ({ id }) => shorten(id) },
  { title: 'Taken on', isOptional: true, value: placeOf },
  { title: 'Time', isOptional: true, value: ({ createdAtMs }) => formatTime(createdAtMs) },
  { title: 'Trigger', value: ({ trigger }) => trigger },
  { title: 'Stored', value: ({ locations }) => locations.join(', ') },
  SIZE_COLUMN,
  ageColumn(({ createdAtMs }) => createdAtMs),
];

/** `name` is `shop on ulm`, or names a volume, as in `shop/pgdata on ulm`. */
export function DataPage({ name }: { readonly name: string }) {
  const { error, groups, volumes } = useVolumes();
  if (!volumes) return error ? <ErrorNotice error={error} /> : <Loading />;
  const data = groups.find((one) =>
    [one, ...one.volumes].some((named) => `${named.name} on ${named.child}` === name),
  );
  if (!data) return <Missing noun="volume" name={name} view="volumes" />;
  return <FoundData key={dataHref(data)} data={data} all={volumes} error={error} />;
}

interface FoundDataProps {
  readonly data: PlacedData;
  readonly all: readonly VolumeView[];
  readonly error: RequestError | null;
}

function FoundData({ all, data, error }: FoundDataProps) {
  const { child, name, volumes } = data;
  const jobs = useJobs(data);
  const questions = findQuestions(data, all);
  const site = findSite(child);
  const isRegion = sites.value.some((one) => one.name.startsWith(`${child}/`));
  const facts = {
    Policy: describePolicy(data),
    'Last copy': showAge(oldestOf(data, 'copiedAtMs')),
    'Last verification': showAge(oldestOf(data, 'verifiedAtMs')),
    Site: site && <a href={href('sites', child)}>{child}</a>,
    Region: isRegion && <a href={href('volumes', '', [child])}>Show each site of {child}</a>,
  };
  // The list is read again when it may have changed.
  const changes = [jobs.job?.view.state === 'running' || jobs.job?.view.id, isOffline(data)];
  const times = volumes.map(({ backup }) => [backup?.snapshotAtMs, backup?.copiedAtMs]);
  return (
    <Page
      title={`${name} on ${child}`}
      badge={<Badge {...(questions.length > 0 ? WAITING : dataCondition(data))} />}
      actions={
        <>
          {site && isOffline(data) && <ReplaceLink site={site} />}
          {!isRegion && questions.length === 0 && <SnapshotButton jobs={jobs} />}
        </>
      }
    >
      <ErrorNotice error={error} />
      <JobNotice jobs={jobs} />
      <DataQuestions jobs={jobs} questions={questions} />
      <DataNotices data={data} />
      <Facts facts={facts} />
      <Section title="Volumes">
        <Table
          label="volumes"
          rows={volumes}
          columns={VOLUME_COLUMNS}
          keyOf={(volume) => volumes.indexOf(volume)}
        />
      </Section>
      <Snapshots jobs={jobs} revision={`${changes} ${times}`} />
    </Page>
  );
}

function DataNotices({ data }: { readonly data: PlacedData }) {
  const reasons = Map.groupBy(data.volumes.filter(reasonOf), reasonOf);
  return (
    <>
      {isOffline(data) && (
        <Notice health="warning" title={`${data.child} is offline`}>
          Snapshots can be taken and restored once it has reconnected.
        </Notice>
      )}
      {!data.volumes.some(({ application }) => application) && (
        <Notice health="idle" title="No service mounts this data">
          To take or restore a snapshot, apply its service again.
        </Notice>
      )}
      {[...reasons].map(([reason, volumes]) => (
        <Notice key={reason} health="warning" title={volumes.map(({ name }) => name).join(', ')}>
          {reason}
        </Notice>
      ))}
    </>
  );
}

function Snapshots({ jobs, revision }: { readonly jobs: DataJobs; readonly revision: string }) {
  const { error, value } = useSnapshots(jobs.data, revision);
  const restore: TableColumn<ListedSnapshot> = {
    title: 'Action',
    width: '6rem',
    value: () => '',
    cell: (one) => (
      <RestoreButton
        label="Restore"
        jobs={jobs}
        snapshot={one}
        on={restorePlaceOf(one) ?? jobs.data.child}
      />
    ),
  };
  return (
    <Section title="Snapshots">
      <ErrorNotice error={error} />
      {value?.problems.map((problem) => (
        <Notice key={problem} health="warning" title="The list may be incomplete">
          {problem}
        </Notice>
      ))}
      {value ? (
        <Table
          label="snapshots"
          rows={value.items}
          columns={mayRestore(jobs) ? [...SNAPSHOT_COLUMNS, restore] : SNAPSHOT_COLUMNS}
          keyOf={({ id, site }) => site + id}
          isPaged
        />
      ) : (
        !error && <Loading />
      )}
      {mayRestore(jobs) && value?.items.some(({ trigger }) => trigger === 'before-restore') && (
        <p class="muted">To undo a restore, restore the snapshot that was taken before it.</p>
      )}
    </Section>
  );
}
