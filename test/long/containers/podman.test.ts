/**
 * The suites of the container runtime with a real Podman. Podman changes the firewall, and the
 * suites connect to loopback. So this file runs itself again, in a network namespace of its own.
 */
import { afterAll, beforeAll } from 'vitest';
import { closedPortsConformance } from '../../conformance/closed-ports.ts';
import { engineConformance } from '../../conformance/container-engine.ts';
import { containerFixture } from '../../conformance/container-fixture.ts';
import { volumeConformance } from '../../conformance/container-volumes.ts';
import { runtimeConformance } from '../../conformance/runtime.ts';
import type { EngineRig } from '../../rig/docker.ts';
import { inOwnNetwork } from '../../rig/own-network.ts';
import { startPodmanRig } from '../../rig/podman.ts';

const IMAGE = 'tendril-podman:1';

inOwnNetwork('Podman passes the suites of the container runtime', import.meta.filename, () => {
  let rig: EngineRig;
  beforeAll(async () => {
    rig = await startPodmanRig();
    await rig.makeBusyboxImage(IMAGE);
  });
  afterAll(() => rig?.stop());

  runtimeConformance('container', () => containerFixture(rig, IMAGE));
  engineConformance('Podman', () => rig, IMAGE);
  volumeConformance('Podman', () => rig);
  closedPortsConformance(() => rig, IMAGE);
});
