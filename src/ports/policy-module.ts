/** A scheduling policy supplied by the operator (ADR 0035). */
import type { PolicyQuery, PolicyResponse } from '../core/model/policy-module.ts';

export interface PolicyModule {
  /**
   * Asks the module to score the query's candidates. Never rejects, and resolves in bounded time
   * whatever the module does. The result only contains candidates from the query.
   */
  ask(question: PolicyQuery): Promise<PolicyResponse>;
}
