import { formatLabels, type KindColumn } from '../../../../core/kinds/kind.ts';
import type { ArtifactView } from './schema.ts';

/** The number of hash characters to show, which is enough to compare hashes by eye. */
const SHOWN_LENGTH = 12;

export const artifactColumns: readonly KindColumn<ArtifactView>[] = [
  { head: 'TYPE', value: ({ spec }) => (spec.folder ? 'folder' : 'file') },
  { head: 'SIZE', value: ({ spec }) => (spec.folder ? '' : { bytes: spec.bytes }) },
  { head: 'SHA256', value: ({ spec }) => spec.sha256.slice(0, SHOWN_LENGTH) },
  { head: 'USED BY', value: ({ usedBy }) => usedBy.join(', ') },
  { head: 'LABELS', wide: true, value: ({ labels }) => formatLabels(labels) },
  { head: 'CHANGED', value: ({ updatedAtMs }) => ({ sinceMs: updatedAtMs }) },
];
