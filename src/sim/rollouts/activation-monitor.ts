/**
 * Watches the programs of one shop. It knows the true time and what the operator has done, and
 * reads neither the site's log nor its holds.
 *
 * Invariants:
 *  - shops/activate-when-allowed: A program first starts only just after a moment at which its
 *    version was released and the window was open.
 *  - shops/one-release-at-rest: A shop whose boxes are up soon runs exactly one release.
 */
import { isEqual } from '../../core/base/equal.ts';
import type { DeploymentWorld } from '../deployment/deployment-world.ts';
import { SimulationFailure } from '../kernel/failure.ts';
import type { OrchestratorMachine } from '../node-machine.ts';

/** The version of each service. */
export type ShopRelease = Readonly<Record<string, string>>;

/** How long a switch may take to start its programs, while the shop's boxes are connected. */
const SWITCH_MS = 30_000;
/** Covers a failed version, its rollback, and the locks in between. */
const MIXED_MS = 100_000;
/** A site that has booted waits at least this long for its parent. */
const BOOT_WAIT_MS = 120_000;
/** A connected site has heard of a pause after this time. */
const NEWS_MS = 5_000;
export const MONITOR_TICK_MS = 500;

/** The times are measured by `#workingMs`. */
interface ReleaseKnowledge {
  /** How long the site has been connected since the release was withdrawn. */
  withdrawnMs: number;
  /** Whether the site has been connected during the release, and has not restarted since. */
  isConfirmed?: boolean;
  releasedAtMs: number;
  allowedAtMs: number;
}

export class ActivationMonitor {
  readonly counts = { activations: 0, outsideWindow: 0, unreleased: 0 };
  readonly site: OrchestratorMachine;
  /** The window is open for one minute in so many. */
  readonly periodMinutes: number;
  readonly #world: DeploymentWorld;
  readonly #releases = new Map<ShopRelease, ReleaseKnowledge>();
  readonly #started = new Set<string>();
  /** Advances only while the site could carry out a switch. */
  #workingMs = 0;
  #wholeAtMs = 0;
  #downAtMs = -Infinity;

  constructor(world: DeploymentWorld, site: OrchestratorMachine, periodMinutes: number) {
    this.#world = world;
    this.site = site;
    this.periodMinutes = periodMinutes;
  }

  get running(): ShopRelease {
    const versions: Record<string, string> = {};
    for (const { host } of this.#world.nodesOf(this.site))
      for (const { assignment, isRunning } of host.instances.values()) {
        const { service, spec } = assignment;
        if (isRunning) versions[service] = `${versions[service] ?? ''}${spec.env.VERSION}`;
      }
    return versions;
  }

  get #isWindowOpen(): boolean {
    return Math.floor(this.#world.clock.nowMs() / 60_000) % this.periodMinutes === 0;
  }

  /** `released` is what the operator currently allows at this shop. */
  tick(released: ShopRelease | undefined): void {
    const { clock, network, root } = this.#world;
    const { isReady, name } = this.site;
    const offline = this.#world.disconnected();
    const hearsRoot = !offline.includes(name) && !network.path(root.name, name).downBlocked;
    if (!isReady) this.#downAtMs = clock.nowMs();
    if (!offline.some((one) => one.startsWith(`${name}/`))) this.#workingMs += MONITOR_TICK_MS;
    if (released && !this.#releases.has(released))
      this.#releases.set(released, { withdrawnMs: 0, releasedAtMs: 0, allowedAtMs: -Infinity });
    const hasBooted = clock.nowMs() - this.#downAtMs < BOOT_WAIT_MS;
    for (const [release, known] of this.#releases) {
      if (release === released) known.withdrawnMs = 0;
      else if (hearsRoot) known.withdrawnMs += MONITOR_TICK_MS;
      else if (known.withdrawnMs < NEWS_MS) known.withdrawnMs = 0;
      known.isConfirmed = isReady && (known.isConfirmed || (hearsRoot && release === released));
      const isInDoubt = hasBooted && !known.isConfirmed;
      if (release !== released && (isInDoubt || known.withdrawnMs >= NEWS_MS)) continue;
      known.releasedAtMs = this.#workingMs;
      if (this.#isWindowOpen) known.allowedAtMs = this.#workingMs;
    }
    this.#checkWhole();
  }

  /** Call this for every start. A first deployment, before the first tick, needs no window. */
  programStarted(service: string, version: string): void {
    const program = `${service} ${version}`;
    if (this.#started.has(program)) return;
    this.#started.add(program);
    if (this.#releases.size === 0) return;
    const isRecent = (time: 'releasedAtMs' | 'allowedAtMs', withinMs = SWITCH_MS) =>
      [...this.#releases].some(
        ([release, known]) =>
          release[service] === version && this.#workingMs - known[time] <= withinMs,
      );
    this.counts.activations += 1;
    // The window may have opened since the last tick.
    if (isRecent('allowedAtMs') || (this.#isWindowOpen && isRecent('releasedAtMs', 0))) return;
    const violation = isRecent('releasedAtMs') ? 'outsideWindow' : 'unreleased';
    this.counts[violation] += 1;
    this.site.note(`shops/activate-when-allowed: ${program} is ${violation}`);
  }

  #checkWhole(): void {
    const { running } = this;
    if ([...this.#releases.keys()].some((one) => isEqual(one, running)))
      this.#wholeAtMs = this.#workingMs;
    if (this.#workingMs - this.#wholeAtMs > MIXED_MS)
      throw new SimulationFailure(
        `shops/one-release-at-rest: ${this.site.name} runs ${JSON.stringify(running)}`,
      );
  }
}
