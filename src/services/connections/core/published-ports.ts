/**
 * The ports that this orchestrator and the clusters below it open for users of services (ADR 0040).
 * An orchestrator tells each of its clusters what to open, and the cluster stores the list, so the
 * ports stay open while the parent is offline.
 *
 *  - connections/published-only: A cluster connects its users only with services that its parent
 *    has told it to publish.
 */

import { isEqual } from '../../../core/base/equal.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { splitServiceKey } from '../../../core/base/parent-key.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { ABOVE } from '../../../core/model/messages/connections.ts';
import {
  identityOf,
  type PortFailure,
  type PublishedPort,
} from '../../../core/model/messages/publication.ts';
import { type OpenPort, PER_SITE, portOf } from '../../../core/model/spec/publish.ts';
import { withoutChanges } from '../../../core/orchestrator/children/desired.ts';
import type { ObservedChild } from '../../../core/orchestrator/children/observed-child.ts';
import type { OrchestratorContext } from '../../../core/orchestrator/context.ts';
import type { AppliedChanges } from '../../../core/orchestrator/state/changes.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import {
  type AutomaticHost,
  type DeclaredPorts,
  declarePorts,
  dependsOnSites,
  type PublishingService,
  sitesOf,
} from './declared-ports.ts';
import { findExcessCertificates, findExcessPorts } from './port-budgets.ts';
import { PublishedAddresses } from './published-addresses.ts';
import { findServingPorts, withServingPorts } from './serving-ports.ts';
import { instancesOfOwnSite, targetOfPort } from './site-scope.ts';

export class PublishedPorts {
  readonly addresses: PublishedAddresses;
  readonly #context: OrchestratorContext;
  /** This orchestrator's own services that publish ports, by key. */
  readonly #declared = new Map<string, PublishingService>();
  #own: DeclaredPorts = { ports: [], automaticHosts: [], problems: new Map(), secrets: new Map() };
  /** The services with ports beyond `limits.publishedPorts`. */
  #cutOff: ReadonlySet<string> = new Set();
  /** The routes below whose certificates are beyond `limits.routeCertificateBytes`. */
  #excess: ReadonlySet<PublishedPort> = new Set();
  /** By the key of the service (connections/ports-follow-serving). */
  readonly #serving = new Map<string, readonly PublishedPort[]>();
  /**
   * All published ports, including the parent's. The array is only replaced when something changes.
   */
  #all: readonly PublishedPort[] = [];
  #here: readonly PublishedPort[] = [];
  #ofParent: readonly PublishedPort[] = [];
  #isOutdated = false;
  /** The ports last sent to each cluster. */
  readonly #sent = new Map<string, { session: string; ports: readonly PublishedPort[] }>();
  /** The ports that could not be opened, here or as reported by clusters. */
  readonly #closed = new Map<string, readonly PortFailure[]>();
  #closedForParent: readonly PortFailure[] | undefined;
  /**
   * Children that may need an update, because they may have connected or the ports have changed.
   */
  readonly #due = new Set<string>();

