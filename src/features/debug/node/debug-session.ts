/** The node's end of one debug session: turns frames into input, and output into frames. */

import { type Duplex, PassThrough } from 'node:stream';
import { limits } from '../../../core/base/limits/limits.ts';
import type { CodedError } from '../../../core/model/errors.ts';
import type { Clock } from '../../../ports/clock.ts';
import type {
  CommandStreams,
  RunningCommand,
  RuntimeExit,
  TerminalSize,
} from '../../../ports/runtime.ts';
import type { DebugControl } from '../core/schema.ts';
import {
  controlFrame,
  type DataChannel,
  dataFrames,
  failureFrame,
  parseFrame,
  readFrames,
  sendHeartbeat,
  writeBytes,
  writeFrame,
} from '../formats/debug-frames.ts';

export class DebugSession {
  readonly input = new PassThrough().on('error', () => undefined);
  readonly #clock: Clock;
  readonly #stream: Duplex;
  readonly #ending = new AbortController();
  #size: TerminalSize | undefined;
  #resize: ((size: TerminalSize) => void) | undefined;

  constructor(clock: Clock, stream: Duplex) {
    this.#clock = clock;
    this.#stream = stream;
    // `#receive` does not notice a closed stream while it waits for a command that reads no input.
    stream.once('close', () => this.#abort());
    this.#receive()
      .catch(() => stream.destroy())
      .finally(() => this.#abort());
  }

  /** Aborts when the client disconnects, and at the end of the session. */
  get signal(): AbortSignal {
    return this.#ending.signal;
  }

  /** Starts a command, and connects it to the session until it exits. */
  async runCommand(
    { hasInput, terminal }: Pick<CommandStreams, 'terminal'> & { readonly hasInput: boolean },
    start: (streams: CommandStreams) => Promise<RunningCommand>,
  ): Promise<RuntimeExit> {
    // Keep a terminal's input open, because closing it would show up as Ctrl-D.
    if (!hasInput && !terminal) this.input.end();
    const writeErrors = (bytes: Uint8Array) => this.write('errors', bytes);
    const running = await start({ input: this.input, terminal, writeErrors });
    this.#resize = running.resize;
    if (this.#size) this.#resize?.(this.#size);
    await this.send({ type: 'opened' });
    await this.writeOutput(running.output);
    return running.exit;
  }

  send(control: DebugControl): Promise<void> {
    return writeFrame(this.#stream, controlFrame(control));
  }

  async write(channel: DataChannel, bytes: Uint8Array): Promise<void> {
    for (const frame of dataFrames(channel, bytes)) await writeFrame(this.#stream, frame);
  }

  async writeOutput(output: AsyncIterable<Uint8Array>): Promise<void> {
    for await (const bytes of output) await this.write('output', bytes);
  }

  async end(outcome: number | CodedError): Promise<void> {
    this.#abort();
    if (typeof outcome === 'number') await this.send({ type: 'exited', exitCode: outcome });
    else await writeFrame(this.#stream, failureFrame(outcome));
    this.#stream.end();
  }

  #abort(): void {
    this.#ending.abort();
    this.input.destroy();
  }

  /**
   * Reads and handles the incoming frames. The first orchestrator sends heartbeats, so a long
   * silence means a broken link and closes the stream.
   */
  async #receive(): Promise<void> {
    const startTimer = () =>
      this.#clock.startTimer(limits.debugSilenceMs, () => this.#stream.destroy());
    let cancelTimer = startTimer();
    try {
      const chunks = this.#stream.iterator({ destroyOnReturn: false });
      for await (const bytes of readFrames(chunks)) {
        cancelTimer();
        await this.#handle(bytes);
        cancelTimer = startTimer();
      }
    } finally {
      cancelTimer();
    }
  }

  /**
   * Passes input to the command, and sends heartbeats while that blocks. Incoming heartbeats are
   * not read during that time, so only sending can reveal a broken link.
   */
  async #passInput(bytes: Buffer): Promise<void> {
    const startTimer = (): (() => void) =>
      this.#clock.startTimer(limits.debugHeartbeatMs, () => {
        sendHeartbeat(this.#stream);
        cancelTimer = startTimer();
      });
    let cancelTimer = startTimer();
    await writeBytes(this.input, bytes);
    cancelTimer();
  }

  async #handle(bytes: Buffer): Promise<void> {
    const frame = parseFrame(bytes);
    if (frame?.type === 'input' && frame.bytes.length === 0) this.input.end();
    else if (frame?.type === 'input') await this.#passInput(frame.bytes);
    else if (frame?.type === 'resize') {
      this.#size = frame;
      this.#resize?.(frame);
    }
  }
}
