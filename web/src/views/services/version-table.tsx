/** The versions of a service. During a rollout, instances move from one row to the next. */
import { versionState } from '../../../../src/cli/texts/services.ts';
import type { InstanceView, VersionView } from '../../../../src/core/model/views/views.ts';
import { stateColumn } from '../../components/columns.tsx';
import { Meter } from '../../components/meter.tsx';
import { Loading } from '../../components/states.tsx';
import { Table, type TableColumn } from '../../components/table.tsx';
import { groupInstances } from './sites.ts';

const HEALTH_OF_TONE = { good: 'good', warn: 'busy', bad: 'bad' } as const;

interface VersionTableProps {
  /** The service's versions, oldest first. */
  readonly versions: readonly VersionView[];
  readonly instances: readonly InstanceView[];
}

export function VersionTable({ versions, instances }: VersionTableProps) {
  const groups = groupInstances(instances, ({ generation }) => generation);
  const groupOf = ({ generation }: VersionView) => groups.find(({ key }) => key === generation);
  const columns: readonly TableColumn<VersionView>[] = [
    { title: 'Version', width: '4.25rem', value: ({ generation }) => generation },
    {
      ...stateColumn((version: VersionView) => {
        const { text, tone } = versionState(version);
        return { label: text, health: tone ? HEALTH_OF_TONE[tone] : 'idle' };
      }),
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
      value: ({ change, reason }) => [change, reason].filter(Boolean).join('; '),
    },
  ];
  return (
    <Table
      label="versions"
      rows={versions.toReversed()}
      columns={columns}
      keyOf={({ generation }) => generation}
      empty={<Loading />}
    />
  );
}
