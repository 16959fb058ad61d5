/**
 * This program on the disks that release 0.1.0 has left after a power cut in each state of a
 * rollout (README.md). The tests use only commands, running processes and the files of volumes.
 * The tests of a state continue where the previous one ends.
 */
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { Deployment } from '../rig/deployment.ts';
import { BUILD_LIMIT_MS } from '../rig/earlier-release.ts';
import { ensureBuilt } from '../rig/tendril-process.ts';
import { advanceClocks, openState } from './open-state.ts';
import { type RecordedState, WINDOW_AFTER_MS } from './record-states.ts';
import { findData, listReleases, restoreRoot, run, WAIT_MS } from './recordings.ts';

/** The running members of each site, in the form of `listReleases`. */
type SiteReleases = Readonly<Record<string, string>>;

interface StateCase {
  readonly state: RecordedState;
  /** More than the lifetime of any certificate or token. */
  readonly daysAhead?: number;
  readonly offline: SiteReleases;
  /** The manifest that the root has as its current release. */
  readonly manifest: string;
  /** A command, and what it prints at the root in this state. */
  readonly shows?: readonly [command: string, output: RegExp];
  /** What ends the state, and what the sites then run. */
  readonly end?: {
    readonly by: (shop: Deployment) => Promise<unknown>;
    readonly releases: SiteReleases;
  };
}

const [FIRST, SECOND] = ['db=1 till=1', 'db=2 till=2'];

const CASES: readonly StateCase[] = [
  { state: 'steady', offline: { ulm: `archive=2 ${SECOND}` }, manifest: 'shop-2.yaml' },
  {
    state: 'staged',
    daysAhead: 400,
    offline: { ulm: FIRST },
    manifest: 'shop-2.yaml',
    shows: ['rollout status shop', /window/],
    end: {
      by: (shop) => advanceClocks(shop, WINDOW_AFTER_MS + 600_000),
      releases: { ulm: SECOND },
    },
  },
  {
    state: 'held',
    offline: { ulm: FIRST, graz: SECOND },
    manifest: 'shop-2.yaml',
    shows: ['rollout status shop', /rollout promote/],
    end: { by: (shop) => run(shop, 'rollout promote shop'), releases: { ulm: SECOND } },
  },
  // The site completes the switch without the root, although its deadline was long ago.
  { state: 'switching', daysAhead: 400, offline: { ulm: SECOND }, manifest: 'shop-2.yaml' },
  {
    state: 'rolled-back',
    offline: { ulm: FIRST },
    manifest: 'shop-1.yaml',
    shows: ['history shop', /^2 +failed/m],
  },
  {
    state: 'pinned',
    offline: { ulm: FIRST, graz: SECOND },
    manifest: 'shop-2.yaml',
    shows: ['rollout status shop', /pinned/i],
    end: { by: (shop) => run(shop, 'rollout unpin shop --site ulm'), releases: { ulm: SECOND } },
  },
  {
    state: 'stopped',
    offline: { ulm: '', graz: 'db=1' },
    manifest: 'shop-1.yaml',
    shows: ['get services', /shop-till .*stopped/i],
    end: {
      async by(shop) {
        await run(shop, 'start shop');
        await run(shop, 'start shop --site ulm');
      },
      releases: { ulm: FIRST, graz: FIRST },
    },
  },
  { state: 'region', offline: { ulm: SECOND }, manifest: 'shop-2.yaml' },
];

/** Once it runs at a site, that site has received and acted on the desired state of the root. */
const PROBE = JSON.stringify({
  apiVersion: 'tendril/v1',
  kind: 'Service',
  metadata: { name: 'probe' },
  spec: {
    runtime: 'process',
    command: ['sleep', '1d'],
    replicas: 'per-site',
    resources: { cpu: 0.1, memory: '32Mi' },
    update: { provenAfter: '1s' },
  },
});

beforeAll(ensureBuilt, BUILD_LIMIT_MS);

