/** Volumes with their sizes and their last good copies, and the snapshots of one volume. */
import { readableBytes } from '../../../../src/cli/output/amounts.ts';
import { scopeOfVolume } from '../../../../src/core/access/scopes.ts';
import type { DataProtection, VolumeView } from '../../../../src/core/model/views/views.ts';
import type { SnapshotList } from '../../../../src/features/backups/core/node-calls.ts';
import type { ListedSnapshot } from '../../../../src/features/backups/core/snapshot.ts';
import { Command } from '../../actions/command.tsx';
import { usePolling } from '../../api/use-polling.ts';
import { Age } from '../../components/age.tsx';
import { Badge } from '../../components/badge.tsx';
import { ageColumn, linkColumn, stateColumn } from '../../components/columns.tsx';
import { Facts, Page, Section } from '../../components/page.tsx';
import { Empty, ErrorNotice, Loading, Notice } from '../../components/states.tsx';
import { Table, type TableColumn } from '../../components/table.tsx';
import { type HealthCondition, sortProblemsFirst } from '../../state/health.ts';
import { isChosen } from '../../state/namespace.ts';
import { href } from '../../state/router.ts';
import { Missing } from '../missing.tsx';

/** A listing of snapshots crosses the site's link, which may be metered. */
const SNAPSHOTS_MS = 600_000;

const PROTECTION_CONDITIONS: Readonly<Record<DataProtection['state'], HealthCondition>> = {
  unprotected: { health: 'warning', label: 'unprotected' },
  pending: { health: 'idle', label: 'backup pending' },
  'backed-up': { health: 'good', label: 'backed up' },
  none: { health: 'idle', label: 'no backup' },
  cache: { health: 'idle', label: 'cache' },
};

const SIZE_COLUMN: TableColumn<Pick<VolumeView, 'sizeBytes'>> = {
  title: 'Size',
  width: '5rem',
  value: ({ sizeBytes = -1 }) => sizeBytes,
  cell: formatSize,
  isOptional: true,
};

const VOLUME_COLUMNS: readonly TableColumn<VolumeView>[] = [
  {
    ...linkColumn<VolumeView>(
      'Volume',
      ({ name }) => name,
      (volume) => href('volumes', addressOf(volume)),
    ),
    wraps: true,
  },
  { title: 'Place', value: ({ child }) => child },
  stateColumn(volumeCondition),
  SIZE_COLUMN,
  {
    title: 'Last copy',
    width: '6rem',
    value: ({ backup }) => -(backup?.copiedAtMs ?? 0),
    cell: ({ backup }) => showAge(backup?.copiedAtMs),
  },
];

const SNAPSHOT_COLUMNS: readonly TableColumn<ListedSnapshot>[] = [
  { title: 'Snapshot', value: ({ id }) => id.slice(0, 8) },
  { title: 'Node', value: ({ node, site }) => (site ? `${site}/${node}` : node), isOptional: true },
  { title: 'Trigger', value: ({ trigger }) => trigger },
  { title: 'Stored', value: ({ locations }) => locations.join(', ') },
  SIZE_COLUMN,
  ageColumn(({ createdAtMs }) => createdAtMs),
];

function addressOf({ child, name }: VolumeView): string {
  return `${name} on ${child}`;
}

function formatSize({ sizeBytes }: Pick<VolumeView, 'sizeBytes'>): string {
  return sizeBytes === undefined ? '' : readableBytes(sizeBytes);
}

function showAge(atMs: number | undefined) {
  return atMs === undefined ? 'none' : <Age sinceMs={atMs} />;
}

function volumeCondition(volume: VolumeView): HealthCondition {
  const { problem, protection } = volume;
  if (problem) return { health: problem === 'missing' ? 'bad' : 'warning', label: problem };
  return PROTECTION_CONDITIONS[protection?.state ?? 'none'];
}

export function VolumeList() {
  const { error, value } = usePolling<{ items: VolumeView[] }>('/v1/volumes');
  return (
    <Page title="Volumes">
      <ErrorNotice error={error} />
      {value ? (
        <Table
          label="volumes"
          rows={sortProblemsFirst(
            value.items.filter(({ name }) => isChosen(scopeOfVolume(name))),
            volumeCondition,
          )}
          columns={VOLUME_COLUMNS}
          keyOf={(volume) => value.items.indexOf(volume)}
          empty={<Empty title="No volumes">No service keeps data on a node.</Empty>}
        />
      ) : (
        !error && <Loading />
      )}
    </Page>
  );
}

export function VolumePage({ name }: { readonly name: string }) {
  const { error, value } = usePolling<{ items: VolumeView[] }>('/v1/volumes');
  const volume = value?.items.find((one) => addressOf(one) === name);
  if (!value) return error ? <ErrorNotice error={error} /> : <Loading />;
  if (!volume) return <Missing noun="volume" name={name} view="volumes" />;
  const { backup, instance, protection } = volume;
  const reason = protection?.state === 'unprotected' ? protection.reason : undefined;
  const problem = reason ?? backup?.verifyProblem ?? backup?.problem;
  const facts = {
    Size: formatSize(volume),
    'Last copy': showAge(backup?.copiedAtMs),
    'Last verification': showAge(backup?.verifiedAtMs),
    Instance: instance && <a href={href('instances', instance)}>{instance}</a>,
  };
  return (
    <Page title={name} badge={<Badge {...volumeCondition(volume)} />}>
      {problem && (
        <Notice health="warning" title="This volume needs attention">
          {problem}
        </Notice>
      )}
      <Facts facts={facts} />
      <Snapshots key={`${backup?.snapshotAtMs} ${backup?.copiedAtMs}`} {...volume} />
    </Page>
  );
}

function Snapshots({ child, name }: VolumeView) {
  const { error, value } = usePolling<SnapshotList>(
    `/v1/volumes/${encodeURIComponent(name)}/snapshots?on=${child}`,
    SNAPSHOTS_MS,
  );
  return (
    <Section
      title="Snapshots of its application"
      actions={<Command words={['volume', 'snapshot', name, '--on', child]} />}
    >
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
          columns={SNAPSHOT_COLUMNS}
          keyOf={({ id, site }) => site + id}
        />
      ) : (
        !error && <Loading />
      )}
    </Section>
  );
}
