/**
 * Brings a fleet of release 0.1.0 into a state, and cuts its power. Nodes and commands are those of
 * that release, so the manifests and the expected output in this file never change.
 */
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { appendFileSync, cpSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ClassicLevel } from 'classic-level';
import { expect } from 'vitest';
import type { Deployment } from '../rig/deployment.ts';
import { buildCommit, RELEASED_COMMIT } from '../rig/earlier-release.ts';
import {
  copyAtPowerCut,
  createDeployment,
  findData,
  joinOrchestrator,
  listReleases,
  pack,
  type RecordedNode,
  run,
  WAIT_MS,
} from './recordings.ts';

/** The file `recording.json` of a fixture. */
export interface Recording {
  readonly recordedAtMs: number;
  /** Parents come before their children. */
  readonly nodes: readonly RecordedNode[];
}

interface StateRecipe {
  readonly nodes: readonly RecordedNode[];
  /** Added to the spec of the Site ulm. */
  readonly ulm?: () => object;
  /** Added to the spec of the Application. */
  readonly application?: object;
  readonly hasContainer?: boolean;
  readonly isSecondReleaseBad?: boolean;
  /** Starts with release 1 running at all sites. */
  enter(shop: Deployment): Promise<unknown>;
  /** The running members of each site, in the form of `listReleases`. */
  readonly releases: Readonly<Record<string, string>>;
  /** What commands at the root print in this state. */
  readonly output: Readonly<Record<string, RegExp>>;
}

/** In `staged`, the window of ulm opens this long after the recording, for two hours. */
export const WINDOW_AFTER_MS = 6 * 3_600_000;

const ROOT = { name: 'root', parent: null };
const ULM = { name: 'ulm', parent: 'root' };
const GRAZ = { name: 'graz', parent: 'root' };

const RECIPES = {
  steady: {
    nodes: [ROOT, { ...ULM, hasOwnSrv: true }],
    hasContainer: true,
    enter: (shop) => run(shop, 'apply -f shop-2.yaml --wait'),
    releases: { ulm: 'archive=2 db=2 till=2' },
    output: { 'history shop': /1 +worked.*\n2 +current/s },
  },
  staged: {
    nodes: [ROOT, ULM],
    ulm() {
      const [from, to] = [WINDOW_AFTER_MS, WINDOW_AFTER_MS + 2 * 3_600_000].map((afterMs) =>
        new Date(Date.now() + afterMs).toISOString().slice(11, 16),
      );
      return { timeZone: 'UTC', maintenanceWindows: [{ from, to }] };
    },
    enter: (shop) => run(shop, 'apply -f shop-2.yaml'),
    releases: { ulm: 'db=1 till=1' },
    output: {
      'rollout status shop': /ulm +staged .*window/,
      'get instances --site ulm': /STAGED/i,
    },
  },
  held: {
    nodes: [ROOT, ULM, GRAZ],
    application: {
      rollout: {
        waves: [
          { name: 'test', sites: 'town=graz' },
          { name: 'shops', approval: 'manual' },
        ],
      },
    },
    enter: (shop) => run(shop, 'apply -f shop-2.yaml'),
    releases: { ulm: 'db=1 till=1', graz: 'db=2 till=2' },
    output: { 'rollout status shop': /rollout promote/ },
  },
  switching: {
    nodes: [ROOT, ULM],
    enter(shop) {
      writeFileSync(join(shop.directory, 'ulm/volumes/shop-db.1/data/migrating-2'), '');
      return run(shop, 'apply -f shop-2.yaml');
    },
    releases: { ulm: 'db=2 till=1' },
    output: { 'rollout status shop': /ulm +updating/ },
  },
  'rolled-back': {
    nodes: [ROOT, ULM],
    isSecondReleaseBad: true,
    async enter(shop) {
      const { exitCode } = await shop.cli(
        ...'--context root apply -f shop-2.yaml --wait'.split(' '),
      );
      expect(exitCode).toBe(1);
    },
    releases: { ulm: 'db=1 till=1' },
    output: { 'history shop': /2 +failed.*\n3 +current .*automatic rollback to version 1/s },
  },
  pinned: {
    nodes: [ROOT, ULM, GRAZ],
    async enter(shop) {
      await run(shop, 'rollout pin shop --site ulm');
      await run(shop, 'apply -f shop-2.yaml --wait');
    },
    releases: { ulm: 'db=1 till=1', graz: 'db=2 till=2' },
    output: { 'rollout status shop': /ulm.*pinned|pinned.*ulm/i },
  },
  stopped: {
    nodes: [ROOT, ULM, GRAZ],
    async enter(shop) {
      await run(shop, 'stop shop --site ulm');
      await run(shop, 'stop shop-till');
    },
    releases: { ulm: '', graz: 'db=1' },
    output: { 'get instances': /^(?=.*STOPPED.*STOPPED.*STOPPED).*RUNNING/s },
  },
  region: {
    nodes: [ROOT, { name: 'south', parent: 'root' }, { name: 'ulm', parent: 'south' }],
    ulm: () => ({ region: 'south' }),
    enter: (shop) => run(shop, 'apply -f shop-2.yaml --wait'),
    releases: { ulm: 'db=2 till=2' },
    output: { 'get instances': /south\/ulm/, 'history shop': /1 +worked.*\n2 +current/s },
  },
} satisfies Record<string, StateRecipe>;

