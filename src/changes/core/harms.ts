/**
 * Finds what a change may do by mistake: stop an application at a site, leave its
 * data behind, or end its backups. Only the outcome counts, whichever request leads to it.
 */

import { isEqual } from '../../core/base/equal.ts';
import { fullName, namespaceOf, shortName } from '../../core/base/namespaces.ts';
import type { BackupOrder } from '../../core/model/messages/backup-orders.ts';
import type { ApplyChange } from '../../core/model/requests.ts';
import { isBuiltImage } from '../../core/model/spec/container.ts';
import { isForEachPlace } from '../../core/model/spec/replica-count.ts';
import type { ServiceSpec } from '../../core/model/spec/service.ts';
import { readPatch, withPatch } from '../../core/model/spec/site-table-schema.ts';
import { HOST_FOLDERS } from '../../core/model/spec/volume.ts';
import type { ServiceRecord } from '../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../core/orchestrator/state/state.ts';
import {
  type DataUser,
  foldersWrittenBy,
  listDataMounts,
} from '../../data/core/application-data.ts';
import { backupOrderAt } from '../../data/core/backup-orders.ts';
import { findExemption, readBackupOrder } from '../../data/core/backup-settings.ts';
import { ownerOfService } from '../../data/core/volumes.ts';
import { keyOfSubject, servicesOf } from '../../releases/core/history.ts';
import { currentSpecOf } from '../../services/applications/core/members.ts';
import { findStaleSites } from '../../services/applications/core/site-conversions.ts';
import { pathOfChild } from '../../services/values/core/child-specs.ts';
import {
  explainLostData,
  findDataBeside,
  hasSameMounts,
  isKept,
  type Renames,
} from './lost-data.ts';
import {
  type FindPlaces,
  findNextReleases,
  findPlacementTest,
  isWantedAt,
  listCurrent,
  listSiteInstances,
  listSitesAt,
  type NextRelease,
  type PatchedSpec,
  type SiteInstance,
  withOwnPatches,
} from './next-services.ts';

export interface Harm {
  /** Such as `stop:shop` or `data:shop/data` (docs/how-to/updates.md). */
  readonly name: string;
  /** What would happen, as a sentence. For a stop, only its cause, if that is not obvious. */
  readonly text: string;
  readonly sites: string[];
}

type Placement = ServiceSpec['placement'];

interface Finding {
  readonly name: string;
  readonly text: string;
  readonly site: string;
}

/** Sorted by name, and the sites too. */
export function findHarms(
  state: OrchestratorState,
  change: ApplyChange,
  placesOf: FindPlaces,
): Harm[] {
  const renames: Renames = new Map(
    change.parts.flatMap((one) => (one.type === 'adoptVolume' ? [[one.from, one.to]] : [])),
  );
  const isDeclared = change.parts.some(({ type }) => type.startsWith('apply'));
  const releases = findNextReleases(state, change);
  const declared = new Set(releases.flatMap(({ members }) => [...members.keys()]));
  const findings = releases.flatMap((release) => {
    const affected = listAffected(state, release);
    const { leaving, stops } = findStops(affected, release, change.inactive ?? [], placesOf);
    return [
      ...stops,
      ...findDataHarms(state, release, { affected, isDeclared, leaving, renames }),
      ...(placesOf ? findUnknownPlaces(state, release) : []),
      ...findMistypedUses(state, release, declared),
      ...findEmptyStarts(state, release, renames),
      ...findForgottenSites(state, release),
    ];
  });
  return [...Map.groupBy(findings, ({ name }) => name)]
    .map(([name, all]) => ({
      name,
      text: all[0]?.text ?? '',
      sites: [...new Set(all.map(({ site }) => site || state.name))].sort(),
    }))
    .sort((a, b) => (a.name < b.name ? -1 : 1));
}

