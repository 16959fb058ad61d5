import { PassThrough } from 'node:stream';
import { text } from 'node:stream/consumers';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { formatProgress } from '../core/model/download-progress.ts';
import { LogLines } from './output/progress.ts';
import { CliRig } from './testing/cli-rig.ts';
import { instanceView, serviceView } from './testing/views.ts';

let rig: CliRig;
beforeEach(async () => {
  rig = await CliRig.open();
});
afterEach(() => rig.close());

test('scale --wait writes each reason once to a log', async () => {
  const { spec } = serviceView();
  const web = { wanted: 1, spec: { ...spec, update: { ...spec.update, provenAfter: 0 } } };
  rig.backend.putService(
    serviceView({ ...web, phase: 'REQUESTED', running: 0, reason: 'no node has room' }),
  );
  let isFirst = true;
  const { code, stdout, stderr } = await rig.run('scale web 1 --wait', {
    onStderr: () => {
      if (!isFirst) return;
      isFirst = false;
      for (let tries = 0; tries < 50; tries += 1) {
        const id = `web-${tries}`;
        rig.backend.stageInstance(
          instanceView({ id, state: 'FAILED', reason: `exited with code 1, ${tries} restarts` }),
        );
        rig.backend.stageInstance(instanceView({ id, state: 'REQUESTED', reason: '' }));
        rig.backend.dropInstance(id);
      }
      rig.backend.stageInstance(instanceView());
      rig.backend.putService(serviceView({ ...web, running: 1 }));
    },
  });
  expect(stderr).toBe(
    'waiting: web REQUESTED: no node has room\nwaiting: web-0 FAILED: exited with code 1, 0 restarts\n',
  );
  expect({ code, stdout }).toEqual({ code: 0, stdout: 'service/web scaled to 1\n' });
});

test.for([
  [{ command: ['fixed'] }, true],
  [{}, false],
] as const)('--wait and a later version with %o: fails is %s', async ([change, fails]) => {
  const { generation, spec } = serviceView();
  rig.backend.putService(
    serviceView({ phase: 'UPDATING', wanted: 1, running: 0, reason: 'hangs' }),
  );
  const later = { generation: generation + 1, spec: { ...spec, ...change } as typeof spec };
  const { code, stderr } = await rig.run('restart web --wait', {
    onStderr: () => {
      rig.backend.stageInstance(instanceView());
      rig.backend.putService(serviceView({ ...later, wanted: 1, running: 1 }));
    },
  });
  expect([code !== 0, stderr.includes('a later version')]).toEqual([fails, fails]);
});

test('rollback refuses a --to that is no version, commit or date', async () => {
  rig.backend.putService(serviceView());
  expect((await rig.run('rollback web --to monday')).stderr).toContain('or a date such as');
  expect(rig.backend.submitted).toEqual([]);
  expect((await rig.run('rollback web --to ABCDEF0')).code).toBe(0);
  expect(rig.backend.submitted).toMatchObject([{ to: { commit: 'abcdef0' } }]);
});

test.for([
  ['', 7],
  [' --allow-skipped', 0],
] as const)('--wait%s names an offline site, and exits with %i', async ([flag, code]) => {
  const skipped = { count: 1, reasons: ['ulm has been offline for 3h'] };
  rig.backend.putService(serviceView({ phase: 'DEGRADED', wanted: 2, running: 1, skipped }));
  rig.backend.stageInstance(instanceView());
  expect(await rig.run(`restart web --wait --timeout 5s${flag}`)).toMatchObject({
    code,
    stdout: expect.stringContaining('1 of 2 up to date\n  skipped: ulm has been offline for 3h\n'),
  });
});

