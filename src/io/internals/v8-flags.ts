/** Changes flags of V8 while the process runs. `bin/tendril` sets the first ones (ADR 0003). */
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

/** Re-enables V8's optimising compilers, which cost 5 MB on a worker and 15 MB at a site. */
export function allowOptimiser(): void {
  setFlagsFromString('--opt --maglev --sparkplug --no-optimize-for-size');
}

/**
 * Lets V8's young generation grow to 32 MB, so that an orchestrator collects garbage less often.
 */
export function allowLargeHeap(): void {
  setFlagsFromString('--semi-space-growth-factor=2');
}

/** More than a window, so that a buffer rarely survives two collections and is promoted. */
const COLLECT_BYTES = 6 * 1024 * 1024;
/** V8 allows a small heap only 8 MB between full collections, and counts the buffers too. */
const HEAP_GROWTH_PERCENT = 200;
const IDLE_MS = 10_000;

/** The heap belongs to the process, so the count does too. */
let forwardedBytes = 0;
let collect: ((options: { type: 'minor' }) => void) | undefined;
let idleTimer: NodeJS.Timeout | undefined;

/**
 * Frees the buffers of forwarded data early (ADR 0040). Each read allocates a buffer outside of
 * V8's heap, and forwarding creates too few objects to trigger a minor collection. V8 would instead
 * run a full one every few MB, which took half of a worker's CPU time during a transfer.
 */
export function noteForwarded(bytes: number): void {
  forwardedBytes += bytes;
  if (forwardedBytes < COLLECT_BYTES) return;
  forwardedBytes = 0;
  if (collect === undefined) {
    setFlagsFromString('--expose-gc');
    collect = runInNewContext('gc');
  }
  collect?.({ type: 'minor' });
  if (idleTimer) idleTimer.refresh();
  else allowHeapGrowth();
}

function allowHeapGrowth(): void {
  setFlagsFromString(`--heap-growing-percent=${HEAP_GROWTH_PERCENT}`);
  idleTimer = setTimeout(() => {
    setFlagsFromString('--heap-growing-percent=0');
    idleTimer = undefined;
  }, IDLE_MS).unref();
}