/** The instances that the release can change, each with what is wanted there now. */
function listAffected(
  state: OrchestratorState,
  { isSetting, members, site, subject }: NextRelease,
) {
  return servicesOf(state, subject).map((service) => {
    const passesPins = isSetting || members.get(service.key)?.spec.replicas === 0;
    const current = withOwnPatches(currentSpecOf(service));
    const instances = listSiteInstances(state, service)
      .filter((at) =>
        site === undefined ? passesPins || !at.isPinned : `${at.site}/`.startsWith(`${site}/`),
      )
      .map((at) => ({
        ...at,
        before: site === undefined ? current : withOwnPatches(state.specOf(at.instance)),
      }))
      .filter((at) => isWantedAt(at.before, at.site));
    return { service, instances };
  });
}

/** A release may remove a member, so that counts only if the site is left with nothing. */
function findStops(
  affected: ReturnType<typeof listAffected>,
  release: NextRelease,
  inactive: readonly string[],
  placesOf: FindPlaces,
) {
  const { members, subject } = release;
  const ended: (Finding & { readonly isRemoved: boolean })[] = [];
  const staying = new Set<string>();
  for (const { instances, service } of affected) {
    const next = members.get(service.key);
    const isPlaced = next && findPlacementTest(release, service, next.spec, placesOf);
    const stays = (at: SiteInstance) =>
      next && isPlaced?.(at) && release.isSelected(at.site) && isWantedAt(next, at.site);
    const kept = new Set(instances.filter(stays).map(({ site }) => site));
    const count = next?.spec.replicas;
    const isShort =
      typeof count === 'number' && count > 0 && isForEachPlace(currentSpecOf(service));
    const isRemoved =
      (!next || !!next.spec.application?.isAbsent) && !inactive.includes(service.key);
    const cause = isShort
      ? `It would run ${count} in total instead of ${currentSpecOf(service).replicas}.`
      : next
        ? ''
        : 'Its profile is not active.';
    for (const { site } of instances)
      if (kept.has(site) && !isShort) staying.add(site);
      else ended.push({ name: service.key, text: isRemoved ? '' : cause, site, isRemoved });
  }
  const added = [...members].filter(([key]) =>
    affected.every(({ instances, service }) => service.key !== key || instances.length === 0),
  );
  const wasEverywhere = affected.some(({ service }) => isForEachPlace(currentSpecOf(service)));
  const isReplaced = (site: string) =>
    release.isSelected(site) &&
    added.some(([, one]) => isWantedAt(one, site) && (isForEachPlace(one.spec) || !wasEverywhere));
  const leaving = new Set<string>();
  const stops = ended.flatMap(({ isRemoved, name: key, site, text }) => {
    const isWhole = !staying.has(site) && !(isRemoved && isReplaced(site));
    if (isWhole && text === '') leaving.add(site);
    const name = isWhole ? keyOfSubject(subject) : key;
    return isWhole || !isRemoved ? { name: `stop:${name}`, text, site } : [];
  });
  return { leaving, stops };
}

interface DataContext {
  readonly affected: ReturnType<typeof listAffected>;
  /** Only a declaration changes the backup policy (backups/policy-outlives-versions). */
  readonly isDeclared: boolean;
  /** The sites at which the whole release stops. That its data stays behind goes without saying. */
  readonly leaving: ReadonlySet<string>;
  readonly renames: Renames;
}

