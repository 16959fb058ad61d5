/** `tendril migrate` for an instance with data. */
import type { ApiClient } from '../../../cli/api/api-client.ts';
import { inCluster } from '../../../cli/api/in-cluster.ts';
import type { Shell } from '../../../cli/shell.ts';
import { CodedError } from '../../../core/model/errors.ts';
import type { InstanceView } from '../../../core/model/views/views.ts';
import { hasMoveEnded } from '../core/records.ts';
import { followMoves, listMoves, waitForMove } from './follow-moves.ts';

/**
 * Sends the request to the lowest orchestrator above both nodes, and follows the move. `to` is the
 * path of the target, which is empty for any node of the same site. The path of the instance's own
 * node cancels a move.
 */
export async function migrateData(
  client: ApiClient,
  shell: Shell,
  instance: InstanceView,
  to: readonly string[],
): Promise<void> {
  const { child, id, node } = instance;
  const findLatest = async () =>
    (await listMoves(client)).findLast(({ instances }) => instances.includes(id));
  const before = await findLatest();
  const running = before && !hasMoveEnded(before) ? before : null;
  const [first = child, ...rest] = to;
  const isAtSite = node !== child;
  const isThere = to.length > 0 && `${node}/`.startsWith(`${to.join('/')}/`);
  if (isAtSite && first === child && !running)
    return inCluster(client, [...client.transport.cluster, child ?? ''], async (site) => {
      const copies = (await site.instances()).filter(({ assignment }) => assignment === id);
      const copy = copies.find(({ state }) => state !== 'STOPPING');
      if (!copy) throw new CodedError('not_found', `instance ${id} at ${child}`);
      await migrateData(site, shell, copy, isThere ? copy.node.split('/') : rest);
    });
  if (isThere) {
    await client.migrate(id, isAtSite ? { cluster: child ?? '' } : { node });
    if (running) await waitForMove(client, shell, running);
    shell.stdout.write(`instance/${id} stays on ${node}\n`);
    return;
  }
  const isSameMove =
    running && (to.length === 0 || `${running.to}/`.startsWith(`${to.join('/')}/`));
  if (!isSameMove) await client.migrate(id, await findPlace(client, to));
  await followMoves(client, shell, [(await findLatest()) ?? []].flat());
}

async function findPlace(client: ApiClient, [first, ...rest]: readonly string[]) {
  if (first === undefined) return {};
  if (rest.length > 0) return { cluster: first, node: rest.join('/') };
  return (await client.hasChild('cluster', first)) ? { cluster: first } : { node: first };
}
