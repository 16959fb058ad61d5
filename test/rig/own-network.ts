/** Runs a test file again in namespaces of its own, where it may change the firewall. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { text } from 'node:stream/consumers';
import { expect, test } from 'vitest';

const HANG_MS = 900_000;

/** In the inner run, `defineTests` is called. The outer run has one test, `title`, for all. */
export function inOwnNetwork(title: string, file: string, defineTests: () => void): void {
  if (process.env.TENDRIL_TEST_HAS_OWN_NETWORK) {
    defineTests();
    return;
  }
  test(title, { timeout: HANG_MS }, async () => {
    const vitest = [process.execPath, 'node_modules/vitest/vitest.mjs', 'run', file];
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
