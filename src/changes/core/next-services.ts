/** What the sites would be asked to run after a change, worked out without applying it. */

import type { StoredProject } from '../../core/model/application-requests.ts';
import type { ApplyChange, ClientRequest } from '../../core/model/requests.ts';
import { isAbsent } from '../../core/model/spec/membership.ts';
import { isForEachPlace, OWN_NODES } from '../../core/model/spec/replica-count.ts';
import type { ServiceSpec } from '../../core/model/spec/service.ts';
import { isSamePlace } from '../../core/model/spec/spec-change.ts';
import type { InstanceRecord, ServiceRecord } from '../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../core/orchestrator/state/state.ts';
import { keyOfSubject, servicesOf, subjectOf } from '../../releases/core/history.ts';
import { findServiceReturns, type ServiceReturn } from '../../releases/core/rollbacks.ts';
import { findRollbackVersion } from '../../services/applications/core/application-requests.ts';
import { isServiceMember } from '../../services/applications/core/member-requests.ts';
import { currentSpecOf } from '../../services/applications/core/members.ts';
import { historyOf, readMembers } from '../../services/applications/core/records.ts';
import { SiteConditions } from '../../services/applications/core/site-conversions.ts';
import { isOfParent } from '../../services/applications/core/site-history.ts';
import type { Places } from '../../services/reconcile/core/places.ts';
import { storedStatusOf } from '../../services/sites/core/site-index.ts';
import { pathOfChild } from '../../services/values/core/child-specs.ts';
import { resourcesAfter } from '../../services/values/core/resolver.ts';
import { EXCLUDED_PATCH, patchesByPath, patchIn } from '../../services/values/core/site-patches.ts';
import { parentPath, rowOfSite } from '../../services/values/core/site-table.ts';
import { findPinRollbacks } from '../../services/waves/core/pins.ts';
import { RolloutTable, subjectOfRollout } from '../../services/waves/core/records.ts';
import { findStartingRequests } from '../../services/waves/core/requests.ts';

/** Only a leader knows the labels of nodes. The state machine passes null. */
export type FindPlaces = ((service: string, spec: ServiceSpec) => Places) | null;

/** A spec with the conversions of a per-site project, if it belongs to one. */
export interface PatchedSpec {
  readonly spec: ServiceSpec;
  /** Undefined if the site has no conversion of its own. */
  patchAt(site: string): string | undefined;
}

/** An application, or a service outside one, as a change would leave it. */
export interface NextRelease {
  readonly subject: string;
  /** By key. A service that is missing here has been removed. */
  readonly members: ReadonlyMap<string, PatchedSpec>;
  /** Set for a pin, which concerns only this site. */
  readonly site?: string;
  /** Set if the labels of nodes change, so that an unchanged `placement` can select others. */
  readonly isRelabelled?: true;
  /** Set if only labels or values of sites change. These also reach pinned sites. */
  readonly isSetting?: boolean;
  isSelected(site: string): boolean;
}

export function withOwnPatches(spec: ServiceSpec): PatchedSpec {
  const { sitePatches, siteTable } = spec;
  if (siteTable) return { spec, patchAt: (site) => patchIn(siteTable, rowOfSite(siteTable, site)) };
  const patches = patchesByPath(sitePatches);
  return { spec, patchAt: (site) => patches.get(site) };
}

/** The releases that the change declares, restores or gives other settings. */
export function findNextReleases(state: OrchestratorState, change: ApplyChange): NextRelease[] {
  const sources = change.parts.flatMap((part) => {
    const isSource = 'kind' in part && (part.kind === 'Site' || part.kind === 'ValueSet');
    if (!isSource || (part.type !== 'applyResource' && part.type !== 'deleteResource')) return [];
    return { kind: part.kind, name: part.name, record: 'spec' in part ? part : null };
  });
  const projects = (sources.length > 0 ? state.resourcesOf('Application') : []).flatMap(
    ({ name }) => {
      const { project } = historyOf(state, name).at(-1) ?? {};
      const subject = `application/${name}`;
      return project
        ? { subject, services: listCurrent(state, subject), project, isSetting: true }
        : [];
    },
  );
  const releases = new Map<string, NextRelease>();
  for (const declared of [...projects, ...change.parts.flatMap((one) => declaredBy(state, one))]) {
    const { project, services, ...scope }: DeclaredRelease = declared;
    const [name, resources] = [keyOfSubject(scope.subject), resourcesAfter(state, ...sources)];
    const conditions = project && new SiteConditions(state, name, project, resources);
    const members = new Map(services.map(({ name, spec }) => [name, withOwnPatches(spec)]));
    const isSelected = (site: string) => conditions?.valuesAt(site) !== null;
    releases.set(scope.subject, { ...scope, members, isSelected });
  }
  for (const one of change.followUps ?? []) {
    const release = one.type === 'storeSitePatches' && releases.get(`application/${one.name}`);
    if (!release) continue;
    const members = [...release.members].map(([key, { patchAt, spec }]) => {
      const patches = patchesByPath(one.patches[key]);
      const converted = (site: string) => patches.get(site) ?? patchAt(site);
      return [key, { spec, patchAt: converted }] as const;
    });
    releases.set(release.subject, { ...release, members: new Map(members) });
  }
  return [...releases.values()];
}

