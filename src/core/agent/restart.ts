/**
 * Whether an instance restarts after its program has exited, and the back-off before it does: none
 * after the first failure, then growing, with jitter.
 */
import { backOffMs } from '../base/back-off.ts';
import { limits } from '../base/limits/limits.ts';
import type { Random } from '../base/prng.ts';
import type { ServiceSpec } from '../model/spec/service.ts';

/** The exit of a program that its restart policy does not restart. Code 0 means completion. */
export interface FinalExit {
  /** Null if the node has stopped the program after a failed health check. */
  readonly exitCode: number | null;
  readonly reason: string;
  /** How many times the policy had restarted the program before. */
  readonly attempts: number;
}

export function isRestarted(
  { maxAttempts = Number.POSITIVE_INFINITY, policy }: ServiceSpec['restart'],
  { attempts, exitCode }: FinalExit,
): boolean {
  if (policy === 'on-failure') return exitCode !== 0 && attempts < maxAttempts;
  return policy === 'always';
}

export interface RestartPolicy {
  readonly backoff: number;
  readonly maxBackoff: number;
  readonly resetAfter: number;
}

/** The number of consecutive failures, including the one that has just ended a run of `ranMs`. */
export function countFailures(
  earlierFailures: number,
  ranMs: number,
  { resetAfter }: RestartPolicy,
): number {
  return ranMs >= Math.max(resetAfter, limits.restartMaxBackoffMinMs) ? 1 : earlierFailures + 1;
}

/**
 * The delay is backoff * 2^(failures - 2), at most maxBackoff. Up to a quarter is subtracted at
 * random, so that instances that failed together do not restart together. `limits` sets a minimum
 * for both settings.
 */
export function restartBackOffMs(failures: number, policy: RestartPolicy, random: Random): number {
  if (failures <= 1) return 0;
  const backoffMs = Math.max(policy.backoff, limits.restartBackoffMinMs);
  const maxBackoffMs = Math.max(policy.maxBackoff, limits.restartMaxBackoffMinMs);
  const fullMs = backOffMs(failures - 2, backoffMs, maxBackoffMs);
  return Math.round(fullMs * (1 - random.next() / 4));
}
