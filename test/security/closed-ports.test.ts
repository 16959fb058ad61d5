/** Closed ports with a real Docker that manages its firewall, as on a real machine. */
import { afterAll, beforeAll } from 'vitest';
import { closedPortsConformance } from '../conformance/closed-ports.ts';
import { type EngineRig, startDockerRig } from '../rig/docker.ts';
import { inOwnNetwork } from '../rig/own-network.ts';

const IMAGE = 'tendril-ports:1';

inOwnNetwork('closed ports stay closed with Docker', import.meta.filename, () => {
  let rig: EngineRig;
  beforeAll(async () => {
    rig = await startDockerRig({ place: { command: [] } });
    await rig.makeBusyboxImage(IMAGE);
  });
  afterAll(() => rig?.stop());

  closedPortsConformance(() => rig, IMAGE);
});
