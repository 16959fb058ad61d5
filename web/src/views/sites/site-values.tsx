/** The values and secrets that a site gets, and the resource that each one comes from. */
import type { SiteView } from '../../../../src/services/sites/core/schema.ts';
import { Section } from '../../components/page.tsx';
import { Empty } from '../../components/states.tsx';
import { Table, type TableColumn } from '../../components/table.tsx';

/** A secret has no `value`. */
type InputRow = NonNullable<SiteView['inputs']>['secrets'][number] & { readonly value?: string };

const COLUMNS: readonly TableColumn<InputRow>[] = [
  { title: 'Name', width: '28%', value: ({ name }) => name },
  {
    title: 'Value',
    value: ({ value }) => value ?? '',
    cell: ({ value }) => value ?? <span class="muted">secret</span>,
    wraps: true,
  },
  {
    title: 'From',
    width: '40%',
    wraps: true,
    value: ({ source }) => source,
    cell: ({ source, sites }) => (
      <>
        {source} {!source.startsWith('site/') && <span class="muted">({sites})</span>}
      </>
    ),
  },
];

export function SiteValues({ inputs }: Pick<SiteView, 'inputs'>) {
  // The orchestrator omits the inputs if the user may not read them.
  if (!inputs) return null;
  return (
    <Section title="Values and secrets">
      <Table<InputRow>
        label="values"
        rows={[...inputs.values, ...inputs.secrets]}
        columns={COLUMNS}
        keyOf={({ name, source }) => `${source} ${name}`}
        empty={<Empty title="No values or secrets for this site" />}
      />
    </Section>
  );
}