  constructor(context: OrchestratorContext) {
    this.#context = context;
    this.addresses = new PublishedAddresses(context);
    context.feed.subscribe({
      serviceChanged: (key) => this.#noteService(key),
      serviceRemoved: (key) => this.#noteService(key),
      childChanged: (name) => this.#due.add(name),
      observationsReset: () => {
        const { services } = context.state;
        const known = [...this.#declared.keys(), ...this.#serving.keys()];
        for (const key of new Set([...known, ...services.keys()])) this.#noteService(key);
        this.#isOutdated = true; // the certificates may be others
      },
    });
  }

  /**
   * The ports that this orchestrator opens itself. Returns the same object until something changes.
   */
  get here(): readonly PublishedPort[] {
    this.#refresh();
    return this.#here;
  }

  /**
   * The hosts of the services declared here that need a certificate by ACME. Returns the same
   * object until something changes.
   */
  get automaticHosts(): readonly AutomaticHost[] {
    this.#refresh();
    return this.#own.automaticHosts;
  }

  /** Follows the certificates of routes, and the Sites that `${site.name}` stands for. */
  entryApplied({ changedResources, hasNewCertificates }: AppliedChanges): void {
    if (this.#declared.size === 0) return;
    const isSource = (resource: string) => /^(Secret|Site)\//.test(resource);
    if (!hasNewCertificates && ![...changedResources].some(isSource)) return;
    this.#isOutdated = true;
    for (const name of [...this.#declared.keys()]) {
      this.#noteService(name);
      this.#context.emit({ type: 'changed', kind: 'service', name });
    }
  }

  /** The Secrets declared here that the cluster gets as the certificates of routes. */
  secretsOf(child: string): readonly string[] {
    this.#refresh();
    const names = [...this.#own.secrets].flatMap(([{ at }, name]) =>
      at.split('/')[0] === child ? name : [],
    );
    return [...new Set(names)];
  }

  /** The routes, here or below, whose certificate is this Secret. */
  routesOfSecret(secret: string): readonly PublishedPort[] {
    this.#refresh();
    return [...this.#own.secrets].flatMap(([port, name]) => (name === secret ? port : []));
  }

  /** The ports that the cluster opens, or passes on to the clusters below it. */
  portsOf(child: string): readonly PublishedPort[] {
    this.#refresh();
    return portsBelow(this.#all, child, this.#excess);
  }

  /**
   * The local name of the service that the cluster asks for. Rejects a service that the cluster
   * does not publish (connections/published-only).
   */
  findFor(child: string, service: string): string {
    if (this.portsOf(child).some((port) => port.service === service))
      return service.slice(ABOVE.length);
    throw new CodedError('not_found', `${child} does not publish service ${service}`);
  }

  /** Like `findFor`, but for a replica of this orchestrator, which uses `targetOfPort`. */
  findHere(service: string): string {
    if (this.here.some((port) => targetOfPort(port) === service)) return service;
    throw new CodedError('not_found', `this orchestrator does not publish service ${service}`);
  }

  /**
   * Whether users of the service must be served within their own site (connections/stay-in-site).
   * `service` is a name returned by `findFor` or `findHere`. `child` is the cluster that opens the
   * port, or null for this orchestrator.
   */
  staysInSite(service: string, child: string | null): boolean {
    if (child === null)
      return this.here.some((one) => targetOfPort(one) === service && one.staysInSite);
    // Only restrict the cluster if all of its ports for the service must stay in their site. If
    // just some must, the cluster enforces that itself.
    return this.portsOf(child).every((one) => one.service !== ABOVE + service || one.staysInSite);
  }

  /** Whether a port marks the service with this name as per-site, even before it is assigned. */
  isPerSite(name: string): boolean {
    return this.#portsNamed(name).some(({ staysInSite }) => staysInSite);
  }

  /**
   * The keys under which the published service runs here. For a service of an orchestrator above,
   * these are its instances at this site, which publish the same port, unlike the instances of
   * another service with the same name.
   */
  runningHere(service: string): readonly string[] {
    if (!service.startsWith(ABOVE)) return [service];
    const ports = this.#all.flatMap((one) => (one.service === service ? one.port : []));
    return this.#context.state
      .servicesOfParent(service.slice(service.lastIndexOf('/') + 1))
      .filter(
        ({ generation, key, specs }) =>
          this.#serving.get(key)?.some((one) => one.service === service) ||
          specs.get(generation)?.publish.some((entry) => ports.includes(portOf(entry))),
      )
      .map(({ key }) => key);
  }

  /**
   * Where the service with this name has open ports, here and below. A local service shadows one of
   * the same name from an orchestrator above.
   */
  openPortsOf(name: string): readonly OpenPort[] {
    return this.#whereOpen(this.#portsNamed(name));
  }

  /** Like `openPortsOf`, but for exactly one service, which may be from an orchestrator above. */
  openPortsOfKey(key: string): readonly OpenPort[] {
    this.#refresh();
    const { level, name } = splitServiceKey(key);
    const path = ABOVE.repeat(level) + name;
    return this.#whereOpen(this.#all.filter(({ service }) => service === path));
  }

  #whereOpen(ports: readonly PublishedPort[]): readonly OpenPort[] {
    const closed = [...this.#closed.values()].flat();
    return ports
      .filter((one) => !one.redirectTo && (!one.path || one.certificate) && !this.#excess.has(one))
      .filter((one) => !closed.some(({ reason: _, ...port }) => isEqual(port, identityOf(one))))
      .flatMap(({ at, host, path, port }) =>
        this.addresses
          .at(at)
          .map((address) => ({ at, address, port, ...(host && { host }), ...(path && { path }) })),
      );
  }

  /** Records the ports that this replica could not open. */
  closedHere(ports: readonly PortFailure[]): void {
    this.#noteClosed('', ports);
  }

  /** Records the ports that the cluster reports as closed, there or below it. */
  closedAt(child: string, ports: readonly PortFailure[]): void {
    const published = this.portsOf(child);
    const known = ports.filter(({ reason, ...port }) =>
      published.some((one) => isEqual(identityOf(one), port)),
    );
    const seenFromHere = known.map(({ at, service, ...port }) => ({
      ...port,
      at: at === '' ? child : `${child}/${at}`,
      service: service.slice(ABOVE.length),
    }));
    this.#noteClosed(child, seenFromHere);
  }

  /**
   * The parent's ports that are closed, or undefined if there are none. Returns the same object
   * until something changes.
   */
  get closedForParent(): readonly PortFailure[] | undefined {
    return this.#closedForParent;
  }

  /**
   * Explains why some of a local service's published ports are unreachable. Empty if there is no
   * problem.
   */
  problemOf(service: string): string {
    this.#refresh();
    const closed = [...this.#closed.values()].flat().find((port) => port.service === service);
    const route = [...this.#excess].find((port) => port.service === service);
    const problems = [
      this.#findMissingSite(service),
      closed && this.#describe(closed),
      this.#cutOff.has(service) &&
        `some of its ports are closed: an orchestrator can publish at most ${limits.publishedPorts}`,
      route &&
        `${route.host} is closed at ${route.at}: the certificates of the routes there are too large; use shorter chains or fewer hosts`,
      this.#own.problems.get(service),
    ];
    return problems.filter(Boolean).join('. ') || this.#findPortWithoutInstance(service);
  }

  #findMissingSite(service: string): string {
    const { children, name } = this.#context.state;
    const entries = this.#declared.get(service)?.spec.publish ?? [];
    for (const place of entries.flatMap(({ at }) => (at === PER_SITE ? [] : at))) {
      const [first = ''] = place.split('/');
      if (place !== name && children.get(first)?.record.kind !== 'cluster')
        return `its port cannot be opened at ${place}: there is no site ${first}`;
    }
    return '';
  }

  /** Sends the current port list to each child that may need an update. Called after each input. */
  sendDue(): void {
    this.#refresh();
    for (const name of this.#due) {
      const link = this.#context.observations.children.get(name);
      if (link) this.#send(name, link);
    }
    this.#due.clear();
  }

  /** Tells a removed child to close its published ports, and discards the state kept for it. */
  withdraw(name: string, link: ObservedChild): void {
    if (link.session !== null && this.#sent.get(name)?.ports.length)
      this.#sendPorts(name, link, link.session, []);
    this.#sent.delete(name);
    this.addresses.noteReport(name, []);
    this.#noteClosed(name, []);
  }

  #portsNamed(name: string): readonly PublishedPort[] {
    this.#refresh();
    const isOwn = this.#context.state.services.has(name);
    return this.#all.filter(({ service }) =>
      isOwn ? service === name : service.endsWith(ABOVE + name),
    );
  }

  /**
   * Describes a port at a site where its per-site service does not run. Empty if there is no such
   * port.
   */
  #findPortWithoutInstance(service: string): string {
    if (!this.#declared.has(service)) return '';
    const { state } = this.#context;
    const instances = state.instancesOf(service);
    const children = new Set(instances.map(({ child }) => child));
    const hasInstance = (at: string) =>
      at === ''
        ? instancesOfOwnSite(state, instances).length > 0
        : children.has(at.split('/')[0] ?? '');
    const port = this.#portsNamed(service).find(
      (one) => one.staysInSite && one.site === undefined && !hasInstance(one.at),
    );
    if (!port || instances.length === 0) return '';
    return `port ${port.port} at ${port.at || state.name} has no instance at its site; to reach other sites, set scope: anywhere in publish`;
  }

  #send(name: string, link: ObservedChild): void {
    const { session, via } = link;
    if (this.#context.state.children.get(name)?.record.kind !== 'cluster') return;
    if (session === null || via !== null) return;
    const sent = this.#sent.get(name);
    const ports = this.portsOf(name);
    // A cluster that reconnects may still have different ports from before.
    if (sent?.session !== session || !isEqual(sent.ports, ports))
      this.#sendPorts(name, link, session, ports);
  }

  #sendPorts(
    child: string,
    link: ObservedChild,
    session: string,
    ports: readonly PublishedPort[],
  ): void {
    this.#sent.set(child, { session, ports });
    const message = {
      ...withoutChanges(this.#context.state, link, session),
      published: [...ports],
    };
    this.#context.emit({ type: 'sendToChild', child, message });
  }

  /**
   * Records the ports that could not be opened at `place`, which is the reporting cluster, or empty
   * for this replica.
   */
  #noteClosed(place: string, ports: readonly PortFailure[]): void {
    const before = this.#closed.get(place) ?? [];
    if (isEqual(before, ports)) return;
    if (ports.length > 0) this.#closed.set(place, ports);
    else this.#closed.delete(place);
    const isNew = (port: PortFailure) => !before.some((one) => isEqual(one, port));
    for (const port of ports.filter(({ service }) => !service.startsWith(ABOVE)).filter(isNew))
      this.#context.addEvent({
        level: 'warning',
        subject: `service/${port.service}`,
        message: this.#describe(port),
      });
    for (const { service: name } of [...before, ...ports])
      if (!name.startsWith(ABOVE)) this.#context.emit({ type: 'changed', kind: 'service', name });
    const all = [...this.#closed.values()].flat();
    const ofParent = all.filter(({ service }) => service.startsWith(ABOVE));
    this.#closedForParent = ofParent.length > 0 ? ofParent.slice(0, limits.closedPorts) : undefined;
  }

  #describe({ at, port, reason }: PortFailure): string {
    return `port ${port} is closed at ${at || this.#context.state.name}: ${reason}`;
  }

  #noteService(key: string): void {
    const serving = findServingPorts(this.#context.state, key);
    this.#isOutdated ||= !isEqual(serving, this.#serving.get(key) ?? []);
    if (serving.length > 0) this.#serving.set(key, serving);
    else this.#serving.delete(key);
    const service = findPublishing(this.#context.state, key);
    const known = this.#declared.get(key);
    if (service?.spec === known?.spec && isEqual(service?.sites, known?.sites)) return;
    if (service) this.#declared.set(key, service);
    else this.#declared.delete(key);
    this.#isOutdated = true;
  }

  #refresh(): void {
    const { state } = this.#context;
    const { parentPublished } = state;
    if (!this.#isOutdated && this.#ofParent === parentPublished) return;
    this.#isOutdated = false;
    this.#ofParent = parentPublished;
    // Sorted, so that every replica gives a contested host to the same, older service.
    const createdAtMs = (key: string) => state.services.get(key)?.createdAtMs ?? 0;
    const services = [...this.#declared].sort(
      ([a], [b]) => createdAtMs(a) - createdAtMs(b) || (a < b ? -1 : 1),
    );
    const own = declarePorts(state, new Map(services));
    const { automaticHosts } = isEqual(own.automaticHosts, this.#own.automaticHosts)
      ? this.#own
      : own;
    this.#own = { ...own, automaticHosts };
    const all = withServingPorts(
      [...own.ports, ...parentPublished],
      [...this.#serving.values()].flat(),
    );
    const cutOff = findExcessPorts(all);
    this.#all = all.filter((port) => !cutOff.has(port));
    this.#cutOff = new Set([...cutOff].map(({ service }) => service));
    this.#excess = findExcessCertificates(this.#all);
    this.#here = this.#all.filter(({ at }) => at === '');
    for (const child of this.#context.observations.children.keys()) this.#due.add(child);
  }
}

/**
 * Returns undefined unless the service publishes ports. Services assigned by the parent are
 * excluded, because the parent handles their ports.
 */
function findPublishing(state: OrchestratorState, key: string): PublishingService | undefined {
  const service = state.services.get(key);
  if (!service || service.owner === 'parent' || service.deleting) return undefined;
  const spec = service.declared ?? service.specs.get(service.generation);
  if (!spec?.publish.length) return undefined;
  if (!spec.publish.some(dependsOnSites)) return { spec, sites: [] };
  const children = state.instancesOf(key).flatMap(({ child }) => child ?? []);
  return { spec, sites: sitesOf(state, children) };
}

/**
 * Selects the ports published at or below `child`, and rewrites them from that cluster's point of
 * view.
 */
function portsBelow(
  ports: readonly PublishedPort[],
  child: string,
  excess: ReadonlySet<PublishedPort>,
): readonly PublishedPort[] {
  const below = ports.filter(({ at }) => at === child || at.startsWith(`${child}/`));
  return below.map((one) => ({
    ...(excess.has(one) ? identityOf(one) : one),
    at: one.at.slice(child.length + 1),
    service: ABOVE + one.service,
  }));
}

/** Whether the lists are the same, apart from the ciphertexts, which differ with each sealing. */
export function areSamePorts(a: readonly PublishedPort[], b: readonly PublishedPort[]): boolean {
  const comparable = ({ certificate, ...port }: PublishedPort) => ({
    ...port,
    digest: certificate?.texts.length ? certificate.digest : '',
  });
  return isEqual(a.map(comparable), b.map(comparable));
}
