/** The instances of a service, counted by site and by version. */
import type { InstanceView } from '../../../../src/core/model/views/views.ts';

export interface InstancesAtSite<Key> {
  readonly key: Key;
  readonly instances: InstanceView[];
  ready: number;
}

export function groupInstances<Key>(
  instances: readonly InstanceView[],
  keyOf: (instance: InstanceView) => Key,
): InstancesAtSite<Key>[] {
  const groups = new Map<Key, InstancesAtSite<Key>>();
  for (const instance of instances) {
    const key = keyOf(instance);
    const group = groups.get(key) ?? { key, instances: [], ready: 0 };
    group.instances.push(instance);
    if (instance.ready) group.ready += 1;
    groups.set(key, group);
  }
  return [...groups.values()];
}

/**
 * The instance's cluster. Empty if it is on a node of this orchestrator, and null if it is
 * unplaced.
 */
export function siteOf({ child, node }: InstanceView): string | null {
  return child === node ? '' : child;
}
