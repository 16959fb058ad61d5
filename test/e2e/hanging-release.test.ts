/** A release that never becomes ready, and its fix, with real processes (ADR 0025). */
import { expect, onTestFinished, test } from 'vitest';
import { startDeployment } from '../rig/deployment.ts';

test('a fix says why it waits, and --now ends that wait after a power cut', async () => {
  const edge = await startDeployment({ clusters: { ulm: 1 } });
  onTestFinished(() => edge.close());
  // Such a program may be migrating its data, so only an urgent fix interrupts it.
  const update = { provenAfter: '1s', deadline: '10m', rollback: 'manual' } as const;
  const till = { replicas: 'per-site', update } as const;
  const untilStatus = (text: RegExp) =>
    edge.until(
      `the rollout shows ${text}`,
      async () => text.test((await edge.cli('rollout', 'status', 'till', '-o', 'json')).stdout),
      60_000,
    );
  await edge.apply('root', 'till', till);
  await untilStatus(/"complete",\s+"reason": "1 of 1/);
  await edge.apply('root', 'till', { ...till, health: { readiness: { command: ['false'] } } });
  await untilStatus(/exited with code 1/);
  await edge.apply('root', 'till', { ...till, env: { FIXED: 'yes' } });
  await untilStatus(/waiting for the previous release/);

  await edge.node('ulm').powerCut();
  await edge.node('ulm').start();
  await edge.cli('rollout', 'resume', 'till', '--now');
  await untilStatus(/"version": 3,\s+"state": "complete"/);

  const restart = await edge.cli('restart', 'till', '--site', 'ulm', '--now', '--wait');
  expect(restart.exitCode, restart.stderr).toBe(0);
}, 300_000);