export type RecordedState = keyof typeof RECIPES;

export async function recordState(state: RecordedState): Promise<Buffer> {
  const recipe: StateRecipe = RECIPES[state];
  const { program } = await buildCommit(RELEASED_COMMIT);
  const shop = await createDeployment(() => ({ cliProgram: program }));
  try {
    const sites = Object.keys(recipe.releases);
    mkdirSync(join(shop.directory, 'srv/receipts'), { recursive: true });
    writeManifests(shop, recipe);
    for (const node of recipe.nodes)
      await joinOrchestrator(shop, node, program, sites.includes(node.name));
    if (recipe.hasContainer) await pushImage(shop);
    await run(shop, 'apply -f sites.yaml');
    await run(shop, 'apply -f shop-1.yaml --wait');
    // Graz keeps its whole history in the log.
    const compacted = recipe.nodes.map(({ name }) => name).filter((name) => name !== 'graz');
    for (const name of compacted) await forceLogSnapshot(shop, name);

    expect(findData(shop, 'ulm').size).toBe(recipe.hasContainer ? 4 : 1);
    const sell = (item: string) => {
      for (const [name, folder] of sites.flatMap((site) => [...findData(shop, site)]))
        appendFileSync(join(folder, 'sales'), `${item} in ${name}\n`);
    };
    sell('tea');
    await run(shop, `volume snapshot shop --on ${state === 'region' ? 'south/ulm' : 'ulm'}`);
    sell('coffee');
    await run(shop, 'backup setup --key recovery.key');

    await recipe.enter(shop);
    await shop.until(`the fleet is ${state}`, () => expectState(shop, recipe), WAIT_MS);
    await run(shop, 'backup root.age');
    await expectState(shop, recipe);
    const files = ['srv', 'root.age', 'recovery.key', 'sites.yaml', 'shop-1.yaml', 'shop-2.yaml'];
    const copy = await copyAtPowerCut(shop, files);
    expectReleases(shop, recipe);
    for (const { name } of recipe.nodes) await expectLogTail(copy, name, compacted.includes(name));

    const recording: Recording = { recordedAtMs: Date.now(), nodes: recipe.nodes };
    writeFileSync(join(copy, 'recording.json'), JSON.stringify(recording, null, 2));
    return pack(copy);
  } finally {
    await shop.abandon();
  }
}

function expectReleases(shop: Deployment, { releases }: StateRecipe): void {
  for (const [site, expected] of Object.entries(releases))
    expect(listReleases(shop, site), site).toBe(expected);
}

async function expectState(shop: Deployment, recipe: StateRecipe): Promise<true> {
  expectReleases(shop, recipe);
  for (const [command, pattern] of Object.entries(recipe.output)) {
    const output = await run(shop, command);
    if (!pattern.test(output)) throw new Error(`${command} lacks ${pattern}:\n${output}`);
  }
  return true;
}

const manifest = (kind: string, name: string, spec: object, labels = {}) =>
  JSON.stringify({ apiVersion: 'tendril/v1', kind, metadata: { name, labels }, spec }, null, 2);

function writeDocuments({ directory }: Deployment, file: string, documents: string[]): void {
  writeFileSync(join(directory, file), `${documents.join('\n---\n')}\n`);
}

function writeManifests(shop: Deployment, recipe: StateRecipe): void {
  const sites = Object.keys(recipe.releases).flatMap((town) => [
    manifest(
      'Site',
      town,
      { values: { TOWN: town }, ...(town === 'ulm' && recipe.ulm?.()) },
      { town },
    ),
  ]);
  writeDocuments(shop, 'sites.yaml', sites);
  for (const release of [1, 2])
    writeDocuments(shop, `shop-${release}.yaml`, describeShop(release, recipe));
}

