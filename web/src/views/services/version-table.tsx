/** The versions of a service. During a rollout, instances move from one row to the next. */
import type { InstanceView, VersionView } from '../../../../src/core/model/views/views.ts';
import { Age } from '../../components/age.tsx';
import { stateColumn } from '../../components/columns.tsx';
import { Meter } from '../../components/meter.tsx';
import { Loading } from '../../components/states.tsx';
import { Table, type TableColumn } from '../../components/table.tsx';
import { Commit } from '../applications/git-source.tsx';
import { versionCondition } from '../applications/versions.ts';
import { groupInstances } from './sites.ts';

interface VersionTableProps {
  /** The service's versions, oldest first. */
  readonly versions: readonly VersionView[];
  readonly instances: readonly InstanceView[];
}

function describeChange({ change, reason }: VersionView): string {
  return [change, reason].filter(Boolean).join('; ');
}

export function VersionTable({ versions, instances }: VersionTableProps) {
  const groups = groupInstances(instances, ({ generation }) => generation);
  // A rollback or a setting repeats a number, and the instances belong to its last row.
  const groupOf = (row: VersionView) =>
    groups.find(({ key }) => versions.findLast(({ generation }) => generation === key) === row);
  const columns: readonly TableColumn<VersionView>[] = [
    { title: 'Version', width: '4.25rem', value: ({ generation }) => generation },
    {
      ...stateColumn<VersionView>(versionCondition),
      width: '6.5rem',
    },
    {
      title: 'Ready',
      width: '6.5rem',
      value: (version) => groupOf(version)?.ready ?? 0,
      cell: (version) => {
        const group = groupOf(version);
        return (
          group && (
            <Meter ratio={group.ready / instances.length} isProgress>
              {group.ready}
            </Meter>
          )
        );
      },
    },
    {
      title: 'Change',
      wraps: true,
      value: describeChange,
      cell: (version) => (
        <>
          {describeChange(version)}{' '}
          <span class="muted">
            {version.author && `by ${version.author}`} <Age sinceMs={version.createdAtMs} /> ago
          </span>
          {version.cause === 'apply' && version.commit && <Commit {...version.commit} />}
        </>
      ),
    },
  ];
  return (
    <Table
      label="versions"
      rows={versions.toReversed()}
      columns={columns}
      keyOf={(row) => versions.indexOf(row)}
      empty={<Loading />}
    />
  );
}
