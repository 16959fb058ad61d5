/**
 * What a parent knows of each site's own verdicts: the last release that has worked there, and the
 * site's rollback of the wanted one. site-verdicts.ts records both.
 *
 * Invariant:
 *  - waves/never-behind-the-data: A site that may have run a migration without reporting a verdict
 *    is not sent an earlier release, unless the release with that migration fails there.
 */

import { must } from '../../../core/base/assert.ts';
import { isMigration } from '../../../core/model/spec/lifecycle.ts';
import { isAbsent } from '../../../core/model/spec/membership.ts';
import { isForEachPlace } from '../../../core/model/spec/replica-count.ts';
import type { InstanceRecord, ServiceRecord } from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { entriesOf, findProvenRevision, subjectOf } from '../../../releases/core/history.ts';
import { findRejected } from '../../../releases/core/rollback-targets.ts';
import { currentSpecOf, siblingInstancesOn, siblingsOf } from '../../applications/core/members.ts';
import { previousGenerationOf } from './orders.ts';

/** A generation for each of an application's instances at one site. */
export type SiteGenerations = ReadonlyMap<InstanceRecord, number>;

export function serviceOf(state: OrchestratorState, { service }: InstanceRecord): ServiceRecord {
  return must(state.services.get(service), 'a service');
}

/** The instance and those of the other members at its site. */
export function membersAtSite(state: OrchestratorState, instance: InstanceRecord) {
  const siblings = siblingInstancesOn(state, serviceOf(state, instance), instance.child ?? '');
  return [instance, ...siblings.filter(({ leaving }) => leaving === null)];
}

/** Undefined unless all services of the release are still stored, and run at each place. */
export function findSiteGenerations(
  state: OrchestratorState,
  instance: InstanceRecord,
  release: number,
): SiteGenerations | undefined {
  const entries = entriesOf(state, subjectOf(serviceOf(state, instance)));
  const { generations } = findProvenRevision(entries, release) ?? {};
  if (!generations || Object.keys(generations).some((key) => !state.services.has(key)))
    return undefined;
  const found = new Map<InstanceRecord, number>();
  for (const member of membersAtSite(state, instance)) {
    const service = serviceOf(state, member);
    const listed = generations[service.key];
    const generation = listed ?? [...service.specs].findLast(([, one]) => isAbsent(one))?.[0] ?? 0;
    const spec = service.specs.get(generation);
    if (!spec || (listed && isAbsent(spec))) return undefined;
    if (!isForEachPlace(spec) || !isForEachPlace(currentSpecOf(service))) return undefined;
    found.set(member, generation);
  }
  return found;
}

/** The site's last good release, unless that has since been rolled back here. */
export function findLastGood(state: OrchestratorState, instance: InstanceRecord) {
  const { application } = serviceOf(state, instance);
  const find = () => readLastGood(state, instance);
  const isShared = application !== undefined && instance.leaving === null && instance.child;
  return isShared
    ? state.cache.get(readLastGood, `${application} ${instance.child}`, find)
    : find();
}

function readLastGood(state: OrchestratorState, instance: InstanceRecord) {
  const release = Math.max(...membersAtSite(state, instance).map((one) => one.goodRelease ?? 0));
  const generations = release > 0 && findSiteGenerations(state, instance, release);
  if (!generations) return undefined;
  const entries = entriesOf(state, subjectOf(serviceOf(state, instance)));
  return findRejected(entries).has(release) ? undefined : { release, generations };
}

/** What an empty box runs before its wanted release, to have something to return to. */
export function findFallback(state: OrchestratorState, instance: InstanceRecord) {
  const good = findLastGood(state, instance);
  const isBehindData = [...(good?.generations ?? [])].some(
    ([{ migratedGeneration = 0 }, generation]) => migratedGeneration > generation,
  );
  return isBehindData ? undefined : good?.generations; // waves/never-behind-the-data
}

/** Whether an empty box has to ask for another release, instead of starting the assigned one. */
export function hasFallback(state: OrchestratorState, instance: InstanceRecord): boolean {
  if (instance.stays || instance.rollback) return !instance.stays && !instance.rollback?.isSent;
  const isUpdated = findLastGood(state, instance)?.release !== instance.release;
  return isUpdated && findFallback(state, instance) !== undefined;
}

/** The generation for a site that may not have the current one. */
export function heldGenerationOf(state: OrchestratorState, instance: InstanceRecord): number {
  return Math.max(instance.migratedGeneration ?? 0, goodGenerationOf(state, instance));
}

/** A site without a good release of its own takes the one that has worked at the others. */
function goodGenerationOf(state: OrchestratorState, instance: InstanceRecord): number {
  const own = findLastGood(state, instance)?.generations.get(instance);
  return own ?? previousGenerationOf(state, serviceOf(state, instance));
}

/** Call this when the instance's site may activate its generation (waves/never-behind-the-data). */
export function noteMigration(state: OrchestratorState, instance: InstanceRecord): void {
  const { generation, migratedGeneration, rollback } = instance;
  const service = serviceOf(state, instance);
  if (rollback || migratedGeneration === generation || !mayMigrate(service)) return;
  const good = goodGenerationOf(state, instance);
  if (generation <= good) return;
  const others = siblingsOf(state, service).flatMap(({ specs }) => [...specs.values()]);
  const isNewRelease = (service.sameReleaseSince ?? generation) > good;
  const migrates = [...service.specs].some(
    ([one, spec]) =>
      good < one &&
      one <= generation &&
      (spec.update.rollback === 'manual' ||
        (isNewRelease && isMigration({ service: service.service, spec }, others))),
  );
  if (migrates)
    for (const one of membersAtSite(state, instance)) one.migratedGeneration = one.generation;
}

function mayMigrate({ specs }: ServiceRecord): boolean {
  return [...specs.values()].some(
    ({ restart, update }) => restart.policy !== 'always' || update.rollback === 'manual',
  );
}
