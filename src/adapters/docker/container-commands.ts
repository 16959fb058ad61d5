/**
 * Runs commands in containers, alongside their programs (runtime/execute-as-program of
 * ports/runtime.ts). The engine cannot terminate such a command, so its processes are killed from
 * outside. That requires a local engine and permission to kill them.
 */
import { addAbortSignal, type Duplex, Readable } from 'node:stream';
import { sleep } from '../../async/sleep.ts';
import { systemCode } from '../../io/system-code.ts';
import type { Clock } from '../../ports/clock.ts';
import type {
  CommandRequest,
  RunningCommand,
  RuntimeExit,
  TerminalSize,
} from '../../ports/runtime.ts';
import { isHere } from '../shared/containers/listening-ports.ts';
import { containerExit } from './container-exit.ts';
import type { EngineExecs } from './engine/engine-execs.ts';
import type { InspectedExec } from './engine/engine-schemas.ts';
import { LogFrames } from './engine/log-frames.ts';

/** Kills a process and all its descendants. */
export type EndProcesses = (pid: number) => Promise<void>;

/**
 * How often to poll for a command's exit, which the engine reports shortly after the output ends.
 */
const EXIT_POLL_MS = 10;
/**
 * How many times to poll for a command's pid. A command that was aborted before it started may
 * never get one.
 */
const PID_ATTEMPTS = 200;

type CommandEngine = Pick<EngineExecs, 'create' | 'start' | 'resize' | 'inspect'>;

export class ContainerCommands {
  readonly #clock: Clock;
  readonly #engine: CommandEngine;
  readonly #endProcesses: EndProcesses;

  constructor(clock: Clock, engine: CommandEngine, endProcesses: EndProcesses) {
    this.#clock = clock;
    this.#engine = engine;
    this.#endProcesses = endProcesses;
  }

  async start(container: string, request: CommandRequest): Promise<RunningCommand> {
    const { signal, streams } = request;
    const exec = await this.#engine.create(container, request);
    try {
      const connection = addAbortSignal(signal, await this.#engine.start(exec, request));
      const isClosed = new Promise((resolve) => connection.once('close', resolve));
      const exit = isClosed.then(() => this.#exitOf(container, exec, signal));
      if (streams) passInput(streams.input, connection);
      else connection.end();
      const resize = streams?.terminal && this.#resizer(exec, streams.terminal);
      return { output: outputOf(connection, request), exit, resize };
    } catch (error) {
      await this.#end(container, exec).catch(() => undefined);
      throw error;
    }
  }

  /**
   * Returns a function that resizes the command's terminal. Also applies the initial size, because
   * engines before API 1.42 ignore the size given at the start.
   */
  #resizer(exec: string, first: TerminalSize): (size: TerminalSize) => void {
    let resizing = Promise.resolve();
    const resize = (size: TerminalSize): void => {
      resizing = resizing.then(() => this.#engine.resize(exec, size)).catch(() => undefined);
    };
    resize(first);
    return resize;
  }

  async #exitOf(container: string, exec: string, signal: AbortSignal): Promise<RuntimeExit> {
    try {
      while (!signal.aborted) {
        const { Running, ExitCode } = await this.#engine.inspect(exec);
        if (!Running && ExitCode !== null) return containerExit(ExitCode, false);
        await sleep(this.#clock, EXIT_POLL_MS, signal);
      }
      await this.#end(container, exec);
      return { exitCode: null, reason: 'stopped' };
    } catch (error) {
      return { exitCode: null, reason: (error as Error).message };
    }
  }

  async #end(container: string, exec: string): Promise<void> {
    let found = await this.#engine.inspect(exec);
    // The first output of a command may arrive before the engine reports its process.
    for (let attempt = 0; isStarting(found) && attempt < PID_ATTEMPTS; attempt += 1) {
      await sleep(this.#clock, EXIT_POLL_MS);
      found = await this.#engine.inspect(exec);
    }
    const { Running, Pid } = found;
    if (Running && isHere({ containerId: container, pid: Pid })) await this.#endProcesses(Pid);
  }
}

function isStarting({ Running, ExitCode, Pid }: InspectedExec): boolean {
  return Pid === 0 && (Running || ExitCode === null);
}

/**
 * Copies the command's input to the connection. Does not use `pipeline`, because an input error
 * must not close the output.
 */
function passInput(input: AsyncIterable<Uint8Array>, connection: Duplex): void {
  const source = Readable.from(input, { objectMode: false });
  keepOpenAfterReset(connection, () => source.unpipe().destroy());
  source.on('error', () => connection.end()).pipe(connection);
  connection.once('close', () => source.destroy());
}

/**
 * A write fails once the command has exited. Node would then destroy the socket, and with it the
 * output that is still in the kernel's buffer, such as the reason for the exit.
 */
function keepOpenAfterReset(connection: Duplex, onReset: () => void): void {
  const write = connection._write.bind(connection);
  // Without `_writev`, every write passes through `_write`.
  Object.assign(connection, { _writev: undefined });
  connection._write = (chunk, encoding, done) =>
    write(chunk, encoding, (error) => {
      if (!error || !isReset(error)) return done(error);
      onReset();
      done();
    });
}

async function* outputOf(
  connection: Duplex,
  { signal, streams }: CommandRequest,
): AsyncGenerator<Uint8Array> {
  const frames = new LogFrames();
  for await (const chunk of readUntilClosed(connection, signal))
    for (const bytes of streams?.terminal ? [chunk] : frames.payload(chunk))
      if (streams && frames.isStderr) await streams.writeErrors(bytes);
      else yield bytes;
}

async function* readUntilClosed(connection: Duplex, signal: AbortSignal): AsyncGenerator<Buffer> {
  try {
    yield* connection;
  } catch (error) {
    if (signal.aborted) return;
    if (!isReset(error)) throw error;
    // A stream's iterator throws without yielding what the stream has already buffered.
    for (let rest = connection.read(); rest !== null; rest = connection.read()) yield rest;
  }
}

/** The engine resets the connection of a command that has not read all of its input. */
function isReset(error: unknown): boolean {
  return ['ECONNRESET', 'EPIPE'].includes(systemCode(error));
}
