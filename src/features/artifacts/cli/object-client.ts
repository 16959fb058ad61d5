/** The routes for objects. */
import { type ApplyOutcome, list, outcomeSchema } from '../../../api/schemas.ts';
import { accept } from '../../../cli/api/accept.ts';
import type { ApiTransport } from '../../../cli/api/transport.ts';
import { type ObjectValue, type ObjectView, objectViewSchema } from '../../../core/model/object.ts';

export class ObjectClient {
  readonly #transport: ApiTransport;

  constructor(transport: ApiTransport) {
    this.#transport = transport;
  }

  async list(pattern: string): Promise<readonly ObjectView[]> {
    const all: ObjectView[] = [];
    for (;;) {
      const last = all.at(-1)?.key;
      const query = new URLSearchParams({ pattern, ...(last !== undefined && { after: last }) });
      const answer = await this.#transport.json('GET', `/v1/objects?${query}`);
      const { items } = accept(list(objectViewSchema), answer);
      if (items.length === 0) return all;
      all.push(...items);
    }
  }

  async get(key: string): Promise<ObjectView> {
    const path = `/v1/objects/${encodeURIComponent(key)}`;
    return accept(objectViewSchema, await this.#transport.json('GET', path));
  }

  async set(objects: readonly ObjectValue[]): Promise<ApplyOutcome> {
    const answer = await this.#transport.json('POST', '/v1/objects', { body: { objects } });
    return accept(outcomeSchema, answer);
  }

  async delete(pattern: string): Promise<ApplyOutcome> {
    const path = `/v1/objects?${new URLSearchParams({ pattern })}`;
    return accept(outcomeSchema, await this.#transport.json('DELETE', path));
  }
}
