/** The inputs of an orchestrator that concern only its context. */
import { unreachable } from '../base/assert.ts';
import type { OrchestratorContext } from './context.ts';
import type { OrchestratorInput } from './contract.ts';

type ContextInput = Extract<
  OrchestratorInput,
  { type: 'workContinued' | 'restartExpected' | 'operatorActed' | 'portsClosed' | 'gossipHeard' }
>;

export function takeContextInput(context: OrchestratorContext, input: ContextInput): void {
  switch (input.type) {
    case 'workContinued':
      context.readings.continueRound();
      return;
    case 'restartExpected':
      context.observations.restartExpected(input.child, context.nowMs);
      return;
    case 'operatorActed':
      context.addEvent(input.event);
      return;
    case 'portsClosed':
      context.published.closedHere(input.ports);
      return;
    case 'gossipHeard':
      context.gossip.heard(input.verdict);
      return;
    default:
      unreachable(input);
  }
}
