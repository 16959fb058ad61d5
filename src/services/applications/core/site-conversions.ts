/**
 * Keeps the patches of per-site projects in step with the values of sites (ADR 0023). The leader
 * converts outside the state machine, which only decides whether a conversion is still current.
 *
 * Invariant:
 *  - applications/converted-first: A declared site gets a per-site project only after the project
 *    has been converted with that site's own values.
 */

import { describeHostAccess, hostAccessIn } from '../../../core/access/host-access.ts';
import { scopeOfName } from '../../../core/access/scopes.ts';
import { must } from '../../../core/base/assert.ts';
import { addTo } from '../../../core/base/collections/set-index.ts';
import { isEqual } from '../../../core/base/equal.ts';
import { listNames } from '../../../core/base/list-names.ts';
import { namespaceOf } from '../../../core/base/namespaces.ts';
import { ok } from '../../../core/base/result.ts';
import { textHash } from '../../../core/base/text-hash.ts';
import type {
  ApplyApplication,
  MemberRequest,
  ReleaseConversion,
  StoredProject,
} from '../../../core/model/application-requests.ts';
import type { HostAllowance } from '../../../core/model/host-allowance.ts';
import type { ServiceRequest } from '../../../core/model/requests.ts';
import { splitSitePath } from '../../../core/model/sites/site-path.ts';
import type { ServiceSpec } from '../../../core/model/spec/service.ts';
import { accessIndexOf } from '../../../core/orchestrator/access/access-state.ts';
import {
  type RequestHandler,
  refuseRequest,
} from '../../../core/orchestrator/requests/request-handler.ts';
import type { Changes } from '../../../core/orchestrator/state/changes.ts';
import type { ServiceRecord } from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { quotaOf } from '../../../core/quotas/namespace-use.ts';
import { declareBackups, readDeclaration } from '../../../data/core/backup-orders.ts';
import { type HistoryEntry, openHistory } from '../../../releases/core/history.ts';
import { takePendingSettings } from '../../../releases/core/settings.ts';
import { findOwnService } from '../../reconcile/core/services.ts';
import { currentVersion } from '../../rollouts/core/versions.ts';
import { type ResourceLister, SiteResolver } from '../../values/core/resolver.ts';
import {
  EXCLUDED_PATCH,
  listPatches,
  patchesByPath,
  patchIn,
  withoutPatches,
  withPatchIn,
} from '../../values/core/site-patches.ts';
import { createTable, rowsOf } from '../../values/core/site-table.ts';
import { warnOfNewProblems } from '../../values/core/skipped-sites.ts';
import { changeSiteTable } from '../../values/core/value-changes.ts';
import { passValuesOn } from '../../waves/core/site-assignments.ts';
import { conversionOf, findEntriesInUse, isSameEntry } from './earlier-conversions.ts';
import { isServiceMember } from './member-requests.ts';
import { currentSpecOf } from './members.ts';
import { historyOf, readMembers, storeHistory, writeMember } from './records.ts';

type ProjectRules = Pick<StoredProject, 'hostPermissions' | 'labels'>;

/** A snapshot of everything besides its source that the conversions of a project depend on. */
export class SiteConditions {
  readonly hostPermissions: ProjectRules['hostPermissions'];
  readonly allowance: HostAllowance;
  readonly hasQuota: boolean;
  /** The conditions that all sites share, in a form that is the same on every replica. */
  readonly rules: string;
  readonly #labels: ProjectRules['labels'];
  readonly #resolver: SiteResolver;
  readonly #values = new Map<string, Readonly<Record<string, string>> | null>();

  constructor(
    state: OrchestratorState,
    application: string,
    { hostPermissions, labels }: ProjectRules,
    resources: ResourceLister = state,
  ) {
    this.hostPermissions = hostPermissions;
    this.allowance = accessIndexOf(state).allowanceOf(scopeOfName(application));
    this.hasQuota = quotaOf(state, namespaceOf(application)) !== undefined;
    this.#labels = labels;
    const allowed = hostAccessIn(this.allowance).map(describeHostAccess);
    this.rules = JSON.stringify([hostPermissions, allowed, this.hasQuota]);
    this.#resolver = new SiteResolver(resources);
  }

