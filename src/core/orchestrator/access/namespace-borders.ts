/**
 * Checks what a spec may use from other namespaces (namespaces/owner-shares), and which ports those
 * namespaces have published.
 */

import { nameOfSite, sitesOf } from '../../../services/connections/core/declared-ports.ts';
import { declaredSites } from '../../../services/sites/core/declared-sites.ts';
import { isEqual } from '../../base/equal.ts';
import { namespaceOf, namespaceOfKey, relativeKey } from '../../base/namespaces.ts';
import { foreignReferences } from '../../kinds/references.ts';
import { matchesPattern } from '../../model/object.ts';
import {
  hasSiteName,
  hostAtSite,
  httpPortOf,
  PER_SITE,
  type PublishEntry,
  portOf,
} from '../../model/spec/publish.ts';
import type { ServiceSpec } from '../../model/spec/service.ts';
import { mayUse } from '../../model/spec/sharing.ts';
import { storedObjects } from '../state/queries.ts';
import type { ServiceRecord } from '../state/records.ts';
import type { OrchestratorState } from '../state/state.ts';

/** Whether the service's current spec allows the namespace `user` to use it. */
export function isSharedWith({ generation, service, specs }: ServiceRecord, user: string): boolean {
  return mayUse(user, namespaceOf(service), specs.get(generation));
}

/**
 * Describes the services and objects of other namespaces that the spec refers to but may not use.
 * The message is the same if they do not exist, so that it reveals nothing about other teams.
 */
export function findUnshared(
  state: OrchestratorState,
  kind: string,
  spec: unknown,
  user: string,
): string[] {
  return foreignReferences(kind, spec, user).flatMap(({ name, named }) => {
    if (named === 'service') {
      const service = state.services.get(name);
      return service && isSharedWith(service, user)
        ? []
        : `service ${name} with sharedWith: [${user}]`;
    }
    if (named !== 'object') return [];
    const isShared = storedObjects(state).some(
      (one) => matchesPattern(name, one.key) && mayUse(user, namespaceOfKey(name), one),
    );
    return isShared ? [] : `object ${relativeKey(name, user)} that is shared with ${user}`;
  });
}

/**
 * Finds the first host, or port at the same place, that a service of another namespace already
 * publishes. Without this check, one team could capture the users of another, or get a certificate
 * for its host (https/one-namespace-per-host). Every namespace of a parent counts as another one.
 */
export function findTakenPort(
  state: OrchestratorState,
  { publish }: ServiceSpec,
  namespace: string,
): string | undefined {
  if (publish.length === 0) return undefined;
  const entriesOf = (isOwn: boolean) =>
    [...state.services.values()]
      .filter(({ deleting, owner }) => owner === 'user' && !deleting)
      .filter(({ key }) => (namespaceOf(key) === namespace) === isOwn)
      // Check all stored versions, because a rollback restores the ports of an earlier one.
      .flatMap(({ specs }) => [...specs.values()].flatMap((spec) => spec.publish));
  const others = entriesOf(false);
  // A site that joins later can make two admitted hosts collide, which must not block releases.
  const own = entriesOf(true);
  const admitted = new Set(own.map(({ host }) => host));
  const sites = listSitePaths(state).map((path) => nameOfSite(state, path));
  const hostsOf = ({ host }: PublishEntry) =>
    host && hasSiteName(host)
      ? [host, ...sites.map((site) => hostAtSite(host, site))]
      : (host ?? []);
  const hostsFromAbove = state.parentPublished.flatMap(({ host }) => host ?? []);
  const takenHosts = new Set([...others.flatMap(hostsOf), ...hostsFromAbove]);
  for (const entry of publish) {
    const host = [hostsOf(entry)].flat().find((one) => takenHosts.has(one));
    if (host !== undefined && !admitted.has(entry.host)) return `${host}:${portOf(entry)}`;
    const rivals = others.filter((other) => sharePlace(state, entry, other)).flatMap(listenersOf);
    // The parent does not know the ports here, and may publish one of them later.
    const isNew = !own.some((one) =>
      isEqual([one.at, listenersOf(one)], [entry.at, listenersOf(entry)]),
    );
    if (isNew) rivals.push(...listenersFromAbove(state, entry));
    const taken = listenersOf(entry).find(({ port, protocol }) =>
      rivals.some((one) => one.port === port && (protocol === 'tcp' || one.protocol !== protocol)),
    );
    if (taken) return `port ${taken.port}`;
  }
  return undefined;
}

function listSitePaths(state: OrchestratorState): string[] {
  const declared = declaredSites(state).map(({ name }) => name);
  return ['', ...sitesOf(state, state.children.keys()), ...declared];
}

/**
 * Describes the first new host that is written in full, and that would close the route which a site
 * gets from `${site.name}` (https/key-only-where-opened). `pending` has the specs that are applied
 * together, including the one of `name`.
 */
export function describeDisplacedSite(
  state: OrchestratorState,
  name: string,
  pending: ReadonlyMap<string, ServiceSpec>,
): string | undefined {
  const specOf = (key: string) => {
    const service = state.services.get(key);
    return service?.owner === 'user' && !service.deleting
      ? service.specs.get(service.generation)
      : undefined;
  };
  const entries = pending.get(name)?.publish ?? [];
  const added = entries.filter(
    ({ host }) =>
      host && !hasSiteName(host) && !specOf(name)?.publish.some((one) => one.host === host),
  );
  if (added.length === 0) return undefined;
  const paths = listSitePaths(state);
  const isOpenedAt = ({ at }: PublishEntry, path: string) =>
    at === PER_SITE || (at.length === 0 ? path === '' : at.includes(path || state.name));
  for (const key of state.services.keys())
    for (const { host: template = '' } of (pending.get(key) ?? specOf(key))?.publish ?? [])
      for (const path of hasSiteName(template) ? paths : []) {
        const host = hostAtSite(template, nameOfSite(state, path));
        const rivals = added.filter((one) => one.host === host);
        if (rivals.length > 0 && !rivals.some((one) => isOpenedAt(one, path)))
          return `${key} publishes ${host} as ${template}; write the host the same way, or add ${path || state.name} to its at`;
      }
  return undefined;
}

/** Hosts can share a port with TLS, or a port with plain HTTP. */
interface Listener {
  readonly port: number;
  readonly protocol: 'tcp' | 'tls' | 'http';
}

function listenersFromAbove(state: OrchestratorState, entry: PublishEntry): Listener[] {
  return state.parentPublished
    .filter(({ at }) => sharePlace(state, entry, { at: at === '' ? [] : [at] }))
    .map(({ host, port, redirectTo }) => ({
      port,
      protocol: redirectTo ? 'http' : host ? 'tls' : 'tcp',
    }));
}

function listenersOf(entry: PublishEntry): Listener[] {
  const main = { port: portOf(entry), protocol: entry.host ? 'tls' : 'tcp' } as const;
  const port = httpPortOf(entry);
  return port === null ? [main] : [main, { port, protocol: 'http' }];
}

function sharePlace(
  { name }: OrchestratorState,
  one: PublishEntry,
  other: Pick<PublishEntry, 'at'>,
): boolean {
  if (one.at === PER_SITE || other.at === PER_SITE) return true;
  const [own, others] = [one.at, other.at].map((at) => (at.length === 0 ? [name] : at));
  return own?.some((place) => others?.includes(place)) === true;
}
