/**
 * The life of a service through root, cluster and node: DEPLOY, REPLICATE, MIGRATE, update,
 * TERMINATE.
 */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { configKind } from '../../src/core/kinds/config/kind.ts';
import { configSchema } from '../../src/core/kinds/config/schema.ts';
import type { InstanceView } from '../../src/core/model/views/views.ts';
import { type Deployment, type ProcessSpec, startDeployment } from '../rig/deployment.ts';
import { askWeb, WEB_SPEC, WebUser } from '../rig/web.ts';

let deployment: Deployment;
beforeAll(async () => {
  deployment = await startDeployment({ clusters: { garching: 2, potsdam: 2 } });
});
afterAll(() => deployment?.close());

const restartsOf = (instances: readonly InstanceView[]) =>
  instances.map(({ restarts }) => restarts);
const only = (instances: readonly InstanceView[]): InstanceView => {
  const [one] = instances;
  if (instances.length !== 1 || !one)
    throw new Error(`expected one instance, not ${instances.length}`);
  return one;
};

async function pidsOf(service: string): Promise<number[]> {
  return deployment
    .instanceProcesses()
    .filter(({ instance }) => instance.startsWith(`${service}-`))
    .map(({ pid }) => pid);
}

describe('deploy, scale, terminate', () => {
  test('instances spread over clusters and nodes, answer, and go without a trace', async () => {
    await deployment.apply('root', 'many', { ...WEB_SPEC, replicas: 4 });
    const four = await deployment.running('root', 'many', 4);
    expect(new Set(four.map(({ node }) => node)).size).toBe(4);
    expect(
      await deployment.until(
        'each answers',
        async () => {
          const answers = await Promise.all(four.map(askWeb));
          return (
            answers.every((answer, index) => answer?.instance.startsWith(four[index]?.id ?? '?')) &&
            answers.length
          );
        },
        10_000,
      ),
    ).toBe(4);
    const before = await pidsOf('many');

    await deployment.api('root').scale('many', 6);
    const six = await deployment.running('root', 'many', 6);
    expect(six.map(({ id }) => id)).toEqual(expect.arrayContaining(four.map(({ id }) => id)));
    expect(await pidsOf('many')).toEqual(expect.arrayContaining(before));

    await deployment.api('root').scale('many', 2);
    const two = await deployment.running('root', 'many', 2);
    // The newest instances are stopped first, so the two oldest are still the same processes.
    const kept = await pidsOf('many');
    expect(kept).toHaveLength(2);
    expect(before).toEqual(expect.arrayContaining(kept));
    expect(restartsOf(two)).toEqual([0, 0]);

    await deployment.remove('root', 'many');
    expect(await pidsOf('many')).toEqual([]);
    for (const cluster of ['garching', 'potsdam'])
      expect(await deployment.api(cluster).services()).toEqual([]);
  });

  test('a write sent again with the same idempotency key is done once', async () => {
    const transport = deployment.api('root').transport;
    await deployment.apply('root', 'once', { replicas: 1 });
    await deployment.running('root', 'once', 1);
    const again = { headers: { 'idempotency-key': 'test-key-1' }, body: { replicas: 3 } };
    const first = await transport.json('POST', '/v1/services/once/scale', again);
    await deployment.api('root').scale('once', 1);
    const second = await transport.json('POST', '/v1/services/once/scale', again);
    expect(second).toEqual(first);
    await deployment.running('root', 'once', 1);
    await deployment.remove('root', 'once');
  });
});

