/** `tendril describe`, with the API of an orchestrator in memory. */

import { afterEach, beforeEach, expect, test } from 'vitest';
import { CliRig } from './testing/cli-rig.ts';
import {
  assignedServiceView,
  childView,
  eventView,
  instanceView,
  serviceView,
  waitingInstance,
} from './testing/views.ts';

let rig: CliRig;
beforeEach(async () => {
  rig = await CliRig.open();
});
afterEach(() => rig.close());

async function ok(words: string): Promise<string> {
  const { code, stdout, stderr } = await rig.run(words);
  expect({ code, stderr }).toEqual({ code: 0, stderr: '' });
  return stdout;
}

test('a service is described with the reasons of waiting instances', async () => {
  rig.backend.putService(
    serviceView({ phase: 'REQUESTED', running: 1, reason: 'an instance waits' }),
  );
  rig.backend.stageInstance(waitingInstance());
  rig.backend.stageEvent(eventView());
  rig.backend.stageEvent(eventView({ sequence: 2, subject: 'service/other' }));
  const text = await ok('describe svc/web');
  expect(text).toContain('State:    REQUESTED, 1 of 2 ready\nReason:   an instance waits\n');
  expect(text.indexOf('Instances:')).toBeLessThan(text.indexOf('Spec:'));
  expect(text).toContain('Spec:\n  runtime: process\n');
  expect(text).toContain(
    [
      'Why web-2 has no node (for 42s):',
      '  CANDIDATE   PROBLEM   DETAIL',
      '  n1          cpu       needs 4 cores, 1.5 are free',
      '  garching    labels    no node has site=north',
    ].join('\n'),
  );
  expect(text).toContain('scaled to 2');
  expect(text).not.toContain('service/other');
});

test('a service is described with the events of its instances, also of those that are gone', async () => {
  rig.backend.putService(serviceView());
  rig.backend.putService(assignedServiceView('web'));
  for (const subject of ['service/web', 'instance/web-1', 'instance/web-1.2', 'instance/web-1-2'])
    rig.backend.stageEvent(eventView({ subject, message: 'has ended' }));
  const told = async (name: string) =>
    (await ok(`describe service ${name}`)).match(/\S+(?= +has ended)/g);
  expect(await told('web')).toEqual(['service/web', 'instance/web-1']);
  expect(await told('parent:web')).toEqual(['instance/web-1.2']);
});

test('instances, nodes and clusters are described', async () => {
  rig.backend.stageInstance(instanceView({ node: 'n1', child: 'n1' }));
  rig.backend.stageChild(childView());
  rig.backend.stageChild(childView({ name: 'garching', kind: 'cluster' }));
  expect(await ok('describe instance web-1')).toContain('Addresses:  http=10.0.0.5:31000\n');
  expect(await ok('describe node n1')).toContain('CPU:      3.5 free of 4, 12% in use\n');
  expect(await ok('describe node n1')).toContain('web-1   RUNNING');
  expect(await ok('describe cluster garching')).toContain('Nodes:    1\n');
});

test('a run is described with the result of each part', async () => {
  const [id = ''] = (await ok('run -d --parallel 2 -- uptime')).trim().split('\n');
  const text = await ok(`describe run ${id}`);
  expect(text).toMatch(/^Task: +uptime\nState: +QUEUED\n/m);
  expect(text.match(/^ +- +QUEUED/gm)).toHaveLength(2);
});

test('the name and the version of a node cannot control the terminal', async () => {
  rig.backend.stageChild(childView({ name: 'n7', software: '0.1\u001b[2J\u001b[8m' }));
  expect(await ok('describe node n7')).toContain('0.1\u{fffd}[2J\u{fffd}[8m\n');
  rig.backend.stageChild(childView({ name: 'n8\u001b[2J' }));
  expect(await rig.run('get nodes -o name')).toMatchObject({ code: 5, stdout: '' });
});
