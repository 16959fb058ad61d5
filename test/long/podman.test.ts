/**
 * The suites of the container runtime with a real Podman. Podman changes the firewall, and the
 * suites connect to loopback. So this file runs itself again, in a network namespace of its own.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { text } from 'node:stream/consumers';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { engineConformance } from '../conformance/container-engine.ts';
import { containerFixture } from '../conformance/container-fixture.ts';
import { runtimeConformance } from '../conformance/runtime.ts';
import type { EngineRig } from '../rig/docker.ts';
import { startPodmanRig } from '../rig/podman.ts';

const IMAGE = 'tendril-podman:1';
const HANG_MS = 900_000;

if (process.env.TENDRIL_TEST_HAS_OWN_NETWORK) {
  let rig: EngineRig;
  beforeAll(async () => {
    rig = await startPodmanRig();
    await rig.makeBusyboxImage(IMAGE);
  });
  afterAll(() => rig?.stop());

  runtimeConformance('container', () => containerFixture(rig, IMAGE));
  engineConformance('Podman', () => rig, IMAGE);
} else {
  test('Podman passes the suites of the container runtime', { timeout: HANG_MS }, async () => {
    const vitest = [
      process.execPath,
      'node_modules/vitest/vitest.mjs',
      'run',
      import.meta.filename,
    ];
    const script = ['sh', '-c', 'ip link set lo up && "$@" 2>&1; exit', 'sh'];
    // Podman keeps processes for 5 minutes after each command. They end with their namespace.
    const spaces = ['--net', '--pid', '--kill-child', '--mount-proc'];
    const inner = spawn('unshare', [...spaces, ...script, ...vitest], {
      env: { ...process.env, TENDRIL_TEST_HAS_OWN_NETWORK: 'true' },
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    const [output, [exitCode]] = await Promise.all([text(inner.stdout), once(inner, 'exit')]);
    expect(exitCode, output).toBe(0);
  });
}