type NamedSpec = Pick<ServiceReturn, 'name' | 'spec'>;

interface DeclaredRelease
  extends Pick<NextRelease, 'isRelabelled' | 'isSetting' | 'site' | 'subject'> {
  /** Of two with the same name, the later one counts. */
  readonly services: readonly NamedSpec[];
  readonly project?: StoredProject | undefined;
}

function declaredBy(state: OrchestratorState, part: ClientRequest): DeclaredRelease[] {
  const returning = (subject: string, returns: readonly NamedSpec[]) =>
    returns.length > 0 ? [{ subject, services: [...listCurrent(state, subject), ...returns] }] : [];
  switch (part.type) {
    case 'applyService':
      return [{ subject: `service/${part.name}`, services: [part] }];
    case 'applyApplication': {
      const services = part.members.filter(isServiceMember);
      return [{ subject: `application/${part.name}`, services, project: part.project }];
    }
    case 'rollbackService':
      return returning(
        subjectOfService(state, part.name),
        findServiceReturns(state, `service/${part.name}`, part.to),
      );
    case 'rollbackApplication': {
      const subject = `application/${part.name}`;
      if (isOfParent(part.name))
        return returning(subject, findServiceReturns(state, subject, part.to));
      const target = findRollbackVersion(state, part);
      const services = readMembers(target).filter(isServiceMember);
      return target ? [{ subject, services, project: target.project }] : [];
    }
    case 'steerRollout': {
      const requests = part.action === 'abort' ? findStartingRequests(state, part) : [];
      return [
        ...requests.flatMap((one) => (one.type === 'serviceReturn' ? [] : declaredBy(state, one))),
        ...returning(
          subjectOfRollout(part),
          requests.filter((one) => one.type === 'serviceReturn'),
        ),
      ];
    }
    case 'pinSite':
    case 'unpinSite': {
      const [subject, site] = [subjectOfRollout(part), part.site === state.name ? '' : part.site];
      const services =
        part.type === 'pinSite' ? findPinRollbacks(state, part) : listCurrent(state, subject);
      return services.length > 0 ? [{ subject, services, site }] : [];
    }
    case 'labelNode':
      return state.instancesOn(part.node).map(({ service }) => {
        const subject = subjectOfService(state, service);
        return { subject, services: listCurrent(state, subject), isRelabelled: true };
      });
    default:
      return [];
  }
}

function subjectOfService(state: OrchestratorState, key: string): string {
  const service = state.services.get(key);
  return service ? subjectOf(service) : `service/${key}`;
}

export function listCurrent(state: OrchestratorState, subject: string): NamedSpec[] {
  return servicesOf(state, subject).map((one) => ({ name: one.key, spec: currentSpecOf(one) }));
}

/** An instance at one site. An instance on a region also stands for the sites below that. */
export interface SiteInstance {
  readonly instance: InstanceRecord;
  readonly child: string;
  /** Empty for the own nodes. */
  readonly site: string;
  readonly isPinned: boolean;
}

/** The path of the child, followed by those of the declared sites that have joined below it. */
export function listSitesAt(state: OrchestratorState, child: string): string[] {
  const top = pathOfChild(state, child);
  const below = state
    .sitesAt(top)
    .filter(({ name }) => name !== top && storedStatusOf(state, name));
  return [top, ...below.map(({ name }) => name)];
}

export function listSiteInstances(
  state: OrchestratorState,
  service: ServiceRecord,
): SiteInstance[] {
  const { pins = [] } = state.part(RolloutTable).bySubject.get(subjectOf(service)) ?? {};
  const pinned = new Set(pins.map(({ site }) => site));
  return state.instancesOf(service.key).flatMap((instance) => {
    const { child, isStaging, leaving } = instance;
    if (child === null || leaving !== null || isStaging) return [];
    const sites = listSitesAt(state, child);
    return (isForEachPlace(state.specOf(instance)) ? sites : sites.slice(0, 1)).map((site) => {
      const isPinned = pinned.has(site || state.name) || pinned.has(parentPath(site));
      return { instance, child, site, isPinned };
    });
  });
}

/** Whether the release has the service at the site, whatever its count and its `placement`. */
export function isListedAt({ patchAt, spec }: PatchedSpec, site: string): boolean {
  return !isAbsent(spec) && patchAt(site) !== EXCLUDED_PATCH;
}

export function isWantedAt(one: PatchedSpec, site: string): boolean {
  return (one.spec.replicas !== 0 || !!one.spec.selfOrganising) && isListedAt(one, site);
}

/**
 * Returns a test of whether `placement` still selects an instance's place. A new one that selects
 * no place at all stops nothing, because its release fails at once.
 */
export function findPlacementTest(
  { isRelabelled }: Pick<NextRelease, 'isRelabelled'>,
  service: ServiceRecord,
  next: ServiceSpec,
  placesOf: FindPlaces,
): (at: SiteInstance) => boolean {
  const mayMove = isRelabelled || !isSamePlace(currentSpecOf(service), next);
  const places = mayMove && isForEachPlace(next) && placesOf?.(service.key, next);
  if (!places || (places.size === 0 && !isRelabelled)) return () => true;
  return ({ child, site }) =>
    places.has(site === '' && next.replicas === 'per-site' ? OWN_NODES : child);
}
