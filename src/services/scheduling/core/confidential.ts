/** Which programs only confirmed labels can draw to a child (labels/confirmed-for-secrets). */
import { DEFAULT_NAMESPACE } from '../../../core/base/namespaces.ts';
import { describePending } from '../../../core/model/messages/label-claims.ts';
import type { ServiceSpec } from '../../../core/model/spec/service.ts';
import {
  confirmedLabelsOf,
  pendingLabelsOf,
} from '../../../core/orchestrator/children/confirmed-labels.ts';
import { summaryOf } from '../../../core/orchestrator/children/node-labels.ts';
import type { ServiceRecord } from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import type { ViewContext } from '../../../core/orchestrator/views/views.ts';
import { findUnconfirmed } from '../../../core/placement/constraints.ts';
import { matchesPlacement } from '../../../core/placement/explain.ts';
import { demandOf } from '../../../core/placement/requirement.ts';
import { resourcesUsedBy } from '../../reconcile/core/contents.ts';

/**
 * Whether the program carries a secret, a config or a private image. A complete spec no longer
 * names its configs, so `declared` is needed too.
 */
export function isConfidential(
  state: OrchestratorState,
  spec: ServiceSpec,
  declared: ServiceSpec = spec,
): boolean {
  if (spec.isConfidential || spec.sealed || spec.siteTable?.uses.length) return true;
  if (resourcesUsedBy(declared).some((one) => !one.startsWith('Artifact/'))) return true;
  const namespace = spec.namespace ?? DEFAULT_NAMESPACE;
  return state.queries.some((feature) => feature.hasPrivateImage?.(state, spec, namespace));
}

/** Like `isConfidential`, but false for a service that no label selects. */
export function needsConfirmedLabels(
  state: OrchestratorState,
  spec: ServiceSpec,
  service: Pick<ServiceRecord, 'declared'> | undefined,
): boolean {
  const { labels, location } = spec.placement;
  const isSelective = location !== undefined || Object.keys(labels).length > 0;
  return isSelective && isConfidential(state, spec, service?.declared);
}

/** Whether an instance at the child must not get this version (labels/pending-stops-nothing). */
export function isWithheld(
  state: OrchestratorState,
  spec: ServiceSpec,
  service: Pick<ServiceRecord, 'declared'>,
  child: string | null,
): boolean {
  const member = state.children.get(child ?? '');
  if (!member?.confirmedLabels || !needsConfirmedLabels(state, spec, service)) return false;
  const demand = demandOf({ spec, tieBreaker: '', inside: [state.name] });
  const { kind, name } = member.record;
  return (
    findUnconfirmed(demand, { kind, name, confirmedLabels: member.confirmedLabels }).length > 0
  );
}

/** If so, new settings need a version, because settings would reach every instance at once. */
export function isWithheldFromAny(
  state: OrchestratorState,
  spec: ServiceSpec,
  service: Pick<ServiceRecord, 'declared' | 'key'>,
): boolean {
  return state
    .instancesOf(service.key)
    .some(({ child }) => isWithheld(state, spec, service, child));
}

/** Names a child from which only a pending label keeps the service. Empty if there is none. */
export function explainPendingLabels(
  { observations, state }: Pick<ViewContext, 'observations' | 'state'>,
  spec: ServiceSpec,
  service?: Pick<ServiceRecord, 'declared'>,
): string {
  if (!needsConfirmedLabels(state, spec, service)) return '';
  const demand = demandOf({ spec, tieBreaker: '', inside: [state.name] });
  const reasons: string[] = [];
  for (const [name, link] of observations.children) {
    const member = state.children.get(name);
    const summary = member && summaryOf(member, link);
    if (!summary || !member.confirmedLabels || pendingLabelsOf(member, link).length === 0) continue;
    const own = {
      name,
      kind: member.record.kind,
      confirmedLabels: confirmedLabelsOf(member, link),
    };
    const unconfirmed = findUnconfirmed(demand, own);
    const available = { connected: true, cordoned: false, instancesOfService: 0, protocol: 0 };
    if (unconfirmed.length > 0 && matchesPlacement(demand, { ...own, ...available, summary }))
      reasons.push(`${name} ${describePending(unconfirmed, own)}`);
  }
  const [first = '', ...others] = reasons.sort();
  return others.length > 0 ? `${first} (and ${others.length} more)` : first;
}
