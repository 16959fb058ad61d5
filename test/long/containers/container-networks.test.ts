/** Container networks with a real Docker that manages its firewall, as on a real machine. */
import { afterAll, beforeAll } from 'vitest';
import { closedPortsOnNetworksConformance } from '../../conformance/closed-ports.ts';
import { networkConformance } from '../../conformance/container-networks.ts';
import { type DockerRig, startDockerRig } from '../../rig/docker.ts';
import { inOwnNetwork } from '../../rig/own-network.ts';

const IMAGE = 'tendril-networks:1';
/** Eight subnets, one of which the default bridge takes, so that a test can exhaust them. */
const SMALL_POOL = '--default-address-pool=base=10.66.0.0/21,size=24';

inOwnNetwork('containers run on networks of their own', import.meta.filename, () => {
  let rig: DockerRig;
  beforeAll(async () => {
    rig = await startDockerRig({ place: { command: [] }, flags: [SMALL_POOL] });
    await rig.makeBusyboxImage(IMAGE);
  });
  afterAll(() => rig?.stop());

  networkConformance(() => rig, IMAGE);
  closedPortsOnNetworksConformance(() => rig, IMAGE);
});
