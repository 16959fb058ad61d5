/** Takes back the flags of V8 with which `bin/tendril` saves memory on a worker (ADR 0009). */
import { setFlagsFromString } from 'node:v8';

/** For an orchestrator, and for a worker with connections or tasks. The compilers take 5 MB. */
export function allowOptimiser(): void {
  setFlagsFromString('--opt --sparkplug --no-optimize-for-size');
}

/** For an orchestrator. Its young generation may grow to 32 MB, so it collects less often. */
export function allowLargeHeap(): void {
  setFlagsFromString('--semi-space-growth-factor=2');
}
