/** What `tendril apply`, `delete` and `describe` do for topologies. */

import type { ResourceHooks } from '../../../cli/feature.ts';
import { DEFAULT_TIMEOUT_MS } from '../../../cli/options.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { MicroCloudClient } from './micro-cloud-client.ts';
import { formedMessage, waitForTopologies } from './wait-topologies.ts';

export const hooks: ResourceHooks = {
  async describe(client, name, context) {
    const { describeTopology } = await import('./describe-topology.ts');
    return describeTopology(client, name, context);
  },

  async waitUntilApplied({ client, shell }, names, timeoutMs = DEFAULT_TIMEOUT_MS) {
    await waitForTopologies(client, shell, names, { timeoutMs, until: 'running' });
    const lines: string[] = [];
    for (const name of names) lines.push(await formedMessage(client, name));
    return lines;
  },

  checkDeleteOptions(options) {
    if (!options.has('orphan')) return;
    if (options.has('cascade'))
      throw new CodedError('invalid_request', 'use either --cascade or --orphan, not both');
    if (options.has('stop') || options.has('force'))
      throw new CodedError('invalid_request', '--orphan stops nothing: omit --stop and --force');
  },

  async aroundDelete(client, name, options, remove) {
    const topologies = new MicroCloudClient(client.transport);
    if (options.has('orphan')) {
      await topologies.decide(name, 'orphan');
      return 'its clusters keep running';
    }
    const [force, stop] = [options.has('force'), options.has('stop')];
    if (force || stop) await topologies.dissolve(name, { force, stop });
    else await remove();
    return null;
  },

  async waitUntilDeleted({ client, shell }, names, timeoutMs, options) {
    if (options.has('orphan')) return;
    await waitForTopologies(client, shell, names, { timeoutMs, until: 'gone' });
  },
};
