/** Opens a WebSocket at one replica. Loaded only by the commands that need it. */
import type { Agent, IncomingMessage } from 'node:http';
import { WebSocket } from 'ws';
import { SOCKET_OPTIONS } from '../../formats/debug-socket.ts';
import type { RequestProgress } from './failures.ts';

export interface WebSocketRequest {
  readonly agent: Agent;
  readonly token: string;
  readonly headers?: Readonly<Record<string, string>> | undefined;
  readonly connectMs: number;
  readonly answerMs: number;
  /** Closes the socket, even after it has opened. */
  readonly signal: AbortSignal;
}

/**
 * Adds the listeners. Called synchronously, because the first message may directly follow the
 * upgrade response.
 */
export type AdoptSocket<T> = (socket: WebSocket) => T;

type Outcome<T> =
  | { readonly opened: T }
  | { readonly refused: IncomingMessage }
  | { readonly error: Error; readonly progress: RequestProgress };

export function openWebSocket<T>(
  url: URL,
  { agent, answerMs, connectMs, headers, signal, token }: WebSocketRequest,
  adopt: AdoptSocket<T>,
): Promise<Outcome<T>> {
  const progress = { connected: false, timeout: '' };
  let isSettled = false;
  const end = () => socket.terminate();
  const startTimer = (ms: number, missing: string) =>
    setTimeout(() => {
      progress.timeout = `no ${missing} within ${ms / 1000} s`;
      end();
    }, ms);
  const socket = new WebSocket(url, {
    ...SOCKET_OPTIONS,
    agent,
    headers: { ...headers, authorization: `Bearer ${token}` },
    // The request is sent as soon as the handshake of TLS is complete.
    finishRequest: (request) =>
      request.end(() => {
        progress.connected = true;
        // Node can report the end of the request after its response has arrived.
        if (isSettled) return;
        clearTimeout(timer);
        timer = startTimer(answerMs, 'answer');
      }),
  });
  // Start the timer only now, because the constructor throws for an invalid URL, leaving nothing to
  // time out.
  let timer = startTimer(connectMs, 'connection');
  if (signal.aborted) end();
  signal.addEventListener('abort', end, { once: true });
  socket.once('close', () => signal.removeEventListener('abort', end));
  return new Promise<Outcome<T>>((resolve) => {
    socket.once('open', () => resolve({ opened: adopt(socket) }));
    socket.once('unexpected-response', (_request, refused) => {
      refused.once('close', end);
      resolve({ refused });
    });
    socket.on('error', (error) => resolve({ error, progress }));
  }).finally(() => {
    isSettled = true;
    clearTimeout(timer);
  });
}