describe('migrate', () => {
  test('to a node, a cluster and a node of a cluster: the old one answers until the new one does', async () => {
    await deployment.apply('root', 'wander', { ...WEB_SPEC, placement: {} });
    let here = only(await deployment.running('root', 'wander', 1));
    const user = new WebUser(deployment, 'root', 'wander');
    await user.start();

    for (const target of [
      { cluster: other(here), node: `${other(here)}-1` },
      { cluster: other(here), node: `${other(here)}-2` },
      { cluster: 'garching', node: 'garching-1' },
      { cluster: 'garching', node: 'garching-2' },
      { cluster: 'potsdam' },
    ]) {
      const { id } = here;
      await deployment.api('root').migrate(id, target);
      here = await deployment.until(
        `${id} has moved to ${JSON.stringify(target)}`,
        async () => {
          const now = await deployment.api('root').instances('wander');
          // Those before it still run for 5 s without an address.
          return now.find((one) => one.state === 'RUNNING' && one.id !== id);
        },
        15_000,
      );
      expect(here.node.startsWith(`${target.cluster}/${target.node ?? ''}`)).toBe(true);
    }
    // A migration to the present node changes nothing, also for a node of a cluster.
    const [cluster = '', node = ''] = here.node.split('/');
    expect(await deployment.api('root').migrate(here.id, { cluster, node })).toMatchObject({
      effect: 'unchanged',
    });
    expect(only(await deployment.running('root', 'wander', 1)).id).toBe(here.id);
    await user.stop();
    expect(user.gaps).toEqual([]);
    expect(restartsOf([here])).toEqual([0]);
    expect(await pidsOf('wander')).toHaveLength(1);
    await deployment.remove('root', 'wander');
  });
});

function other({ node }: InstanceView): string {
  return node.startsWith('garching') ? 'potsdam' : 'garching';
}

describe('update', () => {
  test('rolls: some copy answers at any time, and in the end only new ones', async () => {
    await deployment.apply('root', 'roll', { ...WEB_SPEC, replicas: 2, env: { VERSION: '1' } });
    await deployment.running('root', 'roll', 2);
    const user = new WebUser(deployment, 'root', 'roll');
    await user.start();
    await deployment.apply('root', 'roll', { ...WEB_SPEC, replicas: 2, env: { VERSION: '2' } });
    const updated = await deployment.until(
      'both run the new version',
      async () => {
        const now = await deployment.api('root').instances('roll');
        return now.length === 2 &&
          now.every(({ state, generation }) => state === 'RUNNING' && generation === 2)
          ? now
          : null;
      },
      20_000,
    );
    await deployment.until(
      'the new version answers',
      () => user.answers.at(-1)?.version === '2',
      5_000,
    );
    await user.stop();
    expect(user.gaps).toEqual([]);
    expect(new Set(user.answers.map(({ version }) => version))).toEqual(new Set(['1', '2']));
    expect(restartsOf(updated)).toEqual([0, 0]);
    expect(await pidsOf('roll')).toHaveLength(2);
    await deployment.remove('root', 'roll');
  });

  test('to what does not even start leaves the old copies alone', async () => {
    await deployment.apply('root', 'careful', { replicas: 2 });
    await deployment.running('root', 'careful', 2);
    const before = await pidsOf('careful');
    await deployment.apply('root', 'careful', {
      replicas: 2,
      command: ['sh', '-c', 'exit 3'],
      restart: { backoff: 100, maxBackoff: '5s' },
      // An automatic rollback could remove the instance before the test sees its restarts.
      update: { maxFailures: 100 },
    });
    // The root shows the restarts of the copy that serves, so only the site has this count.
    const hasCrashed = async () => {
      const sites = ['garching', 'potsdam'].map((site) =>
        deployment.api(site).instances('careful'),
      );
      const copies = (await Promise.all(sites)).flat();
      return copies.some(({ exitCode, restarts }) => restarts >= 2 && exitCode === 3);
    };
    await deployment.until('the new version has crashed several times', hasCrashed, 20_000);
    await deployment.until(
      'the root shows the failure',
      async () =>
        (await deployment.api('root').instances('careful')).some(({ lastFailure }) =>
          lastFailure?.reason.includes('code 3'),
        ),
      20_000,
    );
    expect(await pidsOf('careful')).toEqual(expect.arrayContaining(before));
    await deployment.apply('root', 'careful', { replicas: 2 });
    await deployment.until(
      'nothing is left of the bad version',
      async () => {
        const now = await deployment.api('root').instances('careful');
        return (
          now.length === 2 &&
          now.every(({ state, generation }) => state === 'RUNNING' && generation === 3)
        );
      },
      20_000,
    );
    await deployment.remove('root', 'careful');
  });

  test('gives a fixed host port from the old copy to the new one, and changes settings without a new one', async () => {
    const { freePort } = await import('../rig/free-port.ts');
    const port = await freePort();
    const spec = {
      ...WEB_SPEC,
      ports: [{ hostPort: port }],
      placement: { node: 'garching-1' },
    } satisfies ProcessSpec;
    await deployment.apply('root', 'fixed', { ...spec, env: { VERSION: '1' } });
    const first = only(await deployment.running('root', 'fixed', 1));
    await deployment.until(
      'version 1 answers',
      async () => (await askWeb(first))?.version === '1',
      5_000,
    );
    await deployment.apply('root', 'fixed', { ...spec, env: { VERSION: '2' } });
    await deployment.until(
      'version 2 answers on the same port',
      async () => (await askWeb(first))?.version === '2',
      20_000,
    );
    const second = only(await deployment.running('root', 'fixed', 1));
    expect(second.endpoints[0]?.port).toBe(port);
    const pids = await pidsOf('fixed');
    await deployment.apply('root', 'fixed', {
      ...spec,
      env: { VERSION: '2' },
      stopGrace: '3s',
      restart: { backoff: '5s' },
    });
    expect(only(await deployment.running('root', 'fixed', 1)).id).toBe(second.id);
    expect(await pidsOf('fixed')).toEqual(pids);
    await deployment.remove('root', 'fixed');
  });
});

