/** Snapshots for tests. */
import type { ListedSnapshot } from './snapshot.ts';

export function snapshotAt(
  createdAtMs: number,
  more: Partial<ListedSnapshot> = {},
): ListedSnapshot {
  return {
    id: String(createdAtMs),
    repository: 'r',
    application: 'db',
    volumes: ['db/data'],
    hostFolders: [],
    node: 'box',
    createdAtMs,
    order: createdAtMs,
    trigger: 'schedule',
    keep: 7,
    sizeBytes: 1,
    site: '',
    locations: ['store'],
    ...more,
  };
}
