/**
 * Turns the `publish` entries of the services that were declared here into the ports that each
 * orchestrator opens, with the certificates of their routes (ADR 0042).
 *
 *  - https/one-namespace-per-host: All ports with a host belong to one namespace.
 *  - https/key-only-where-opened: A certificate is attached to the routes of its host and to
 *    nothing else, so only the orchestrators that open them, and those on the way, get its key.
 */

import { namespaceOf } from '../../../core/base/namespaces.ts';
import type { PublishedPort } from '../../../core/model/messages/publication.ts';
import { identityOf } from '../../../core/model/messages/publication.ts';
import { regionOfSite } from '../../../core/model/sites/site-path.ts';
import {
  hasSiteName,
  hostAtSite,
  httpPortOf,
  isRoute,
  isValidHost,
  PER_SITE,
  type PublishEntry,
  portOf,
} from '../../../core/model/spec/publish.ts';
import { isForEachPlace } from '../../../core/model/spec/replica-count.ts';
import type { ServiceSpec } from '../../../core/model/spec/service.ts';
import { automaticCertificateOf } from '../../../core/orchestrator/state/queries.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { declaredSite, declaredSites } from '../../sites/core/declared-sites.ts';
import { SiteResolver } from '../../values/core/resolver.ts';
import { isNode } from './site-scope.ts';

/** A service that was declared here and publishes ports. */
export interface PublishingService {
  /** As the user declared it, with the names of its certificates. */
  readonly spec: ServiceSpec;
  /** The paths of the sites that run it. Empty unless an entry depends on them. */
  readonly sites: readonly string[];
}

/** A host with `tls: auto`. */
export interface AutomaticHost {
  readonly host: string;
  readonly namespace: string;
  /** The services with a route for the host. */
  readonly services: readonly string[];
  /**
   * Where the host is opened. `at` is empty for this orchestrator, and `httpPort` is null where
   * HTTP-01 responses are not served.
   */
  readonly places: readonly { readonly at: string; readonly httpPort: number | null }[];
}

export interface DeclaredPorts {
  readonly ports: readonly PublishedPort[];
  readonly automaticHosts: readonly AutomaticHost[];
  /** The first problem of each service that has one. */
  readonly problems: ReadonlyMap<string, string>;
  /** The name of the Secret of each route that has one. */
  readonly secrets: ReadonlyMap<PublishedPort, string>;
}

/** One place at which an entry is opened, for one host. */
interface Opening {
  readonly service: string;
  readonly entry: PublishEntry;
  readonly at: string;
  readonly host: string | undefined;
  /** The path of the only site that it reaches. */
  readonly site?: string;
  readonly staysInSite: boolean;
}

export function dependsOnSites({ at, host }: PublishEntry): boolean {
  return at === PER_SITE || hasSiteName(host);
}

/**
 * The paths of the sites that these children stand for. The own nodes have the empty path. A region
 * does not tell its parent where it runs a service, so it stands for the Sites declared below it.
 */
export function sitesOf(state: OrchestratorState, children: Iterable<string>): string[] {
  const below = new Map<string, string[]>();
  const regions = new Set<string>();
  for (const { name } of declaredSites(state)) {
    for (let above = regionOfSite(name); above !== ''; above = regionOfSite(above))
      regions.add(above);
    const [child = '', ...rest] = name.split('/');
    if (rest.length > 0 && !below.get(child)?.push(name)) below.set(child, [name]);
  }
  const paths = [...children].flatMap((child) => {
    if (isNode(state, child)) return '';
    const declared = below.get(child) ?? [child];
    return declared.filter((path) => !regions.has(path));
  });
  return [...new Set(paths)].sort();
}

export function nameOfSite(state: OrchestratorState, path: string): string {
  return path.slice(path.lastIndexOf('/') + 1) || state.name;
}

