/**
 * What a change of a Site, a ValueSet or a Secret does to the services that use it (ADR 0019).
 *
 * Invariants:
 *  - values/affected-sites-only: A change restarts instances, and sends messages, only at the sites
 *    for which it changes an input that the service uses.
 *  - values/sent-specs-are-final: A version is never amended for a child that has been sent it,
 *    unless a pin or a wave keeps that child from the current version (`passValuesOn`).
 */

import { must } from '../../../core/base/assert.ts';
import { addTo } from '../../../core/base/collections/set-index.ts';
import { listNames } from '../../../core/base/list-names.ts';
import { namespaceOf } from '../../../core/base/namespaces.ts';
import { ok } from '../../../core/base/result.ts';
import { usersOf } from '../../../core/kinds/config/rules.ts';
import type { ServiceSpec } from '../../../core/model/spec/service.ts';
import type { SiteRow, SiteTable } from '../../../core/model/spec/site-table-schema.ts';
import { refuseRequest } from '../../../core/orchestrator/requests/request-handler.ts';
import type { Changes, RequestResult } from '../../../core/orchestrator/state/changes.ts';
import type { ServiceRecord } from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { entriesOf, subjectOf } from '../../../releases/core/history.ts';
import { listCurrentMembers, renderLoneRelease } from '../../../releases/core/lone-services.ts';
import { ChangedSettings, noteSetting } from '../../../releases/core/settings.ts';
import { withContents } from '../../reconcile/core/contents.ts';
import { changeService } from '../../reconcile/core/services.ts';
import { addVersion, currentVersion, dropUnusedSpecs } from '../../rollouts/core/versions.ts';
import { followAmendedValues } from '../../waves/core/follow-versions.ts';
import { passValuesOn } from '../../waves/core/site-assignments.ts';
import { changeAtChild, pathOfChild } from './child-specs.ts';
import { valueLimits } from './limits.ts';
import {
  type DeclaredResource,
  type PendingChange,
  resourcesAfter,
  SiteResolver,
  type SourceKind,
  sourcesOf,
} from './resolver.ts';
import { withPatchIn } from './site-patches.ts';
import {
  createTable,
  describeInput,
  isSameItem,
  isSameRow,
  rowOfSite,
  rowsOf,
} from './site-table.ts';
import { warnOfNewProblems } from './skipped-sites.ts';

interface SourceChange extends PendingChange {
  readonly kind: SourceKind;
}

/** The rows and inputs that a change can affect, and the declarations before and after it. */
interface ChangeScope {
  readonly before: SiteResolver;
  readonly after: SiteResolver;
  readonly paths: readonly string[];
  /** Undefined for a Site, whose labels can affect every input. */
  readonly inputs: readonly string[] | undefined;
}

function scopeOf(state: OrchestratorState, change: SourceChange): ChangeScope {
  const { kind, name, record } = change;
  const before = new SiteResolver(state);
  const after = new SiteResolver(resourcesAfter(state, change));
  if (kind === 'Site') return { before, after, paths: [name], inputs: undefined };
  const sources = [state.resource(kind, name), record].flatMap((one) =>
    one ? sourcesOf(kind, one) : [],
  );
  const sites = sources.flatMap(({ site }) => site ?? []);
  const paths = sites.length === sources.length ? [...new Set(sites)] : after.paths;
  return { before, after, paths, inputs: [...new Set(sources.map(({ input }) => input))] };
}

/**
 * Makes a change by calling `store`, and then updates the services that it affects. Refuses a
 * change that would violate values/one-winner.
 */
