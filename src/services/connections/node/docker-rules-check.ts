/**
 * Restores Docker's own rules when a reload of the firewall has removed them (ADR 0055). Docker
 * would recreate them only at a restart, which stops every container.
 */
import { SerialQueue } from '../../../async/serial-queue.ts';
import type { Logger } from '../../../ports/logger.ts';
import type { DockerRules } from '../../../ports/network-rules.ts';
import type { Runtime } from '../../../ports/runtime.ts';

export interface DockerRulesCheckComponents {
  readonly logger: Logger;
  /** Called once, when an engine with firewall rules is first seen. */
  readonly loadDockerRules?: (() => Promise<DockerRules>) | undefined;
  /** Returns undefined while the node has no container engine. */
  readonly engine: () => Pick<Runtime, 'bridge' | 'topology'> | undefined;
  readonly hasContainers: () => boolean;
  readonly onDockerRules: (areMissing: boolean) => void;
}

export class DockerRulesCheck {
  readonly #components: DockerRulesCheckComponents;
  readonly #checked: () => void;
  readonly #queue = new SerialQueue();
  #rules: DockerRules | undefined;
  #state: 'present' | 'missing' | 'elsewhere' | 'unknown' = 'elsewhere';
  #isQueued = false;
  #isClosed = false;

  /** `checked` is called whenever `needsWatch` may have changed. */
  constructor(components: DockerRulesCheckComponents, checked: () => void) {
    this.#components = components;
    this.#checked = checked;
  }

  /** Whether `checkNow` should be called after each change of the firewall. */
  get needsWatch(): boolean {
    if (this.#state === 'elsewhere') return false;
    return this.#state === 'missing' || this.#components.hasContainers();
  }

  /** Renews the copy of the rules, or restores them from it. */
  checkNow(): void {
    if (this.#isQueued || !this.#components.loadDockerRules) return;
    this.#isQueued = true;
    void this.#queue.run(async () => {
      this.#isQueued = false;
      if (this.#isClosed) return;
      await this.#check().catch((error: unknown) => {
        const problem = String(error);
        if (this.#state !== 'missing') this.#state = 'unknown';
        else this.#components.logger.warn({ problem }, "cannot restore Docker's firewall rules");
      });
      this.#checked();
    });
  }

  close(): void {
    this.#isClosed = true;
  }

  async #check(): Promise<void> {
    const { loadDockerRules, onDockerRules } = this.#components;
    const engine = this.#components.engine();
    const bridge = await engine?.bridge?.();
    if (bridge?.hasDockerRules) this.#rules ??= await loadDockerRules?.();
    const inspect = async () => {
      const wereMissing = this.#state === 'missing';
      this.#state = (bridge?.hasDockerRules && (await this.#rules?.inspect(bridge))) || 'elsewhere';
      if (wereMissing !== (this.#state === 'missing')) onDockerRules(!wereMissing);
    };
    // Even a brief fault is reported, so that the starts that it has failed count for nothing.
    await inspect();
    if (this.#state !== 'missing' || !engine?.topology) return;
    await this.#rules?.restore(engine.topology.bind(engine));
    await inspect();
  }
}
