/** The inputs after which a node checks its machine at once. */
import type { AgentInput } from '../../core/agent/contract.ts';

/** After these, Docker may have new firewall rules, or may have missed its rules. */
export const ENGINE_INPUTS = new Set<AgentInput['type']>([
  'runtimeAppeared',
  'instanceStarted',
  'instanceStartFailed',
]);

export function isFailure(input: AgentInput): boolean {
  if (input.type === 'instanceStaged') return input.failure !== null;
  if (input.type === 'instanceExited') return input.exitCode !== 0;
  return input.type === 'instanceStartFailed';
}
