/** Tendril's handle on a warm process that runs the tasks of one module. */
import { once } from 'node:events';
import { chmodSync, chownSync, closeSync } from 'node:fs';
import { createServer, type Socket } from 'node:net';
import { must } from '../../../core/base/assert.ts';
import { fileFailure } from '../../shared/linux/io-errors.ts';
import { at, openFolder } from '../instance-files.ts';
import type { RunAs } from '../launcher.ts';
import type { WasmJob } from './wasm-host.ts';

const SOCKET = 'socket';

export interface WasmRunnerListener {
  connected(): void;
  finished(exitCode: number): void;
}

export class WasmRunner {
  readonly id: string;
  readonly #listener: WasmRunnerListener;
  #runAs: RunAs | null = null;
  #socket: Socket | null = null;
  #stopListening: (() => void) | null = null;

  constructor(id: string, listener: WasmRunnerListener) {
    this.id = id;
    this.#listener = listener;
  }

  /** Available once `listen` has been called. */
  get runAs(): RunAs {
    return must(this.#runAs, `user of ${this.id}`);
  }

  /**
   * Listens for one connection from the runner's user. Returns the socket path for the runner's
   * process.
   */
  async listen(runAs: RunAs): Promise<string> {
    this.#runAs = runAs;
    // A socket path is limited to 107 bytes, so both sides reach the socket through a short path.
    const folder = openFolder(runAs.hostPath(runAs.folders.own));
    const path = at(folder, SOCKET);
    const server = createServer((socket) => this.#accept(socket));
    this.#stopListening = () => {
      this.#stopListening = null;
      server.close();
      closeSync(folder);
    };
    try {
      await once(server.listen(path), 'listening');
      if (runAs.user) chownSync(path, process.getuid?.() ?? 0, runAs.user.gid);
      chmodSync(path, runAs.user ? 0o660 : 0o600);
    } catch (error) {
      throw fileFailure(error, `cannot create the socket of ${this.id}`);
    }
    return `../${SOCKET}`;
  }

  send(job: WasmJob): void {
    this.#socket?.write(`${JSON.stringify(job)}\n`);
  }

  /** Disconnects from the runner, whose process then exits after its current job. */
  close(): void {
    this.#stopListening?.();
    this.#socket?.destroy();
  }

  #accept(socket: Socket): void {
    this.#stopListening?.();
    this.#socket = socket;
    // Ignore socket errors, because the supervisor reports when the process exits.
    socket.on('error', () => undefined);
    socket.on('data', ([exitCode = 0]: Buffer) => this.#listener.finished(exitCode));
    this.#listener.connected();
  }
}
