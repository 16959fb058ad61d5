/** Reverts the V8 flags that `bin/tendril` sets to save memory on a worker (ADR 0009). */
import { setFlagsFromString } from 'node:v8';

/** For an orchestrator, and for a worker with connections or tasks. The compilers take 5 MB. */
export function allowOptimiser(): void {
  setFlagsFromString('--opt --sparkplug --no-optimize-for-size');
}

/**
 * For an orchestrator. Lets the young generation grow to 32 MB, so that garbage collection runs
 * less often.
 */
export function allowLargeHeap(): void {
  setFlagsFromString('--semi-space-growth-factor=2');
}
