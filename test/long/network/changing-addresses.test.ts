/** The address of a node changes under its instances (agent/current-address). */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { startDeployment } from '../../rig/deployment.ts';
import { inOwnNetwork } from '../../rig/own-network.ts';

const ip = (words: string) => promisify(execFile)('ip', words.split(' '));

inOwnNetwork('endpoints follow the address of the node', import.meta.filename, () => {
  test('from none to a lease, to another lease and to IPv6, without a restart', async () => {
    await ip('link add lan0 up type veth peer name lan1');
    await ip('link set lan1 up');
    const host = { command: [], address: '0.0.0.0', entrance: async (port: number) => port };
    const site = await startDeployment({ rootWorks: true, network: { add: async () => host } });
    onTestFinished(() => site.close());
    const command = ['sh', '-c', 'exec busybox httpd -f -p $PORT'];
    await site.apply('root', 'web', { command, ports: [{ name: 'http' }] });
    await site.running('root', 'web', 1);
    for (const address of ['10.21.0.2', '10.22.0.7', 'fd21::2']) {
      await ip('address flush dev lan0');
      await ip(`address add ${address}/24 dev lan0`);
      const findMoved = async () =>
        (await site.api('root').instances('web')).find(
          ({ endpoints }) => endpoints[0]?.address === address,
        );
      const instance = await site.until(`web is at ${address}`, findMoved, 40_000);
      expect(instance).toMatchObject({ state: 'RUNNING', restarts: 0 });
    }
  }, 240_000);
});
