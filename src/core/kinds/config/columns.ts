import { formatLabels, type KindColumn } from '../kind.ts';
import type { ConfigView } from './schema.ts';

/** These columns are filled only for resources that nodes receive as files. */
export const progressColumns: readonly KindColumn<Pick<ConfigView, 'progress'>>[] = [
  {
    head: 'NODES',
    value: ({ progress }) =>
      progress ? `${progress.ready}/${progress.ready + progress.lacking}` : '',
  },
  { head: 'NOT YET ON', wide: true, value: ({ progress }) => formatLacking(progress) },
];

function formatLacking(progress: ConfigView['progress']): string {
  if (!progress) return '';
  const { examples, lacking } = progress;
  const more = lacking - examples.length;
  const listed = examples.map(({ node, reason }) => (reason === '' ? node : `${node}: ${reason}`));
  return [...listed, ...(more > 0 ? [`${more} more`] : [])].join('; ');
}

export const configColumns: readonly KindColumn<ConfigView>[] = [
  { head: 'VALUES', value: ({ spec }) => String(Object.keys(spec.data).length) },
  { head: 'USED BY', value: ({ usedBy }) => usedBy.join(', ') },
  ...progressColumns,
  { head: 'LABELS', wide: true, value: ({ labels }) => formatLabels(labels) },
  { head: 'CHANGED', value: ({ updatedAtMs }) => ({ sinceMs: updatedAtMs }) },
  { head: 'AGE', value: ({ createdAtMs }) => ({ sinceMs: createdAtMs }) },
];
