import { setFlagsFromString } from 'node:v8';

/**
 * Turns V8's optimising compiler on again. `bin/tendril` starts every node without it, because it
 * costs an idle worker 4 MB of memory and gains nothing there (ADR 0009). An orchestrator needs the
 * speed, and so does a worker that passes connections on.
 */
export function allowOptimiser(): void {
  setFlagsFromString('--opt');
}
