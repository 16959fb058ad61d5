import { afterAll, beforeAll } from 'vitest';
import { engineConformance } from '../../conformance/container-engine.ts';
import { type DockerRig, startDockerRig } from '../../rig/docker.ts';

const IMAGE = 'tendril-engine:1';
let rig: DockerRig;

beforeAll(async () => {
  // By default, Docker tries a broken layer for 50 s.
  rig = await startDockerRig({ own: true, flags: ['--max-download-attempts=1'] });
  await rig.makeBusyboxImage(IMAGE);
});
afterAll(() => rig?.stop());

engineConformance('Docker', () => rig, IMAGE);