function findDataHarms(
  state: OrchestratorState,
  release: NextRelease,
  { affected, isDeclared, leaving, renames }: DataContext,
): Finding[] {
  const specAt = createSpecFinder();
  const ownerOf = (key: string) => {
    const service = state.services.get(key);
    return service ? ownerOfService(service) : key;
  };
  const usersAt = (site: string): DataUser[] =>
    [...release.members].flatMap(([key, one]) =>
      one.spec.application?.isAbsent ? [] : { owner: ownerOf(key), spec: specAt(one, site) },
    );
  const nextBySite = new Map<string, DataUser[]>();
  const orders = new Map<string, BackupOrder>();
  const findEndedBackups = (service: ServiceRecord) => {
    const next = release.members.get(service.key);
    const user = next && { owner: ownerOfService(service), spec: next.spec };
    const names = user
      ? [...foldersWrittenBy([user]).volumes, `${user.owner}/${HOST_FOLDERS}`]
      : [];
    // The policy also reaches pinned sites, and data without an instance.
    return names
      .flatMap((name) => state.volumes.named(name))
      .filter(isKept)
      .flatMap((record) =>
        listSitesAt(state, record.child).flatMap((site) => {
          if (leaving.has(site) || !release.isSelected(site)) return [];
          const order = orders.getOrInsertComputed(site, () => readBackupOrder(usersAt(site)));
          if (!findExemption(order, record) || findExemption(backupOrderAt(service, site), record))
            return [];
          return {
            name: `backup:${record.name}`,
            text: `The backups of ${record.name} would end.`,
            site,
          };
        }),
      );
  };
  const ended = isDeclared ? servicesOf(state, release.subject).flatMap(findEndedBackups) : [];
  const lost = affected.flatMap(({ instances, service }) => {
    const next = release.members.get(service.key);
    return instances.flatMap(({ before, child, site }) => {
      if (leaving.has(site)) return [];
      // A site that lacks a value keeps what it runs.
      if (next?.patchAt(site)?.startsWith('{"problem"')) return [];
      // Without the site's conversion, the two releases can only be compared with their defaults.
      const isKnown = !next || next.patchAt(site) !== undefined;
      const old = {
        owner: ownerOf(service.key),
        spec: isKnown ? specAt(before, site) : before.spec,
      };
      if (next && hasSameMounts(old, specAt(next, site))) return [];
      const records = state.volumes.allAt(child);
      const users = nextBySite.getOrInsertComputed(site, usersAt);
      return explainLostData(old, users, records, renames).map(({ record, text }) => ({
        name: `data:${record.name}`,
        text,
        site,
      }));
    });
  });
  return [...lost, ...ended];
}

/** Only a region knows the nodes of its sites, so any narrower `placement` may stop one. */
function findUnknownPlaces(state: OrchestratorState, release: NextRelease): Finding[] {
  const name = keyOfSubject(release.subject);
  const text = `The new placement may stop ${name}; only the region knows the nodes there.`;
  return servicesOf(state, release.subject).flatMap((service) => {
    const [old, next] = [currentSpecOf(service), release.members.get(service.key)?.spec];
    if (!next || !isNarrower(old.placement, next.placement)) return [];
    return listSiteInstances(state, service).flatMap(({ isPinned, site }) =>
      site.includes('/') && !isPinned && release.isSelected(site)
        ? { name: `unchecked:${name}`, text, site }
        : [],
    );
  });
}

function isNarrower(old: Placement, { architecture, labels, near, policy, ...rest }: Placement) {
  const isNew =
    (before: object) =>
    ([key, value]: [string, unknown]) =>
      value !== undefined && !isEqual(Reflect.get(before, key), value);
  const keepsAll =
    old.architecture.length > 0 && old.architecture.every((one) => architecture.includes(one));
  return (
    (architecture.length > 0 && !keepsAll) ||
    Object.entries(labels).some(isNew(old.labels)) ||
    Object.entries(rest).some(isNew(old))
  );
}

/**
 * A service that trades a used service for an unknown one would lose it without failing its
 * rollout. Only the root can tell, because at a site the name may refer to a service further up.
 */
function findMistypedUses(
  state: OrchestratorState,
  { members }: NextRelease,
  declared: ReadonlySet<string>,
): Finding[] {
  const isKnown = (key: string) => declared.has(key) || state.services.has(key);
  return [...(state.upstream ? [] : members)].flatMap(([key, { spec }]) => {
    const service = state.services.get(key);
    const usesOf = ({ uses }: ServiceSpec) =>
      uses.map((one) => fullName(one.service, namespaceOf(key)));
    const [old, next] = [service ? usesOf(currentSpecOf(service)) : [], usesOf(spec)];
    const unknown = next.find(
      (one) => namespaceOf(one) === namespaceOf(key) && !isKnown(one) && !old.includes(one),
    );
    if (!service || !unknown || old.every((one) => next.includes(one) || !isKnown(one))) return [];
    const text = `${key} would use the service ${unknown}, which does not exist.`;
    return listSiteInstances(state, service).map(({ site }) => ({
      name: `uses:${key}`,
      text,
      site,
    }));
  });
}

