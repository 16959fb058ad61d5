/**
 * Queries `nvidia-smi` for GPU utilisation. That can take seconds, so nothing waits for the result.
 */
import { execFile } from 'node:child_process';

const ASK_EACH_MS = 10_000;
const QUERY = ['--query-gpu=utilization.gpu', '--format=csv,noheader,nounits'];

export class GpuMeter {
  readonly #command: string;
  #askedAtMs = Number.NEGATIVE_INFINITY;
  #isMissing = false;
  #latest: number | null = null;

  constructor(command = 'nvidia-smi') {
    this.#command = command;
  }

  /** The last reported mean utilisation of all GPUs, from 0 to 1. Null if there is no reading. */
  use(): number | null {
    const nowMs = performance.now();
    if (!this.#isMissing && nowMs - this.#askedAtMs >= ASK_EACH_MS) {
      this.#askedAtMs = nowMs;
      execFile(this.#command, QUERY, { timeout: ASK_EACH_MS }, (error, output) => {
        this.#isMissing = error?.code === 'ENOENT';
        this.#latest = error ? null : gpuUseIn(output);
      }).unref();
    }
    return this.#latest;
  }
}

/**
 * Parses the mean GPU utilisation from the output of `nvidia-smi`, which has one line per GPU with
 * a percentage or `[N/A]`.
 */
export function gpuUseIn(output: string): number | null {
  const percents = output
    .split('\n')
    .filter((line) => /^ *\d+ *$/.test(line))
    .map(Number);
  if (percents.length === 0) return null;
  const mean = percents.reduce((sum, each) => sum + each, 0) / percents.length;
  return Math.min(1, mean / 100);
}