export function changeSource(
  state: OrchestratorState,
  change: SourceChange,
  { atMs, changes }: { readonly atMs: number; readonly changes: Changes },
  store: () => RequestResult,
): RequestResult {
  if (exceedsSelectorLimit(state, change))
    return refuseRequest(
      'limit_reached',
      `the secrets of a namespace have at most ${valueLimits.secretSelectorsLength} characters in spec.sites; use spec.site for a single site`,
    );
  const scope = scopeOf(state, change);
  const specs = changedSpecs(state, change, scope);
  const conflict = scope.after.findConflict(scope.paths, scope.inputs);
  if (conflict !== null) return refuseRequest('conflict', conflict);
  const inputs = findChangedInputs(state, change);
  const result = store();
  if (!result.ok) return result;
  // Applying a declaration again retries a change that was rolled back.
  const resource = resourceOf(change);
  const retrying = [...state.services.values()].filter((one) => isReverted(one, change));
  for (const service of retrying) {
    service.revertedSources = service.revertedSources?.filter((one) => one !== resource);
    changes.changedServices.add(service.key);
  }
  const isUnchanged = result.value.effect === 'unchanged';
  const isValue = inputs.some((input) => input.startsWith('values.'));
  const named = change.kind === 'Secret' ? '' : listNames(inputs.map(describeInput));
  const setting = named ? `${named} of ${resource}` : resource;
  const site = change.kind === 'Site' ? change.name : undefined;
  noteSetting(state, { setting, site, author: changes.actor }, { isValue }, changes);
  for (const [service, spec] of specs) {
    if (isUnchanged && !retrying.includes(service)) continue;
    const warning = warnOfNewProblems(service.key, spec, currentSpec(service));
    if (warning !== null) changes.event(`service/${service.key}`, warning, 'warning');
    if (spec.siteTable) changeSiteTable(state, service, spec, atMs, changes);
    else
      changeService(state, service, must(service.declared, 'a declaration'), atMs, changes, spec);
  }
  if (!isUnchanged) passOnEarlierInputs(state, scope, changes);
  return isUnchanged && retrying.length > 0 ? ok({ effect: 'changed', name: change.name }) : result;
}

/** Delivers the inputs that only earlier versions use, and that therefore make no new version. */
function passOnEarlierInputs(state: OrchestratorState, scope: ChangeScope, changes: Changes): void {
  const { after, before } = scope;
  const inputsOf = ({ sealed, siteTable }: ServiceSpec) =>
    siteTable?.inputs ?? sealed?.used.map(({ name }) => `secrets.${name}`) ?? [];
  for (const service of state.services.values()) {
    if (service.owner !== 'user' || service.deleting || service.specs.size === 1) continue;
    const all = new Set([...service.specs.values()].flatMap(inputsOf));
    const inputs = [...all.difference(new Set(inputsOf(currentSpec(service))))];
    const isChanged = (path: string) =>
      !isSameRow(before.rowOf(path, inputs), after.rowOf(path, inputs));
    if (inputs.length > 0 && scope.paths.some(isChanged))
      passValuesOn(state, service, isChanged, changes);
  }
}

/** The inputs that the change adds, removes or gives other contents. */
function findChangedInputs(state: OrchestratorState, { kind, name, record }: SourceChange) {
  const [before, after] = [state.resource(kind, name), record].map(
    (one) => new Map((one ? sourcesOf(kind, one) : []).map(({ input, item }) => [input, item])),
  );
  const all = new Set([...(before?.keys() ?? []), ...(after?.keys() ?? [])]);
  return [...all].filter((input) => !isSameItem(before?.get(input), after?.get(input)));
}

function exceedsSelectorLimit(state: OrchestratorState, change: SourceChange): boolean {
  const lengthOf = (secret: DeclaredResource) => sourcesOf('Secret', secret)[0]?.sites?.length ?? 0;
  if (change.kind !== 'Secret' || !change.record) return false;
  const present = state.resource('Secret', change.name);
  if (lengthOf(change.record) <= (present ? lengthOf(present) : 0)) return false;
  const own = resourcesAfter(state, change)
    .resourcesOf('Secret')
    .filter(({ name }) => namespaceOf(name) === namespaceOf(change.name));
  return own.reduce((sum, one) => sum + lengthOf(one), 0) > valueLimits.secretSelectorsLength;
}

function resourceOf({ kind, name }: SourceChange): string {
  return `${kind.toLowerCase()}/${name}`;
}

function isReverted({ revertedSources }: ServiceRecord, change: SourceChange): boolean {
  return revertedSources?.includes(resourceOf(change)) ?? false;
}

function currentSpec({ generation, specs }: ServiceRecord): ServiceSpec {
  return must(specs.get(generation), 'current spec');
}

