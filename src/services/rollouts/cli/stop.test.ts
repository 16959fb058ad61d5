import { afterEach, beforeEach, expect, test } from 'vitest';
import { CliRig } from '../../../cli/testing/cli-rig.ts';
import { serviceView } from '../../../cli/testing/views.ts';

let rig: CliRig;
beforeEach(async () => {
  rig = await CliRig.open();
});
afterEach(() => rig.close());

test('stop fails if the programs do not exit in time', async () => {
  rig.backend.putService(serviceView({ phase: 'STOPPING' }));
  expect(await rig.run('stop web --timeout 100ms')).toMatchObject({
    stdout: '',
    stderr: expect.stringContaining('web has not stopped after 0.1 s'),
  });
});

test('stop names the sites that are offline', async () => {
  const skipped = { count: 1, reasons: ['ulm is offline'] };
  rig.backend.putService(serviceView({ phase: 'STOPPED', skipped }));
  expect((await rig.run('stop web')).stdout).toBe(
    'service/web stopped\n  ulm is offline; it stops when it returns\n',
  );
});

test('start names the sites that stay stopped', async () => {
  rig.backend.putService(serviceView({ stoppedSites: ['ulm'] }));
  expect(await rig.run('start web')).toMatchObject({
    stdout: 'service/web starting\n',
    stderr: 'ulm stays stopped until: tendril start web --site ulm\n',
  });
});
