import { expect, onTestFinished, test, vi } from 'vitest';
import { serviceSpecSchema } from '../../core/model/spec/service.ts';
import type { RuntimeListener } from '../../ports/runtime.ts';
import { testDriver, testRuntime } from '../testing.ts';

test('restarts a program that exits before its start has finished', async () => {
  let listener: RuntimeListener;
  let starts = 0;
  const runtime = testRuntime({
    open: async (given) => {
      listener = given;
    },
    start: async ({ assignment }) => {
      if (++starts === 1) listener.exited(assignment.id, { exitCode: 1, reason: 'crashed' });
      // The driver learns of the exit first, as while it writes the firewall rules of a container.
      await new Promise(setImmediate);
      return [];
    },
  });
  const spec = serviceSpecSchema.parse({ runtime: 'process', command: ['db'] });
  const driver = testDriver([{ id: 'db-1', service: 'db', spec }], { runtimes: [runtime] });
  onTestFinished(() => driver.close());
  await driver.start();
  await vi.waitFor(
    () => expect(driver.core.reports.get('db-1')).toMatchObject({ state: 'RUNNING', restarts: 1 }),
    10_000,
  );
});
