/**
 * A rollout halts when a version fails and the service does not roll back: `update.rollback` is
 * `manual`, or the version has already worked at other sites (ADR 0066).
 */

import type { InstanceRecord, ServiceRecord } from '../../../core/orchestrator/state/records.ts';
import type { ViewContext } from '../../../core/orchestrator/views/views.ts';
import { listNames } from '../../reconcile/core/service-health.ts';
import type { ServicePlan } from '../../reconcile/core/service-plan.ts';
import { failureOf } from './update-progress.ts';
import { currentVersion, lastWorking } from './versions.ts';

/** The failure of an instance under `update.rollback: manual`. */
export interface RolloutHalt {
  readonly generation: number;
  readonly instance: string;
  readonly reason: string;
}

/**
 * Finds the failure that halts the rollout. A known halt lasts until its instance has stayed ready,
 * because a crashing program looks healthy for a moment after each restart.
 */
export function findHalt(plan: ServicePlan): RolloutHalt | undefined {
  const { context, kept, service, spec } = plan;
  if (spec.update.rollback !== 'manual' || !isOnTrial(service)) return undefined;
  const { generation } = service;
  const known = context.observations.halts.get(service.key);
  const failed = known?.generation === generation ? plan.find(known.instance) : undefined;
  if (failed && !plan.isProven(failed)) return known;
  for (const instance of kept) {
    if (instance.generation !== generation || !plan.isUpdatable(instance)) continue;
    const reason = failureOf(plan, instance);
    if (reason !== null) return { generation, instance: instance.id, reason };
  }
  return undefined;
}

/** Whether the current version replaces one that worked, and has not yet proved itself. */
export function isOnTrial(service: ServiceRecord): boolean {
  return currentVersion(service)?.outcome === 'open' && lastWorking(service) !== undefined;
}

/** Why the current version cannot reach all instances without an operator. Empty if it can. */
export function explainHalt(
  service: ServiceRecord,
  instances: readonly InstanceRecord[],
  { observations }: ViewContext,
): string {
  const { generation, key, owner, parentVersion, specs } = service;
  const { rejected } = service;
  if (rejected && currentVersion(service)?.cause === 'failure')
    return `rolled back version ${parentVersion}: ${rejected.reason}`;
  const isManual = specs.get(generation)?.update.rollback === 'manual';
  if (isOnTrial(service) && !isManual) return ''; // a failure rolls the whole service back
  const version = owner === 'parent' ? parentVersion : generation;
  const sites = instances.flatMap((instance) => {
    const { rolledBack } = observations.reportOf(instance) ?? {};
    const isCurrent = rolledBack?.version === generation;
    return isCurrent ? { name: instance.child ?? '', reason: rolledBack.reason } : [];
  });
  if (sites[0]) {
    const names = listNames(sites.map(({ name }) => name));
    return `${names} rolled back version ${version}: ${sites[0].reason}`;
  }
  const halt = observations.halts.get(key);
  return halt?.generation === generation ? halt.reason : '';
}