  /** The empty path, which stands for the defaults, and the paths of all declared sites. */
  get paths(): string[] {
    return this.#resolver.paths.sort();
  }

  /** The site's values, or null if it lacks the declared labels (values/declared-sites-only). */
  valuesAt(path: string): Readonly<Record<string, string>> | null {
    const values = this.#values.get(path) ?? this.#findValues(path);
    this.#values.set(path, values);
    return values;
  }

  #findValues(path: string): Readonly<Record<string, string>> | null {
    const isSelected = Object.entries(this.#labels).every(
      ([key, value]) => this.#resolver.sourceOf(path, `labels.${key}`)?.item === value,
    );
    if (!isSelected) return null;
    const values = this.#resolver
      .sourcesAt(path)
      .filter(({ input }) => input.startsWith('values.'))
      .map(({ input, item }) => [input.slice('values.'.length), item]);
    return Object.fromEntries(values);
  }

  /** Changes whenever the site has to be converted again. Undefined if the site is not declared. */
  digestOf(path: string): string | undefined {
    if (!this.#resolver.hasRow(path)) return undefined;
    const text = JSON.stringify(this.valuesAt(path)) + this.rules;
    return [textHash([text]), textHash([text, text])].map((one) => one.toString(36)).join('-');
  }
}

/**
 * Removes the patches of sites whose values have changed since their conversion, as before a
 * rollback. These sites are skipped until the leader has converted them again.
 */
export function withoutStalePatches(
  state: OrchestratorState,
  request: ApplyApplication,
): ApplyApplication {
  const { name, project } = request;
  if (!project) return request;
  const converted = keepCurrent(project.converted, new SiteConditions(state, name, project));
  const members = request.members.map((member) =>
    isServiceMember(member) ? withPatchesOf(member, converted) : member,
  );
  return { ...request, members, project: { ...project, converted } };
}

function keepCurrent(converted: StoredProject['converted'], conditions: SiteConditions) {
  return Object.fromEntries(
    Object.entries(converted).filter(([path, digest]) => conditions.digestOf(path) === digest),
  );
}

/** Keeps only the patches of the sites in `converted`. */
function withPatchesOf(member: ServiceRequest, converted: StoredProject['converted']) {
  const all = [...patchesByPath(member.spec.sitePatches)];
  const kept = new Map(all.filter(([path]) => Object.hasOwn(converted, path)));
  return { ...member, spec: { ...member.spec, sitePatches: listPatches(kept) } };
}

/**
 * The service of a member, unless a rollback has left it with another spec than the application's
 * current version, so that the version's patches do not fit it.
 */
function findFollowingService(state: OrchestratorState, member: ServiceRequest) {
  const service = findOwnService(state, member.name);
  const baseOf = (spec: ServiceSpec) => ({ ...withoutPatches(spec), sharedWith: undefined });
  return service?.declared && isEqual(baseOf(service.declared), baseOf(member.spec))
    ? service
    : undefined;
}

/** The patches that the service's current version gives to sites, by path. */
function patchesInTable(service: ServiceRecord): Map<string, string | undefined> {
  const table = must(currentSpecOf(service).siteTable, 'the table of a per-site service');
  return new Map([...rowsOf(table)].map(([path, row]) => [path, patchIn(table, row)]));
}

/** The sites for which one entry of a project has to be converted again. */
export interface StaleSites {
  readonly entry: HistoryEntry;
  readonly conditions: SiteConditions;
  readonly paths: readonly string[];
}

function compareDigests(state: OrchestratorState, name: string, entry: HistoryEntry): StaleSites {
  const { converted } = conversionOf(state, name, entry);
  const conditions = new SiteConditions(state, name, must(entry.project, 'a project'));
  const paths = conditions.paths.filter((path) => conditions.digestOf(path) !== converted[path]);
  return { entry, conditions, paths };
}

