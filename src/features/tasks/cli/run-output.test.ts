import { expect, onTestFinished, test } from 'vitest';
import { CliRig } from '../../../cli/testing/cli-rig.ts';
import type { PartView } from '../core/run-view.ts';

const CLEAR = '\u001b[2J';

const part: PartView = {
  id: 'job-1.0',
  state: 'FAILED',
  reason: CLEAR,
  node: `n1${CLEAR}`,
  attempt: 1,
  exitCode: 1,
  output: '',
  ranMs: 1,
};

test.each([
  ['run -- uptime', 'job-1', '\u{fffd}[2J'],
  ['describe run job-1', 'job-1', '\u{fffd}[2J'],
  ['task wait job-1', `job-1${CLEAR}`, 'id: has an invalid format'],
])('%s prints no control characters of other machines', async (words, id, expected) => {
  const rig = await CliRig.open();
  onTestFinished(() => rig.close());
  rig.backend.run = () => ({
    id,
    name: 'job',
    state: 'FAILED',
    createdAtMs: 0,
    endedAtMs: 1,
    parts: [part, part],
  });
  const { stdout, stderr } = await rig.run(words);
  expect(stdout + stderr).toContain(expected);
  expect(stdout + stderr).not.toContain(CLEAR);
});

async function rigWith(...parts: readonly Partial<PartView>[]): Promise<CliRig> {
  const rig = await CliRig.open();
  onTestFinished(() => rig.close());
  const views = parts.map((changes) => ({ ...part, ...changes }));
  const isOpen = views.some(({ isWaiting }) => isWaiting);
  rig.backend.run = () => ({
    id: 'job-1',
    name: 'job',
    state: isOpen ? 'QUEUED' : 'FAILED',
    createdAtMs: 0,
    endedAtMs: isOpen ? null : 1,
    parts: views,
  });
  return rig;
}

const offline = { node: 'ulm', reason: 'ulm is offline', exitCode: null };

test('a run names the cause of its failure first, and then the missing sites', async () => {
  const rig = await rigWith(
    { ...offline, state: 'MISSED' },
    { node: 'graz/n1', reason: 'exited with code 3', exitCode: 3 },
  );
  const why = 'exited with code 3 (on graz/n1); missing: ulm';
  const row = (await rig.run('get runs job-1')).stdout.split('\n')[1] ?? '';
  expect(row.split(/ {2,}/).slice(0, 6)).toEqual(['job-1', 'FAILED', '0/2', '-', '3', why]);
  expect((await rig.run('describe run job-1')).stdout).toMatch(/^Missing: +ulm$/m);
  expect(await rig.run('run -- uptime')).toMatchObject({
    code: 3,
    stderr: expect.stringContaining(why),
  });
});

test('run shows the results of the other sites instead of waiting for an offline one', async () => {
  const rig = await rigWith(
    { node: 'jena/n1', state: 'SUCCEEDED', exitCode: 0, output: 'up 3 days\n' },
    { ...offline, state: 'QUEUED', isWaiting: true },
  );
  const { code, stderr, stdout } = await rig.run('run -- uptime');
  expect(stdout).toBe('jena/n1 | up 3 days\nulm     | QUEUED: ulm is offline\n');
  expect(stderr).toContain('waiting: ulm is offline\n');
  expect(stderr).toContain('job-1 is still waiting for ulm.');
  expect(code).toBe(75);
});
