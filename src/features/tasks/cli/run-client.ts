/** The routes for runs of tasks. */

import { type ApplyOutcome, list, outcomeSchema } from '../../../api/schemas.ts';
import { accept } from '../../../cli/api/accept.ts';
import type { ApiTransport } from '../../../cli/api/transport.ts';
import type { RunSubmission } from '../api/schemas.ts';
import { type RunView, runViewSchema } from '../core/run-view.ts';

export class RunClient {
  readonly #transport: ApiTransport;

  constructor(transport: ApiTransport) {
    this.#transport = transport;
  }

  async submit(runs: readonly RunSubmission[]): Promise<ApplyOutcome> {
    const answer = await this.#transport.json('POST', '/v1/runs', { body: { runs } });
    return accept(outcomeSchema, answer);
  }

  async list(): Promise<readonly RunView[]> {
    const all: RunView[] = [];
    for (;;) {
      const last = all.at(-1)?.id;
      const path = last === undefined ? '/v1/runs' : `/v1/runs?after=${last}`;
      const { items } = accept(list(runViewSchema), await this.#transport.json('GET', path));
      if (items.length === 0) return all;
      all.push(...items);
    }
  }

  /** Resolves when the run has finished, or after `waitMs`. */
  async get(id: string, waitMs = 0): Promise<RunView> {
    const path = `${pathOf(id)}?waitMs=${waitMs}`;
    return accept(runViewSchema, await this.#transport.json('GET', path, { waitMs }));
  }

  async cancel(id: string): Promise<ApplyOutcome> {
    return accept(outcomeSchema, await this.#transport.json('POST', `${pathOf(id)}/cancel`));
  }
}

function pathOf(id: string): string {
  return `/v1/runs/${encodeURIComponent(id)}`;
}
