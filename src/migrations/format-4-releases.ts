/**
 * Converts the versions of data format 4 to histories of releases. Format 4 gave a number to every
 * rollback, and to every restart and setting of a service outside an application. Those numbers
 * stay, each as a release of its own, and a logged rollback gets the target that it had then. A
 * site numbered its parent's versions itself, so its earlier entries have no number.
 */

import { isEqual } from '../core/base/equal.ts';
import type { ServiceRequest } from '../core/model/requests.ts';
import { replicasOf } from '../core/model/spec/replica-count.ts';
import { changeOf } from '../core/model/spec/spec-change.ts';
import { apply } from '../core/orchestrator/state/apply.ts';
import { type AppliedChanges, Changes } from '../core/orchestrator/state/changes.ts';
import type { LoggedCommand } from '../core/orchestrator/state/commands.ts';
import type { ServiceRecord, VersionRecord } from '../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../core/orchestrator/state/state.ts';
import {
  entriesOf,
  findHistory,
  type Generations,
  type HistoryEntry,
  nextNumberIn,
  openHistory,
  servicesOf,
  storeEntries,
  subjectOf,
} from '../releases/core/history.ts';
import { listLoneMembers } from '../releases/core/lone-services.ts';
import { followPlaces } from '../releases/core/places.ts';
import {
  followRevisions,
  generationsOf,
  hasOpenVersions,
  RevisedSubjects,
} from '../releases/core/revisions.ts';
import { findReturns } from '../releases/core/rollbacks.ts';
import { partsOf } from '../services/applications/core/member-requests.ts';
import { currentSpecOf } from '../services/applications/core/members.ts';
import { APPLICATION_KIND, hasSameMembers } from '../services/applications/core/records.ts';
import { isOfParent } from '../services/applications/core/site-history.ts';
import { activeSpecOf, hasHeldMember } from '../services/maintenance/core/switches.ts';
import { findOwnService } from '../services/reconcile/core/services.ts';
import { currentVersion, specOf, versionOf } from '../services/rollouts/core/versions.ts';
import { withRowsForRollback } from '../services/values/core/rollouts.ts';
import { SiteReplay } from './format-4-sites.ts';

/** The versions that format 4 kept, besides the last one that had worked. */
const KEPT_VERSIONS = 10;

/** A number that no history has, for a rollback that was refused. */
const UNKNOWN = Number.MAX_SAFE_INTEGER;

export class ReleaseReplay {
  readonly #state: OrchestratorState;
  readonly #sites: SiteReplay;
  /** At a site: the generations that have worked together, by the key of the application. */
  readonly #worked = new Map<string, readonly HistoryEntry[]>();

  /** `state` has been restored from the snapshot. */
  constructor(state: OrchestratorState) {
    this.#state = state;
    this.#sites = new SiteReplay(state);
    for (const record of state.resourcesOf(APPLICATION_KIND)) {
      // The cast is safe: in format 4, the spec of an application is its list of versions.
      const entries = record.spec as readonly HistoryEntry[];
      if (isOfParent(record.name)) this.#worked.set(record.name, entries);
      else storeEntries(state, `application/${record.name}`, entries);
      state.putResource({ ...record, spec: null });
    }
  }

  apply(logged: LoggedCommand): AppliedChanges {
    const changes = this.#applyAsBefore(logged);
    for (const id of changes.changedResources) {
      const [kind, key = ''] = id.split('/');
      if (kind === APPLICATION_KIND && isOfParent(key)) this.#noteWorked(key, logged);
      else if (kind === APPLICATION_KIND) this.#numberRollback(`application/${key}`);
    }
    return changes;
  }

