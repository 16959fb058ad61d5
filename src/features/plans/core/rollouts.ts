/** The rollouts of the versions that a plan applies: their approvals, waves and failures. */
import type { ClientRequest } from '../../../core/model/requests.ts';
import { isForEachPlace } from '../../../core/model/spec/replica-count.ts';
import type { ServiceRecord } from '../../../core/orchestrator/state/records.ts';
import type { ViewContext } from '../../../core/orchestrator/views/views.ts';
import { wantedSpec } from '../../../services/reconcile/core/assignments.ts';
import { versionOf } from '../../../services/rollouts/core/versions.ts';
import { planWaves } from '../../../services/waves/core/progress.ts';
import {
  type RolloutRecord,
  rolloutOf,
  wavePolicyOf,
} from '../../../services/waves/core/records.ts';
import { assessSites } from '../../../services/waves/core/site-states.ts';
import { rolloutView } from '../../../services/waves/core/views.ts';
import type { PlannedFailure, PlannedSite } from './schema.ts';

export type WavePlace = Pick<PlannedSite, 'wave' | 'pinnedVersion'>;

/** Includes unchanged services, whose rollout may be under way and is subject to `--now`. */
export function findAppliedServices(
  state: ViewContext['state'],
  requests: readonly ClientRequest[],
): ServiceRecord[] {
  return requests.flatMap((request) => {
    if (request.type === 'applyApplication') return state.servicesOfApplication(request.name);
    return request.type === 'applyService' ? (state.services.get(request.name) ?? []) : [];
  });
}

export class PlannedRollouts {
  /** The lowest `update.maxParallel` that makes sites take turns, or infinity if none does. */
  readonly maxParallel: number;
  readonly #views: () => ViewContext;
  /** The planned generation of each service. */
  readonly #generations: ReadonlyMap<ServiceRecord, number>;

  constructor(views: () => ViewContext, changed: readonly ServiceRecord[]) {
    this.#views = views;
    this.#generations = new Map(changed.map((service) => [service, service.generation]));
    const inTurns = changed
      .filter((one) => one.generation > 1 && !rolloutOf(views().state, one)?.policy)
      .map((one) => wantedSpec(one))
      .filter(isForEachPlace);
    this.maxParallel = Math.min(...inTurns.map(({ update }) => update.maxParallel));
  }

  /** By site name. Call this before the rollouts run, because a rollback has no waves. */
  listPlaces(isReadable: (name: string) => boolean): Map<string, WavePlace> {
    const places = new Map<string, WavePlace>();
    for (const rollout of this.#rollouts.filter(({ name }) => isReadable(name))) {
      for (const { site, version } of rollout.pins) places.set(site, { pinnedVersion: version });
      for (const { sites, wave } of this.#wavesOf(rollout))
        for (const site of sites) places.set(site, { wave: wave.name });
    }
    return places;
  }

  /** The requests of `apply --now`. */
  expedite(): ClientRequest[] {
    return this.#rollouts.map(({ kind, name }) => ({
      type: 'steerRollout',
      action: 'expedite',
      kind,
      name,
    }));
  }

  /** Promotes canaries and manual waves. A wave that selects no site is more likely a mistake. */
  findApprovals(): ClientRequest[] {
    return this.#rollouts
      .filter((one) => rolloutView(one, this.#views()).state === 'awaiting-approval')
      .filter((one) => !this.#wavesOf(one)[one.progress.passed]?.selectsNone)
      .map(({ kind, name }) => ({ type: 'steerRollout', action: 'promote', kind, name }));
  }

  listFailures(): PlannedFailure[] {
    const failures = new Map<string, PlannedFailure>();
    for (const rollout of this.#rollouts) {
      const { name, reason, state } = rolloutView(rollout, this.#views());
      if (state === 'halted') failures.set(name, { name, outcome: 'halts', reason });
      else if (state === 'paused' || rollout.progress.awaited)
        failures.set(name, { name, outcome: 'waits', reason: rollout.progress.awaited ?? reason });
    }
    for (const [service, generation] of this.#generations) {
      const name = service.application ?? service.key;
      const { outcome, reason = '' } = versionOf(service, generation) ?? {};
      if (outcome === 'failed') failures.set(name, { name, outcome: 'rolls-back', reason });
    }
    return [...failures.values()];
  }

  get #rollouts(): RolloutRecord[] {
    const { state } = this.#views();
    return [
      ...new Set([...this.#generations.keys()].flatMap((one) => rolloutOf(state, one) ?? [])),
    ];
  }

  #wavesOf(rollout: RolloutRecord) {
    const [policy, views] = [wavePolicyOf(rollout), this.#views()];
    return policy
      ? planWaves(views.state, policy, rollout.progress, assessSites(rollout, views))
      : [];
  }
}
