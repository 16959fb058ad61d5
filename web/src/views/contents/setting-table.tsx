/** The values and secrets that sites get, and the resource that each one comes from. */
import { useMemo } from 'preact/hooks';
import { scopeOfName } from '../../../../src/core/access/scopes.ts';
import type { SiteSettings } from '../../../../src/services/values/core/schema.ts';
import { usePolling } from '../../api/use-polling.ts';
import type { TableColumn } from '../../components/table.tsx';
import { chosenNamespace, isChosen } from '../../state/namespace.ts';
import { findSite, sites } from '../../state/places.ts';
import { EditButton, Owner } from './key-list.tsx';
import { editOf, isOwnSetting, listRows, type SettingRow } from './setting-rows.ts';

export const SETTING_COLUMNS: readonly TableColumn<SettingRow>[] = [
  {
    title: 'Key',
    value: ({ title }) => title,
    cell: ({ title }) => <span class="key-name">{title}</span>,
  },
  {
    title: 'Value',
    wraps: true,
    value: ({ setting }) => (setting ? (setting.value ?? 'secret') : 'not set'),
    cell: ({ setting }) =>
      setting?.value ?? <span class="muted">{setting ? 'secret' : 'not set'}</span>,
  },
  {
    title: 'From',
    wraps: true,
    value: ({ setting }) => setting?.source ?? '',
    cell: (row) => <Source row={row} />,
    isOptional: true,
  },
  {
    title: 'Actions',
    width: '5rem',
    value: () => '',
    cell: (row) => (
      <EditButton
        edit={editOf(row, findSite(row.site)?.isDeclared ?? false)}
        label="Edit"
        name={`Edit ${row.title} at ${row.site}`}
      />
    ),
  },
];

function Source({ row }: { readonly row: SettingRow }) {
  if (!row.setting) return null;
  const { application, name, sites, source } = row.setting;
  return (
    <>
      {isOwnSetting(row) ? source : <span class="muted">{`${source} (${sites})`}</span>}{' '}
      <Owner application={application} name={name} />
    </>
  );
}

export function keyOfRow({ site, title }: SettingRow): string {
  return `${site} ${title}`;
}

/** Polls the rows of one site, or of all. `rows` is null until they have arrived. */
export function useSettingRows(site?: string) {
  const query = site === undefined ? '' : `?site=${encodeURIComponent(site)}`;
  const { error, value } = usePolling<SiteSettings>(`/v1/site-settings${query}`);
  const paths = site === undefined ? sites.value.map(({ name }) => name) : [site];
  const rows = useMemo(() => {
    const chosen = value?.items.filter(
      ({ keys, name }) => site || !keys || isChosen(scopeOfName(name)),
    );
    return chosen ? listRows(chosen, paths) : null;
  }, [value, paths.join(), chosenNamespace.value]);
  return { error, paths, rows };
}