test('--wait fails at once when the rollout has halted', async () => {
  const halted = 'ulm rolled back version 2: exited with code 1';
  rig.backend.putService(
    serviceView({ phase: 'DEGRADED', halted, application: 'shop', rollbackTo: 1 }),
  );
  const { code, stderr } = await rig.run('scale web 2 --wait');
  expect([code, stderr]).toEqual([1, expect.stringContaining(halted)]);
  expect(stderr).toContain('\n    tendril rollback app/shop --to 1 ');
  expect(stderr).not.toMatch(/.{81}/);
});

test.for([
  ['user', ['rollout status', 'rollout resume']],
  ['parent', ['history']],
] as const)(
  'a halt without an earlier release suggests no rollback (%s)',
  async ([owner, named]) => {
    rig.backend.putService(serviceView({ phase: 'DEGRADED', halted: 'it crashed', owner }));
    const { stderr } = await rig.run('restart web --wait');
    expect(stderr.match(/(?<=tendril ).*(?= service\/web)/g)).toEqual(named);
  },
);

test('--wait succeeds for a completed service, and fails at once for one that has given up', async () => {
  rig.backend.putService(serviceView({ phase: 'COMPLETED', wanted: 1, running: 1 }));
  expect(await rig.run('restart web --wait --timeout 5s')).toMatchObject({
    code: 0,
    stdout: expect.stringContaining('service/web has completed'),
  });
  const reason = 'exited with code 3';
  rig.backend.putService(serviceView({ phase: 'FAILED', reason, hasGivenUp: true }));
  const { code, stderr } = await rig.run('scale web 2 --wait --timeout 5s');
  expect([code, stderr]).toEqual([1, expect.stringContaining(reason)]);
});

test.each([
  [{ state: 'STARTING', reason: 'nothing listens on port 80' }, 'STARTING'],
  [{ ready: false, reason: 'readiness: GET / returned status 503' }, 'not ready'],
] as const)('scale --wait waits for an instance that is not ready: %j', async (view, state) => {
  rig.backend.putService(serviceView({ wanted: 1, running: 1 }));
  rig.backend.stageInstance(instanceView(view));
  const interrupt = new AbortController();
  const { stderr } = await rig.run('scale web 1 --wait', {
    terminal: true,
    interrupted: interrupt.signal,
    onStderr: (soFar) => {
      if (soFar.includes('web-1')) interrupt.abort();
    },
  });
  expect(stderr).toContain(` web 0/1 ready (web-1 ${state}: ${view.reason})`);
});

test.each([
  [{ node: 'n2' }, 'n2'],
  [{ node: '', child: 'ulm' }, 'ulm'],
])('apply --wait prints the warning of an instance on %j', async (place, name) => {
  const reason = 'this node cannot close port sql: tendril does not run as root';
  const stdin = `apiVersion: tendril/v1
kind: Service
metadata: {name: web, labels: {app: web}}
spec: {runtime: process, command: [serve]}
`;
  rig.backend.putService(serviceView());
  rig.backend.stageInstance(instanceView());
  rig.backend.stageInstance(instanceView({ id: 'web-2', reason, ...place }));
  const { code, stderr } = await rig.run('apply -f - --wait', { stdin });
  expect([code, stderr]).toEqual([0, `warning: web-2 on ${name}: ${reason}\n`]);
});

test('a log shows the summary only when it has changed', async () => {
  const log = new PassThrough({ objectMode: true });
  const counts = [1, 1, 1];
  const status = () => ({ outline: '', summary: `web ${counts.pop() ?? 2}/3`, obstacles: [] });
  const progress = new LogLines(log, status, 10);
  const heard: string[] = [];
  for await (const line of log) if (heard.push(line) === 2) break;
  progress.end();
  expect(heard).toEqual(['waiting: web 1/3\n', 'waiting: web 2/3\n']);
});

test('a log gets one line for each quarter of a download', async () => {
  const log = new PassThrough();
  let reason = '';
  const progress = new LogLines(log, () => ({
    outline: '',
    summary: '',
    obstacles: [{ subject: 'web', reason, text: reason }],
  }));
  for (let bytes = 0; bytes < 50 * 2 ** 20; bytes += 2 ** 15) {
    reason = formatProgress('downloading', bytes, 50 * 2 ** 20);
    progress.changed();
  }
  progress.end();
  const lines = await text(log.end());
  expect(lines.match(/\S+(?= of)/g)).toEqual(['0B', '12.5Mi', '25Mi', '37.5Mi']);
});

