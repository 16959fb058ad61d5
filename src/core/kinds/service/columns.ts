import { runtimesOf } from '../../model/spec/runtime-names.ts';
import { DEFAULT_MEMORY_BYTES } from '../../model/spec/service.ts';
import type { ServiceView } from '../../model/views/views.ts';
import { formatLabels, type KindColumn } from '../kind.ts';

/** Says where a service was declared, in one word: `here`, `parent`, `grandparent` and so on. */
export function describeOrigin({ level = 0 }: Pick<ServiceView, 'level'>): string {
  if (level < 2) return level === 0 ? 'here' : 'parent';
  return `${'great-'.repeat(level - 2)}grandparent`;
}

export const serviceColumns: readonly KindColumn<ServiceView>[] = [
  { head: 'STATE', value: ({ phase }) => ({ state: phase }) },
  { head: 'READY', value: ({ running, wanted }) => `${running}/${wanted}` },
  { head: 'FROM', isNeededBy: ({ owner }) => owner === 'parent', value: describeOrigin },
  { head: 'RUNTIME', value: ({ spec }) => runtimesOf(spec) },
  { head: 'CPU', wide: true, value: ({ spec }) => ({ cpuMilli: spec.resources.cpu * 1000 }) },
  {
    head: 'MEMORY',
    wide: true,
    value: ({ spec }) => ({ bytes: spec.resources.memory ?? DEFAULT_MEMORY_BYTES }),
  },
  { head: 'VERSION', wide: true, value: ({ generation }) => String(generation) },
  { head: 'LABELS', wide: true, value: ({ labels }) => formatLabels(labels) },
  { head: 'AGE', value: ({ createdAtMs }) => ({ sinceMs: createdAtMs }) },
  { head: 'REASON', value: ({ reason }) => ({ reason }) },
];
