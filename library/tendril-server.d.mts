import { EventEmitter } from 'node:events';
import type { IncomingMessage, ServerResponse } from 'node:http';

/** Emits `change` when the moves have changed. Without a socket, no user is ever moved. */
export class Moves extends EventEmitter {
  /** The default is `TENDRIL_SOCKET`. */
  constructor(socketPath?: string);
  /** The instance that this user should use instead, or null. */
  targetOf(userAddress: string | undefined): { address: string; port: number } | null;
  /** Answers the request if it comes from the client library, and returns whether it did. */
  handle(request: IncomingMessage, response: ServerResponse): boolean;
  /** Stops watching, and answers the waiting clients. */
  close(): void;
}
