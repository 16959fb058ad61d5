/**
 * Notices that a runtime without a daemon has disappeared or broken. A detection starts programs,
 * so it runs only on suspicion: an instance has failed, or the runtime's executable is gone.
 */
import type { ConditionFindings, ConditionType } from '../../../core/model/conditions.ts';
import type { RuntimeName } from '../../../core/model/spec/service.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { Runtime } from '../../../ports/runtime.ts';

/** Keeps a crash loop or a lasting fault from starting programs all the time. */
const DETECT_INTERVAL_MIN_MS = 20_000;

const CONDITIONS: Readonly<Record<RuntimeName, ConditionType | null>> = {
  container: null, // the monitor pings its engine
  process: 'ProcessesBroken',
  javascript: 'ProcessesBroken',
  wasm: 'ProcessesBroken',
  python: 'PythonBroken',
  vm: 'QemuBroken',
};

export interface RuntimeChecksComponents {
  readonly clock: Pick<Clock, 'elapsedMs'>;
  readonly runtimes: readonly Pick<Runtime, 'detect' | 'isInstalled' | 'name'>[];
  /** Whether the node offers the runtime or has instances of it. */
  readonly isExpected: (name: RuntimeName) => boolean;
  readonly changed: () => void;
}

export class RuntimeChecks {
  readonly #components: RuntimeChecksComponents;
  readonly #suspects = new Set<RuntimeName>();
  readonly #problems = new Map<RuntimeName, string>();
  readonly #notBeforeMs = new Map<RuntimeName, number>();

  constructor(components: RuntimeChecksComponents) {
    this.#components = components;
  }

  noteFailure(name: RuntimeName): void {
    this.#suspects.add(name);
  }

  /** Returns the known problems, and starts the detections that are due. */
  inspect(): ConditionFindings {
    const { clock, isExpected, runtimes } = this.#components;
    const findings: Partial<Record<ConditionType, string>> = {};
    for (const runtime of runtimes) {
      const { name } = runtime;
      const type = CONDITIONS[name];
      if (type === null || !isExpected(name)) continue;
      const problem = this.#problems.get(name);
      if (problem) findings[type] = problem;
      if (clock.elapsedMs() < (this.#notBeforeMs.get(name) ?? 0)) continue;
      if (this.#suspects.delete(name) || problem || runtime.isInstalled?.() === false)
        void this.#detect(runtime);
    }
    return findings;
  }

  async #detect(runtime: Pick<Runtime, 'detect' | 'name'>): Promise<void> {
    const { changed, clock } = this.#components;
    const { name } = runtime;
    this.#notBeforeMs.set(name, Number.POSITIVE_INFINITY);
    const detection = await runtime.detect().catch(() => null);
    this.#notBeforeMs.set(name, clock.elapsedMs() + DETECT_INTERVAL_MIN_MS);
    if (detection === null || detection.available !== this.#problems.has(name)) return;
    if (detection.available) this.#problems.delete(name);
    // The detail may quote a program's output, and a summary allows no control characters.
    else this.#problems.set(name, detection.detail.replace(/\p{Cc}+/gu, ' ').trim());
    changed();
  }
}
