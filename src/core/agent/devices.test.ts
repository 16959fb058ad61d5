/** How the agent counts devices, and what it does when one disappears. */
import { expect, test } from 'vitest';
import { assignment, TestNode } from './testing.ts';

const filming = (id: string) => assignment(id, { resources: { devices: { camera: 1 } } });

function nodeWithCamera(): TestNode {
  const node = new TestNode();
  const devices = [{ kind: 'camera', path: '/dev/video0', model: '' }];
  node.step({ type: 'devicesChanged', devices });
  node.connect();
  return node;
}

test('agent/no-overcommit: refuses a second instance that wants the only camera', () => {
  const node = nodeWithCamera();
  node.want([filming('web-1'), filming('web-2')]);
  expect(node.stateOf('web-1')).toBe('STARTING');
  expect(node.core.reports.get('web-2')).toMatchObject({
    state: 'REFUSED',
    reason: 'the node has no free camera device',
  });
  expect(node.core.freeForTasks.devices).toBeUndefined();
});

test('after a reboot it keeps an assignment whose device has not appeared yet', () => {
  const before = nodeWithCamera();
  before.want([filming('web-1')]);
  expect(new TestNode(before.saved).stateOf('web-1')).toBe('STARTING');
});

test.each(['runs', 'starts'])(
  'restarts an instance once that loses its device while it %s',
  (when) => {
    const node = nodeWithCamera();
    node.want([filming('web-1')]);
    if (when === 'runs') node.started('web-1');
    node.step({ type: 'deviceLost', id: 'web-1', reason: 'its camera has disappeared' });
    if (when === 'starts') node.started('web-1');
    node.step({ type: 'instanceStopped', id: 'web-1' });
    node.started('web-1');
    expect(node.effectsOf('stopInstance')).toHaveLength(1);
    expect(node.core.reports.get('web-1')).toMatchObject({
      state: 'RUNNING',
      restarts: 1,
      lastFailure: { reason: 'its camera has disappeared' },
    });
  },
);

test('a device that is plugged in again restarts its instance once, which is no failure', () => {
  const node = nodeWithCamera();
  node.want([assignment('web-1')]);
  node.started('web-1');
  node.step({ type: 'restartNeeded', id: 'web-1', reason: 'its printer was plugged in' });
  node.step({ type: 'instanceStopped', id: 'web-1' });
  node.step({ type: 'timePassed' });
  node.started('web-1');
  expect(node.effectsOf('stopInstance')).toHaveLength(1);
  expect(node.core.reports.get('web-1')).toMatchObject({
    state: 'RUNNING',
    restarts: 0,
    reason: 'its printer was plugged in, restarted',
  });
});

test('restarts an instance whose runtime cannot change its files in place', () => {
  const node = nodeWithCamera();
  node.want([filming('web-1')]);
  node.started('web-1');
  node.step({ type: 'filesChanged', id: 'web-1' });
  expect(node.effectsOf('stopInstance')).toEqual([]);
  node.step({ type: 'filesChanged', id: 'web-1', needsRestart: true });
  expect(node.effectsOf('stopInstance')).toHaveLength(1);
  node.step({ type: 'instanceStopped', id: 'web-1' });
  node.step({ type: 'timePassed' });
  node.started('web-1');
  expect(node.core.reports.get('web-1')).toMatchObject({ state: 'RUNNING', restarts: 0 });
});
