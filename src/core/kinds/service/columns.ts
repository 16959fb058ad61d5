import { runtimesOf } from '../../model/spec/runtime-names.ts';
import { DEFAULT_MEMORY_BYTES } from '../../model/spec/service.ts';
import type { ServiceView } from '../../model/views/views.ts';
import { formatLabels, type KindColumn } from '../kind.ts';

export const serviceColumns: readonly KindColumn<ServiceView>[] = [
  { head: 'STATE', value: ({ phase }) => ({ state: phase }) },
  { head: 'READY', value: ({ running, wanted }) => `${running}/${wanted}` },
  { head: 'RUNTIME', value: ({ spec }) => runtimesOf(spec) },
  { head: 'CPU', wide: true, value: ({ spec }) => ({ cpuMilli: spec.resources.cpu * 1000 }) },
  {
    head: 'MEMORY',
    wide: true,
    value: ({ spec }) => ({ bytes: spec.resources.memory ?? DEFAULT_MEMORY_BYTES }),
  },
  { head: 'GENERATION', wide: true, value: ({ generation }) => String(generation) },
  { head: 'OWNER', wide: true, value: ({ owner }) => owner },
  { head: 'LABELS', wide: true, value: ({ labels }) => formatLabels(labels) },
  { head: 'AGE', value: ({ createdAtMs }) => ({ sinceMs: createdAtMs }) },
  { head: 'REASON', value: ({ reason }) => ({ reason }) },
];
