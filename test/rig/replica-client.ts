/**
 * A client that sends each request once, to one replica. The client of the command line repeats it
 * at other replicas.
 */
import { randomUUID } from 'node:crypto';
import { setMaxListeners } from 'node:events';
import * as z from 'zod/mini';
import { applyResponseSchema } from '../../src/api/schemas.ts';
import { Exchange } from '../../src/cli/api/exchange.ts';
import { Failure } from '../../src/cli/api/failures.ts';
import type { OrchestratorTarget } from '../../src/cli/context/target.ts';
import { encodeResource } from '../../src/core/kinds/registry.ts';
import type { ServiceResource } from '../../src/core/model/spec/service.ts';
import { type GroupView, groupViewSchema } from '../../src/core/model/views/replicas.ts';
import { type ServiceView, serviceViewSchema } from '../../src/core/model/views/views.ts';

/** A replica that is stopped by SIGSTOP accepts connections, but does not answer. */
const PATIENCE_MS = 1_500;

export class ReplicaClient {
  readonly server: string;
  readonly #exchange: Exchange;
  readonly #over = new AbortController();

  constructor(target: OrchestratorTarget) {
    this.server = target.server;
    setMaxListeners(0, this.#over.signal); // each open request listens
    this.#exchange = new Exchange(target, this.#over.signal);
  }

  /** The effect or the error code of the resource. Throws a CodedError for the whole request. */
  async apply(
    resource: ServiceResource,
    key: string = randomUUID(),
    answerMs = PATIENCE_MS,
  ): Promise<string> {
    const options = {
      body: { resources: [encodeResource(resource)] },
      headers: { 'idempotency-key': key },
    };
    const { items } = z.parse(
      applyResponseSchema,
      await this.#ask('POST', '/v1/apply', options, answerMs),
    );
    const [item] = items;
    if (!item) throw new Error('one resource, one answer');
    return item.effect === 'refused' ? (item.error?.code ?? 'refused') : item.effect;
  }

  async service(name: string, answerMs = PATIENCE_MS): Promise<ServiceView> {
    return z.parse(serviceViewSchema, await this.#ask('GET', `/v1/services/${name}`, {}, answerMs));
  }

  /** As this replica sees it. */
  async group(answerMs = PATIENCE_MS): Promise<GroupView> {
    return z.parse(groupViewSchema, await this.#ask('GET', '/v1/replicas', {}, answerMs));
  }

  async close(): Promise<void> {
    this.#over.abort();
    await this.#exchange.close();
  }

  async #ask(
    method: string,
    path: string,
    options: Parameters<Exchange['json']>[3],
    answerMs: number,
  ): Promise<unknown> {
    try {
      const { body } = await this.#exchange.json(this.server, method, path, options, {
        connectMs: answerMs,
        answerMs,
      });
      return body;
    } catch (error) {
      throw error instanceof Failure ? error.error : error;
    }
  }
}
