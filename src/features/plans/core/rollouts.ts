/** The rollouts of the versions that a plan applies: their approvals, waves and failures. */
import type { ClientRequest } from '../../../core/model/requests.ts';
import type { ServiceRecord } from '../../../core/orchestrator/state/records.ts';
import type { ViewContext } from '../../../core/orchestrator/views/views.ts';
import { wantedSpec } from '../../../services/reconcile/core/assignments.ts';
import { explainHalt } from '../../../services/rollouts/core/halts.ts';
import { versionOf } from '../../../services/rollouts/core/versions.ts';
import type { PlannedFailure } from './schema.ts';

export class PlannedRollouts {
  /** The planned generation of each service. */
  readonly #generations: ReadonlyMap<ServiceRecord, number>;

  constructor(changed: readonly ServiceRecord[]) {
    this.#generations = new Map(changed.map((service) => [service, service.generation]));
  }

  /** The requests with which an operator would let the waiting rollouts continue. */
  findApprovals(_views: ViewContext): ClientRequest[] {
    return [...this.#generations].flatMap(([service, generation]) => {
      const isWaiting = service.generation === generation && service.promoted !== generation;
      const isCanary = isWaiting && wantedSpec(service).update.strategy === 'canary';
      return isCanary ? { type: 'promoteService', name: service.key } as const : [];
    });
  }

  listFailures(views: ViewContext): PlannedFailure[] {
    const failures = new Map<string, PlannedFailure>();
    for (const [service, generation] of this.#generations) {
      const name = service.application ?? service.key;
      const { outcome, reason = '' } = versionOf(service, generation) ?? {};
      const halt = explainHalt(service, views.state.instancesOf(service.key), views);
      if (outcome === 'failed') failures.set(name, { name, outcome: 'rolls-back', reason });
      else if (halt && !failures.has(name)) failures.set(name, { name, outcome: 'halts', reason: halt });
    }
    return [...failures.values()];
  }
}
