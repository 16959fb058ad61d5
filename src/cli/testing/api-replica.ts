/** A replica: the real API on a TLS port. All replicas share a backend. */

import type { RequestListener } from 'node:http';
import { systemClock } from '../../adapters/system-clock/clock.ts';
import type { Authority } from '../../adapters/tls/authority.ts';
import { SecureServer } from '../../adapters/tls/secure-server.ts';
import { type ApiServer, createApi } from '../../api/api.ts';
import { errorBody, statusOf } from '../../api/errors.ts';
import type { MemoryBackend } from '../../api/testing/memory-backend.ts';
import { memoryFeatures } from '../../api/testing/memory-features.ts';
import { CodedError, type ErrorCode } from '../../core/model/errors.ts';
import { LEADER_HEADER } from '../../core/model/messages/leadership.ts';

export interface ApiReplicaComponents {
  readonly backend: MemoryBackend;
  readonly authority: Authority;
  /** The addresses that it sends to users. */
  readonly replicas: () => readonly string[];
}

export class ApiReplica {
  readonly #components: ApiReplicaComponents;
  #api: ApiServer | null = null;
  #server: SecureServer | null = null;
  #port = 0;
  /** All requests in order: method, path and idempotency key. */
  readonly asked: {
    readonly method: string;
    readonly path: string;
    readonly key: string | undefined;
  }[] = [];
  /** While set, all requests fail with this error, and name `leader`. */
  refuses: { readonly code: ErrorCode; readonly leader?: string } | null = null;
  /** Delays each request, as a slow link does. */
  delayMs = 0;

  constructor(components: ApiReplicaComponents) {
    this.#components = components;
  }

  get url(): string {
    return `https://127.0.0.1:${this.#port}`;
  }

  /** On the same port as before. */
  async start(): Promise<void> {
    const { backend, authority, replicas } = this.#components;
    const api = await createApi({
      backend,
      features: memoryFeatures(backend),
      replicaUrls: replicas,
      clock: systemClock,
      admission: {
        caPem: authority.caPem,
        peerOf: () => null,
        join: () => Promise.reject(new Error('no child joins in this test')),
        renew: () => Promise.reject(new Error('no child joins in this test')),
      },
      defect: (error) => {
        throw error;
      },
      mintToken: () => ({ id: 'tok1', secretHash: 'ab'.repeat(32), text: 'tdl1.text.tok1' }),
    });
    this.#api = api;
    this.#server = new SecureServer({
      host: '127.0.0.1',
      port: this.#port,
      // Without host names: clients check the identity, not the address.
      identity: await authority.makeServerIdentity([], Date.now()),
      request: this.#listener(api),
      onRefused: () => {},
    });
    await this.#server.open();
    this.#port = this.#server.port;
  }

  #listener(api: ApiServer): RequestListener {
    return (request, response) => {
      const key = request.headers['idempotency-key'];
      this.asked.push({
        method: request.method ?? '',
        path: request.url ?? '',
        key: typeof key === 'string' ? key : undefined,
      });
      const { refuses } = this;
      if (refuses === null) {
        if (this.delayMs > 0) setTimeout(() => api.handler(request, response), this.delayMs);
        else api.handler(request, response);
        return;
      }
      const error = new CodedError(refuses.code);
      if (refuses.leader !== undefined) response.setHeader(LEADER_HEADER, refuses.leader);
      request.resume();
      response
        .writeHead(statusOf(error), { 'content-type': 'application/json' })
        .end(JSON.stringify(errorBody(error)));
    };
  }

  /** A normal stop: streams end. */
  async stop(): Promise<void> {
    await this.#api?.close();
    await this.#server?.close();
  }

  /** Like SIGKILL: all connections break, and open requests get no answer. */
  async die(): Promise<void> {
    const broken = this.#server?.close();
    await this.#api?.close();
    await broken;
  }
}
