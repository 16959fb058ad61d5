/**
 * What all replicas of this orchestrator can do. Its parent learns it, because assignments become
 * entries of the log, which all replicas have to apply.
 */
import { commonFeatures, type Feature, withFeatures } from '../model/features.ts';
import type { OrchestratorInit } from './contract.ts';
import type { OrchestratorState } from './state/state.ts';

export interface GroupFeaturesComponents {
  readonly init: OrchestratorInit;
  readonly state: OrchestratorState;
}

export class GroupFeatures {
  readonly #components: GroupFeaturesComponents;
  #announced: readonly Feature[] = [];

  constructor(components: GroupFeaturesComponents) {
    this.#components = components;
  }

  /** The version of this program with these features, for the parent. */
  announce(): string {
    this.#announced = this.#common();
    return withFeatures(this.#components.init.software, this.#announced);
  }

  /** Whether the parent has to learn more, after the upgrade of the last replica. */
  get areNew(): boolean {
    return this.#common().some((feature) => !this.#announced.includes(feature));
  }

  has(feature: Feature): boolean {
    return this.#common().includes(feature);
  }

  #common(): readonly Feature[] {
    const { init, state } = this.#components;
    const others = [...state.replicas.values()].filter(({ id }) => id !== init.replica?.id);
    return commonFeatures([
      withFeatures(init.software),
      ...others.map(({ software = '' }) => software),
    ]);
  }
}