  finish(atMs: number): void {
    const state = this.#state;
    const changes = new Changes();
    this.#sites.finish();
    for (const { name } of state.resourcesOf(APPLICATION_KIND))
      if (isOfParent(name)) {
        const entries = (this.#worked.get(name) ?? []).map((one) => ({ ...one, version: 0 }));
        storeEntries(state, `application/${name}`, entries);
      }
    for (const service of state.services.values()) {
      if (service.application === undefined) this.#listVersions(service);
      changes.changedServices.add(service.key);
      changes.part(RevisedSubjects).add(subjectOf(service));
    }
    followRevisions(state, atMs, changes);
    followPlaces(state, changes);
  }

  #applyAsBefore(logged: LoggedCommand): AppliedChanges {
    const state = this.#state;
    const [{ command }, { handle }] = [logged, this.#sites];
    if (command.type !== 'request') return apply(state, logged, handle);
    const { request } = command;
    if (request.type === 'pinSite' || request.type === 'steerRollout') {
      const service = request.kind === 'Service' && state.services.get(request.name);
      if (service) this.#listVersions(service);
    }
    // Applying an unchanged service kept the configs that a rollback had restored.
    const history =
      request.type === 'applyService' && findHistory(state, `service/${request.name}`);
    if (history) history.entries = history.entries.map((one) => ({ ...one, cause: 'apply' }));
    for (const part of partsOf(request)) if (part.type === 'applyService') keepPlaces(state, part);
    if (request.type !== 'rollbackService' && request.type !== 'rollbackApplication')
      return apply(state, logged, handle);
    const { name } = request;
    const given = request.to as number | undefined; // format 4 had only numbers
    const rollBackTo = (to: number) =>
      apply(state, { ...logged, command: { ...command, request: { ...request, to } } }, handle);
    if (request.type === 'rollbackApplication') {
      const subject = `application/${name}`;
      if (!isOfParent(name)) return rollBackTo(findEntry(entriesOf(state, subject), given));
      return rollBackTo(this.#offer(subject, this.#findWorked(name, given)));
    }
    const service = state.services.get(name);
    const target = service && findVersion(state, service, given);
    if (!service || !target || service.application !== undefined) return rollBackTo(UNKNOWN);
    if (service.owner === 'parent')
      return rollBackTo(this.#offer(subjectOf(service), { [name]: target.generation }));
    return this.#rollBackService(service, target, rollBackTo);
  }

  /** The rollback restored the values and secrets of its target, which the instances still have. */
  #rollBackService(
    service: ServiceRecord,
    target: VersionRecord,
    rollBackTo: (to: number) => AppliedChanges,
  ): AppliedChanges {
    const state = this.#state;
    const { generation, key } = service;
    this.#listVersions(service);
    if (changeOf(activeSpecOf(state, service), specOf(service, target)) === 'none')
      return rollBackTo(generation);
    const members = listLoneMembers(key, withRowsForRollback(state, service, target));
    const history = openHistory(state, subjectOf(service));
    history.entries = history.entries.map((one) =>
      one.version === target.generation ? { ...one, members, outcome: 'open' } : one,
    );
    const changes = rollBackTo(target.generation);
    const current = currentVersion(service);
    if (current && service.generation !== generation)
      service.declared = current.declared = target.declared;
    return changes;
  }

  /** Makes these generations the only target of a site's rollback, and returns their number. */
  #offer(subject: string, generations: Generations | undefined): number {
    const current = generationsOf(this.#state, subject);
    const entries = [generations ?? current, current].map((one, at) => toEntry(at + 1, one, 0));
    Object.assign(openHistory(this.#state, subject), { entries, active: 2 });
    return generations ? 1 : UNKNOWN;
  }

  #findWorked(key: string, to: number | undefined): Generations | undefined {
    const services = servicesOf(this.#state, `application/${key}`);
    return this.#worked.get(key)?.findLast(({ generations, version }) => {
      if (to !== undefined) return version === to;
      return findReturns(this.#state, services, generations)?.length !== 0;
    })?.generations;
  }

  #noteWorked(key: string, { atMs, command }: LoggedCommand): void {
    const state = this.#state;
    const subject = `application/${key}`;
    const hasFailed = ({ generations }: HistoryEntry) =>
      servicesOf(state, subject).some(
        (one) => versionOf(one, generations[one.key] ?? 0)?.outcome === 'failed',
      );
    const known = state.resource(APPLICATION_KIND, key) ? (this.#worked.get(key) ?? []) : [];
    const entries = known.filter((one) => !hasFailed(one));
    const generations = generationsOf(state, subject);
    const isVerdict =
      command.type === 'decide' && command.decisions.some((one) => one.do === 'completeVersion');
    const isNew = !isEqual(entries.at(-1)?.generations, generations);
    if (isVerdict && isNew && !hasOpenVersions(state, subject))
      entries.push(toEntry(nextNumberIn(entries), generations, atMs));
    this.#worked.set(key, entries.slice(-KEPT_VERSIONS));
  }

  #numberRollback(subject: string): void {
    const entries = entriesOf(this.#state, subject);
    const [last, version] = [entries.at(-1), nextNumberIn(entries.slice(0, -1))];
    if (!last || last.version >= version) return;
    const isWorked = !hasOpenVersions(this.#state, subject);
    const outcome = isWorked ? 'worked' : last.outcome;
    storeEntries(this.#state, subject, entries.with(-1, { ...last, version, outcome }));
  }

  /** Gives a service outside an application one entry for each generation. */
  #listVersions(service: ServiceRecord): void {
    const { key, owner, versions = [] } = service;
    if (service.application !== undefined) return;
    const entries = versions.map((one, at): HistoryEntry => {
      const { cause, createdAtMs, declared, generation, outcome, sameAs } = one;
      const entry = {
        ...toEntry(0, { [key]: generation }, createdAtMs),
        cause: cause === 'restart' ? 'apply' : cause,
        outcome,
        reason: cause === 'failure' ? versions[at - 1]?.reason : one.reason,
      } as const;
      if (owner === 'parent') return entry;
      const members = listLoneMembers(key, specOf(service, one), declared);
      return { ...entry, version: generation, sameAs, members };
    });
    openHistory(this.#state, subjectOf(service)).entries = [];
    storeEntries(this.#state, subjectOf(service), entries);
  }
}

function toEntry(version: number, generations: Generations, createdAtMs: number): HistoryEntry {
  const contents = { isSpread: false, members: [], generations };
  return { version, createdAtMs, cause: 'apply', outcome: 'worked', ...contents };
}

/** The version that format 4 restored: by default, the last one with other members that worked. */
function findEntry(all: readonly HistoryEntry[], to: number | undefined): number {
  const current = all.at(-1);
  if (!current) return UNKNOWN;
  const working = all.findLast(({ outcome }) => outcome === 'worked');
  const kept = all.filter((one, at) => one === working || at >= all.length - KEPT_VERSIONS);
  const others = kept.filter((one) => one.outcome !== 'failed' && !hasSameMembers(one, current));
  const previous = others.findLast(({ outcome }) => outcome === 'worked') ?? others.at(-1);
  const target = to === undefined ? previous : kept.find(({ version }) => version === to);
  if (!target) return UNKNOWN;
  return hasSameMembers(target, current) ? current.version : target.version;
}

/** The same for a service outside an application. */
function findVersion(state: OrchestratorState, service: ServiceRecord, to: number | undefined) {
  if (to !== undefined) return versionOf(service, to);
  const active = activeSpecOf(state, service);
  const last = (hasHeldMember(state, service) && service.pendingSwitch?.from) || service.generation;
  const others = (service.versions ?? [])
    .filter(({ generation, outcome }) => generation <= last && outcome !== 'failed')
    .filter((version) => changeOf(specOf(service, version), active) === 'instances');
  return others.findLast(({ outcome }) => outcome === 'worked') ?? others.at(-1);
}

/** Format 4 ignored an edit that only changed `replicas` among `per-site`, `per-node` and 0. */
function keepPlaces(state: OrchestratorState, request: ServiceRequest): void {
  const service = findOwnService(state, request.name);
  if (!service || service.replicas + replicasOf(request.spec) > 0) return;
  const declared = service.declared ?? currentSpecOf(service);
  const spec = { ...request.spec, replicas: declared.replicas };
  if (isEqual([spec, request.labels], [declared, service.labels])) Object.assign(request, { spec });
}
