/** Stops all instances of a node, in the order of their dependencies, before its machine stops. */
import { sleep } from '../../async/sleep.ts';
import { limits } from '../../core/base/limits/limits.ts';
import type { Clock } from '../../ports/clock.ts';
import type { AgentDriver } from './agent-driver.ts';

const POLL_MS = 100;

interface StopComponents {
  readonly agent: Pick<AgentDriver, 'core' | 'setRebootPhase'>;
  readonly clock: Clock;
  /** Aborts when the node shuts down. */
  readonly stopped: AbortSignal;
}

/** Gives up waiting at a deadline, because a hung runtime is a common reason for a reboot. */
export async function stopInstances({ agent, clock, stopped }: StopComponents): Promise<void> {
  const graceMs = agent.core.assignments.reduce((sum, { spec }) => sum + spec.stopGrace, 0);
  const deadlineMs =
    clock.elapsedMs() + Math.min(graceMs, limits.rebootGraceMs) + limits.rebootStopMarginMs;
  agent.setRebootPhase('stopping');
  do await sleep(clock, POLL_MS, stopped);
  while (agent.core.hasActiveInstances && clock.elapsedMs() < deadlineMs && !stopped.aborted);
}