describe('a config', () => {
  const config = (level: string) =>
    configSchema.parse({
      apiVersion: 'tendril/v1',
      kind: 'Config',
      metadata: { name: 'settings' },
      spec: { data: { LEVEL: level } },
    });
  const output = async () => {
    const reader = only(await deployment.api('root').instances('reader'));
    return deployment.output('root', reader.id);
  };

  test('reaches an instance two levels below, and changes its files while it runs', async () => {
    const script = 'trap "cat conf/LEVEL" HUP; cat conf/LEVEL; while :; do sleep 1 & wait; done';
    await deployment.api('root').apply([config('info,')], { dryRun: false });
    await deployment.apply('root', 'reader', {
      command: ['sh', '-c', script],
      configs: [{ name: 'settings', folder: 'conf', onChange: 'signal' }],
    });
    const { id } = only(await deployment.running('root', 'reader', 1));
    await deployment.until(
      'it has read the file',
      async () => (await output()) === 'info,',
      10_000,
    );
    await deployment.api('root').apply([config('debug')], { dryRun: false });
    await deployment.until(
      'it has read the new file',
      async () => (await output()) === 'info,debug',
      10_000,
    );
    expect(only(await deployment.running('root', 'reader', 1)).id).toBe(id);
    await deployment.remove('root', 'reader');
    await deployment.api('root').deleteResource(configKind, 'settings');
  });
});

test('a volume outlives updates, its node and its service, until it is deleted', async () => {
  const count =
    'n=$(($(cat data/n || echo 0) + 1)); echo $n > data/n; echo count $n; sleep 1000000';
  const spec = { command: ['sh', '-c', count], volumes: [{ name: 'data', path: 'data' }] };
  /** The only instance, once it has counted so far. */
  const counted = (n: number) =>
    deployment.until(
      `it has counted to ${n}`,
      async () => {
        const [one, ...others] = await deployment.api('root').instances('db');
        if (one?.state !== 'RUNNING' || others.length > 0) return null;
        return (await deployment.output('root', one.id)).endsWith(`count ${n}\n`) && one;
      },
      20_000,
    );
  await deployment.apply('root', 'db', spec);
  const { node: path } = await counted(1);
  await deployment.apply('root', 'db', { ...spec, env: { VERSION: '2' } });
  expect((await counted(2)).node).toBe(path);

  const node = deployment.node(path.split('/')[1] ?? '');
  await node.powerCut();
  await node.start();
  expect((await counted(3)).node).toBe(path);

  const deleted = await deployment.cli('--context', 'root', 'delete', 'service', 'db');
  expect(deleted.stdout).toContain('tendril delete volume db/data');
  await deployment.apply('root', 'db', spec);
  expect((await counted(4)).node).toBe(path);

  const remove = () => deployment.cli('--context', 'root', 'delete', 'volume', 'db/data');
  expect((await remove()).stderr).toContain('is used by db-');
  await deployment.remove('root', 'db');
  const folder = join(node.directory, 'volumes/db.1/data');
  expect(existsSync(folder)).toBe(true);
  expect(await remove()).toMatchObject({ stdout: 'volume/db/data deleted\n' });
  expect(existsSync(folder)).toBe(false);
  expect(await deployment.api('root').volumes()).toEqual([]);
  expect(await deployment.api(path.split('/')[0] ?? '').volumes()).toEqual([]);
});
