/** Finds the instance whose output `logs INSTANCE --previous` shows. */

import { assignmentIdOf } from '../../core/base/ids.ts';
import { limits } from '../../core/base/limits/limits.ts';
import { CodedError } from '../../core/model/errors.ts';
import type { InstanceView } from '../../core/model/views/views.ts';
import type { ApiClient } from '../api/api-client.ts';
import { inCluster } from '../api/in-cluster.ts';
import { HintedError } from '../hinted-error.ts';
import { keyOfService, locateInstance } from '../texts/services.ts';

/** An instance with previous output, and the path of its cluster below the client's. */
interface PreviousOutput {
  readonly cluster: readonly string[];
  readonly id: string;
}

/**
 * Returns the instance itself if it has terminated or has an earlier run, and otherwise its
 * predecessor.
 */
export async function findPreviousOf(client: ApiClient, id: string): Promise<PreviousOutput> {
  const instance = (await client.instances()).find((one) => one.id === id);
  if (instance === undefined) return { cluster: [], id };
  const findReplaced = async () =>
    instance.replaces ? [instance.replaces] : findEndedOfService(client, instance.service);
  const previous = (await findPrevious(client, [instance], findReplaced)).at(-1);
  if (previous === undefined) throw nothingPrevious(id);
  return previous;
}

/** `findEnded` lists the instances that no longer exist here, oldest first. */
async function findPrevious(
  client: ApiClient,
  instances: readonly InstanceView[],
  findEnded: () => Promise<readonly string[]>,
): Promise<readonly PreviousOutput[]> {
  const found: PreviousOutput[] = [];
  for (const instance of instances)
    if (await hasEndedRun(client, instance)) found.push({ cluster: [], id: instance.id });
  if (found.length > 0) return found;
  for (const instance of instances) found.push(...(await findPreviousAtSite(client, instance)));
  if (found.length > 0) return found;
  const ended = (await findEnded()).slice(-Math.max(1, instances.length));
  return ended.map((id) => ({ cluster: [], id }));
}

/**
 * An instance keeps its id during an update, so only its site knows the program that it replaced.
 */
async function findPreviousAtSite(
  client: ApiClient,
  instance: InstanceView,
): Promise<readonly PreviousOutput[]> {
  const { child, id } = instance;
  if (child === null || locateInstance(instance).site === '') return [];
  const findCopies = async (site: ApiClient) => {
    const all = await site.instances();
    const copies = all.filter(({ assignment }) => assignment === id);
    return findPrevious(site, copies, async () => {
      const placed = (await site.decisions(limits.decisionRecords)).map((one) => one.instance);
      const isEnded = (copy: string) => !copies.some((one) => one.id === copy);
      return [...new Set(placed)].filter((copy) => assignmentIdOf(copy) === id && isEnded(copy));
    });
  };
  try {
    const found = await inCluster(client, [...client.transport.cluster, child], findCopies);
    return found.map((one) => ({ cluster: [child, ...one.cluster], id: one.id }));
  } catch (error) {
    // An offline site must not hide the output of the others.
    if (error instanceof CodedError) return [];
    throw error;
  }
}

async function hasEndedRun(client: ApiClient, instance: InstanceView): Promise<boolean> {
  if (instance.restarts > 0 || instance.state === 'FAILED') return true;
  if (instance.state !== 'RUNNING') return false;
  // Ask for the previous output too, because a node that has restarted forgets the restart count
  // but keeps the output.
  for await (const _ of client.logs(instance.id, { follow: false, previous: true, tail: 1 }))
    return true;
  return false;
}

/** The instances of the service that were placed and no longer exist, oldest first. */
async function findEndedOfService(client: ApiClient, service: string): Promise<readonly string[]> {
  const [decisions, instances, services] = await Promise.all([
    client.decisions(limits.decisionRecords),
    client.instances(service),
    client.services(),
  ]);
  const key = keyOfService(services.find(({ name }) => name === service) ?? { name: service });
  const ended = new Set(decisions.flatMap((one) => (one.service === key ? one.instance : [])));
  for (const { id } of instances) ended.delete(id);
  return [...ended];
}

export function nothingPrevious(name: string): HintedError {
  return new HintedError(
    'not_found',
    `previous output of ${name}: it has not restarted and did not replace another instance`,
    [],
    `Show the current output: tendril logs ${name}`,
  );
}
