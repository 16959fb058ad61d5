/**
 * The small HTTP service of a worker. It has no open port: it answers on connections that the
 * worker has dialled to its parent. Only the parent can request such a connection, over the uplink.
 */
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { Duplex } from 'node:stream';
import { ID_SOURCE } from '../../core/base/ids.ts';
import { CodedError } from '../../core/model/errors.ts';
import {
  CONNECTIONS_PATH,
  type ConnectionView,
  TUNNEL_PATH,
} from '../../core/model/messages/connections.ts';
import type { BlobReference } from '../../core/model/spec/artifact.ts';
import { VOLUME_PATTERN } from '../../core/model/spec/volume.ts';
import type { NodeTop } from '../../features/debug/core/top.ts';
import type { LogQuery } from '../../ports/runtime.ts';
import { sendBytes, sendError } from './http-responses.ts';

const LOGS_PATH = new RegExp(`^/v1/instances/(${ID_SOURCE})/logs$`);
const TAIL_LINES_MAX = 1_000_000;

/** As in features/debug/core/top.ts, whose schemas an idle worker does not load. */
const TOP_PATH = '/v1/top';
const VOLUME_PATH = /^\/v1\/volumes\/(.+)$/;
const UPGRADE_PATH = '/v1/upgrade';
const BLOB_PATH = /^\/v1\/blobs\/([0-9a-f]{64})$/;

/** What the parent can ask for. All methods throw a CodedError if the node does not have it. */
export interface NodeContentsReader {
  /** The stored output of an instance. */
  readLogs(id: string, query: LogQuery): AsyncIterable<Uint8Array>;
  /** An output file of a task, from a position on. */
  readBlob(blob: BlobReference, from: number): Promise<AsyncIterable<Uint8Array>>;
  /** Deletes a volume with its data. */
  removeVolume(owner: string, name: string): Promise<void>;
  /** Of the instances of this node with services. */
  readConnections(): Promise<readonly ConnectionView[]>;
  /** Takes an order of an upgrade. Undefined in a replica, which takes them at its API. */
  readonly upgrade?: ((order: IncomingMessage) => Promise<unknown>) | undefined;
  /** Measures the use of CPU and memory. */
  readTop(): Promise<NodeTop>;
  /** For connections with the instances of this node. */
  serveTunnel(socket: Duplex, head: Buffer): void;
}

export class ChildHttp {
  readonly #server: Server;
  readonly #served = new Set<Duplex>();
  #isClosed = false;

  constructor(reader: NodeContentsReader) {
    this.#server = createServer((request, response) => {
      answer(reader, request, response).catch((error: unknown) => sendError(response, error));
    });
    this.#server.on('upgrade', ({ url }, socket, head) => {
      if (url === TUNNEL_PATH) reader.serveTunnel(socket, head);
      else socket.destroy();
    });
  }

  serve(connection: Duplex): void {
    if (this.#isClosed) {
      connection.destroy();
      return;
    }
    this.#served.add(connection);
    connection.once('close', () => this.#served.delete(connection));
    connection.on('error', () => connection.destroy());
    this.#server.emit('connection', connection);
  }

  /** A connection that stays open would keep the process running, and get its streams. */
  close(): void {
    this.#isClosed = true;
    for (const connection of this.#served) connection.destroy();
  }
}

async function answer(
  reader: NodeContentsReader,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  const url = new URL(request.url ?? '/', 'http://node');
  const id = LOGS_PATH.exec(url.pathname)?.[1];
  const sha256 = BLOB_PATH.exec(url.pathname)?.[1];
  const volume = VOLUME_PATH.exec(decodeURIComponent(url.pathname))?.[1];
  if (request.method === 'DELETE' && volume !== undefined && VOLUME_PATTERN.test(volume)) {
    const [owner = '', name = ''] = volume.split('/');
    await reader.removeVolume(owner, name);
    response.writeHead(200, { 'content-type': 'application/json' });
    response.end('{}');
    return;
  }
  if (request.method === 'POST' && url.pathname === UPGRADE_PATH && reader.upgrade) {
    const report = await reader.upgrade(request);
    response.writeHead(200, { 'content-type': 'application/json' });
    response.end(JSON.stringify(report));
    return;
  }
  if (request.method !== 'GET') throw new CodedError('not_found', url.pathname);
  if (sha256 !== undefined) {
    const [bytes = 0, from = 0] = ['bytes', 'from'].map((name) =>
      Number(url.searchParams.get(name)),
    );
    const blob = { sha256, bytes, folder: false };
    await sendBytes(response, 'application/octet-stream', await reader.readBlob(blob, from));
    return;
  }
  if (url.pathname === CONNECTIONS_PATH || url.pathname === TOP_PATH) {
    const view = await (url.pathname === TOP_PATH ? reader.readTop() : reader.readConnections());
    response.writeHead(200, { 'content-type': 'application/json' });
    response.end(JSON.stringify(view));
    return;
  }
  if (id === undefined) throw new CodedError('not_found', url.pathname);
  const tail = url.searchParams.get('tail');
  const gone = new AbortController();
  response.once('close', () => gone.abort());
  const logs = reader.readLogs(id, {
    follow: url.searchParams.get('follow') === 'true',
    tailLines:
      tail === null
        ? undefined
        : Math.min(Math.max(Number.parseInt(tail, 10) || 0, 0), TAIL_LINES_MAX),
    sinceMs: Number(url.searchParams.get('sinceMs')) || undefined,
    timestamps: url.searchParams.get('timestamps') === 'true',
    previous: url.searchParams.get('previous') === 'true',
    signal: gone.signal,
  });
  await sendBytes(response, 'text/plain; charset=utf-8', logs);
}
