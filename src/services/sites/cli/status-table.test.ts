import { expect, test } from 'vitest';
import { painter } from '../../../cli/output/painter.ts';
import type { SiteRelease, SiteView } from '../core/schema.ts';
import { siteViewOf } from '../testing/site-view.ts';
import { formatSites } from './status-table.ts';

const format = (sites: readonly SiteView[]) =>
  formatSites(sites, { nowMs: 4 * 3_600_000, paint: painter(false), lineWidth: 80 });

function shop(fields: Partial<SiteRelease> = {}): SiteRelease {
  return { kind: 'Application', name: 'shop', state: 'present', wanted: 2, running: 2, ...fields };
}

test('shows the releases and the last backup of each site, and then the problems', () => {
  const offline = { state: 'offline', health: 'unknown' } as const;
  const failed = { health: 'failed', reason: 'shop-till: exited with code 1' } as const;
  expect(
    format([
      siteViewOf('bonn', { releases: [shop({ state: 'pinned', lastBackupMs: 3_600_000 })] }),
      siteViewOf('graz', { ...failed, releases: [shop({ running: null, lastBackupMs: null })] }),
      siteViewOf('jena', { ...offline, releases: [shop({ state: 'unknown', running: 1 })] }),
      siteViewOf('ulm', offline),
    ]),
  ).toBe(`SITE   WANTED       RUNNING   HEALTH    LAST BACKUP
bonn   2 (pinned)   2         healthy   3h ago
graz   2            none      failed    never
jena   2            1?        offline   -
ulm    -            -         offline   -

Problems:
  graz: shop-till: exited with code 1
  jena, ulm: offline
`);
});

test('long names and several applications fit 80 columns', () => {
  const releases = [shop({ state: 'rolled-back' }), shop({ name: 'b'.repeat(63) })];
  const text = format([siteViewOf('a'.repeat(63), { state: 'never-connected', releases })]);
  expect(text).toContain('shop 2');
  expect(text).not.toMatch(/.{81}/);
});

test('a large fleet lists the sites that need attention, and counts the others', () => {
  const sites = Array.from({ length: 1000 }, (_, at) =>
    siteViewOf(`s${at}`, { releases: [shop({ running: at === 700 ? 1 : 2 })] }),
  );
  expect(format(sites)).toMatch(/^SITE.*\ns700 +2 +1 .*\nNot listed: 999 healthy; .*\n$/);
});
