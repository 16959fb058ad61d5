/**
 * Improves the error for a name that does not exist. It may be a name of another kind, an instance
 * that was replaced, or a typo.
 */

import { serviceOfId } from '../core/base/ids.ts';
import { limits } from '../core/base/limits/limits.ts';
import { namespaceOf, shortName } from '../core/base/namespaces.ts';
import { nearest } from '../core/base/nearest.ts';
import { splitServiceKey } from '../core/base/parent-key.ts';
import { CodedError } from '../core/model/errors.ts';
import type { ApiClient } from './api/api-client.ts';
import { inCluster } from './api/in-cluster.ts';
import { HintedError } from './hinted-error.ts';
import { KINDS, pluralOf } from './kinds.ts';

/** Returns the error with an explanation, or unchanged if there is none. */
export async function explainMissing(client: ApiClient, error: unknown): Promise<unknown> {
  if (!(error instanceof CodedError) || error.code !== 'not_found' || error.details.length > 0)
    return error;
  const [, what = '', named = '', name = ''] =
    /: ((node or site|\w+) (\S+))$/.exec(error.message) ?? [];
  const kind = named === 'node or site' ? 'node' : named;
  if (!KINDS.includes(kind)) return error;
  const { cluster } = client.transport;
  // If the missing cluster is part of `--site`, ask its parent, which knows the valid names.
  const level = kind === 'site' ? cluster.indexOf(name) : -1;
  const asked = level < 0 ? cluster : cluster.slice(0, level);
  return inCluster(client, asked, async (at) => {
    // If the explanation fails, the user still gets the original error.
    const message = await explanation(at, kind, name).catch(() => null);
    const details = message === null ? [] : [{ field: '', message }];
    const { program } = at.transport;
    const hint =
      kind === 'namespace' && message === null
        ? `Create it: ${program} namespace create ${name}`
        : `List them: ${program} get ${pluralOf(kind)}`;
    return new HintedError('not_found', what, details, hint);
  });
}

async function explanation(client: ApiClient, kind: string, name: string): Promise<string | null> {
  if (kind === 'node' || kind === 'site') return explainChild(client, kind, name);
  if (kind !== 'service' && kind !== 'instance') {
    const { loadViewSource } = await import('./view-source.ts');
    const source = await loadViewSource(kind);
    const entries = await source.load(client, [], undefined, []);
    return meant(
      entries.map((entry) => entry.name),
      name,
    );
  }
  const views = await client.services();
  const services = views.map((service) => service.name);
  if (kind === 'instance' && services.includes(name))
    return `${name} is a service. List its instances: ${client.transport.program} get instances --service ${name}`;
  const namesake = views.find(
    (one) => one.owner === 'user' && one.name !== name && shortName(one.name) === shortName(name),
  )?.name;
  if (kind === 'service' && namesake)
    return `${shortName(name)} exists in another namespace. Add: -n ${namespaceOf(namesake)}`;
  // Compose users know a service by its name within the project.
  const members = views.filter(
    ({ application, name: full }) =>
      application &&
      splitServiceKey(full).name === `${shortName(splitServiceKey(application).name)}-${name}`,
  );
  if (kind === 'service' && members.length > 0)
    return `did you mean ${members.map((one) => one.name).join(' or ')}?`;
  const gone = await fateOf(client, name);
  if (gone !== null) return gone;
  const ofParent = views.find(
    (one) => one.owner === 'parent' && splitServiceKey(one.name).name === serviceOfId(name),
  );
  if (kind === 'service' && ofParent) return `did you mean ${ofParent.name}?`;
  const below = await findInClusters(client, name);
  if (below !== null) return below;
  return meant(
    kind === 'service' ? services : (await client.instances()).map(({ id }) => id),
    name,
  );
}

/** Points the user to the first cluster that has a service or an instance with this name. */
async function findInClusters(client: ApiClient, name: string): Promise<string | null> {
  const { askAllClusters } = await import('./all-clusters.ts');
  const search = async (at: ApiClient) => {
    const [services, instances] = await Promise.all([at.services(), at.instances()]);
    const names = [...services.map((one) => one.name), ...instances.map(({ id }) => id)];
    return names.includes(name) ? [at.transport.program] : [];
  };
  const { answers } = await askAllClusters(client, search);
  const programs = answers.flatMap(({ answer, cluster }) => (cluster === '' ? [] : answer));
  if (programs.length === 0) return null;
  const where = programs.length === 1 ? 'a site' : `${programs.length} sites`;
  return `${name} exists at ${where}. Begin the command with: ${programs[0]}`;
}

/** Searches the nodes and clusters at any depth, starting with those of `kind`. */
async function explainChild(
  client: ApiClient,
  kind: 'node' | 'site',
  name: string,
): Promise<string | null> {
  const [{ items }, children] = await Promise.all([client.nodes(), client.clusters()]);
  const nodes = items.map((node) => node.name);
  const clusters = [
    ...children.map((child) => child.name),
    ...nodes.flatMap((path) => /^(.+)\//.exec(path)?.[1] ?? []),
  ];
  if (kind === 'node') return meant([...nodes, ...clusters], name);
  return nodes.includes(name) ? `${name} is a node` : meant([...clusters, ...nodes], name);
}

/**
 * Suggests the path that is most similar to `name`. A path also matches by its last segment,
 * because users often omit the cluster.
 */
function meant(paths: readonly string[], name: string): string | null {
  const lastParts = paths.map((path) => path.slice(path.lastIndexOf('/') + 1));
  const near = nearest(name, [...lastParts, ...paths]);
  return near === undefined ? null : `did you mean ${paths[lastParts.indexOf(near)] ?? near}?`;
}

/**
 * Explains that an instance no longer exists, and which one replaced it. Returns null if it never
 * existed.
 */
export async function fateOf(client: ApiClient, id: string): Promise<string | null> {
  const decisions = await client.decisions(limits.decisionRecords);
  if (!decisions.some(({ instance, replaces }) => instance === id || replaces === id)) return null;
  const present = new Set((await client.instances()).map((instance) => instance.id));
  if (present.has(id)) return null;
  let successor: string | undefined = id;
  // The records are in order, so one pass finds the last replacement.
  for (const { instance, replaces } of decisions) if (replaces === successor) successor = instance;
  return successor !== id && present.has(successor)
    ? `${id} was replaced by ${successor}`
    : `${id} no longer exists`;
}
