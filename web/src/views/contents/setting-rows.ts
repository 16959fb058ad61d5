/** One row for each key at each site, and the resources in which that key can be set. */
import { toName } from '../../../../src/core/base/ids.ts';
import { fullName, namespaceOf, shortName } from '../../../../src/core/base/namespaces.ts';
import type { SiteSetting } from '../../../../src/services/values/core/schema.ts';
import type { KeyEdit, KeyTarget } from './keys.ts';

export interface SettingRow {
  readonly site: string;
  /** Such as `VAT`, or `payment/KEY` for a key of a secret. */
  readonly title: string;
  readonly key: string;
  /** Absent if the site lacks the value. */
  readonly setting?: SiteSetting;
}

/** The rows are in the order of `sites`, and then of their titles. */
export function listRows(settings: readonly SiteSetting[], sites: readonly string[]): SettingRow[] {
  const keys = settings.flatMap((setting) => {
    const { keys, name } = setting;
    const titleOf = (key: string) => (keys ? `${name}/${key}` : key);
    return (keys ?? [name]).map((key) => ({ key, setting, title: titleOf(key) }));
  });
  const bySite = new Map(sites.map((site): [string, SettingRow[]] => [site, []]));
  for (const { key, setting, title } of keys.sort((a, b) => (a.title < b.title ? -1 : 1)))
    for (const site of setting.at) bySite.get(site)?.push({ site, title, key, setting });
  return [...bySite.values()].flat();
}

/** The rows of one key. For a value, these include the sites that lack it. */
export function selectKey(rows: readonly SettingRow[], sites: readonly string[], title: string) {
  const found = new Map(rows.flatMap((row) => (row.title === title ? [[row.site, row]] : [])));
  const lacking = (site: string) => (title.includes('/') ? [] : { site, title, key: title });
  return sites.flatMap((site): SettingRow | never[] => found.get(site) ?? lacking(site));
}

export function isOwnSetting({ site, setting }: SettingRow): boolean {
  return setting?.sites === `site ${site}`;
}

export function siteTarget(site: string, isDeclared: boolean): KeyTarget {
  return { kind: 'site', name: site, label: `only ${site}`, ...(!isDeclared && { create: {} }) };
}

/** An inherited key can be overridden for the site, or changed where it comes from. */
export function editOf(row: SettingRow, isDeclared: boolean): KeyEdit {
  const { key, setting, site } = row;
  if (!setting) return { key, targets: [siteTarget(site, isDeclared)] };
  const { application, keys, source, value } = setting;
  const name = source.slice(source.indexOf('/') + 1);
  const kind = keys ? 'secret' : source.startsWith('site/') ? 'site' : 'valueset';
  const isRemovable = keys?.length !== 1;
  if (isOwnSetting(row))
    return {
      key,
      value,
      targets: [{ kind, name, application, isRemovable, label: `only ${site}` }],
    };
  const label = `all sites that inherit it from ${source}`;
  const shared: KeyTarget = { kind, name, application, isRemovable, label };
  if (!keys) return { key, value, targets: [siteTarget(site, isDeclared), shared] };
  const own: KeyTarget = {
    kind,
    name: fullName(toName(`${shortName(setting.name)}-${site}`), namespaceOf(name)),
    label: `only ${site}`,
    create: { provides: setting.name, site },
    requiredKeys: keys,
  };
  // Only a declared site can have a secret of its own.
  return { key, targets: isDeclared ? [own, shared] : [shared] };
}
