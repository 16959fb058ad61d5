/** Reverts the V8 flags that `bin/tendril` sets to save memory on a worker (ADR 0003). */
import { setFlagsFromString } from 'node:v8';

/**
 * Re-enables V8's optimising compilers, which cost 5 MB. Used by orchestrators, and by workers that
 * handle connections or tasks.
 */
export function allowOptimiser(): void {
  setFlagsFromString('--opt --maglev --sparkplug --no-optimize-for-size');
}

/**
 * Lets V8's young generation grow to 32 MB, so that an orchestrator collects garbage less often.
 */
export function allowLargeHeap(): void {
  setFlagsFromString('--semi-space-growth-factor=2');
}
