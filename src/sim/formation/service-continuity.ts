/**
 * While clusters change one after the other, and nothing fails, all services keep running: those of
 * the home, and those that a cluster has of its own.
 */

import { Formations } from '../../features/micro-clouds/core/orchestrator/formations.ts';
import { SimulationFailure } from '../kernel/failure.ts';
import type { FormationWorld } from './formation-world.ts';
import type { FormedGroup } from './formed-group.ts';

const CHECK_MS = 500;

export class ServiceContinuity {
  readonly #world: FormationWorld;
  /** The clusters whose own service has run. */
  readonly #served = new Set<FormedGroup>();
  /** The most instances of the home that have run at once. */
  #most = 0;
  #isOver = false;

  constructor(world: FormationWorld) {
    this.#world = world;
    this.#check();
  }

  end(): void {
    this.#isOver = true;
  }

  #check(): void {
    if (this.#isOver) return;
    this.#checkHome();
    for (const group of this.#groups()) this.#checkCluster(group);
    this.#world.clock.startTimer(CHECK_MS, () => this.#check());
  }

  #checkHome(): void {
    const { home, machines } = this.#world;
    const running = [...machines, ...home.nodes].flatMap((machine) => [...machine.running]);
    const instances = new Set(running.flatMap((id) => /^web-\d+/.exec(id) ?? []));
    if (instances.size < Math.min(this.#most, home.replicas))
      throw new SimulationFailure(`only ${[...instances].join(', ')} run for the home`);
    this.#most = Math.max(this.#most, instances.size);
  }

  #checkCluster(group: FormedGroup): void {
    const machines = this.#world.machines.filter(({ folder }) => folder?.group === group);
    const isRunning = machines.some(({ running }) => [...running].some((id) => /^own-/.test(id)));
    if (isRunning) this.#served.add(group);
    else if (this.#served.has(group))
      throw new SimulationFailure(`the service of ${group.name} is no longer running`);
  }

  /** Those that are not to end. */
  #groups(): readonly FormedGroup[] {
    const { clusters } = this.#world.home.process?.core.state.part(Formations) ?? {};
    const groups = new Set(this.#world.machines.flatMap(({ folder }) => folder?.group ?? []));
    return [...groups].filter(({ authority, name }) => {
      const { meetingPoint, members = [] } = clusters?.get(name)?.formation ?? {};
      return meetingPoint?.caFingerprint === authority && members.length > 0;
    });
  }
}
