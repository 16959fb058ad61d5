/** Runs `health.engine` by the rules and with the defaults of a Dockerfile's `HEALTHCHECK`. */
import * as z from 'zod/mini';
import { sleep } from '../../async/sleep.ts';
import { formatDuration } from '../../core/base/duration.ts';
import type { EngineCheckSpec } from '../../core/model/spec/health.ts';
import { replaceFileSync } from '../../io/replace-file.ts';
import type { Clock } from '../../ports/clock.ts';
import type { CommandRequest, EngineHealth, RunningCommand } from '../../ports/runtime.ts';
import { readOrNull } from '../shared/linux/proc.ts';
import type { ImageSettings } from './image-settings.ts';

const OUTPUT_LENGTH = 4_096;
/** An image must not keep the node busy with starting checks, or overflow a timer. */
const [SHORTEST_MS, LONGEST_MS] = [100, 2 ** 31 - 1];

export const healthPlanSchema = z.object({
  command: z.array(z.string()),
  intervalMs: z.number(),
  retries: z.number(),
  startIntervalMs: z.number(),
  startPeriodMs: z.number(),
  timeoutMs: z.number(),
});
type HealthPlan = z.output<typeof healthPlanSchema>;

/** Returns null if there is no check, or if nothing would read its result. */
export function healthPlanOf(
  check: EngineCheckSpec | undefined,
  { Healthcheck: image, Shell }: ImageSettings,
): HealthPlan | null {
  if (check === undefined || check.disable) return null;
  const [kind, ...words] =
    typeof check.test === 'string' ? ['CMD-SHELL', check.test] : (check.test ?? image?.Test ?? []);
  if (kind !== 'CMD' && kind !== 'CMD-SHELL') return null;
  const choose = (ms: number | undefined, imageNs: number | null | undefined, defaultMs: number) =>
    Math.min(
      Math.max(ms || (imageNs ?? 0) / 1e6 || defaultMs, Math.min(defaultMs, SHORTEST_MS)),
      LONGEST_MS,
    );
  return {
    command: kind === 'CMD' ? words : [...(Shell?.length ? Shell : ['/bin/sh', '-c']), ...words],
    intervalMs: choose(check.interval, image?.Interval, 30_000),
    retries: check.retries || image?.Retries || 3,
    startIntervalMs: choose(check.startInterval, image?.StartInterval, 5_000),
    startPeriodMs: choose(check.startPeriod, image?.StartPeriod, 0),
    timeoutMs: choose(check.timeout, image?.Timeout, 30_000),
  };
}

export interface HealthWatchComponents {
  readonly clock: Clock;
  readonly execute: (request: CommandRequest) => Promise<RunningCommand>;
}

export class HealthWatch {
  health: EngineHealth;
  readonly #components: HealthWatchComponents;
  readonly #closing = new AbortController();

  /** `file` is in memory, and keeps the status across a restart of tendril. */
  constructor(components: HealthWatchComponents, plan: HealthPlan, file: string) {
    this.#components = components;
    const stored = readOrNull(file);
    this.health = {
      status: stored === 'healthy' || stored === 'unhealthy' ? stored : 'starting',
      output: '',
    };
    void this.#run(plan, file);
  }

  close(): void {
    this.#closing.abort();
  }

  async #run(plan: HealthPlan, file: string): Promise<void> {
    const { clock } = this.#components;
    const { signal } = this.#closing;
    const startEndsMs = clock.elapsedMs() + plan.startPeriodMs;
    const isStarting = () => this.health.status === 'starting' && clock.elapsedMs() < startEndsMs;
    for (let failures = 0; ;) {
      await sleep(clock, isStarting() ? plan.startIntervalMs : plan.intervalMs, signal);
      if (signal.aborted) return;
      const isExcused = isStarting();
      const { hasPassed, output } = await this.#check(plan);
      if (signal.aborted) return;
      failures = hasPassed || isExcused ? 0 : failures + 1;
      const before = this.health.status;
      const status = hasPassed ? 'healthy' : failures >= plan.retries ? 'unhealthy' : before;
      this.health = { status, output };
      try {
        if (status !== before) replaceFileSync(file, status);
      } catch {
        // The tmpfs is full. After a restart, the next checks find the status again.
      }
    }
  }

  async #check({ command, timeoutMs }: HealthPlan) {
    const { clock, execute } = this.#components;
    const timeout = new AbortController();
    const cancelTimer = clock.startTimer(timeoutMs, () => timeout.abort());
    try {
      const running = await execute({ command, signal: timeout.signal });
      let output = '';
      for await (const bytes of running.output)
        output += Buffer.from(bytes.subarray(0, OUTPUT_LENGTH - output.length)).toString();
      const hasPassed = (await running.exit).exitCode === 0;
      return {
        hasPassed,
        output: timeout.signal.aborted ? `no result within ${formatDuration(timeoutMs)}` : output,
      };
    } catch (error) {
      return { hasPassed: false, output: (error as Error).message };
    } finally {
      cancelTimer();
    }
  }
}
