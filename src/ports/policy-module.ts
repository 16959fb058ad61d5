/** A scheduling policy supplied by the operator (ADR 0040). */
import type { PolicyQuery, PolicyResponse } from '../core/model/policy-module.ts';

export interface PolicyModule {
  /**
   * Never rejects, and resolves in bounded time whatever the module does. The scores only name
   * candidates from the query.
   */
  ask(question: PolicyQuery): Promise<PolicyResponse>;
}
