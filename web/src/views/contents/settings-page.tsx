/** One table of all sites and their values, and the ValueSets from which they inherit. */
import { useMemo } from 'preact/hooks';
import { describeSites } from '../../../../src/services/values/core/describe-sites.ts';
import type { ValueSetView } from '../../../../src/services/values/core/schema.ts';
import { usePolling } from '../../api/use-polling.ts';
import { linkColumn } from '../../components/columns.tsx';
import { Page, Section } from '../../components/page.tsx';
import { Empty, ErrorNotice, Loading } from '../../components/states.tsx';
import { Table, type TableColumn } from '../../components/table.tsx';
import { sites } from '../../state/places.ts';
import { href, query, setQuery } from '../../state/router.ts';
import { may } from '../../state/user.ts';
import { KeyDialog } from './key-dialog.tsx';
import { EditButton, KeyList } from './key-list.tsx';
import type { KeyTarget } from './keys.ts';
import { type SettingRow, selectKey, siteTarget } from './setting-rows.ts';
import { keyOfRow, SETTING_COLUMNS, useSettingRows } from './setting-table.tsx';

const COLUMNS: readonly TableColumn<SettingRow>[] = [
  linkColumn(
    'Site',
    ({ site }) => site,
    ({ site }) => href('sites', site),
  ),
  ...SETTING_COLUMNS,
];

const VALUE_SET_COLUMNS: readonly TableColumn<ValueSetView>[] = [
  { title: 'Value set', value: ({ name }) => name },
  { title: 'Sites', wraps: true, value: ({ spec }) => describeSites(spec) },
  {
    title: 'Values',
    width: '60%',
    wraps: true,
    value: ({ spec }) => Object.entries(spec.values).flat().join(' '),
    cell: ({ name, spec }) => <KeyList target={{ kind: 'valueset', name }} values={spec.values} />,
  },
];

export function SettingsPage() {
  const { error, paths, rows } = useSettingRows();
  const path = may('configs.read') ? '/v1/valuesets' : null;
  const valueSets = usePolling<{ items: ValueSetView[] }>(path).value?.items ?? [];
  const chosen = query.value.get('key') ?? '';
  const titles = useMemo(() => new Set(rows?.map(({ title }) => title)), [rows]);
  const shown = useMemo(
    () => (rows && chosen ? selectKey(rows, paths, chosen) : rows),
    [rows, chosen],
  );
  const actions = (
    <>
      <select
        aria-label="Show key"
        class="key-choice"
        value={chosen}
        onChange={({ currentTarget }) => setQuery('key', [currentTarget.value])}
      >
        <option value="">All keys</option>
        {[...titles.union(new Set(chosen ? [chosen] : []))].sort().map((title) => (
          <option key={title}>{title}</option>
        ))}
      </select>
      <EditButton edit={{ targets: listTargets(valueSets) }} label="Add a value" />
    </>
  );
  return (
    <Page title="Site settings" actions={actions}>
      <ErrorNotice error={error} />
      {!shown && !error && <Loading />}
      {shown && (
        <Table
          label="settings"
          rows={shown}
          columns={COLUMNS}
          keyOf={keyOfRow}
          empty={<Empty title="No site has values or secrets that you may see" />}
        />
      )}
      {valueSets.length > 0 && (
        <Section title="Shared values">
          <Table
            label="value sets"
            rows={valueSets}
            columns={VALUE_SET_COLUMNS}
            keyOf={({ name }) => name}
          />
        </Section>
      )}
      <KeyDialog />
    </Page>
  );
}

/** Where a new value can go. A fleet without defaults is offered a ValueSet for them. */
function listTargets(valueSets: readonly ValueSetView[]): KeyTarget[] {
  const kind = 'valueset';
  const hasDefaults = valueSets.some(({ name, spec }) => name === 'defaults' || !spec.sites);
  return [
    ...(hasDefaults ? [] : [{ kind, name: 'defaults', label: 'all sites', create: {} } as const]),
    ...valueSets.map(
      ({ name, spec }): KeyTarget => ({
        kind,
        name,
        label: `${kind}/${name} (${describeSites(spec)})`,
      }),
    ),
    ...sites.value.map(({ isDeclared, name }) => siteTarget(name, isDeclared)),
  ];
}
