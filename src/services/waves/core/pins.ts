/** Keeps one site on a version, whatever is released to the others. */

import { must } from '../../../core/base/assert.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import type { Result } from '../../../core/base/result.ts';
import { ok, refused } from '../../../core/base/result.ts';
import type { RequestRefusal } from '../../../core/model/requests.ts';
import { splitSitePath } from '../../../core/model/sites/site-path.ts';
import { OWN_NODES } from '../../../core/model/spec/replica-count.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { entriesOf } from '../../../releases/core/history.ts';
import type { ServiceReturn } from '../../../releases/core/rollbacks.ts';
import { currentSpecOf } from '../../applications/core/members.ts';
import { ownInstancesOf } from '../../maintenance/core/switches.ts';
import { refuseReturn } from '../../reconcile/core/requests.ts';
import { versionOf } from '../../rollouts/core/versions.ts';
import { declaredSite } from '../../sites/core/declared-sites.ts';
import { storedStatusOf } from '../../sites/core/site-index.ts';
import { problemAtChild } from '../../values/core/child-specs.ts';
import { withCurrentValues } from '../../values/core/earlier-specs.ts';
import { canBePinned, clusterOfInstance } from './orders.ts';
import type { RolloutRecord, RolloutTarget, SitePin } from './records.ts';
import { servicesOfRollout, subjectOfRollout } from './records.ts';

export interface PinRequest extends RolloutTarget {
  readonly type: 'pinSite';
  readonly site: string;
  readonly version: number;
}

export function acceptsPins(state: OrchestratorState, rollout: RolloutRecord): boolean {
  const services = servicesOfRollout(state, rollout);
  return services.every((one) => canBePinned(currentSpecOf(one), one.replicas));
}

export function createPin(
  state: OrchestratorState,
  rollout: RolloutRecord,
  request: PinRequest,
): Result<SitePin, RequestRefusal> {
  const { name, site, version } = request;
  const refuse = (code: RequestRefusal['code'], what: string) =>
    refused({ code, what, details: [] });
  if (!acceptsPins(state, rollout))
    return refuse('conflict', `${name} does not run per site, so no site can be pinned`);
  if (site !== state.name && !storedStatusOf(state, site) && !declaredSite(state, site))
    return refuse('not_found', `site ${site}`);
  if (rollout.pins.filter((one) => one.site !== site).length >= limits.pins)
    return refuse('limit_reached', `${name} can have at most ${limits.pins} pinned sites`);
  const members = findPinnedMembers(state, request);
  if (!members)
    return refuse(
      'not_found',
      `version ${version} of ${name}, or a service of that version that has since been removed`,
    );
  for (const { generation, key } of members) {
    const service = must(state.services.get(key), key);
    const path = site === state.name ? OWN_NODES : site;
    const spec = withCurrentValues(state, service, generation, path);
    const own = state
      .instancesOf(key)
      .filter((one) => one.leaving === null && !one.isStaging)
      .filter((one) => clusterOfInstance(state, one) === splitSitePath(path)[0]);
    const problem = spec && own.length > 0 && problemAtChild(spec, path);
    if (problem) return refuse('conflict', `${site} ${problem} for version ${version}`);
  }
  return ok({ site, version, members });
}

/** Gives the programs that the pin starts on the own nodes today's values, as `moveTo` does. */
export function refreshOwnSpecs(state: OrchestratorState, { members, site }: SitePin): void {
  for (const { generation, key } of site === state.name ? members : []) {
    const service = must(state.services.get(key), key);
    const spec = withCurrentValues(state, service, generation, OWN_NODES);
    const isRunning = ownInstancesOf(state, service).some((one) => one.generation === generation);
    if (spec && !isRunning) service.specs.set(generation, spec);
  }
}

/** Undefined unless the specs of all services of that version are still stored. */
function findPinnedMembers(
  state: OrchestratorState,
  { kind, name, version }: PinRequest,
): SitePin['members'] | undefined {
  const history = entriesOf(state, subjectOfRollout({ kind, name }));
  const at = history.findLastIndex((one) => one.version === version);
  const { generations } = history[at] ?? {};
  // Restarts and changes of values continue a release.
  const endMs = history[at + 1]?.createdAtMs ?? Number.POSITIVE_INFINITY;
  const members = Object.entries(generations ?? {}).map(([key, first]) => {
    const latest = state.services
      .get(key)
      ?.versions?.findLast((one) => one.outcome === 'worked' && one.createdAtMs < endMs);
    return { key, generation: Math.max(first, latest?.generation ?? 0) };
  });
  const services = servicesOfRollout(state, { kind, name });
  const isStored = ({ generation, key }: SitePin['members'][number]) =>
    services.some((one) => one.key === key && versionOf(one, generation));
  return generations && members.every(isStored) ? members : undefined;
}

/** A pin starts the same programs as these rollbacks, so it has to pass their checks. */
export function findPinRollbacks(state: OrchestratorState, request: PinRequest): ServiceReturn[] {
  return (findPinnedMembers(state, request) ?? []).map(({ generation, key: name }) => {
    const spec = must(state.services.get(name)?.specs.get(generation), 'a pinned spec');
    return { type: 'serviceReturn', name, spec };
  });
}

export function refusePinnedSpecs(state: OrchestratorState, request: PinRequest) {
  const returns = findPinRollbacks(state, request);
  return returns.map((one) => refuseReturn(state, one)).find(Boolean) ?? null;
}
