/** What a shop receives for the releases of an application with 200 kB of config files. */
import { expect, test } from 'vitest';
import { must } from '../../src/core/base/assert.ts';
import { jsonTexts } from '../../src/core/base/json-texts.ts';
import type { ClientRequest } from '../../src/core/model/requests.ts';
import { serviceSpecSchema } from '../../src/core/model/spec/service.ts';
import { applicationRequest } from '../../src/services/applications/core/testing/manifests.ts';
import { CALM_DEPLOYMENT } from '../../src/sim/deployment/deployment-knobs.ts';
import { DeploymentWorld } from '../../src/sim/deployment/deployment-world.ts';
import type { Machine } from '../../src/sim/kernel/machine.ts';
import { MemoryDisk } from '../../src/sim/memory/disk.ts';
import { checkRestoredState } from '../../src/sim/restored-state.ts';

const MEMBERS = ['till', 'db', 'proxy', 'stock', 'printer', 'scale', 'display'];
const BOX = {
  total: { cpuMilli: 4_000, memoryBytes: 2 ** 32, diskBytes: 2 ** 33 },
  runtimes: ['container'],
} as const;
const WAVES = {
  waves: [
    { name: 'test', sites: 'shop=c2' },
    { name: 'rest', approval: 'manual' },
  ],
};

/** 28.6 kB for each member. */
function configOf(member: string): string {
  return `config of ${member}\n`.padEnd(28_600, 'key = value; ');
}

function imageOf(member: string, till: number): string {
  return `${member}:${member === 'till' ? till : 1}`;
}

const EXTRA = serviceSpecSchema.parse({
  runtime: 'container',
  image: 'extra:1',
  replicas: 'per-site',
  files: [{ path: '/etc/extra', text: configOf('extra') }],
});

function release(till: number, rollout?: object): ClientRequest {
  const members = MEMBERS.flatMap((name) => [
    [`Config/${name}-conf`, { data: { 'app.conf': configOf(name) } }],
    [
      name,
      {
        runtime: 'container',
        command: undefined,
        image: imageOf(name, till),
        replicas: 'per-site',
        configs: [{ name: `${name}-conf`, folder: '/etc/app' }],
        update: { provenAfter: '3s' },
      },
    ],
  ]);
  return applicationRequest('shop', Object.fromEntries(members), false, rollout);
}

const STOP = { type: 'stopApplication', name: 'shop' } as const;
const START = { type: 'startApplication', name: 'shop' } as const;

/** Much less than one config. */
const SMALL_BYTES = 3_000;

class Shops {
  readonly world = new DeploymentWorld({
    ...CALM_DEPLOYMENT,
    seed: 1,
    nodesPerCluster: 0,
    clusters: 2,
    entriesPerSnapshot: 4_096,
    isUnchecked: true,
  });
  readonly site = this.world.orchestrator('c1');
  readonly box = this.world.addNode(this.site, 'box', BOX);

  async open(): Promise<void> {
    const { world } = this;
    world.addNode(world.orchestrator('c2'), 'box', BOX);
    await world.boot();
    for (const { name } of world.clusters) {
      const labels = { shop: name };
      await this.submit({ type: 'applyResource', kind: 'Site', name, labels, spec: {} });
    }
    expect(await this.submit(release(1))).toBeGreaterThan(200_000);
  }

  /** Resolves to the bytes that the site and its box receive during `action` and the next 30 s. */
  async measure(action: () => unknown) {
    const { bytesTo } = this.world.network.carried;
    const read = ({ name }: Machine) => bytesTo.get(name) ?? 0;
    const before = { site: read(this.site), box: read(this.box) };
    await action();
    await this.world.run(30_000);
    return { site: read(this.site) - before.site, box: read(this.box) - before.box };
  }

  /** Resolves to the bytes that the site receives. */
  async submit(request: ClientRequest): Promise<number> {
    const { world } = this;
    const submit = async () => expect((await world.submit(world.root, request)).ok).toBe(true);
    return (await this.measure(submit)).site;
  }

