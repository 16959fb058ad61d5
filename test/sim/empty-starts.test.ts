/** No instance starts on empty storage without consent (volumes/no-silent-empty-start). */
import { cpSync, existsSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { Prng, pick } from '../../src/core/base/prng.ts';
import type { ClientRequest } from '../../src/core/model/requests.ts';
import { web } from '../../src/core/orchestrator/testing/site.ts';
import { volumeViews } from '../../src/data/core/volume-requests.ts';
import { DataWorld } from './data-world.ts';

const apply = (service: string, volume = 'data', more = {}) =>
  web({ replicas: 1, volumes: [{ name: volume, path: 'data' }], ...more }, service);
const remove = (name: string) => ({ type: 'deleteService', name }) as const;
const adopt = (from: string, to: string) => ({ type: 'adoptVolume', from, to }) as const;
function acceptLoss(volume: string, child?: string): ClientRequest {
  const [owner = '', name = ''] = volume.split('/');
  return { type: 'acceptVolumeLoss', owner, name, child };
}
const rows = ({ site }: DataWorld) =>
  volumeViews(site.core.state).map((one) => `${one.name} ${one.child} ${one.problem ?? 'ok'}`);

/** `db` runs on `a`, and `b` is empty. */
async function usedWorld(): Promise<DataWorld> {
  const world = new DataWorld('a');
  await world.request(apply('db'));
  world.join('b');
  expect(world.serving).toEqual(['data-1 on a']);
  return world;
}

test('a renamed service waits at the data, and adopts it', async () => {
  const world = await usedWorld();
  await world.request(remove('db'));
  await world.request(apply('postgres'));
  expect(world.serving).toEqual([]);
  expect([...world.reasons.values()].join()).toMatch(
    /volume adopt db\/data postgres\/data.*volume restore.*accept-loss db\/data/,
  );
  expect(await world.request(adopt('db/data', 'postgres/dat'))).toMatchObject({ ok: false });
  await world.request(adopt('db/data', 'postgres/data'));
  expect(world.serving).toEqual(['data-1 on a']);
  expect(rows(world)).toEqual(['postgres/data a ok']);
});

test('a renamed volume keeps the old release serving, and a rollback takes its data back', async () => {
  const world = await usedWorld();
  await world.request(apply('db', 'pg'));
  expect([world.serving, world.reasons.size]).toEqual([['data-1 on a'], 1]);
  await world.request(adopt('db/data', 'db/pg'));
  expect([world.serving, rows(world)]).toEqual([['data-1 on a'], ['db/pg a ok']]);
  await world.request(apply('db'));
  expect([world.serving, rows(world)]).toEqual([['data-1 on a'], ['db/data a ok']]);
});

test('a person can start empty beside unmounted data, which stays', async () => {
  const world = await usedWorld();
  await world.request(apply('db', 'pg'));
  await world.request(acceptLoss('db/data'));
  expect(world.serving).toEqual(['data-2 on a']);
  expect(await world.request(adopt('db/data', 'db/pg'))).toMatchObject({ ok: false });
  await world.request(apply('db'));
  expect(world.serving).toEqual(['data-1 on a']);
});

test('data that is mounted, in another namespace or at another path holds nobody up', async () => {
  const world = await usedWorld();
  await world.request(apply('second'));
  await world.request(remove('db'));
  await world.request(apply('logs', 'data', { volumes: [{ name: 'data', path: 'logs' }] }));
  await world.request(
    apply('tmp', 'data', { volumes: [{ name: 'x', path: 'data', cache: true }] }),
  );
  await world.request({
    type: 'applyResource',
    kind: 'Namespace',
    name: 'blue',
    labels: {},
    spec: {},
  });
  await world.request(apply('db.blue'));
  expect(world.serving).toHaveLength(4);
});

test('a service that is scaled to 2, to 0 and back gets its first data', async () => {
  const world = await usedWorld();
  for (const replicas of [2, 0, 1]) await world.request(apply('db', 'data', { replicas }));
  expect(world.serving).toEqual(['data-1 on a']);
  await world.request(apply('db', 'data', { replicas: 2, env: { V: '2' } }));
  await world.request(apply('db', 'data', { replicas: 1, env: { V: '2' } }));
  expect(world.serving).toEqual(['data-1 on a']);
});

test('the service of a removed node waits until a person gives its data up', async () => {
  const world = await usedWorld();
  await world.request({ type: 'removeChild', child: 'a' });
  expect([world.serving, rows(world)]).toEqual([[], ['db/data a missing']]);
  const [id = ''] = world.site.core.state.instances.keys();
  expect(world.site.view(id).reason).toMatch(/was removed; restore it/);
  await world.request(acceptLoss('db/data'));
  expect([world.serving, rows(world)]).toEqual([['data-2 on b'], ['db/data b ok']]);
});

test.each(['before', 'after'])('a restore %s the removal replaces the lost copy', async (when) => {
  const world = await usedWorld();
  const [from = '', to = ''] = [...world.boxes.values()].map((box) =>
    join(box.directory, 'volumes'),
  );
  const removal = { type: 'removeChild', child: 'a' } as const;
  await world.request(
    when === 'after' ? removal : { type: 'cordonChild', child: 'a', cordoned: true },
  );
  cpSync(from, to, { recursive: true });
  const action = { type: 'restore', snapshot: 'a'.repeat(64) } as const;
  await world.request({ type: 'accessVolumes', name: 'db', child: 'b', action });
  if (when === 'before') await world.request(removal);
  expect([world.serving, rows(world)]).toEqual([['data-1 on b'], ['db/data b ok']]);
});

test("a removed node's cache is not waited for", async () => {
  const world = new DataWorld('a');
  await world.request(apply('db', 'x', { volumes: [{ name: 'x', path: 'data', cache: true }] }));
  world.join('b');
  await world.request({ type: 'removeChild', child: 'a' });
  expect(world.serving).toEqual(['data-2 on b']);
});

test.each(Array.from({ length: 12 }, (_, at) => at + 1))(
  'seed %i: no sequence of operations starts the database empty without consent',
  async (seed) => {
    const random = new Prng(seed);
    const world = await usedWorld();
    const steps: string[] = [];
    let [service, joined, hasConsent, isConsentUsed] = ['db', 0, false, false];
    world.onEmptyStart = (id) => {
      expect(hasConsent, `${id} starts empty after: ${steps.join(', ')}`).toBe(true);
      isConsentUsed = true;
    };
    const ask = (request: ClientRequest) => {
      steps.push(JSON.stringify({ ...request, spec: undefined }));
      return world.request(request);
    };
    const anyVolume = () => pick(random, [...volumeViews(world.site.core.state), null]);
    const anyBox = () => pick(random, [...world.boxes]);
    const declare = (replicas: number) => {
      const volume = pick(random, ['data', 'pg']);
      steps.push(`${replicas} of ${volume}`);
      return ask(apply(service, volume, { replicas }));
    };
    const operations = [
      () => declare(1),
      () => declare(0),
      async () => {
        await ask(remove(service));
        service = pick(random, ['db', 'postgres', 'sql']);
        await declare(1);
      },
      async () => {
        world.join(`new-${++joined}`);
        await ask({ type: 'removeChild', child: anyBox()[0] });
      },
      () =>
        ask(adopt(anyVolume()?.name ?? 'db/data', `${service}/${pick(random, ['data', 'pg'])}`)),
      async () => {
        const { child, name = 'db/data' } = anyVolume() ?? {};
        const hadConsent = hasConsent;
        hasConsent = true;
        if (!(await ask(acceptLoss(name, child)))?.ok) hasConsent &&= hadConsent;
      },
      async () => {
        const [name, { directory }] = anyBox();
        const folder = join(directory, 'volumes', anyVolume()?.name ?? 'none');
        world.powerCut(name);
        const lost = existsSync(folder) ? pick(random, [[], readdirSync(folder), ['']]) : [];
        steps.push(`a power cut on ${name} that loses [${lost.map((one) => join(folder, one))}]`);
        for (const entry of lost) rmSync(join(folder, entry), { recursive: true });
        await world.settle();
      },
    ];
    for (let step = 0; step < 20; step += 1) {
      await pick(random, operations)();
      // One consent frees every instance that is waiting for the data, but no later one.
      if (isConsentUsed) [hasConsent, isConsentUsed] = [false, false];
    }
  },
);
