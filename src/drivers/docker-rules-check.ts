/**
 * Notices when a reload of the firewall has removed Docker's own rules (ADR 0055). Only a restart
 * of Docker brings them back. That stops every container, so it is left to the operator.
 */
import type { Clock } from '../ports/clock.ts';
import type { ContainerBridge, NetworkRules } from '../ports/network-rules.ts';

const INTERVAL_MS = 60_000;

export interface DockerRulesCheckComponents {
  readonly clock: Clock;
  readonly rules: Pick<NetworkRules, 'lacksDockerRules'>;
  /** Null: the node has no containers. */
  readonly bridgeInUse: () => Promise<ContainerBridge | null>;
  readonly onDockerRules: (areMissing: boolean) => void;
}

export class DockerRulesCheck {
  readonly #components: DockerRulesCheckComponents;
  #areMissing = false;
  #cancelTimer: () => void = () => undefined;
  #isClosed = false;

  constructor(components: DockerRulesCheckComponents) {
    this.#components = components;
  }

  /** Checks after this delay, and then once a minute. */
  schedule(delayMs = INTERVAL_MS): void {
    const { clock, rules } = this.#components;
    this.#cancelTimer();
    if (this.#isClosed || !rules.lacksDockerRules) return;
    this.#cancelTimer = clock.startTimer(delayMs, () => {
      this.schedule();
      // The last result stays while the engine or the firewall does not respond.
      this.#check().catch(() => undefined);
    });
  }

  close(): void {
    this.#isClosed = true;
    this.#cancelTimer();
  }

  async #check(): Promise<void> {
    const { bridgeInUse, onDockerRules, rules } = this.#components;
    const bridge = await bridgeInUse();
    const areMissing = bridge !== null && (await rules.lacksDockerRules?.(bridge)) === true;
    if (this.#isClosed || areMissing === this.#areMissing) return;
    this.#areMissing = areMissing;
    onDockerRules(areMissing);
  }
}
