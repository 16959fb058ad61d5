import { expect, it, onTestFinished } from 'vitest';
import { until } from '../../../../test/rig/until.ts';
import { textLogger } from '../../../adapters/log-lines/logger.ts';
import { VirtualClock } from '../../../sim/memory/clock.ts';
import { Upgrader } from './upgrader.ts';

const ORDER = { version: '0.2.0', package: { sha256: 'a'.repeat(64), bytes: 1 } };

it('prepares no version if the program that has started the node is gone', async () => {
  const { argv } = process;
  process.argv = [process.execPath, '/uninstalled/bin/tendril'];
  onTestFinished(() => {
    process.argv = argv;
  });
  const upgrader = new Upgrader(
    { clock: new VirtualClock(), logger: textLogger('error', () => {}), restart: () => {} },
    { directory: '/unused', version: '0.1.0', launch: { installed: '0.1.0' } },
  );
  const send = (step: 'prepare' | 'report') =>
    upgrader.carryOut({ ...ORDER, step }, () => Promise.reject(new Error('no package')));
  await send('prepare');
  await until('it has failed', async () => (await send('report')).phase === 'failed', 10_000);
  expect((await send('report')).problem).toContain('/uninstalled/bin/tendril is gone');
});