export function declarePorts(
  state: OrchestratorState,
  services: ReadonlyMap<string, PublishingService>,
): DeclaredPorts {
  const problems = new Map<string, string>();
  const noteProblem = (service: string, problem: string): void => {
    if (problem !== '' && !problems.has(service)) problems.set(service, problem);
  };
  const all = [...services].flatMap(([key, service]) => openingsOf(state, key, service));
  // The limit on ports cuts off the end of a namespace's list, so the newest site comes last.
  const joinedAtMs = ({ at, entry, site = at }: Opening) =>
    dependsOnSites(entry)
      ? (state.children.get(site.split('/')[0] ?? '')?.record.joinedAtMs ?? 0)
      : -1;
  const openings = withoutTakenHosts(state, all, noteProblem).sort(
    (a, b) => joinedAtMs(a) - joinedAtMs(b),
  );
  const ports: PublishedPort[] = [];
  const secrets = new Map<PublishedPort, string>();
  let resolver: SiteResolver | undefined;
  for (const opening of openings) {
    const { at, entry, host = '', service, site } = opening;
    const port = portAt(opening);
    ports.push(port);
    if (!isRoute(entry)) continue;
    const automatic = entry.tls && automaticCertificateOf(state, host, namespaceOf(service));
    if (entry.certificate === undefined) {
      const { certificate, problem = '' } = automatic ?? {};
      if (certificate) port.certificate = { digest: certificate.digest, texts: [certificate.text] };
      const reason = problem || (certificate ? '' : 'waiting for a certificate');
      noteProblem(service, reason && `${host}: ${reason}`);
    } else {
      resolver ??= new SiteResolver(state);
      const { item, resource = '' } =
        resolver.sourceOf(site ?? at, `secrets.${entry.certificate}`) ?? {};
      if (typeof item === 'object') {
        port.certificate = { digest: item.digest, texts: item.texts };
        secrets.set(port, resource.slice(resource.indexOf('/') + 1));
      } else noteProblem(service, `${host}: its site lacks the secret ${entry.certificate}`);
    }
    const httpPort = httpPortOf(entry);
    if (httpPort === null) continue;
    const challenges = [...(automatic?.challenges ?? [])];
    const { path: _, ...common } = identityOf(port);
    const redirect = { ...common, port: httpPort, redirectTo: port.port };
    ports.push({ ...redirect, ...(challenges.length > 0 && { challenges }) });
  }
  return { ports, automaticHosts: automaticHostsOf(openings), problems, secrets };
}

function openingsOf(
  state: OrchestratorState,
  service: string,
  { sites, spec }: PublishingService,
): Opening[] {
  return spec.publish.flatMap((entry) => {
    const { at: places, host, scope } = entry;
    const staysInSite = isForEachPlace(spec) && scope !== 'anywhere';
    const named = places === PER_SITE ? sites : places.map((at) => (at === state.name ? '' : at));
    return (places.length === 0 ? [''] : [...new Set(named)]).flatMap((at): Opening[] => {
      if (!host || !hasSiteName(host)) return [{ service, entry, at, host, staysInSite }];
      const isServed = (site: string) => site === at || at === '' || site.startsWith(`${at}/`);
      return (places === PER_SITE ? [at] : sites.filter(isServed)).map((site) => {
        const own = hostAtSite(host, nameOfSite(state, site));
        return { service, entry, at, host: own, site, staysInSite };
      });
    });
  });
}

/**
 * `apply` refuses a taken host, but a site that joins later can give `${site.name}` one, and may
 * have chosen its name for that. A host that is written out then stays with its places, and any
 * other host with one site, preferably a declared one (https/key-only-where-opened).
 */
function withoutTakenHosts(
  state: OrchestratorState,
  openings: readonly Opening[],
  noteProblem: (service: string, problem: string) => void,
): Opening[] {
  const rankOf = ({ site }: Opening) =>
    site === undefined ? 0 : declaredSite(state, site) ? 1 : 2;
  const owners = new Map<string, Opening>();
  for (const one of openings.toSorted((a, b) => rankOf(a) - rankOf(b)))
    if (one.host !== undefined && !owners.has(one.host)) owners.set(one.host, one);
  const written = new Set(
    openings.flatMap(({ at, host, site }) => (site === undefined ? `${host} ${at}` : [])),
  );
  return openings.filter(({ host = '', service, site }) => {
    const owner = owners.get(host);
    if (!owner) return true;
    if (!isValidHost(host)) noteProblem(service, `the name of its site makes ${host} too long`);
    else if (namespaceOf(owner.service) !== namespaceOf(service))
      noteProblem(service, `another namespace publishes ${host}`);
    else if (site === undefined || site === owner.site || written.has(`${host} ${site}`))
      return true;
    else
      noteProblem(
        service,
        `${site} cannot have ${host}, which ${owner.service} publishes for another place`,
      );
    return false;
  });
}

function portAt({ at, entry, host, service, site, staysInSite }: Opening): PublishedPort {
  return {
    at,
    port: portOf(entry),
    ...(host !== undefined && { host }),
    proxyProtocol: entry.proxyProtocol,
    service,
    ...(staysInSite && { staysInSite: true as const }),
    ...(isRoute(entry) && { path: entry.path ?? '/' }),
    ...(entry.trustedProxies && { trustedProxies: entry.trustedProxies }),
    ...(site !== undefined && { site: at === '' ? site : site.slice(at.length + 1) }),
  };
}

function automaticHostsOf(openings: readonly Opening[]): AutomaticHost[] {
  const byHost = new Map<string, [Opening, ...Opening[]]>();
  for (const one of openings)
    if (one.entry.tls && one.host !== undefined && !byHost.get(one.host)?.push(one))
      byHost.set(one.host, [one]);
  return [...byHost].map(([host, own]) => {
    const places = own.map(({ at, entry }) => ({ at, httpPort: httpPortOf(entry) }));
    return {
      host,
      namespace: namespaceOf(own[0].service),
      services: [...new Set(own.map(({ service }) => service))],
      places: [...new Map(places.map((one) => [`${one.at} ${one.httpPort}`, one])).values()],
    };
  });
}
