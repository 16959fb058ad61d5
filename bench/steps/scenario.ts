/** What an orchestrator goes through in `bench steps`. It ends as it began, without services. */
import { assert } from '../../src/core/base/assert.ts';
import { limits } from '../../src/core/base/limits/limits.ts';
import { serviceSpecSchema } from '../../src/core/model/spec/service.ts';
import type { TimedSite } from './timed-site.ts';

export const INSTANCES_PER_NODE = 2;
const SERVICES = 20;

export function runScenario(site: TimedSite, nodes: number): void {
  const { state } = site.core;
  const instances = INSTANCES_PER_NODE * nodes;
  const names = Array.from({ length: SERVICES }, (_, index) => `web${index}`);
  const apply = (name: string, command: string, labels = {}) => {
    const resources = { cpu: 0.1, memory: '64Mi' };
    const replicas = instances / SERVICES;
    const spec = serviceSpecSchema.parse({
      runtime: 'process',
      command: [command],
      replicas,
      resources,
    });
    site.request({ type: 'applyService', name, labels, spec });
  };
  const running = () => [...site.nodes.values()].reduce((sum, one) => sum + one.instances.size, 0);

  site.join(nodes);
  site.pass(2_000);

  for (const name of names) apply(name, 'true');
  site.pass(2_000);
  assert(running() === instances, 'all instances are running');

  site.pass(65_000);

  const { snapshotIndex } = site.core.logPosition;
  for (let entry = 0; entry < limits.logEntriesPerSnapshot; entry += 1)
    site.request({ type: 'cordonChild', child: 'n0', cordoned: entry % 2 === 0 });
  assert(site.core.logPosition.snapshotIndex > snapshotIndex, 'a snapshot was taken');

  for (let index = 0; index < nodes; index += 100) site.nodes.delete(`n${index}`);
  site.pass(30_000);
  assert(running() === instances, 'the instances of the lost nodes were replaced');

  for (const name of names) site.request({ type: 'deleteService', name });
  site.pass(2_000);
  assert(running() === 0 && state.instances.size < instances / 10, 'the instances have ended');
}
