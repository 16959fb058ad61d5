/** What users see of a ScalingPolicy. */

import { namespaceOf } from '../../../../../core/base/namespaces.ts';
import { withRelativeNames } from '../../../../../core/kinds/references.ts';
import type { ResourceRecord } from '../../../../../core/orchestrator/state/records.ts';
import type { ViewContext } from '../../../../../core/orchestrator/views/views.ts';
import { Formations } from '../../orchestrator/formations.ts';
import { scaledPathOf } from './copies.ts';
import { writtenPolicy } from './kind.ts';
import type { ScalingPolicySpec, ScalingPolicyView } from './schema.ts';
import { ScalingStatuses } from './status.ts';

export function scalingPolicyView(
  { createdAtMs, labels, name, spec: stored, updatedAtMs }: ResourceRecord,
  { local, state }: ViewContext,
): ScalingPolicyView {
  const formations = state.part(Formations);
  const spec = stored as ScalingPolicySpec; // parsed when it was applied
  const { load = null, reason = '' } = local(ScalingStatuses).byPolicy.get(name) ?? {};
  const path = scaledPathOf(spec);
  const last = [...formations.operations.values()].findLast(({ scaled }) => scaled?.path === path);
  return {
    name,
    labels,
    createdAtMs,
    updatedAtMs,
    reason,
    count: formations.countAt({ path, unit: spec.unit }) ?? null,
    load: load && { cpu: Math.round(load.cpu), memory: Math.round(load.memory) },
    lastChange: last
      ? {
          operation: last.id,
          state: last.state,
          atMs: last.createdAtMs,
          message: last.steps[0]?.message ?? '',
        }
      : null,
    spec: withRelativeNames('ScalingPolicy', writtenPolicy(spec), namespaceOf(name)),
  };
}
