/**
 * Checks the invariants of preemption after each event of a simulation. The simulated hosts check
 * that no node runs more than it has, which covers preemption/start-after-victims.
 */
import { expect } from 'vitest';
import { must } from '../../src/core/base/assert.ts';
import type { ServiceSpec } from '../../src/core/model/spec/service.ts';
import type { InstanceRecord } from '../../src/core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../src/core/orchestrator/state/state.ts';
import type { DeploymentWorld } from '../../src/sim/deployment/deployment-world.ts';

const QUIET_MS = 70_000;

export class PreemptionMonitor {
  readonly #world: DeploymentWorld;
  /** The victims that were checked, as `ORCHESTRATOR INSTANCE`. */
  readonly #checked = new Set<string>();

  constructor(world: DeploymentWorld) {
    this.#world = world;
  }

  async run(ms: number): Promise<void> {
    let isOver = false;
    this.#world.clock.startTimer(ms, () => {
      isOver = true;
    });
    await this.#world.until(() => this.#checkVictims() && isOver, ms, 'time passes');
  }

  programs() {
    return this.#world.nodes.flatMap(({ host }) =>
      host.running().map((id) => ({ host, ...must(host.instances.get(id), id).assignment })),
    );
  }

  #checkVictims(): true {
    for (const { driver, name } of this.#world.orchestrators)
      for (const instance of driver?.core.state.instances.values() ?? []) {
        const key = `${name} ${instance.id}`;
        if (instance.leaving !== 'preempted' || this.#checked.has(key)) continue;
        this.#checked.add(key);
        if (driver) checkVictim(driver.core.state, instance);
      }
    return true;
  }

  /** Checks that nothing starts any more, and that nothing waits which could preempt. */
  async checkQuiet(): Promise<void> {
    const running = () => this.programs().map(({ id }) => id);
    const [before, victims] = [running(), this.#checked.size];
    await this.run(QUIET_MS);
    expect([running(), this.#checked.size], 'nothing flaps').toEqual([before, victims]);
    const { state } = must(this.#world.root.driver, 'the root').core;
    for (const { generation, key, specs, versions = [] } of state.services.values()) {
      expect(
        versions.map(({ outcome }) => outcome),
        'preemption/no-failed-rollout',
      ).not.toContain('failed');
      const spec = must(specs.get(generation), key);
      if (spec.application || spec.volumes.length > 0) continue;
      const sites = new Set(this.#world.nodes.map(({ name }) => siteOf(name)));
      for (const site of spec.replicas === 'per-site' ? sites : [null])
        this.#checkNotStarved(key, spec, site);
    }
  }

  /** Judges from the hosts alone whether a missing instance would fit, with or without victims. */
  #checkNotStarved(service: string, spec: ServiceSpec, site: string | null): void {
    const isThere = (node: string) => site === null || siteOf(node) === site;
    const programs = this.programs().filter(({ host }) => isThere(host.name));
    const wanted = typeof spec.replicas === 'number' ? spec.replicas : 1;
    if (programs.filter((one) => one.service === service).length >= wanted) return;
    // A host knows only the spec with which a program was started.
    const states = this.#world.orchestrators.flatMap(({ driver }) => driver?.core.state ?? []);
    const priorityOf = (id: string) => {
      const state = must(
        states.find(({ instances }) => instances.has(id)),
        id,
      );
      return state.specOf(must(state.instances.get(id), id)).priority ?? 0;
    };
    for (const { host } of this.#world.nodes.filter(({ name }) => isThere(name))) {
      const fixedCores = programs
        .filter((one) => one.host === host)
        .filter((one) => one.spec.volumes.length > 0 || priorityOf(one.id) >= (spec.priority ?? 0))
        .reduce((sum, one) => sum + one.spec.resources.cpu, spec.resources.cpu);
      expect(fixedCores * 1000, `${service} waits, but fits on ${host.name}`).toBeGreaterThan(
        host.init.total.cpuMilli,
      );
    }
  }
}

function siteOf(node: string): string {
  return node.includes('/') ? node.slice(0, node.indexOf('/')) : '';
}

function checkVictim(state: OrchestratorState, victim: InstanceRecord): void {
  const { application, priority = 0, volumes } = state.specOf(victim);
  const neighbours = state.instancesOn(victim.child ?? '');
  const urgent = neighbours.filter(({ displaces }) => displaces?.includes(victim.id));
  const highest = Math.max(...urgent.map((one) => state.specOf(one).priority ?? 0));
  expect(highest, `preemption/lower-priority-only: ${victim.id}`).toBeGreaterThan(priority);
  expect(volumes, `preemption/never-data: ${victim.id}`).toEqual([]);
  const left = neighbours.filter(
    (one) =>
      application &&
      one.leaving === null &&
      state.specOf(one).application?.name === application.name,
  );
  expect(left, `preemption/whole-applications: ${victim.id}`).toEqual([]);
}