test('a terminal shows a download in the bar, within its width', async () => {
  const { generation } = serviceView();
  const reason = `downloading image: 40.5Mi of 80Mi; ${'x'.repeat(100)}`;
  rig.backend.putService(serviceView({ phase: 'STARTING', wanted: 1, running: 0 }));
  rig.backend.stageInstance(instanceView({ state: 'STARTING', generation, reason }));
  const interrupt = new AbortController();
  const options = {
    terminal: true,
    interrupted: interrupt.signal,
    onStderr: () => interrupt.abort(),
  };
  const { stderr } = await rig.run('scale web 1 --wait', options);
  expect(stderr).toMatch(/███░{9} web-1: downloading image: 40.5Mi of 80Mi;\r\nx{98}…/);
});

const WEB = `apiVersion: tendril/v1
kind: Service
metadata: {name: web}
spec: {runtime: process, command: [serve]}
`;

test('--wait exits with 7 for a service that is stopped everywhere', async () => {
  rig.backend.putService(serviceView({ phase: 'STOPPED', running: 0, reason: 'stopped by ada' }));
  expect(await rig.run('apply -f - --wait', { stdin: WEB })).toMatchObject({
    code: 7,
    stderr: expect.stringContaining('service/web: stopped by ada'),
  });
  expect((await rig.run('apply -f - --wait --allow-skipped', { stdin: WEB })).code).toBe(0);
});

test.for([
  [{ generation: 3 }, 'a later version'],
  [{ generation: 1, failedUpdate: { generation: 2, reason: 'crashed' } }, 'version 2 failed'],
] as const)('apply --wait notices what happened before its watch: %j', async ([view, text]) => {
  rig.backend.affected = [{ name: 'web', version: 2, revisedAtMs: 5, isRevised: true }];
  rig.backend.putService(serviceView({ ...view, wanted: 1, running: 1, revisedAtMs: 6 }));
  rig.backend.stageInstance(instanceView());
  const { code, stderr, stdout } = await rig.run('apply -f - --wait', { stdin: WEB });
  expect([code !== 0, stderr]).toEqual([true, expect.stringContaining(text)]);
  expect(stdout).not.toContain('is running');
});

test.for([true, false])('--wait reports a rollback once it has finished: %s', async (returns) => {
  const web = { wanted: 1, running: 0, phase: 'UPDATING' } as const;
  const failedUpdate = { generation: 2, reason: 'crashed' };
  rig.backend.putService(serviceView({ ...web, reason: 'trying' }));
  const { code, stderr } = await rig.run(`restart web --wait --timeout ${returns ? 60 : 3}s`, {
    onStderr: (soFar) => {
      if (soFar.endsWith('trying\n'))
        rig.backend.putService(serviceView({ ...web, failedUpdate, reason: 'returning' }));
      if (!returns || !soFar.endsWith('returning\n')) return;
      rig.backend.stageInstance(instanceView());
      rig.backend.putService(serviceView({ wanted: 1, running: 1, failedUpdate }));
    },
  });
  expect([code, stderr]).toEqual([1, expect.stringMatching(/returning.*version 2 failed/s)]);
  expect(stderr.includes('not ready again yet')).toBe(!returns);
});

test('apply --wait does not warn of an earlier restart', async () => {
  rig.backend.putService(serviceView({ wanted: 1, running: 1 }));
  rig.backend.stageInstance(instanceView({ reason: 'the machine rebooted, restarted; no quota' }));
  const { stderr } = await rig.run('apply -f - --wait', { stdin: WEB });
  expect(stderr).toMatch(/^warning: web-1 on \S+: no quota\n$/);
});
