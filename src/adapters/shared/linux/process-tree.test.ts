import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { text } from 'node:stream/consumers';
import { expect, test } from 'vitest';
import { systemClock } from '../../system-clock/clock.ts';
import { endProcesses } from './process-tree.ts';

/** A program that says when it runs, after `setUp`. */
const program = (setUp = '') => `perl -e '${setUp} print STDERR "ready"; sleep 100'`;
const CATCHES = '$SIG{INT} = sub { exit 1 };';

// A shell exits by SIGINT only after it has reaped its children.
test.each([
  ['sh', program(), 'SIGINT'],
  ['sh', program(CATCHES), 'SIGINT'],
  ['bash', `sleep 100 | ${program()}`, 'SIGINT'],
  ['bash', program(CATCHES), 'SIGKILL'],
  ['sh', `trap '' INT; ${program()}`, 'SIGKILL'],
])('%s running %s is ended by %s, and runs nothing more', async (shell, command, expected) => {
  const child = spawn(shell, ['-c', `${command}; echo next`], { detached: true });
  const [exit, output] = [once(child, 'exit'), text(child.stdout)];
  await once(child.stderr, 'data');
  await endProcesses(systemClock, child.pid ?? 0);
  expect([await exit, await output]).toEqual([[null, expected], '']);
});
