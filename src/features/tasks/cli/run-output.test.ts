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

test.each(['run -- uptime', 'task wait job-1', 'describe run job-1'])(
  '%s prints no control characters of other machines',
  async (words) => {
    const rig = await CliRig.open();
    onTestFinished(() => rig.close());
    rig.backend.run = () => ({
      id: `job-1${CLEAR}`,
      name: 'job',
      state: 'FAILED',
      createdAtMs: 0,
      endedAtMs: 1,
      parts: [part, part],
    });
    const { stdout, stderr } = await rig.run(words);
    expect(stdout).toContain('\u{fffd}[2J');
    expect(stdout + stderr).not.toContain(CLEAR);
  },
);
