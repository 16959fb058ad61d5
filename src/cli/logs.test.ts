import { PassThrough, Readable } from 'node:stream';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { CliRig } from './testing/cli-rig.ts';
import { StagedNode } from './testing/staged-node.ts';
import {
  assignedServiceView,
  decisionRecord,
  instanceView,
  serviceView,
  waitingInstance,
} from './testing/views.ts';

let rig: CliRig;
beforeEach(async () => {
  rig = await CliRig.open();
  rig.backend.putService(serviceView());
});
afterEach(() => rig.close());

/** The output of an instance, written by a test. */
function writing(id: string): PassThrough {
  const output = new PassThrough();
  rig.backend.logs.set(id, () => output);
  return output;
}

test('logs SERVICE -f includes the instances of an update, and ends when the service is deleted', async () => {
  const [old, successor] = [writing('web-1'), writing('web-2')];
  old.write('one\n');
  rig.backend.stageInstance(instanceView());
  const { code, stdout, stderr } = await rig.run('logs web -f', {
    onStdout: (soFar) => {
      if (soFar.endsWith('one\n')) {
        rig.backend.stageInstance(waitingInstance('web-2'));
        rig.backend.stageInstance(instanceView({ id: 'web-2', replaces: 'web-1' }));
        successor.write('two\n');
      }
      if (soFar.endsWith('two\n')) {
        old.end('last words\n');
        rig.backend.dropInstance('web-1');
      }
      if (soFar.endsWith('last words\n')) {
        successor.end('three\n');
        rig.backend.dropInstance('web-2');
        rig.backend.dropService('web');
      }
    },
  });
  expect(stdout).toBe(
    'garching/web-1 | one\ngarching/web-2 | two\ngarching/web-1 | last words\ngarching/web-2 | three\n',
  );
  expect(stderr).toBe('garching/web-2 has started.\nweb was deleted.\n');
  expect(code).toBe(0);
});

test('logs SERVICE -f waits for the first instance', async () => {
  rig.backend.stageInstance(waitingInstance('web-1'));
  rig.backend.logs.set('web-1', () => Readable.from(['one\n']));
  const interrupt = new AbortController();
  const { code, stdout, stderr } = await rig.run('logs web -f', {
    interrupted: interrupt.signal,
    onStderr: (soFar) => {
      if (soFar.endsWith('yet.\n')) rig.backend.stageInstance(instanceView());
    },
    onStdout: () => interrupt.abort(),
  });
  expect({ code, stdout }).toEqual({ code: 130, stdout: 'garching/web-1 | one\n' });
  expect(stderr).toBe('No instance of web has started yet.\ngarching/web-1 has started.\n');
});

test('logs SERVICE explains that the service is scaled to 0', async () => {
  rig.backend.putService(serviceView({ wanted: 0, running: 0 }));
  const { code, stderr } = await rig.run('logs web');
  expect(stderr).toBe(
    'error: Not found: service web has no instances: it is scaled to 0\n  hint: Start an instance: tendril scale web 1\n',
  );
  expect(code).toBe(3);
});

test('logs INSTANCE -f names the replacement of the instance', async () => {
  const output = writing('web-1');
  output.write('one\n');
  rig.backend.stageInstance(instanceView());
  rig.backend.records.push(
    decisionRecord(),
    decisionRecord({ number: 2, instance: 'web-2', replaces: 'web-1' }),
  );
  const { code, stderr } = await rig.run('logs web-1 -f', {
    onStdout: () => {
      rig.backend.stageInstance(instanceView({ id: 'web-2' }));
      rig.backend.dropInstance('web-1');
      output.end();
    },
  });
  expect({ code, stderr }).toEqual({ code: 0, stderr: 'web-1 was replaced by web-2.\n' });
});

test('logs --previous shows the ended runs, or else the instance that was replaced', async () => {
  rig.backend.logs.set('web-1', () => Readable.from(['replaced\n']));
  let crashed: string[] = [];
  rig.backend.logs.set('web-2', ({ previous }) => Readable.from(previous ? crashed : ['now\n']));
  rig.backend.stageInstance(instanceView({ id: 'web-2', replaces: 'web-1' }));
  expect(await rig.run('logs web-2 --previous')).toMatchObject({
    stdout: 'replaced\n',
    stderr: 'web-2 has not restarted. It replaced web-1:\n',
  });
  crashed = ['crashed\n'];
  expect((await rig.run('logs web-2 --previous')).stdout).toBe('crashed\n');
});

test('logs --previous says that nothing has ended, and cannot be followed', async () => {
  rig.backend.logs.set('web-1', () => Readable.from([]));
  rig.backend.stageInstance(instanceView());
  expect((await rig.run('logs web -p')).stderr).toContain('it has not restarted');
  expect((await rig.run('logs web -p -f')).code).toBe(2);
});

test('logs --since takes a time, and refuses other words', async () => {
  rig.backend.logs.set('web-1', ({ sinceMs }) => Readable.from([String(sinceMs)]));
  rig.backend.stageInstance(instanceView());
  expect((await rig.run('logs web-1 --since 1970-01-01T01:00:02+01:00')).stdout).toBe('2000');
  for (const word of ['soon', '10', '2026-13-01'])
    expect((await rig.run(`logs web-1 --since ${word}`)).stderr).toContain('Expected a duration');
});

test('logs takes a service of the parent by the name that get shows', async () => {
  rig.backend.putService(assignedServiceView('db'));
  rig.backend.stageInstance(instanceView({ id: 'db-9.8', service: 'parent:db', child: 'n1' }));
  new StagedNode(rig.backend, 'n1').running.set('db-9.8', [[1, 'ready']]);
  expect(await rig.run('logs parent:db')).toMatchObject({
    code: 0,
    stdout: 'db-9.8 | ready\n',
  });
});
