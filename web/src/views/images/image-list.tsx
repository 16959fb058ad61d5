/** Container images, with the sites and nodes that run or still download them. */
import { readableBytes } from '../../../../src/cli/output/amounts.ts';
import type { ImageView } from '../../../../src/features/images/core/schema.ts';
import { Page } from '../../components/page.tsx';
import { PolledTable } from '../../components/polled-table.tsx';
import { Empty } from '../../components/states.tsx';
import type { TableColumn } from '../../components/table.tsx';
import { isChosen } from '../../state/namespace.ts';

const COLUMNS: readonly TableColumn<ImageView>[] = [
  { title: 'Image', value: ({ name }) => name, wraps: true },
  { title: 'Digest', width: '9rem', value: ({ digest }) => digest.slice(7, 19), isOptional: true },
  {
    title: 'Size',
    width: '5rem',
    value: ({ stored: [first] }) => first?.bytes ?? -1,
    cell: ({ stored: [first] }) => (first ? readableBytes(first.bytes) : ''),
    isOptional: true,
  },
  { title: 'Kept for', value: ({ usedBy }) => usedBy.join(', '), isOptional: true },
  {
    title: 'Where',
    wraps: true,
    value: ({ places }) =>
      places.map(({ name, reason }) => (reason ? `${name} (${reason})` : name)).join(', '),
  },
];

export function ImageList() {
  return (
    <Page title="Images">
      <PolledTable
        label="images"
        path="/v1/images"
        select={(images) => images.filter(({ namespace }) => isChosen({ namespace, level: 0 }))}
        columns={COLUMNS}
        keyOf={({ digest, name, namespace }) => `${namespace} ${name} ${digest}`}
        empty={
          <Empty title="No images">
            Apply a service with a container, or run <code>tendril image push</code>.
          </Empty>
        }
      />
    </Page>
  );
}
