/**
 * Standing leadership: the leader does all of the work. It begins without observations, and the
 * children connect to it and report everything. A replica that loses leadership drops its
 * observations.
 */
import type { Leadership } from '../../model/messages/leadership.ts';
import type { OrchestratorContext } from '../context.ts';
import type { LeadershipRole } from './leadership-role.ts';

export class StandingRole implements LeadershipRole {
  readonly #context: OrchestratorContext;

  constructor(context: OrchestratorContext) {
    this.#context = context;
  }

  get isServing(): boolean {
    return this.#context.leadership.leads;
  }

  get isObserving(): boolean {
    return this.#context.leadership.leads;
  }

  /** The URLs of the replicas, the leader first. */
  orchestrators(): readonly string[] {
    const { leadership, state } = this.#context;
    const rank = (name: string): number => (name === leadership.leader ? 0 : 1);
    const replicas = [...state.replicas.values()].sort((a, b) => rank(a.name) - rank(b.name));
    return replicas.map(({ url }) => url);
  }

  leadershipChanged(before: Leadership): void {
    const { leads } = this.#context.leadership;
    if (leads === before.leads) return;
    this.#context.resetObservations();
    if (leads) this.#context.beginObserving();
  }
}
