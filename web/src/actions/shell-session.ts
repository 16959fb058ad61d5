/** A shell over a WebSocket. docs/how-to/debugging.md describes the frames. */
import type { DebugControl } from '../../../src/features/debug/core/schema.ts';
import type { TerminalSize } from '../../../src/ports/runtime.ts';
import { openWebSocket, request } from '../api/client.ts';
import { toRequestError } from '../api/error.ts';
import type { HealthCondition } from '../state/health.ts';

export const SHELL = 'sh';

const INPUT = 0;
const CONTROL = 3;
/** Input is sent in chunks of this size, to stay below the frame limit of 256 KiB. */
const INPUT_BYTES = 64 * 1024;

export interface ShellTarget {
  readonly name: string;
  /** Whether `name` is that of a node, and not the id of an instance. */
  readonly isNode?: boolean;
}

export interface ShellListener {
  output(bytes: Uint8Array): void;
  changed(condition: HealthCondition): void;
}

export class ShellSession {
  readonly #path: string;
  readonly #socket: WebSocket;
  readonly #listener: ShellListener;
  #phase: 'connecting' | 'open' | 'ended' = 'connecting';
  #size: TerminalSize;

  constructor({ name, isNode }: ShellTarget, size: TerminalSize, listener: ShellListener) {
    const query = `stdin=true&terminal=xterm-256color&rows=${size.rows}&columns=${size.columns}`;
    const route = isNode ? 'shell?' : `exec?command=${SHELL}&`;
    this.#path = `/v1/debug/${encodeURIComponent(name)}/${route}${query}`;
    this.#size = size;
    this.#listener = listener;
    this.#socket = openWebSocket(this.#path);
    this.#socket.binaryType = 'arraybuffer';
    this.#socket.onmessage = ({ data }) => this.#receive(new Uint8Array(data));
    this.#socket.onclose = () => void this.#explainClose();
  }

  write(text: string): void {
    const bytes = new TextEncoder().encode(text);
    for (let at = 0; at < bytes.length; at += INPUT_BYTES)
      this.#send(INPUT, bytes.subarray(at, at + INPUT_BYTES));
  }

  resize(size: TerminalSize): void {
    this.#size = size;
    this.#send(CONTROL, new TextEncoder().encode(JSON.stringify({ type: 'resize', ...size })));
  }

  close(): void {
    this.#phase = 'ended';
    this.#socket.close();
  }

  #send(channel: number, bytes: Uint8Array): void {
    if (this.#phase === 'open') this.#socket.send(Uint8Array.of(channel, ...bytes));
  }

  #receive(frame: Uint8Array): void {
    const [channel = INPUT] = frame;
    if (channel < CONTROL) this.#listener.output(frame.subarray(1));
    if (channel !== CONTROL) return;
    const control: DebugControl = JSON.parse(new TextDecoder().decode(frame.subarray(1)));
    if (control.type === 'opened') {
      this.#phase = 'open';
      this.resize(this.#size);
      this.#listener.changed({ health: 'good', label: 'Connected' });
    }
    if (control.type === 'exited')
      this.#end({ health: 'idle', label: `The shell exited with code ${control.exitCode}` });
    if (control.type === 'failed') {
      const label = `${control.code.replaceAll('_', ' ')}: ${control.problem}`;
      this.#end({ health: 'bad', label });
    }
  }

  async #explainClose(): Promise<void> {
    if (this.#phase === 'open') this.#end({ health: 'bad', label: 'Connection lost' });
    if (this.#phase === 'ended') return;
    // Browsers do not reveal why a WebSocket was refused, so repeat it as a plain request to get
    // the error. If nothing else is wrong, that request fails only because it is not a WebSocket.
    const { code, message, hint } = toRequestError(await request(this.#path).catch((e) => e));
    const label =
      code === 'invalid_request'
        ? 'The node is not connected, or the instance is not running'
        : `${message}. ${hint}`;
    this.#end({ health: 'bad', label });
  }

  #end(condition: HealthCondition): void {
    if (this.#phase === 'ended') return;
    this.close();
    this.#listener.changed(condition);
  }
}
