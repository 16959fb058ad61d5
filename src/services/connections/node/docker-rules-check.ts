/**
 * Notices when a reload of the firewall has removed Docker's own rules (ADR 0055). Only a restart
 * of Docker brings them back. That stops every container, so it is left to the operator.
 */
import type { Clock } from '../../../ports/clock.ts';
import type { ContainerBridge, NetworkRules } from '../../../ports/network-rules.ts';

const INTERVAL_MS = 60_000;

export interface DockerRulesCheckComponents {
  readonly clock: Clock;
  readonly rules: Pick<NetworkRules, 'lacksDockerRules'>;
  /** Returns the bridge that the node's containers use, or null if it has no containers. */
  readonly bridgeInUse: () => Promise<ContainerBridge | null>;
  readonly onDockerRules: (areMissing: boolean) => void;
}

export class DockerRulesCheck {
  readonly #components: DockerRulesCheckComponents;
  #areMissing = false;
  #cancelTimer: (() => void) | null = null;
  #isClosed = false;

  constructor(components: DockerRulesCheckComponents) {
    this.#components = components;
  }

  /** Checks now, and then once a minute for as long as the node has containers. */
  checkNow(): void {
    if (this.#isClosed || !this.#components.rules.lacksDockerRules) return;
    // If the engine or the firewall does not respond, keep the last result and try again later.
    this.#check().catch(() => this.checkLater());
  }

  /** Like `checkNow`, but within a minute. */
  checkLater(): void {
    const { clock, rules } = this.#components;
    if (this.#isClosed || !rules.lacksDockerRules) return;
    this.#cancelTimer ??= clock.startTimer(INTERVAL_MS, () => {
      this.#cancelTimer = null;
      this.checkNow();
    });
  }

  close(): void {
    this.#isClosed = true;
    this.#cancelTimer?.();
  }

  async #check(): Promise<void> {
    const { bridgeInUse, onDockerRules, rules } = this.#components;
    const bridge = await bridgeInUse();
    if (bridge !== null) this.checkLater();
    const areMissing = bridge !== null && (await rules.lacksDockerRules?.(bridge)) === true;
    if (this.#isClosed || areMissing === this.#areMissing) return;
    this.#areMissing = areMissing;
    onDockerRules(areMissing);
  }
}
