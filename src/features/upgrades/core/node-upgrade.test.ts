import { expect, test } from 'vitest';
import { NodeUpgrade, type UpgradeMove } from './node-upgrade.ts';
import type { UpgradeReport } from './schema.ts';

/** `1 idle`: version 1.0.0 reports this phase. `-`: no answer. Each takes a minute. */
function movesAfter(answers: string, platform = 'linux-x64'): string {
  const upgrade = new NodeUpgrade({ version: '2.0.0', platforms: ['linux-x64'] }, 0);
  const moves = answers.split(', ').map((answer, minute): UpgradeMove => {
    const nowMs = minute * 60_000;
    if (answer === '-') return upgrade.unanswered('silent', nowMs);
    const [major, phase] = answer.split(' ') as [string, UpgradeReport['phase']];
    const report = { version: `${major}.0.0`, platform, phase, receivedBytes: 0, problem: 'broke' };
    return upgrade.reported(report, nowMs);
  });
  return moves
    .map((move) => {
      if (move.type === 'order') return move.step;
      return 'reason' in move ? `${move.type}: ${move.reason}` : move.type;
    })
    .join(', ');
}

test.each([
  [
    'works',
    '1 idle, 1 preparing, 1 prepared, 1 restarting, -, 2 trial, 2 restarting, 2 idle',
    'prepare, report, restart, report, report, confirm, report, upgraded',
  ],
  ['has the version', '2 idle', 'unchanged'],
  ['is offline', '-, -', 'report, passedOver: silent'],
  ['is behind an election', '-, 1 idle', 'report, prepare'],
  ['was left on trial', '2 trial, 2 restarting, 2 idle', 'confirm, report, upgraded'],
  ['has failed before', '1 failed, 1 failed', 'prepare, failed: broke'],
  ['restarts while it fetches', '1 idle, 1 preparing, 1 idle', 'prepare, report, prepare'],
  ['misses the order', '1 idle, 1 prepared, -, 1 prepared', 'prepare, restart, report, restart'],
  [
    'loses power on trial',
    '1 idle, 1 prepared, -, 1 idle',
    'prepare, restart, report, failed: it was stopped during the trial, and runs 1.0.0',
  ],
  [
    'never returns',
    '1 idle, 1 prepared, -, -, -',
    'prepare, restart, report, report, failed: no report for 180 s: silent',
  ],
  [
    'is a replica that does not reach its group',
    '1 idle, 1 prepared, 2 starting, 2 starting, 1 failed',
    'prepare, restart, report, report, failed: broke',
  ],
])('a node that %s', (_what, answers, moves) => {
  expect(movesAfter(answers)).toBe(moves);
});

test('a node of another architecture gets no package', () => {
  expect(movesAfter('1 idle', 'linux-arm64')).toBe(
    'passedOver: its platform is linux-arm64, but the package is for linux-x64',
  );
});

test('a node that stalls fails the upgrade after half an hour', () => {
  const moves = movesAfter(['1 idle', ...Array(31).fill('1 preparing')].join(', '));
  expect(moves).toMatch(/report, failed: it still reports "preparing" after 30 minutes$/);
});
