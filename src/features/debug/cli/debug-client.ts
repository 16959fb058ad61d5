/** The client's end of a debug session (docs/how-to/debugging.md). */

import { isErrorCode } from '../../../cli/api/failures.ts';
import type { ApiTransport } from '../../../cli/api/transport.ts';
import { Exit } from '../../../cli/exit-codes.ts';
import { HintedError } from '../../../cli/hinted-error.ts';
import { printable, type Shell } from '../../../cli/shell.ts';
import { ID_PATTERN } from '../../../core/base/ids.ts';
import { FULL_NAME_PATTERN, fullId, fullName, shownIds } from '../../../core/base/namespaces.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { DebugSocket } from '../../../formats/debug-socket.ts';
import type { DebugControl } from '../core/schema.ts';
import { controlFrame, dataFrames, END_OF_INPUT, parseFrame } from '../formats/debug-frames.ts';

type DebugRoute = 'exec' | 'exec-all' | 'download' | 'upload' | 'forward' | 'shell';

export interface DebugListener {
  /** Called when the node has opened the session. For `name`, see `DebugControl`. */
  readonly opened?: (name: string | undefined) => void;
  readonly errors?: (bytes: Buffer) => Promise<void>;
}

export class DebugClient {
  /** The chosen instance, once the orchestrator has named it. */
  instance = '';
  /** The command's exit code, which is valid once `output` has ended. */
  exitCode = 0;
  readonly #isShell: boolean;
  readonly #socket: DebugSocket;
  readonly #transport: ApiTransport;
  /** The path to the instance's node, from the orchestrator that chose the instance. */
  #path = '';

  private constructor(socket: DebugSocket, transport: ApiTransport, isShell: boolean) {
    this.#isShell = isShell;
    this.#socket = socket;
    this.#transport = transport;
  }

  /**
   * Opens a debug session to `target`, which is an instance or a service, or a node for a shell.
   * Closing the transport also ends the session.
   */
  static async open(
    transport: ApiTransport,
    target: string,
    route: DebugRoute,
    query: URLSearchParams,
  ): Promise<DebugClient> {
    const path = await debugPathOf(transport, target, route, query);
    const socket = await transport.openSocket(path, (webSocket) => new DebugSocket(webSocket));
    return new DebugClient(socket, transport, route === 'shell');
  }

  /**
   * Yields the session's output. Rejects with a `CodedError` if the session fails or the connection
   * breaks.
   */
  async *output({ errors, opened }: DebugListener = {}): AsyncGenerator<Buffer> {
    try {
      for await (const bytes of this.#socket.frames) {
        const frame = parseFrame(bytes);
        if (frame?.type === 'output') yield frame.bytes;
        else if (frame?.type === 'errors') await errors?.(frame.bytes);
        else if (frame?.type === 'chosen') {
          this.instance ||= frame.instance;
          this.#path = frame.path ?? '';
        } else if (frame?.type === 'opened') opened?.(frame.name);
        else if (frame?.type === 'failed') throw this.#failure(frame);
        else if (frame?.type === 'exited') {
          this.exitCode = frame.exitCode;
          return;
        }
      }
    } finally {
      this.close();
    }
    if (this.#transport.ended.aborted) throw new Exit('interrupted');
    throw new CodedError('unreachable', `the connection to ${this.instance} was lost`);
  }

  /**
   * Sends `input` to the session, and resolves when the input or the session ends. Rejects if
   * reading `input` fails.
   */
  async sendInput(input: AsyncIterable<Uint8Array>): Promise<void> {
    for await (const bytes of input) {
      for (const frame of dataFrames('input', bytes)) await this.#socket.send(frame);
      if (!this.#socket.isOpen) return;
    }
    await this.#socket.send(END_OF_INPUT);
  }

  /**
   * Tells the user where the session is, if that is at a site. Call it once the session has opened.
   * It writes to standard error, so that pipes get only the instance's output.
   */
  announce({ stderr }: Shell): void {
    const node = [...this.#transport.cluster, this.#path].join('/');
    if (node.includes('/') && !this.#isShell)
      stderr.write(
        `${printable(`Using ${shownIds(this.instance, this.#transport.namespace)} on ${node}.`)}\n`,
      );
  }

  send(control: DebugControl): void {
    void this.#socket.send(controlFrame(control));
  }

  close(): void {
    this.#socket.terminate();
  }

  /**
   * Builds the error for a failed session. Some codes get a specific hint, because their default
   * hints are about manifests or data directories.
   */
  #failure({ code, problem }: Extract<DebugControl, { type: 'failed' }>): CodedError {
    const { instance } = this;
    const node = [...this.#transport.cluster, instance].join('/');
    const describe = `tendril describe ${this.#isShell ? `node ${node}` : `instance ${instance}`}`;
    if (code === 'forbidden' && this.#isShell)
      return new HintedError(code, problem, [], 'To allow them, start it with: tendril up --shell');
    if (code === 'instance_ended')
      return new HintedError(code, instance, [], `See why: ${describe}`);
    if (code === 'command_not_found')
      return new HintedError(code, problem, [], 'Check its name, and install it on the node.');
    if (code === 'disk_full') return new HintedError(code, problem, [], 'Free space on its node.');
    if (code === 'not_found' || code === 'unreachable')
      return new HintedError(code, `${instance}: ${problem}`, [], `Check it: ${describe}`);
    return new CodedError(isErrorCode(code) ? code : 'unavailable', problem);
  }
}

export async function debugPathOf(
  { namespace }: ApiTransport,
  target: string,
  route: DebugRoute,
  query: URLSearchParams,
): Promise<string> {
  const name = route === 'shell' ? target : inNamespace(await withFullKind(target), namespace);
  return `/v1/debug/${encodeURIComponent(name)}/${route}?${query}`;
}

/** Expands an abbreviated kind for the API, for example `svc/web` to `service/web`. */
async function withFullKind(written: string): Promise<string> {
  if (!written.includes('/')) return written;
  const { checkPrefix, expandMember, nameOf } = await import('../../../cli/kinds.ts'); // it loads all schemas
  const target = expandMember(written);
  checkPrefix(target, ['instance', 'service']);
  const kind = (['instance', 'service'] as const).find((one) => nameOf(one, target) !== target);
  return kind ? `${kind}/${nameOf(kind, target)}` : target;
}

/**
 * Qualifies the target with the namespace. If no kind is given, a name that ends in a number is
 * assumed to be an instance.
 */
function inNamespace(target: string, namespace: string): string {
  const [, kind = '', name = ''] = /^(instance\/|service\/)?(.*)$/s.exec(target) ?? [];
  // Leave names of any other form unchanged, such as the key of an assigned service, because they
  // are already complete.
  if (!ID_PATTERN.test(name) && !FULL_NAME_PATTERN.test(name)) return target;
  const isInstance = kind === '' ? /-\d+(\.\d+)*$/.test(name) : kind === 'instance/';
  return kind + (isInstance ? fullId(name, namespace) : fullName(name, namespace));
}
