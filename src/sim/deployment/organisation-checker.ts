import {
  type InstanceRecord,
  NOT_BACK_MS,
  type ServiceRecord,
} from '../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../core/orchestrator/state/state.ts';
import { activeAssignments } from '../../services/reconcile/core/assignments.ts';
import { SimulationFailure } from '../kernel/failure.ts';
import type { OrchestratorMachine } from '../node-machine.ts';

/** Decisions are made a little before they are committed. */
const COMMIT_MAX_MS = 60_000;

export class OrganisationChecker {
  readonly #orchestrators: readonly OrchestratorMachine[];
  readonly #checked = new Map<OrchestratorMachine, number>();
  /** Instances that were idle, and moves of users, each with its orchestrator. */
  readonly #seen = new Set<string>();
  /** How often users were moved, and instances ended for lack of users. */
  readonly counts = { moves: 0, idle: 0 };

  constructor(orchestrators: readonly OrchestratorMachine[]) {
    this.#orchestrators = orchestrators;
  }

  checkAfterEvent(): void {
    for (const machine of this.#orchestrators) {
      const core = machine.driver?.core;
      if (!core || core.logPosition.index === this.#checked.get(machine)) continue;
      this.#checked.set(machine, core.logPosition.index);
      for (const service of core.state.services.values())
        this.#checkService(machine, core.state, service);
    }
  }

  #checkService(machine: OrchestratorMachine, state: OrchestratorState, service: ServiceRecord) {
    const rules = service.specs.get(service.generation)?.selfOrganising;
    if (!rules || service.deleting) return;
    const instances = state.instancesOf(service.key);
    const where = `${machine.name}: service ${service.key}`;
    const used = usedCopies(state, instances);
    // The share of a cluster can become smaller. Then it ends instances.
    if (service.owner === 'user' && used > rules.max)
      throw new SimulationFailure(
        `self-organising/at-most-max: ${where} may run ${used} instances of ${rules.max}`,
      );
    this.#checkShares(machine, instances);
    // In a cluster, each assignment keeps one copy.
    const min = service.owner === 'user' ? rules.min : activeAssignments(service).length;
    this.#checkIdle(where, state, service, min);
    this.#checkMoves(where, service);
  }

  /** self-organising/at-most-max: a cluster never has more copies than its parent counts. */
  #checkShares(machine: OrchestratorMachine, instances: readonly InstanceRecord[]): void {
    for (const instance of instances) {
      const cluster = this.#orchestrators.find(({ name }) => name === instance.child);
      const state = cluster?.driver?.core.state;
      if (!state || cluster === machine || instance.leaving !== null) continue;
      const used = usedCopies(state, state.instancesOfAssignment(instance.id));
      if (used > copiesOf(instance))
        throw new SimulationFailure(
          `self-organising/at-most-max: ${cluster.name} may run ${used} copies of ${instance.id}, and its parent counts ${copiesOf(instance)}`,
        );
    }
  }

  #checkIdle(
    where: string,
    state: OrchestratorState,
    { key, replicas }: ServiceRecord,
    min: number,
  ): void {
    const instances = state.instancesOf(key);
    for (const instance of instances) {
      const { id, leaving } = instance;
      if (leaving !== 'idle' || !this.#isNew(`${where} ${id}`)) continue;
      this.counts.idle += 1;
      // The parent has ended this one, and its `min` is checked there. The instance does not count
      // for the other assignments, which may be too new to have an instance.
      if (state.assignmentOf(instance)?.removal !== undefined) continue;
      const left = instances.filter((one) => one.leaving === null).length;
      if (Math.min(left, replicas) < min)
        throw new SimulationFailure(
          `self-organising/at-least-min: ${where} has ${left} instances left, and min is ${min}`,
        );
    }
  }

  #checkMoves(where: string, { moves = [] }: ServiceRecord): void {
    for (const [at, { atMs, from, network, to }] of moves.entries()) {
      // Its target can be replaced later.
      if (!this.#isNew(`${where} ${network} ${from} ${atMs}`)) continue;
      this.counts.moves += 1;
      const before = moves
        .slice(0, at)
        .find((one) => one.network === network && (one.from === to || from === to));
      if (before && Math.abs(atMs - before.atMs) < NOT_BACK_MS - COMMIT_MAX_MS)
        throw new SimulationFailure(
          `self-organising/no-bounce-back: ${where}: users of ${network} go back to ${to}`,
        );
    }
  }

  #isNew(key: string): boolean {
    if (this.#seen.has(key)) return false;
    this.#seen.add(key);
    return true;
  }
}

/**
 * A successor takes over a copy of its predecessor. An instance that is lost may run beside its
 * successor.
 */
function usedCopies(state: OrchestratorState, instances: readonly InstanceRecord[]): number {
  let used = 0;
  for (const instance of instances) {
    if (instance.leaving !== null || instance.lost || instance.child === null) continue;
    const before = state.instances.get(instance.replaces ?? '');
    const isSuccessor = before !== undefined && before.leaving === null && !before.lost;
    used += copiesOf(instance) - (isSuccessor ? 1 : 0);
  }
  return used;
}

function copiesOf({ share = 1, unconfirmedShare = 0 }: InstanceRecord): number {
  return Math.max(share, unconfirmedShare);
}
