/** Reads volumes and snapshots, and links to the page of an application's data. */
import { useEffect, useMemo, useState } from 'preact/hooks';
import type { Permission } from '../../../../src/core/access/permissions.ts';
import { scopeOfVolume } from '../../../../src/core/access/scopes.ts';
import type { VolumeView } from '../../../../src/core/model/views/views.ts';
import type { SnapshotList } from '../../../../src/features/backups/core/node-calls.ts';
import { type PolledResponse, poll, usePolling } from '../../api/use-polling.ts';
import { children } from '../../state/live.ts';
import { findSite } from '../../state/places.ts';
import { href } from '../../state/router.ts';
import { may } from '../../state/user.ts';
import { groupVolumes, type PlacedData } from './site-data.ts';

/** A listing of snapshots crosses the site's link, which may be metered. */
const SNAPSHOTS_MS = 600_000;

export function useVolumes() {
  const { error, value } = usePolling<{ items: VolumeView[] }>(
    may('services.read') ? '/v1/volumes' : null,
  );
  const groups = useMemo(() => groupVolumes(value?.items ?? []), [value]);
  return { error, groups, volumes: value?.items };
}

/** Reads the list again when `revision` changes, and keeps the last one until then. */
export function useSnapshots({ child, name }: PlacedData, revision = '') {
  const [answer, setAnswer] = useState<PolledResponse<SnapshotList>>({ value: null, error: null });
  const path = `${volumePath(name, 'snapshots')}?on=${child}`;
  useEffect(() => poll(path, SNAPSHOTS_MS, setAnswer), [path, revision]);
  return answer;
}

export function volumePath(name: string, route: string): string {
  return `/v1/volumes/${encodeURIComponent(name)}/${route}`;
}

/** `name` is an application or one of its volumes. */
export function dataHref({ child, name }: Pick<PlacedData, 'child' | 'name'>): string {
  return href('volumes', `${name} on ${child}`);
}

export function mayChange({ name }: PlacedData, ...more: Permission[]): boolean {
  return ['services.write' as const, ...more].every((one) =>
    may(one, scopeOfVolume(name).namespace),
  );
}

export function isOffline({ child }: PlacedData): boolean {
  const site = findSite(child);
  if (site) return site.state !== 'online';
  const state = children.value.find(({ name }) => name === child)?.state;
  return state === undefined || ['silent', 'lost', 'expected'].includes(state);
}
