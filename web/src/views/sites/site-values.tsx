/** The values and secrets of one site, on its page. */
import { Section } from '../../components/page.tsx';
import { Empty, ErrorNotice } from '../../components/states.tsx';
import { Table } from '../../components/table.tsx';
import { findSite } from '../../state/places.ts';
import { KeyDialog } from '../contents/key-dialog.tsx';
import { EditButton } from '../contents/key-list.tsx';
import { siteTarget } from '../contents/setting-rows.ts';
import { keyOfRow, SETTING_COLUMNS, useSettingRows } from '../contents/setting-table.tsx';

export function SiteValues({ site }: { readonly site: string }) {
  const { error, rows } = useSettingRows(site);
  const targets = [siteTarget(site, findSite(site)?.isDeclared ?? false)];
  return (
    <Section
      title="Values and secrets"
      actions={<EditButton edit={{ targets }} label="Add a value" />}
    >
      <ErrorNotice error={error} />
      {rows && (
        <Table
          label="values"
          rows={rows}
          columns={SETTING_COLUMNS.map((one) => ({ ...one, isOptional: false }))}
          keyOf={keyOfRow}
          empty={<Empty title="No values or secrets for this site" />}
        />
      )}
      <KeyDialog />
    </Section>
  );
}
