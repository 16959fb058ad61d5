/** The count and the state of an autoscaled service at each site. */
import type { ScalingGroupView } from '../../../../src/core/model/autoscale.ts';
import type { ServiceView } from '../../../../src/core/model/views/views.ts';
import {
  describeChange,
  describeLoad,
  describeRules,
  explainState,
} from '../../../../src/services/autoscaling/cli/scaling-text.ts';
import { Age } from '../../components/age.tsx';
import { Section } from '../../components/page.tsx';
import { Table, type TableColumn } from '../../components/table.tsx';

export function ServiceScaling({ service }: { readonly service: ServiceView }) {
  const rules = service.spec.autoscale;
  if (!rules) return null;
  const columns: readonly TableColumn<ScalingGroupView>[] = [
    { title: 'Site', width: '15%', value: ({ site }) => site || 'this site' },
    { title: 'Count', width: '4rem', value: ({ count }) => count },
    { title: 'Load', width: '12%', value: ({ load }) => describeLoad(load) },
    {
      title: 'State',
      value: (group) =>
        group.isOffline
          ? `offline, was ${group.state}`
          : `${group.state}: ${explainState(rules, group)}`,
    },
    { title: 'Last change', width: '25%', value: describeChange },
    {
      title: 'Age',
      width: '4rem',
      value: ({ lastChange }) => -(lastChange?.atMs ?? 0),
      cell: ({ lastChange }) => (lastChange ? <Age sinceMs={lastChange.atMs} /> : ''),
    },
  ];
  return (
    <Section title="Autoscaling">
      <p class="muted">{describeRules(rules)}</p>
      <Table
        label="autoscaled sites"
        rows={service.scaling ?? []}
        columns={columns}
        keyOf={({ site }) => site}
      />
    </Section>
  );
}
