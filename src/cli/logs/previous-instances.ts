/** Finds the instances whose output `logs --previous` shows. */
import { limits } from '../../core/base/limits/limits.ts';
import type { InstanceView } from '../../core/model/views/views.ts';
import type { ApiClient } from '../api/api-client.ts';
import { HintedError } from '../hinted-error.ts';
import { keyOfService } from '../texts/services.ts';

/**
 * Returns the instance itself if it has terminated or has an earlier run, and otherwise its
 * predecessor.
 */
export async function findPreviousOf(client: ApiClient, id: string): Promise<string> {
  const instance = (await client.instances()).find((one) => one.id === id);
  if (instance === undefined || (await hasEndedRun(client, instance))) return id;
  const previous = instance.replaces ?? (await findEnded(client, instance.service)).at(-1);
  if (previous === undefined) throw nothingPrevious(id);
  return previous;
}

/**
 * The instances that have an earlier run or, if there are none, the predecessors of the instances.
 * The service may have been deleted.
 */
export async function findPreviousOfService(
  client: ApiClient,
  service: string,
): Promise<readonly string[]> {
  const instances = await client.instances(service);
  const restarted: string[] = [];
  for (const instance of instances)
    if (await hasEndedRun(client, instance)) restarted.push(instance.id);
  if (restarted.length > 0) return restarted;
  const ended = (await findEnded(client, service)).slice(-Math.max(1, instances.length));
  if (ended.length > 0) return ended;
  await client.service(service);
  throw nothingPrevious(service);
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
async function findEnded(client: ApiClient, service: string): Promise<readonly string[]> {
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

function nothingPrevious(name: string): HintedError {
  return new HintedError(
    'not_found',
    `previous output of ${name}: it has not restarted and did not replace another instance`,
    [],
    `Show the current output: tendril logs ${name}`,
  );
}
