import { afterEach, beforeEach, expect, test } from 'vitest';
import { CliRig } from '../../cli/testing/cli-rig.ts';
import { instanceView, serviceView } from '../../cli/testing/views.ts';

const schedules = { snapshot: [{ cron: '30 2 * * *', timeZone: 'UTC' }], verify: [] };

let rig: CliRig;
beforeEach(async () => {
  rig = await CliRig.open();
  rig.backend.putService(serviceView({ wanted: 1, running: 1 }));
  rig.backend.stageInstance(instanceView());
  rig.backend.keptVolumes.push({
    name: 'web/data',
    child: 'n1',
    instance: 'web-1',
    createdAtMs: 0,
    application: 'web',
    policy: { schedules, keep: 7, copyTo: ['store'], isDefault: true },
    beforeUpdate: { application: 'web', undo: [] },
  });
});
afterEach(() => rig.close());

test('describe shows the backup schedule', async () => {
  const { stdout } = await rig.run('describe service web');
  expect(stdout).toMatch(/Backups:\n +daily at 02:30 UTC \(default\), keeps 7/);
});

test('rollback --wait does not wait long for snapshots once the instances are ready', async () => {
  const startMs = performance.now();
  expect((await rig.run('rollback web --to 1 --wait')).stderr).toContain('roll back later');
  expect(performance.now() - startMs).toBeLessThan(25_000);
}, 60_000);
