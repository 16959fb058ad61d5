/** Closed ports with a real Docker that manages its firewall, as on a real machine. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { closedPortsConformance } from '../conformance/closed-ports.ts';
import { type DockerRig, startDockerRig } from '../rig/docker.ts';
import { inOwnNetwork } from '../rig/own-network.ts';

const IMAGE = 'tendril-ports:1';

inOwnNetwork('closed ports stay closed with Docker', import.meta.filename, () => {
  let rig: DockerRig;
  beforeAll(async () => {
    rig = await startDockerRig({ place: { command: [] } });
    await rig.makeBusyboxImage(IMAGE);
  });
  afterAll(() => rig?.stop());

  closedPortsConformance(
    () => rig,
    IMAGE,
    (site) => {
      test('a container that crashes after the flush starts again', async () => {
        const find = () => rig.docker('ps', '-qf', 'label=tendril.service=db');
        await rig.docker('kill', await find());
        await site().until('db runs again', async () => (await find()) !== '', 60_000);
        expect((await site().cli('get', 'nodes')).stdout).toMatch(/ready /);
      }, 180_000);
    },
  );
});