/** The current entry comes first, even if only earlier ones are stale. Empty if none is. */
export function findStaleSites(state: OrchestratorState, name: string): StaleSites[] {
  const version = historyOf(state, name).at(-1);
  if (!version?.project) return [];
  const current = compareDigests(state, name, version);
  const stale = new Set(current.paths);
  for (const member of readMembers(version).filter(isServiceMember)) {
    const service = findFollowingService(state, member);
    if (!service) return [];
    const wanted = patchesByPath(member.spec.sitePatches);
    const children = new Set(state.instancesOf(service.key).map(({ child }) => child));
    // A rollback can restore a table from before a conversion. Repeating the conversion that has
    // caused the rollback would never end.
    const hasFailed = currentVersion(service)?.cause === 'failure';
    for (const [path, patch] of patchesInTable(service)) {
      const mayRepeat = !hasFailed || !children.has(path.split('/', 1)[0] ?? '');
      const isExcluded = wanted.get(path) === EXCLUDED_PATCH;
      if (isExcluded ? patch !== EXCLUDED_PATCH : patch === undefined && mayRepeat) stale.add(path);
    }
  }
  const earlier = findEntriesInUse(state, name)
    .map((entry) => compareDigests(state, name, entry))
    .filter(({ paths }) => paths.length > 0);
  return stale.size + earlier.length > 0
    ? [{ ...current, paths: [...stale].sort() }, ...earlier]
    : [];
}

/** Changes all services in one entry, so that a site gets its new values as one update. */
export const storeSitePatches: RequestHandler<'storeSitePatches'> = (
  state,
  request,
  changes,
  atMs,
) => {
  const { name } = request;
  const history = historyOf(state, name);
  const current = history.at(-1);
  const services = readMembers(current).filter(isServiceMember);
  const isFollowed = services.every((one) => findFollowingService(state, one));
  if (!current?.project || !isSameEntry(request, current) || !isFollowed)
    return refuseRequest('conflict', `application ${name} has changed during its conversion`);
  const { accepted, merged } = mergeConversion(state, name, current, request);
  takePendingSettings(state, `application/${name}`, accepted.converted, changes);
  const members = readMembers(current).map(
    (member): MemberRequest =>
      isServiceMember(member)
        ? { ...member, spec: { ...member.spec, sitePatches: merged.patches[member.name] } }
        : member,
  );
  const project = { ...current.project, converted: merged.converted };
  const versions = history.with(-1, { ...current, members: members.map(writeMember), project });
  storeHistory(state, { key: name, versions, atMs }, changes);
  const changed = storeEarlierConversions(state, name, request.earlier ?? []);
  for (const member of services)
    updateService(state, member, patchesByPath(accepted.patches[member.name]), atMs, changes);
  for (const service of state.servicesOfApplication(name))
    passValuesOn(state, service, (child) => !!changed.get(service.key)?.has(child), changes);
  // After a rollback, the converted project may have another backup policy than the declared one.
  const before = readDeclaration(services);
  const following = state
    .servicesOfApplication(name)
    .filter(({ backup }) => current.cause === 'apply' || isEqual(backup, before));
  declareBackups(state, following, readDeclaration(members.filter(isServiceMember)), changes);
  return ok({ effect: 'changed', name });
};

/** The part of `added` that is still current, alone and together with the entry's other sites. */
function mergeConversion(
  state: OrchestratorState,
  name: string,
  entry: HistoryEntry,
  added: ReleaseConversion,
): Record<'accepted' | 'merged', ReleaseConversion> {
  const before = conversionOf(state, name, entry);
  const conditions = new SiteConditions(state, name, must(entry.project, 'a project'));
  const combine = (converted: StoredProject['converted'], ...parts: ReleaseConversion[]) => {
    const patches = Object.keys(before.patches).map((key) => {
      const all = parts.flatMap((one) => [...patchesByPath(one.patches[key])]);
      return [key, listPatches(new Map(all.filter(([path]) => Object.hasOwn(converted, path))))];
    });
    return { ...before, converted, patches: Object.fromEntries(patches) };
  };
  const accepted = combine(keepCurrent(added.converted, conditions), added);
  const declared = new Set(conditions.paths);
  const others = Object.entries(before.converted).filter(([path]) => declared.has(path));
  const converted = { ...Object.fromEntries(others), ...accepted.converted };
  return { accepted, merged: combine(converted, before, accepted) };
}

