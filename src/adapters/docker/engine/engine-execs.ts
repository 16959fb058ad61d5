/** The calls of the Docker Engine API for commands in running containers. */
import type { IncomingMessage } from 'node:http';
import type { Duplex } from 'node:stream';
import { CodedError } from '../../../core/model/errors.ts';
import type { CommandRequest, TerminalSize } from '../../../ports/runtime.ts';
import {
  type EngineCalls,
  parseReply,
  readRefusal,
  refusalMessage,
  succeeded,
} from './engine-http.ts';
import { createdSchema, execSchema, type InspectedExec } from './engine-schemas.ts';

export class EngineExecs {
  readonly #engine: EngineCalls;

  constructor(engine: EngineCalls) {
    this.#engine = engine;
  }

  /** Prepares a command, and returns its id. */
  async create(container: string, { command, signal, streams }: CommandRequest): Promise<string> {
    const terminal = streams?.terminal;
    const body = {
      // Otherwise Podman with crun passes on the node's /dev/null, whose mode root could change.
      AttachStdin: true,
      AttachStdout: true,
      AttachStderr: true,
      Cmd: command,
      ...(terminal && {
        Tty: true,
        ConsoleSize: [terminal.rows, terminal.columns],
        Env: [`TERM=${terminal.type}`],
      }),
    };
    const path = `/containers/${container}/exec`;
    const reply = await this.#engine.call({ method: 'POST', path, body, signal });
    return parseReply(createdSchema, succeeded(reply).text).Id;
  }

  /**
   * Starts the command. The connection carries its input and output. The output is framed, or raw
   * if the command has a terminal.
   */
  async start(exec: string, { signal, streams }: CommandRequest): Promise<Duplex> {
    const response: IncomingMessage = await this.#engine.stream({
      method: 'POST',
      path: `/exec/${exec}/start`,
      headers: { connection: 'Upgrade', upgrade: 'tcp' },
      body: { Detach: false, Tty: streams?.terminal !== undefined },
      signal,
    });
    if (response.statusCode === 101) return response.socket;
    throw new CodedError('runtime_failed', refusalMessage(await readRefusal(response)));
  }

  /** Does nothing if the command has exited. */
  async resize(exec: string, { rows, columns }: TerminalSize): Promise<void> {
    const query = { h: String(rows), w: String(columns) };
    await this.#engine.call({ method: 'POST', path: `/exec/${exec}/resize`, query });
  }

  async inspect(exec: string): Promise<InspectedExec> {
    const reply = await this.#engine.call({ method: 'GET', path: `/exec/${exec}/json` });
    return parseReply(execSchema, succeeded(reply).text);
  }
}