/** For a project whose conversion has failed, in the copy that has the new values. */
export function describeUnconverted(copy: OrchestratorState, name: string): Harm[] {
  const running = copy.servicesOfApplication(name).flatMap((one) => listSiteInstances(copy, one));
  const paths = new Set(running.map(({ site }) => site));
  const sites = [...new Set(findStaleSites(copy, name).flatMap((one) => one.paths))].flatMap(
    (one) => (paths.has(one) ? one || copy.name : []),
  );
  const text = `${name} cannot be converted now, so the effect on its data is unknown.`;
  return sites.length > 0 ? [{ name: `unchecked:${name}`, text, sites }] : [];
}

/** Most conversions change only variables, so the sites can share one spec. */
function createSpecFinder() {
  const known = new Map<PatchedSpec['spec'], Map<string, PatchedSpec['spec']>>();
  return ({ patchAt, spec }: PatchedSpec, site: string) => {
    const patch = patchAt(site);
    if (!patch || !/"(?:backup|mounts|tmpfs|volumes)":/.test(patch)) return spec;
    return known
      .getOrInsert(spec, new Map())
      .getOrInsertComputed(patch, () => withPatch(spec, readPatch(patch)));
  };
}

/** New storage beside data that a deleted service has left, or that a renamed application has. */
function findEmptyStarts(
  state: OrchestratorState,
  { isSelected, members, subject }: NextRelease,
  renames: Renames,
): Finding[] {
  const twin = findTwin(state, subject, members);
  return [...members].flatMap(([key, { spec }], at) => {
    if (state.services.get(key)?.owner === 'parent') return [];
    const cause = twin ? `${twin.name} has services like those of ${keyOfSubject(subject)}. ` : '';
    return findDataBeside(state, { owner: key, spec }, twin?.users[at], renames)
      .map(({ record, text }) => ({
        name: `data:${record.name}`,
        text: cause + text,
        site: pathOfChild(state, record.child),
      }))
      .filter(({ site }) => isSelected(site));
  });
}

/** A deleted service that returns with fewer replicas than there are sites with its data. */
function findForgottenSites(state: OrchestratorState, { members }: NextRelease): Finding[] {
  return [...members].flatMap(([owner, { spec }]) => {
    const { replicas } = spec;
    if (typeof replicas !== 'number' || state.services.get(owner)?.deleting === false) return [];
    return listDataMounts(owner, spec).flatMap(({ name }) => {
      const children = state.volumes.named(name).flatMap((one) => (isKept(one) ? one.child : []));
      const sites = new Set(children.flatMap((child) => listSitesAt(state, child)));
      const text = `It would run ${replicas} in total, although each of these sites has ${name}.`;
      return sites.size > Math.max(1, replicas)
        ? [...sites].map((site) => ({ name: `stop:${owner}`, text, site }))
        : [];
    });
  });
}

/** For a new application: another one with mostly the same programs, in the order of `members`. */
function findTwin(state: OrchestratorState, subject: string, members: NextRelease['members']) {
  const name = keyOfSubject(subject);
  if (!subject.startsWith('application/') || state.resource('Application', name)) return undefined;
  const memberOf = (application: string, key: string) =>
    shortName(key).slice(shortName(application).length);
  for (const { name: other } of state.resourcesOf('Application')) {
    if (namespaceOf(other) !== namespaceOf(name)) continue;
    const services = listCurrent(state, `application/${other}`);
    const byMember = new Map(
      services.map(({ name: owner, spec }) => [memberOf(other, owner), { owner, spec }]),
    );
    const users = [...members].map(([key, { spec }]) => {
      const user = byMember.get(memberOf(name, key));
      return user && repositoryOf(user.spec) === repositoryOf(spec) ? user : undefined;
    });
    const common = users.filter(Boolean).length;
    if (2 * common > Math.max(members.size, services.length)) return { name: other, users };
  }
  return undefined;
}

/** The image's name without its registry and tag. The name of a built image says nothing. */
function repositoryOf(spec: ServiceSpec): string | undefined {
  if (spec.runtime !== 'container' || isBuiltImage(spec.image)) return spec.runtime;
  return spec.image.split('@')[0]?.split('/').at(-1)?.split(':')[0];
}
