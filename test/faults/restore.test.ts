/** Starts a root from an old copy of its data directory, which needs no review (ADR 0033). */
import { execFileSync } from 'node:child_process';
import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { type Deployment, startDeployment } from '../rig/deployment.ts';
import { archiveScript, extractScript } from '../rig/directory-copy.ts';

async function runWhileStopped(
  { directory, root }: Deployment,
  scriptOf: typeof archiveScript,
): Promise<void> {
  const script = scriptOf({ data: root.directory, backups: directory });
  if (root.isRunning) await root.stop();
  execFileSync('sh', ['-ec', script]);
  await root.start();
}

test('when a root starts from a copy, all children run the services of the copy', async () => {
  const deployment = await startDeployment({ nodes: 1, wires: true });
  try {
    const ulm = await deployment.addOrchestrator('ulm', 'root', true);
    const children = [ulm, deployment.node('root-1')];
    const apply = (name: string) => deployment.apply('root', name, { replicas: 'per-node' });
    const runsOnly = (...names: string[]) =>
      deployment.until(
        `both children run ${names.join(' and ')}, and nothing else`,
        () =>
          children.every((child) => {
            const services = child.instances().map(({ instance }) => instance.split('-')[0]);
            return [...new Set(services)].toSorted().join() === names.join();
          }),
        30_000,
      );
    const applyC = () =>
      deployment.apply('root', 'c', {
        replicas: 'per-node',
        command: ['sh', '-c', 'printf x >> data/starts; exec sleep 1000000'],
        volumes: [{ name: 'data', path: 'data' }],
      });
    await apply('a');
    await apply('b');
    await runsOnly('a', 'b');
    await runWhileStopped(deployment, archiveScript);
    const restoreEvents = async () =>
      (await deployment.api('root').events()).filter(({ message }) => /a copy/.test(message));
    expect(await restoreEvents()).toEqual([]);
    await applyC();
    await runsOnly('a', 'b', 'c');
    const late = await deployment.addNode('late', 'root');
    const kept = ulm.instances().filter(({ instance }) => instance.startsWith('a-'));

    // The root loses its disk, and the site is offline during the restore.
    deployment.wire('ulm').refuse();
    await deployment.root.kill();
    rmSync(deployment.root.directory, { recursive: true });
    await runWhileStopped(deployment, extractScript);
    await deployment.api('root').deleteService('b');
    deployment.wire('ulm').heal();
    await runsOnly('a');
    expect(ulm.instances()).toEqual(kept);
    expect(await restoreEvents()).toMatchObject([{ level: 'warning' }]);

    await deployment.until(
      'the root lists the volumes of c as unknown',
      async () => {
        const volumes = await deployment.api('root').volumes();
        return volumes.filter(({ problem }) => problem === 'unknown').length === 2;
      },
      15_000,
    );
    await applyC();
    await deployment.until(
      'c starts a second time with its data',
      () => readFileSync(join(ulm.directory, 'volumes/c.1/data/starts'), 'utf8') === 'xx',
      15_000,
    );
    for (const { id } of await deployment.running('root', 'c', 2))
      expect(Number(id.slice('c-'.length))).toBeGreaterThan(100_000);

    await deployment.until(
      'the node that backup made before the node joined is refused',
      () => JSON.stringify(late.log).includes('backup made before the node joined'),
      30_000,
    );
    await late.stop();
    const { parent } = JSON.parse(
      readFileSync(join(late.directory, 'documents/node.json'), 'utf8'),
    ) as { parent: { url: string } };
    await late.start(['--join', parent.url, '--token', await deployment.token('root', 'worker')]);
    await deployment.running('root', 'c', 3);
  } finally {
    await deployment.close();
  }
});
