import { PassThrough } from 'node:stream';
import { expect, test } from 'vitest';
import { systemClock } from '../system-clock/clock.ts';
import { ContainerCommands } from './container-commands.ts';

test('an aborted command is killed, also if the engine reports its process late', async () => {
  const pids = [0, 0, process.pid];
  const killed: number[] = [];
  const engine = {
    create: async () => 'exec-1',
    start: async () => new PassThrough(),
    resize: async () => undefined,
    inspect: async () => ({ Running: true, ExitCode: null, Pid: pids.shift() ?? 0 }),
  };
  const commands = new ContainerCommands(systemClock, engine, async (pid) => {
    killed.push(pid);
  });
  const abort = new AbortController();
  // The control group of this process stands for the container.
  const { exit } = await commands.start('/', { command: ['true'], signal: abort.signal });
  abort.abort();
  expect(await exit).toEqual({ exitCode: null, reason: 'stopped' });
  expect(killed).toEqual([process.pid]);
});
