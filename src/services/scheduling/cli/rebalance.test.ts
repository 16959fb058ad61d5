import { expect, onTestFinished, test } from 'vitest';
import { CliRig } from '../../../cli/testing/cli-rig.ts';
import { childView, instanceView } from '../../../cli/testing/views.ts';

test('rebalance shows its plan, and migrates unless it is a dry run', async () => {
  const rig = await CliRig.open();
  onTestFinished(() => rig.close());
  rig.backend.stageInstance(instanceView());
  rig.backend.stageChild(childView({ name: 'garching', kind: 'cluster' }));
  const move = {
    instance: 'web-1',
    service: 'web',
    from: 'n1',
    to: 'garching',
    reason: 'better',
  };
  const skipped = [{ service: 'db', reason: 'has volumes' }];
  rig.backend.rebalancePlan = { moves: [{ ...move, kind: 'cluster' }], skipped, end: 'balanced' };
  expect((await rig.run('rebalance --dry-run')).stdout).toMatch(
    /^web-1 +web +n1 +garching +better\n\n1 instance would move \(dry run\)\.\nSkipped: db has volumes\.$/m,
  );
  expect(rig.backend.submitted).toEqual([]);
  expect((await rig.run('rebalance')).stdout).toContain('1 instance is moving.');
  expect(rig.backend.submitted).toEqual([
    { type: 'migrateInstance', instance: 'web-1', cluster: 'garching' },
  ]);
});