/** Returns the children whose patches have changed, by the key of the service. */
function storeEarlierConversions(
  state: OrchestratorState,
  name: string,
  added: readonly ReleaseConversion[],
): ReadonlyMap<string, ReadonlySet<string>> {
  const history = openHistory(state, `application/${name}`);
  const changed = new Map<string, Set<string>>();
  history.conversions = findEntriesInUse(state, name).flatMap((entry) => {
    const own = added.find((one) => isSameEntry(one, entry));
    if (!own) return history.conversions?.find((one) => isSameEntry(one, entry)) ?? [];
    const { accepted, merged } = mergeConversion(state, name, entry, own);
    for (const [key, patches] of Object.entries(conversionOf(state, name, entry).patches)) {
      const before = patchesByPath(patches);
      for (const [path, patch] of patchesByPath(accepted.patches[key]))
        if (patch !== before.get(path)) addTo(changed, key, splitSitePath(path)[0]);
    }
    return merged;
  });
  return changed;
}

/** Leaves the cells alone whose patch has not changed, because it may have been rolled back. */
function updateService(
  state: OrchestratorState,
  member: ServiceRequest,
  patches: ReadonlyMap<string, string>,
  atMs: number,
  changes: Changes,
): void {
  const service = must(findOwnService(state, member.name), member.name);
  const present = currentSpecOf(service);
  const table = must(present.siteTable, 'the table of a per-site service');
  const before = patchesByPath(member.spec.sitePatches);
  const rows = rowsOf(table);
  let isChanged = false;
  for (const [path, patch] of patches) {
    const row = rows.get(path);
    const cell = row && patchIn(table, row);
    const isDue = cell === undefined || patch !== before.get(path) || patch === EXCLUDED_PATCH;
    if (!row || cell === patch || !isDue) continue;
    rows.set(path, withPatchIn(table, row, patch));
    isChanged = true;
  }
  if (!isChanged) return;
  const spec = { ...present, siteTable: createTable(table, rows) };
  const warning = warnOfNewProblems(service.key, spec, present);
  if (warning !== null) changes.event(`service/${service.key}`, warning, 'warning');
  changeSiteTable(state, service, spec, atMs, changes);
  // A changed config rebuilds the table from the declaration.
  const cells = [...patchesInTable(service)].flatMap(([path, patch]) =>
    patch === undefined ? [] : [[path, patch] as const],
  );
  const declared = must(service.declared, 'a declaration');
  service.declared = { ...declared, sitePatches: listPatches(new Map(cells)) };
  must(currentVersion(service), 'a version').declared = service.declared;
}

/** The reason to show if a rollback has left sites with earlier values. Empty otherwise. */
export function explainUnfollowedValues(state: OrchestratorState, name: string): string {
  const version = historyOf(state, name).at(-1);
  if (!version?.project) return '';
  const sites = new Set<string>();
  for (const member of readMembers(version).filter(isServiceMember)) {
    const declared = findFollowingService(state, member)?.declared;
    if (!declared) return 'no longer follows the values of sites; apply the project again';
    if (isEqual(declared.sitePatches, member.spec.sitePatches)) continue;
    const used = patchesByPath(declared.sitePatches);
    for (const [path, patch] of patchesByPath(member.spec.sitePatches))
      if ((used.get(path) ?? patch) !== patch) sites.add(path || 'undeclared sites');
  }
  if (sites.size === 0) return '';
  return `rolled back to earlier values at ${listNames([...sites])}; apply the project again to retry`;
}