  expectAssigned(till: number): void {
    const { assignments } = must(this.box.driver, 'the agent').core;
    const byId = new Map(assignments.map((one) => [one.id, one]));
    const started = [...byId.values()].filter(({ isStaging }) => !isStaging);
    const images = started.map(({ spec }) => spec.runtime === 'container' && spec.image);
    expect(images.sort()).toEqual(MEMBERS.map((name) => imageOf(name, till)).sort());
    for (const { service, spec } of started)
      expect(spec.files.map(({ text }) => text)).toEqual([configOf(service.replace('shop-', ''))]);
  }
}

async function play(scenario: (shops: Shops) => Promise<void>): Promise<void> {
  const shops = new Shops();
  await shops.world.play(async () => {
    await shops.open();
    await scenario(shops);
    return {};
  });
}

test('a release, a wave, a rollback, a stop and a start send no config again', () =>
  play(async (shops) => {
    const promote = { type: 'steerRollout', action: 'promote', kind: 'Application' } as const;
    const steps: readonly (readonly [ClientRequest, number])[] = [
      [release(2), 2],
      [release(3, WAVES), 2],
      [{ ...promote, name: 'shop' }, 3],
      [{ type: 'rollbackApplication', name: 'shop' }, 2],
      [STOP, 2],
      [START, 2],
    ];
    for (const [request, till] of steps) {
      expect(await shops.submit(request), request.type).toBeLessThan(SMALL_BYTES);
      shops.expectAssigned(till);
    }
  }));

test.for(['root', 'c1', 'c1/box'])('no config is sent again after %s has lost power', (name) =>
  play(async (shops) => {
    const { world } = shops;
    const machine = must(
      world.machines().find((one) => one.name === name),
      name,
    );
    const { site, box } = await shops.measure(async () => {
      machine.cutPower();
      machine.start();
      await world.run(120_000);
      for (const request of [STOP, START, release(2)]) await shops.submit(request);
    });
    expect(Math.max(site, box)).toBeLessThan(configOf('till').length);
    shops.expectAssigned(2);
  }),
);

test('a site that starts from an older disk is sent the configs that it has lost', () =>
  play(async (shops) => {
    const { site, world } = shops;
    const backup = structuredClone(site.disk.content);
    await shops.submit({ type: 'applyService', name: 'extra', labels: {}, spec: EXTRA });
    site.cutPower();
    Object.assign(site.disk.content, backup);
    const bytes = await shops.measure(async () => {
      site.start();
      await world.run(120_000);
    });
    expect(bytes.site).toBeGreaterThan(configOf('extra').length);
    expect(bytes.site).toBeLessThan(2 * configOf('extra').length);
    const { assignments } = must(shops.box.driver, 'the agent').core;
    const extra = assignments.find(({ service }) => service === 'extra');
    expect(extra?.spec.files).toEqual(EXTRA.files);
  }));

test('a site with an empty disk is sent all configs', () =>
  play(async (shops) => {
    const { box, site, world } = shops;
    for (const machine of [site, box]) {
      machine.cutPower();
      Object.assign(machine.disk.content, new MemoryDisk(world.clock).content);
    }
    const bytes = await shops.measure(async () => {
      site.start();
      await world.until(() => site.isReady, 60_000, 'the site starts');
      await world.join(box);
      box.start();
      await world.run(120_000);
    });
    expect(bytes.site).toBeGreaterThan(200_000);
    shops.expectAssigned(1);
  }));

test('after ten releases, the snapshots of the root and the site have each config once', () =>
  play(async (shops) => {
    for (let till = 2; till <= 11; till++) await shops.submit(release(till));
    for (const { driver } of [shops.world.root, shops.site]) {
      const { state } = must(driver, 'the driver').core;
      const snapshot = [...jsonTexts(state)].join('');
      for (const name of MEMBERS) expect(snapshot.split(`config of ${name}`)).toHaveLength(2);
      checkRestoredState(state);
    }
  }));
