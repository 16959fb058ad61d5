/**
 * host-access/single-tenant-node with a real node that cannot isolate processes, below a cluster.
 */
import { expect, onTestFinished, test } from 'vitest';
import { startDeployment } from '../rig/deployment.ts';

const WITHOUT_MOUNTS = ['setpriv', '--bounding-set=-sys_admin', '--inh-caps=-sys_admin'];
const REASON = 'the node cannot isolate processes, and another namespace uses it';

test('a second namespace waits until the first one has left the node', async () => {
  const entrance = async (port: number) => port;
  const add = async () => ({ address: '127.0.0.1', command: WITHOUT_MOUNTS, entrance });
  const site = await startDeployment({ clusters: { ulm: 1 }, network: { add } });
  onTestFinished(() => site.close());
  const namespace = { apiVersion: 'tendril/v1', kind: 'Namespace', metadata: { name: 'shop' } };
  await site.cliWithInput(JSON.stringify(namespace), '--context', 'root', 'apply', '-f', '-');
  await site.apply('root', 'web');
  await site.running('root', 'web', 1);

  const run = await site.cli('--context', 'root', 'run', '-n', 'shop', '--', 'true');
  expect(run.stderr).toContain(REASON);
  await site.apply('root', 'web.shop');
  await site.until(
    'the root shows the reason',
    async () => (await site.api('root').instances('web.shop'))[0]?.reason.includes(REASON),
    15_000,
  );
  await site.remove('root', 'web');
  await site.running('root', 'web.shop', 1, 30_000);
});
