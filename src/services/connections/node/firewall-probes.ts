/**
 * Compares the kernel's firewall with the node's rules and with Docker's (ADR 0041): soon after any
 * change of the firewall, and rarely otherwise. Docker would recreate its own rules only at a
 * restart, which stops every container.
 */
import type { MachineLoop, ProbeHandle } from '../../../async/machine-loop.ts';
import type { DockerRules, NetworkRules } from '../../../ports/network-rules.ts';
import type { Runtime } from '../../../ports/runtime.ts';

/** A firewall reload has several steps, which this delay merges into one check. */
const AFTER_CHANGE_MS = 1_000;
/** The polling interval while the watch may not be working, and after a failed write. */
const POLL_MS = 5_000;
/** The polling interval while the watch is working, in case it misses a change. */
const IDLE_MS = 60_000;

export interface FirewallProbesComponents {
  readonly loop: MachineLoop;
  readonly rules: Pick<NetworkRules, 'watch'>;
  /** Called once, when an engine with firewall rules is first seen. */
  readonly loadDockerRules?: (() => Promise<DockerRules>) | undefined;
  /** Returns undefined while the node has no container engine. */
  readonly engine: () => Pick<Runtime, 'bridge' | 'topology'> | undefined;
  readonly hasContainers: () => boolean;
  readonly onDockerRules: (areMissing: boolean) => void;
}

interface OwnRules {
  exist(): boolean;
  repair(): Promise<void>;
}

export class FirewallProbes {
  readonly #components: FirewallProbesComponents;
  readonly #own: OwnRules;
  readonly #ownProbe: ProbeHandle;
  readonly #dockerProbe: ProbeHandle;
  #dockerRules: DockerRules | undefined;
  #dockerState: 'present' | 'missing' | 'elsewhere' | 'unknown' = 'elsewhere';
  #stopWatch: (() => void) | null = null;
  #isClosed = false;

  constructor(components: FirewallProbesComponents, own: OwnRules) {
    this.#components = components;
    this.#own = own;
    const add = (subject: string, check: () => Promise<void>) =>
      components.loop.add({
        subject,
        everyMs: IDLE_MS,
        isNeeded: () => this.#isNeeded || this.#stopWatch !== null,
        run: () => check().finally(() => this.updateWatch()),
      });
    this.#ownProbe = add('the firewall rules', () => own.repair());
    this.#dockerProbe = add("Docker's firewall rules", () => this.#checkDocker());
  }

  /** Call this when the node's rules change. The watch runs only while it has rules to protect. */
  updateWatch(): void {
    if (!this.#isNeeded) {
      this.#stopWatch?.();
      this.#stopWatch = null;
    } else if (this.#stopWatch === null) {
      this.wake(); // for changes before the watch has begun
      this.#stopWatch = this.#components.rules.watch({
        changed: () => this.wake(AFTER_CHANGE_MS),
        ended: () => {
          this.#stopWatch = null;
          this.wake();
        },
      });
    }
  }

  wake(delayMs = POLL_MS): void {
    for (const probe of [this.#ownProbe, this.#dockerProbe]) probe.wake(delayMs);
  }

  /** Renews the copy of Docker's rules now, or restores them from it. */
  wakeDockerProbe(): void {
    if (this.#components.loadDockerRules) this.#dockerProbe.wake();
  }

  close(): void {
    this.#isClosed = true;
    for (const probe of [this.#ownProbe, this.#dockerProbe]) probe.remove();
    this.updateWatch();
  }

  get #isNeeded(): boolean {
    if (this.#isClosed) return false;
    if (this.#own.exist() || this.#dockerState === 'missing') return true;
    return this.#dockerState !== 'elsewhere' && this.#components.hasContainers();
  }

  async #checkDocker(): Promise<void> {
    try {
      await this.#repairDockerRules();
    } catch (error) {
      if (this.#dockerState === 'missing') throw error;
      this.#dockerState = 'unknown'; // an engine that is down has a condition of its own
    }
  }

  async #repairDockerRules(): Promise<void> {
    const { loadDockerRules, onDockerRules } = this.#components;
    const engine = this.#components.engine();
    const bridge = await engine?.bridge?.();
    if (bridge?.hasDockerRules) this.#dockerRules ??= await loadDockerRules?.();
    const inspect = async () => {
      const wereMissing = this.#dockerState === 'missing';
      const found = bridge?.hasDockerRules && (await this.#dockerRules?.inspect(bridge));
      this.#dockerState = found || 'elsewhere';
      if (wereMissing !== (found === 'missing')) onDockerRules(!wereMissing);
    };
    // Even a brief fault is reported, so that the starts that it has failed count for nothing.
    await inspect();
    if (this.#dockerState !== 'missing' || !engine?.topology) return;
    await this.#dockerRules?.restore(engine.topology.bind(engine));
    await inspect();
  }
}