describe.each(CASES)('$state', ({ daysAhead, end, manifest, offline, shows, state }) => {
  const sites = Object.keys(offline);
  const ulm = state === 'region' ? 'south/ulm' : 'ulm';
  let shop: Deployment;
  /** The file `starts` of each data folder at the power cut. */
  let recordedStarts: Record<string, string>;

  const readData = (site: string, file: string) =>
    Object.fromEntries(
      [...findData(shop, site)].map(([name, folder]) => [
        name,
        readFileSync(join(folder, file), 'utf8'),
      ]),
    );

  /** Retries the assertions, because a member writes its files just after it has started. */
  const eventually = (what: string, assert: () => unknown) =>
    shop.until(what, async () => (await assert()) ?? true, WAIT_MS);

  function expectReleases(releases: SiteReleases): void {
    for (const [site, expected] of Object.entries(releases))
      expect(listReleases(shop, site), site).toBe(expected);
  }

  /** No sale is lost, and each running member has started once, on its data and with its values. */
  function expectOneStart(): void {
    expectReleases(offline);
    for (const site of sites) {
      const release = /db=(\d)/.exec(offline[site] ?? '')?.[1];
      const start = release ? `${release} ${site} EUR key\n` : '';
      const names = Object.keys(recordedStarts).filter((name) => isAt(site, name));
      expect(names).toHaveLength(state === 'steady' ? 4 : 1);
      expect(readData(site, 'starts')).toEqual(
        Object.fromEntries(names.map((name) => [name, recordedStarts[name] + start])),
      );
      expect(readData(site, 'sales')).toEqual(
        Object.fromEntries(names.map((name) => [name, `tea in ${name}\ncoffee in ${name}\n`])),
      );
    }
  }

  async function expectDesiredState(): Promise<void> {
    const applied = await run(shop, `apply -f sites.yaml -f ${manifest}`);
    expect(applied.match(/unchanged/g), applied).toHaveLength(sites.length + 1);
  }

  beforeAll(async () => {
    shop = await openState(state, daysAhead);
    recordedStarts = Object.assign({}, ...sites.map((site) => readData(site, 'starts')));
  }, BUILD_LIMIT_MS);
  afterAll(() => shop?.abandon());

  test('the sites start offline, with their release and all of their data', async () => {
    // While this file exists, release 2 of the database is not ready.
    if (state === 'switching')
      rmSync(join(shop.directory, 'ulm/volumes/shop-db.1/data/migrating-2'));
    await Promise.all(sites.map((site) => shop.node(site).start()));
    await eventually('the members have started', expectOneStart);
  });

  test('the root reads its log, and its return changes nothing at the sites', async () => {
    const parents = [...shop.processes.values()].filter(({ isRunning }) => !isRunning);
    for (const parent of parents) await parent.start();
    await expectDesiredState();
    await run(shop, 'audit verify');
    writeFileSync(join(shop.directory, 'probe.yaml'), PROBE);
    await run(shop, 'apply -f probe.yaml');
    const hasProbe = (site: string) =>
      shop
        .node(site)
        .instances()
        .some(({ instance }) => instance.startsWith('probe'));
    await shop.until('all sites follow the root', () => sites.every(hasProbe), WAIT_MS);
    await run(shop, 'apply -f probe.yaml --wait');
    if (shows) expect(await run(shop, shows[0])).toMatch(shows[1]);
    expectOneStart();
  });

  if (end)
    test('the state ends as usual', async () => {
      await end.by(shop);
      await eventually('the sites have followed', () => expectReleases(end.releases));
      await run(shop, `apply -f ${manifest} --wait`);
    });

  test('the data is restored from the snapshot', async () => {
    // The other states restore the site's own snapshot, which takes less time.
    if (state === 'steady' || state === 'region') {
      const [id] = /\b[0-9a-f]{8}\b/.exec(await run(shop, 'volume snapshots shop')) ?? [];
      await run(shop, `volume forget shop ${id} --local`);
    }
    await run(shop, `volume restore shop --on ${ulm} --discard-current --yes`);
    const names = Object.keys(recordedStarts).filter((name) => isAt('ulm', name));
    await eventually('the members run on the data of the snapshot', () => {
      expectReleases({ ulm: (end?.releases ?? offline).ulm ?? '' });
      expect(readData('ulm', 'sales')).toEqual(
        Object.fromEntries(names.map((name) => [name, `tea in ${name}\n`])),
      );
      for (const starts of Object.values(readData('ulm', 'starts')))
        expect(starts).toMatch(/^1 ulm EUR key\n\d ulm EUR key\n$/);
    });
  });

  test('the root is restored from its backup', async () => {
    await restoreRoot(shop);
    await expectDesiredState();
  });
});

/** Only ulm has a host folder. */
function isAt(site: string, folder: string): boolean {
  return folder.replace(/^srv/, 'ulm').startsWith(`${site}/`);
}