/** Each start of a member with data adds its release, value, config and secret to `starts`. */
function describeShop(release: number, recipe: StateRecipe): string[] {
  const member = (name: string, spec: object) =>
    manifest('Service', name, {
      replicas: 'per-site',
      resources: { cpu: 0.1, memory: '32Mi' },
      update: { provenAfter: '1s', maxFailures: 2 },
      stopGrace: '100ms',
      env: {
        SHOP_MEMBER: `${name}=${release}`,
        RELEASE: `${release}`,
        TOWN: `\${site.values.TOWN}`,
      },
      configs: [{ name: 'settings' }],
      secrets: [{ name: 'payment' }],
      ...spec,
    });
  const logStart = (folder: string) =>
    `echo "$RELEASE $TOWN $CURRENCY $PAYMENT_KEY" >> ${folder}/starts`;
  const isBad = release === 2 && recipe.isSecondReleaseBad;
  const db = member('db', {
    runtime: 'process',
    command: ['sh', '-c', `${logStart('data')}; exec sleep 1000000`],
    volumes: [{ name: 'data', path: 'data' }],
    health: {
      readiness: { command: ['test', '!', '-e', `data/migrating-${release}`], timeout: '10s' },
    },
  });
  const till = member('till', {
    runtime: 'process',
    command: isBad ? ['false'] : ['sleep', '1000000'],
    dependsOn: [{ service: 'db', condition: 'healthy' }],
  });
  const logStarts = ['/data', '/receipts', '/var/lib/archive'].map(logStart).join('; ');
  const archive = member('archive', {
    runtime: 'container',
    image: 'archive:1',
    command: ['/bin/busybox', 'sh', '-c', `${logStarts}; exec /bin/busybox sleep 1000000`],
    hostNetwork: true, // so that the node adds no bridge to the machine
    volumes: [{ name: 'data', path: '/data' }],
    mounts: [
      { source: '/srv/receipts', target: '/receipts' },
      { source: '/bin/busybox', target: '/bin/busybox', readOnly: true },
    ],
  });
  return [
    manifest('Application', 'shop', {
      ...recipe.application,
      ...(recipe.hasContainer && { backup: { hostFolders: true } }),
    }),
    manifest('Config', 'settings', { data: { CURRENCY: 'EUR' } }),
    manifest('Secret', 'payment', { data: { PAYMENT_KEY: 'key' } }),
    db,
    till,
    ...(recipe.hasContainer ? [archive] : []),
  ];
}

/** The image has only its `VOLUME`. With busybox, each of its copies would add 1 MB. */
async function pushImage(shop: Deployment): Promise<void> {
  const cwd = join(shop.directory, 'image');
  mkdirSync(join(cwd, 'root/var/lib/archive'), { recursive: true });
  execFileSync('tar', ['-cf', 'layer.tar', '-C', 'root', '.'], { cwd });
  const hash = createHash('sha256').update(readFileSync(join(cwd, 'layer.tar')));
  const config = {
    architecture: 'amd64',
    os: 'linux',
    config: { Volumes: { '/var/lib/archive': {} } },
    rootfs: { type: 'layers', diff_ids: [`sha256:${hash.digest('hex')}`] },
  };
  const index = [{ Config: 'config.json', RepoTags: ['archive:1'], Layers: ['layer.tar'] }];
  writeFileSync(join(cwd, 'config.json'), JSON.stringify(config));
  writeFileSync(join(cwd, 'manifest.json'), JSON.stringify(index));
  execFileSync('tar', ['-cf', 'image.tar', 'manifest.json', 'config.json', 'layer.tar'], { cwd });
  await run(shop, 'image push archive:1 --archive image/image.tar');
}

/**
 * An orchestrator takes a snapshot after 8 MiB of log entries. These configs compress to almost
 * nothing, and are deleted again.
 */
async function forceLogSnapshot(shop: Deployment, orchestrator: string): Promise<void> {
  const names = ['a', 'b', 'c', 'd'].map((letter) => `ballast-${letter}`);
  for (const filler of 'rstuvwxyz') {
    const data = { A: filler.repeat(125_000), B: filler.repeat(125_000) };
    const configs = names.map((name) => manifest('Config', name, { data }));
    writeDocuments(shop, 'ballast.yaml', configs);
    await run(shop, 'apply -f ballast.yaml', orchestrator);
  }
  await run(shop, `delete configs ${names.join(' ')}`, orchestrator);
}

/** Reads a second copy, because LevelDB rewrites its files when it opens them. */
async function expectLogTail(copy: string, name: string, hasSnapshot: boolean): Promise<void> {
  const scratch = `${copy}-${name}-log`;
  cpSync(join(copy, name, 'log'), scratch, { recursive: true });
  const log = new ClassicLevel<Buffer, Buffer>(scratch, {
    keyEncoding: 'buffer',
    valueEncoding: 'buffer',
  });
  try {
    // An entry's key is `e` and its index. Each value begins with a checksum of four bytes.
    const snapshot = await log.get(Buffer.from('s'));
    const snapshotIndex = snapshot ? JSON.parse(snapshot.subarray(4).toString()).index : 0;
    const entries = await log.keys({ gt: Buffer.from('e'), lt: Buffer.from('f') }).all();
    const tail = entries.filter((key) => key.readUIntBE(1, 6) > snapshotIndex);
    expect(snapshotIndex > 0, `${name} has a snapshot`).toBe(hasSnapshot);
    expect(tail.length, `entries after the snapshot of ${name}`).toBeGreaterThan(0);
  } finally {
    await log.close();
  }
}
