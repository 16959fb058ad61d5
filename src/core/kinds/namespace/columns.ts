import { formatQuotaAmount, type QuotaResource } from '../../model/quota.ts';
import { formatLabels, type KindColumn } from '../kind.ts';
import type { NamespaceView } from './schema.ts';

/** Shows the usage and the quota, such as `2/8`. */
function useOf(resource: QuotaResource): KindColumn<NamespaceView>['value'] {
  return ({ spec, use }) =>
    [use[resource], spec.quota?.[resource] ?? []]
      .flat()
      .map((amount) => formatQuotaAmount(resource, amount))
      .join('/');
}

export const namespaceColumns: readonly KindColumn<NamespaceView>[] = [
  { head: 'SERVICES', value: ({ services }) => String(services) },
  { head: 'INSTANCES', value: useOf('instances') },
  { head: 'CPU', value: useOf('cpu') },
  { head: 'MEMORY', value: useOf('memory') },
  { head: 'DISK', wide: true, value: useOf('disk') },
  { head: 'TASKS', value: useOf('tasks') },
  { head: 'NODES', wide: true, value: useOf('nodes') },
  { head: 'MAX PRIORITY', wide: true, value: ({ spec }) => String(spec.maxPriority ?? '') },
  { head: 'LABELS', wide: true, value: ({ labels }) => formatLabels(labels) },
  { head: 'AGE', value: ({ createdAtMs }) => ({ sinceMs: createdAtMs }) },
];
