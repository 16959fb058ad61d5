import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { PassThrough, Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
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

test.each([5, 150_000])(
  'a slow reader gets all %i bytes of a command that ignored its input',
  async (outputBytes) => {
    const path = `\0${randomUUID()}`;
    const server = createServer({ pauseOnConnect: true }).listen(path);
    onTestFinished(() => void server.close());
    const connection = connect(path);
    const [[engineEnd]] = await Promise.all([
      once(server, 'connection'),
      once(connection, 'connect'),
    ]);
    const engine = {
      create: async () => 'exec-1',
      start: async () => connection,
      resize: async () => undefined,
      inspect: async () => ({ Running: false, ExitCode: 3, Pid: 0 }),
    };
    const commands = new ContainerCommands(systemClock, engine, async () => undefined);
    const { exit, output } = await commands.start('/', {
      command: ['psql'],
      signal: new AbortController().signal,
      streams: {
        input: Readable.from([1, 2, 3].map(() => Buffer.alloc(2_000_000))),
        writeErrors: async () => undefined,
        terminal: { type: 'vt100', rows: 24, columns: 80 },
      },
    });
    await expect.poll(() => connection.writableLength).toBeGreaterThan(0);
    engineEnd.write(Buffer.alloc(outputBytes), () => engineEnd.destroy());
    await once(engineEnd, 'close');
    // Let the connection notice the reset before any output is read.
    await expect.poll(() => connection.writableLength).toBe(0);
    expect([(await buffer(output)).length, (await exit).exitCode]).toEqual([outputBytes, 3]);
  },
);
