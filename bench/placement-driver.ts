/** Instances requested at once from an orchestrator core with 10,000 simulated children. */
import { assert } from '../src/core/base/assert.ts';
import { type PlacementPolicyName, serviceSpecSchema } from '../src/core/model/spec/service.ts';
import type { Log } from '../src/ports/log.ts';
import { CoreDriver, type CoreTimes } from './core-driver.ts';

const CHILDREN = 10_000;
/** Two for each child on average. It takes seconds to place them all. */
export const PLACEMENTS = 20_000;

export class PlacementDriver {
  readonly #driver: CoreDriver;
  readonly #sentInstances = new Set<string>();

  constructor(log: Log, policy: PlacementPolicyName) {
    this.#driver = new CoreDriver(log, {
      policy,
      children: CHILDREN,
      desired: (_, { set }) => {
        for (const { id } of set) this.#sentInstances.add(id);
      },
    });
  }

  async place(services: number): Promise<CoreTimes & { readonly entries: readonly Uint8Array[] }> {
    const driver = this.#driver;
    const times = await driver.run(() =>
      driver.measure(
        () => this.#requestServices(services),
        () => this.#sentInstances.size === PLACEMENTS && driver.answeredCount === services,
      ),
    );
    assert(
      [...driver.core.state.instances.values()].every(({ child }) => child !== null),
      'all are placed',
    );
    return { ...times, entries: driver.entries };
  }

  #requestServices(services: number): void {
    for (let index = 0; index < services; index += 1) {
      const spec = serviceSpecSchema.parse({
        runtime: 'process',
        command: ['true'],
        replicas: PLACEMENTS / services,
        resources: { cpu: 0.1, memory: '64Mi' },
      });
      this.#driver.request(index, { type: 'applyService', name: `web${index}`, labels: {}, spec });
    }
  }
}
