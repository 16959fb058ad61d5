/** What a change does to each service at each site, read from a copy to which it was applied. */

import { isForEachPlace } from '../../core/model/spec/replica-count.ts';
import type { ServiceSpec } from '../../core/model/spec/service.ts';
import { changedContents, isSameProcess } from '../../core/model/spec/spec-change.ts';
import type { ServiceRecord } from '../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../core/orchestrator/state/state.ts';
import { subjectOf } from '../../releases/core/history.ts';
import { currentSpecOf, isColocated } from '../../services/applications/core/members.ts';
import {
  changeAtChild,
  problemAtSite,
  specForChild,
} from '../../services/values/core/child-specs.ts';
import { RolloutTable } from '../../services/waves/core/records.ts';
import {
  type FindPlaces,
  findPlacementTest,
  isListedAt,
  isWantedAt,
  listSiteInstances,
  listSitesAt,
  withOwnPatches,
} from './next-services.ts';
import type { ServiceAction } from './schema.ts';

export interface SiteEffect {
  readonly service: string;
  readonly action: ServiceAction;
  /** Null if the scheduler chooses the site. */
  readonly site: string | null;
  /** Absent for a start. */
  readonly instance?: string;
}

/** `next` is the service in `copy`, whose places `placesOf` finds. */
export function findEffects(
  state: OrchestratorState,
  copy: OrchestratorState,
  next: ServiceRecord,
  placesOf: FindPlaces,
): SiteEffect[] {
  const { key: service } = next;
  const spec = currentSpecOf(next);
  const wanted = withOwnPatches(spec);
  const present = state.services.get(service);
  const instances = (present && !present.deleting ? listSiteInstances(state, present) : []).filter(
    ({ instance, site }) => isListedAt(withOwnPatches(state.specOf(instance)), site),
  );
  const isPlaced = present && findPlacementTest({}, present, spec, placesOf);
  const effects = instances.map((at): SiteEffect => {
    const { instance, isPinned, site } = at;
    // A pinned site gets new values and counts, but no other release.
    const pinned = isPinned && isForEachPlace(spec) && copy.instances.get(instance.id);
    const own = pinned ? copy.specOf(pinned) : spec;
    const isStopped = pinned
      ? !isListedAt(withOwnPatches(own), site)
      : !isWantedAt(wanted, site) || !isPlaced?.(at);
    const action = isStopped ? 'stop' : findUpdate(state.specOf(instance), own, site);
    return { service, action, site: site || state.name, instance: instance.id };
  });
  if (!isForEachPlace(spec)) {
    const slots = new Set(instances.map(({ instance: { id, replaces } }) => replaces ?? id));
    const surplus = slots.size - next.replicas;
    if (surplus === 0 || !isWantedAt(wanted, '')) return effects;
    return [...effects, { service, action: surplus > 0 ? 'stop' : 'start', site: null }];
  }
  const running = new Set(instances.map(({ site }) => site));
  const { pins = [] } = state.part(RolloutTable).bySubject.get(subjectOf(next)) ?? {};
  const isPinnedWithout = (site: string) => {
    const pin = pins.find((one) => one.site === (site || state.name));
    const pinned = next.specs.get(pin?.members.find(({ key }) => key === service)?.generation ?? 0);
    return pin && !(pinned && isListedAt(withOwnPatches(pinned), site));
  };
  const open = [...(placesOf?.(service, spec) ?? [])].flatMap(([place, need]) =>
    need === 'open' ? listSitesAt(state, place) : [],
  );
  const starts = [...new Set(open)].filter(
    (site) =>
      !running.has(site) &&
      !isPinnedWithout(site) &&
      isWantedAt(wanted, site) &&
      problemAtSite(spec, site) === null,
  );
  return [
    ...effects,
    ...starts.map((site) => ({ service, action: 'start' as const, site: site || state.name })),
  ];
}

function findUpdate(old: ServiceSpec, next: ServiceSpec, site: string): ServiceAction {
  const change = problemAtSite(next, site) === null ? changeAtChild(old, next, site) : 'none';
  if (change === 'none') return 'stay';
  const [before, after] = [specForChild(old, site), specForChild(next, site)];
  // Such an instance takes a new `placement` or `dependsOn` without a restart.
  const isFixed = isForEachPlace(next) || isColocated(next);
  if (change === 'instances' && !(isFixed && isSameProcess(before, after))) return 'restart';
  const changed = changedContents(before, after);
  if (changed.length === 0) return 'stay';
  return changed.some(({ onChange }) => onChange === 'signal') ? 'signal' : 'rewrite';
}
