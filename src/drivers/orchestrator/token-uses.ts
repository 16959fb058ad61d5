/** Where each token was last used. Kept in memory, so that a read writes nothing (ADR 0017). */
import { limits } from '../../core/base/limits/limits.ts';
import type { TokenUse } from '../../core/model/views/views.ts';
import { accessIndexOf } from '../../core/orchestrator/access/access-state.ts';
import type { OrchestratorContext } from '../../core/orchestrator/context.ts';

export class TokenUses {
  readonly #context: OrchestratorContext;
  readonly #uses = new Map<string, readonly TokenUse[]>();

  constructor(context: OrchestratorContext) {
    this.#context = context;
  }

  /** Newest first. */
  list(id: string): TokenUse[] | undefined {
    return this.#uses.get(id)?.slice();
  }

  add(id: string, use: TokenUse): void {
    const { state } = this.#context;
    const before = this.#uses.get(id);
    if (before === undefined)
      for (const other of this.#uses.keys())
        if (!state.tokens.has(other) && !accessIndexOf(state).tokens.has(other))
          this.#uses.delete(other);
    const others = before?.filter(({ address }) => address !== use.address) ?? [];
    this.#uses.set(id, [use, ...others].slice(0, limits.tokenAddresses));
  }
}
