/** Resolves the names that commands print to what one orchestrator calls the same thing. */

import { listNames } from '../../core/base/list-names.ts';
import { fullId } from '../../core/base/namespaces.ts';
import { splitServiceKey } from '../../core/base/parent-key.ts';
import { CodedError } from '../../core/model/errors.ts';
import { ApiClient } from '../api/api-client.ts';
import { inCluster } from '../api/in-cluster.ts';
import type { ApiTransport } from '../api/transport.ts';
import { unlessForbidden } from '../api/unless-forbidden.ts';
import type { ClusterPath } from '../context/cluster-path.ts';
import { isKindWord, type KindName, resourceKind } from '../kinds.ts';
import { fullNameIn, nearestLevel } from '../namespaces.ts';
import { locateInstance } from '../texts/services.ts';

/**
 * Returns the name under which the orchestrator lists a resource or a volume. At a site, a name
 * means the site's own, or else the one from the nearest level above.
 */
export async function resolveName(
  client: ApiClient,
  kind: KindName,
  written: string,
): Promise<string> {
  const name = fullNameIn(client, kind, written);
  if (kind === 'volume') return resolveVolume(client, name);
  if (!['service', 'application'].includes(kind) || splitServiceKey(name).level === 0) return name;
  return (await client.resource(resourceKind(kind), name)).name;
}

/** Adds the level to the full name of a volume: `db.1/data` for the parent's `db/data`. */
export async function resolveVolume(client: ApiClient, name: string): Promise<string> {
  const [owner = ''] = name.split('/');
  const level = nearestLevel(owner, await unlessForbidden(client.volumes(), []));
  return level > 0 ? name.replace('/', `.${level}/`) : name;
}

interface InstancePlace {
  readonly cluster: ClusterPath;
  readonly name: string;
}

/**
 * Finds an instance by the name that any level gives it: `pos-3` at the root, `pos-3.1` at its
 * site, or either after the path of the site. Returns null if `name` needs no translation.
 */
export async function findInstancePlace(
  transport: ApiTransport,
  path: ClusterPath,
  name: string,
): Promise<InstancePlace | null> {
  if (isKindWord(path[0] ?? '')) return null;
  const client = new ApiClient(transport);
  const { cluster, namespace } = transport;
  // `logs` prints the path from the server, and `top` the path from the command's site.
  const below = cluster.every((site, at) => path[at] === site) ? path.slice(cluster.length) : path;
  const id = fullId(name, namespace);
  const instances = await unlessForbidden(client.instances(), []);
  const own = instances.find((one) => one.id === id);
  if (own && `${locateInstance(own).site}/`.startsWith(below.map((site) => `${site}/`).join('')))
    return path.length > 0 ? { cluster, name } : null;

  const child = below[0] ?? instances.find((one) => id.startsWith(`${one.id}.`))?.child;
  if (child) {
    if (!(await unlessForbidden(client.hasChild('cluster', child), false))) return null;
    const site = [...cluster, child];
    const rest = [...site, ...below.slice(1)];
    const found = await inCluster(client, site, (at) =>
      findInstancePlace(at.transport, rest, name),
    );
    return found ?? { cluster: site, name };
  }

  const all = instances.filter((one) => one.id.startsWith(`${id}.`));
  const staying = all.filter(({ state }) => state !== 'STOPPING' && state !== 'TERMINATED');
  const copies = (staying.length > 0 ? staying : all).map((one) => name + one.id.slice(id.length));
  // A service's name can end in a number too.
  const service = fullNameIn(client, 'service', name);
  if (copies[0] === undefined || instances.some((one) => one.service === service)) return null;
  if (copies.length > 1)
    throw new CodedError('conflict', `${name} runs as ${listNames(copies)}; choose one`);
  return { cluster, name: copies[0] };
}
