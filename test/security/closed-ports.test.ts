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
      test("the node reports that Docker's rules are missing, until Docker restarts", async () => {
        const isCutOff = async () =>
          (await site().cli('get', 'nodes')).stdout.includes('ready, containers cut off');
        await site().until('the node has the condition', isCutOff, 10_000);
        expect((await site().cli('events')).stdout).toContain('systemctl restart docker');
        await rig.halt();
        await rig.resume();
        await site().until('the condition has ended', async () => !(await isCutOff()), 90_000);
        await site().running('root', 'db', 1, 60_000);
      }, 180_000);
    },
  );
});