/** The services that the change affects, each with its next spec. */
function changedSpecs(
  state: OrchestratorState,
  change: SourceChange,
  scope: ChangeScope,
): Map<ServiceRecord, ServiceSpec> {
  const specs = new Map<ServiceRecord, ServiceSpec>();
  for (const service of state.services.values()) {
    const spec = currentSpec(service);
    if (service.owner !== 'user' || service.deleting || !spec.siteTable) continue;
    const siteTable = withChangedCells(
      spec.siteTable,
      scope,
      isReverted(service, change) ? resourceOf(change) : null,
    );
    if (siteTable !== spec.siteTable) specs.set(service, { ...spec, siteTable });
  }
  if (change.kind !== 'Secret') return specs;
  const contents = resourcesAfter(state, change);
  for (const input of scope.inputs ?? [])
    for (const service of usersOf(state, input.replace('secrets.', 'Secret/'))) {
      if (currentSpec(service).siteTable) continue;
      const declared = must(service.declared, 'a declaration');
      // After a rollback, the service has other configs than those that are declared now.
      const { cause = 'apply' } = entriesOf(state, `service/${service.key}`).at(-1) ?? {};
      const restored =
        cause !== 'apply' && renderLoneRelease(contents, listCurrentMembers(service)).spec;
      specs.set(service, restored || withContents(contents, declared, namespaceOf(service.key)));
    }
  return specs;
}

/**
 * Updates only the cells whose declaration has changed, or comes from the resource `retried`.
 * Rebuilding the table would bring back a bad value that was rolled back at another site.
 */
function withChangedCells(table: SiteTable, scope: ChangeScope, retried: string | null): SiteTable {
  const { after, before, inputs = table.inputs, paths } = scope;
  if (!inputs.some((input) => table.inputs.includes(input))) return table;
  const changed = new Map<string, SiteRow | null>();
  for (const path of paths) {
    const [was, now] = [before.rowOf(path, table.inputs), after.rowOf(path, table.inputs)];
    const isSameSite = before.hasRow(path) === after.hasRow(path);
    if (isSameSite && retried === null && isSameRow(was, now)) continue;
    const kept = rowOfSite(table, path);
    const isRetried = (at: number) =>
      retried !== null && after.sourceOf(path, table.inputs[at] ?? '')?.resource === retried;
    const row = now.map((item, at) =>
      isSameItem(item, was[at]) && !isRetried(at) ? (kept[at] ?? null) : item,
    );
    if (isSameSite && isSameRow(was, now) && isSameRow(row, kept)) continue;
    // A new site must not run the defaults of a per-site project (applications/converted-first).
    const own = isSameSite ? row : withPatchIn(table, row, undefined);
    changed.set(path, after.hasRow(path) ? own : null);
  }
  if (changed.size === 0) return table;
  const rows = rowsOf(table);
  for (const [path, row] of changed)
    if (row) rows.set(path, row);
    else rows.delete(path);
  return createTable(table, rows);
}

/**
 * Adds a version only if it has to. A file with the secrets of twenty shops then makes one version
 * and one rollout, and does not push all earlier versions out of the history.
 */
export function changeSiteTable(
  state: OrchestratorState,
  service: ServiceRecord,
  spec: ServiceSpec,
  atMs: number,
  changes: Changes,
): void {
  const { generation, key } = service;
  const present = currentSpec(service);
  const isSameAt = (other: ServiceSpec, child: string | null) =>
    changeAtChild(present, other, pathOfChild(state, child)) === 'none';
  const changed = state.instancesOf(key).filter(({ child }) => child && !isSameAt(spec, child));
  for (const { child } of changed)
    addTo(changes.part(ChangedSettings).affected, subjectOf(service), pathOfChild(state, child));
  const affected = changed.filter((one) => one.generation === generation);
  // An instance that the running rollout has left unchanged can return to the previous version,
  // and wait for its turn there.
  const previous = service.specs.get(generation - 1);
  const mayWait =
    previous !== undefined &&
    currentVersion(service)?.outcome === 'open' &&
    service.restartedAt !== generation &&
    affected.every(
      ({ child, replaces }) => !state.instances.has(replaces ?? '') && isSameAt(previous, child),
    );
  if (affected.length === 0 || mayWait) {
    for (const instance of affected) {
      instance.generation -= 1;
      changes.changedInstances.add(instance.id);
    }
    service.specs.set(generation, spec);
    followAmendedValues(state, service, present, changes);
  } else {
    const { declared } = service;
    addVersion(service, { spec, declared, cause: 'apply', isSameRelease: true, atMs }, changes);
    dropUnusedSpecs(state, service);
  }
  passValuesOn(state, service, (path) => changeAtChild(present, spec, path) !== 'none', changes);
  changes.changedServices.add(key);
}

/** Names the services that sites could no longer run after the change. Null if there are none. */
export function warnOfSource(state: OrchestratorState, change: SourceChange): string | null {
  const warnings = [...changedSpecs(state, change, scopeOf(state, change))].flatMap(
    ([service, spec]) => warnOfNewProblems(service.key, spec, currentSpec(service)) ?? [],
  );
  return warnings.join('; ') || null;
}
