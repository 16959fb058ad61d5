/** The scheduler of an operator (ADR 0040). */
import type { PolicyAnswer, PolicyQuestion } from '../core/model/policy-module.ts';

export interface PolicyModule {
  /**
   * Never rejects, and resolves in limited time whatever the module does. The scores name only
   * candidates of the question.
   */
  ask(question: PolicyQuestion): Promise<PolicyAnswer>;
}
