/**
 * Lists the names in potentially long collections (services, instances and children), so that
 * callers can build the views one at a time.
 */
import type { LongList } from '../../model/views/long-list.ts';
import type { OrchestratorState } from '../state/state.ts';

/** The names in the list, oldest first. */
export function listedNames(state: OrchestratorState, list: LongList): readonly string[] {
  if (list.of === 'services') return [...state.services.keys()];
  if (list.of === 'instances')
    return list.service === undefined
      ? [...state.instances.keys()]
      : state.instancesOf(list.service).map(({ id }) => id);
  const names: string[] = [];
  for (const { record } of state.children.values())
    if ((list.kind ?? record.kind) === record.kind) names.push(record.name);
  return names;
}
