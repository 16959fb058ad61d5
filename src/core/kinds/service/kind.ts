/**
 * Services: what a user wants to run. Their rules are part of the orchestrator itself
 * (core/orchestrator).
 */

import { compareRestoredContents } from '../../../releases/core/lone-services.ts';
import { previewContents } from '../../../services/reconcile/core/contents.ts';
import { serviceView } from '../../../services/reconcile/core/service-views.ts';
import { findOwnService } from '../../../services/reconcile/core/services.ts';
import { warnOfLackingSites } from '../../../services/values/core/skipped-sites.ts';
import { namespaceOf } from '../../base/namespaces.ts';
import { sinceOfSpec } from '../../model/protocol-version.ts';
import { competesForAddresses } from '../../model/spec/container-networks.ts';
import { type ServiceSpec, serviceSchema } from '../../model/spec/service.ts';
import { changeOf } from '../../model/spec/spec-change.ts';
import { type ServiceView, serviceViewSchema } from '../../model/views/views.ts';
import type { OrchestratorState } from '../../orchestrator/state/state.ts';
import type { ResourceKind } from '../kind.ts';
import { serviceColumns } from './columns.ts';

export const serviceKind: ResourceKind<ServiceSpec, ServiceView> = {
  kind: 'Service',
  since: 1,
  sinceOfSpec,
  singular: 'service',
  plural: 'services',
  short: ['svc'],
  permissions: { read: 'services.read', write: 'services.write' },
  isNamespaced: true,
  summary: 'a program that runs in one or more instances',
  schema: serviceSchema,
  viewSchema: serviceViewSchema,
  columns: serviceColumns,
  applyRequest: ({ name, labels, spec }) => ({ type: 'applyService', name, labels, spec }),
  deleteRequest: (name) => ({ type: 'deleteService', name }),
  views: (context) =>
    [...context.state.services.values()].map((service) => serviceView(service, context)),
  view(name, context) {
    const service = context.state.services.get(name);
    return service ? serviceView(service, context) : null;
  },
  compareRestored({ name, spec }, state, next) {
    const service = findOwnService(state, name);
    return service && compareRestoredContents(state, service, { declared: spec, next });
  },
  warning({ name, spec }, { state }) {
    const service = findOwnService(state, name);
    const next = previewContents(state, spec, namespaceOf(name));
    const present = service?.specs.get(service.generation);
    const isUpdate = present && changeOf(present, next) === 'instances';
    const skipped = warnOfLackingSites(state, next);
    const gap =
      isUpdate && hasUpdateGap(spec, state)
        ? 'requests fail briefly: each old instance stops before its replacement starts'
        : null;
    return [skipped, gap].filter((warning) => warning !== null).join('; ') || null;
  },
};

/**
 * Whether an update causes downtime, because an old instance has to stop before its replacement
 * starts, either by configuration or to free a host port or a fixed address.
 */
function hasUpdateGap(spec: ServiceSpec, { children }: OrchestratorState): boolean {
  const { order, strategy } = spec.update;
  if (strategy === 'recreate' || order === 'stop-first') return true;
  if (competesForAddresses(spec, spec)) return true;
  if (order === 'start-first' || !spec.ports.some(({ hostPort }) => hostPort !== undefined))
    return false;
  const hasCluster = [...children.values()].some(({ record }) => record.kind === 'cluster');
  return typeof spec.replicas === 'string' || (!hasCluster && children.size <= spec.replicas);
}
