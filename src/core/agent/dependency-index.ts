/**
 * Resolves `dependsOn` among the instances on a node, in both directions. A dependency refers to
 * the instances whose service has that name, in the same namespace and declared at the same level.
 */
import { levelOf } from '../base/ids.ts';
import { namespaceOf, shortName } from '../base/namespaces.ts';
import { type ServiceDependency, startDependenciesOf } from '../model/spec/lifecycle.ts';
import type { InstanceOnNode } from './instance-on-node.ts';

interface Dependent {
  readonly instance: InstanceOnNode;
  readonly dependency: ServiceDependency;
}

interface IndexedService {
  readonly instances: InstanceOnNode[];
  readonly dependents: Dependent[];
}

/** The services of one namespace and level, by their short names. */
type ServiceScope = Map<string, IndexedService>;

export class DependencyIndex {
  readonly #assignments = new Map<InstanceOnNode, InstanceOnNode['assignment']>();
  readonly #scopes = new Map<InstanceOnNode, ServiceScope>();

  constructor(instances: Iterable<InstanceOnNode>) {
    const scopes = new Map<string, ServiceScope>();
    for (const instance of instances) {
      const { id, service, spec } = instance.assignment;
      const key = `${levelOf(id)} ${namespaceOf(service)}`;
      const scope = scopes.get(key) ?? new Map();
      scopes.set(key, scope);
      this.#scopes.set(instance, scope);
      this.#assignments.set(instance, instance.assignment);
      addService(scope, shortName(service)).instances.push(instance);
      for (const dependency of startDependenciesOf(spec))
        addService(scope, dependency.service).dependents.push({ instance, dependency });
    }
  }

  /** Whether the index was built from these instances, with the assignments that they have now. */
  isValidFor(instances: ReadonlyMap<string, InstanceOnNode>): boolean {
    const isKnown = (one: InstanceOnNode) => this.#assignments.get(one) === one.assignment;
    return instances.size === this.#assignments.size && [...instances.values()].every(isKnown);
  }

  /** The accepted instances to which a dependency of `dependent` refers. */
  instancesOf({ service }: ServiceDependency, dependent: InstanceOnNode): InstanceOnNode[] {
    const { instances = [] } = this.#scopes.get(dependent)?.get(service) ?? {};
    return instances.filter(isAccepted);
  }

  dependentsOf(instance: InstanceOnNode): readonly Dependent[] {
    const name = shortName(instance.assignment.service);
    return this.#scopes.get(instance)?.get(name)?.dependents ?? [];
  }
}

export function isAccepted({ isWanted, refusal }: InstanceOnNode): boolean {
  return isWanted && refusal === null;
}

function addService(scope: ServiceScope, name: string): IndexedService {
  const service = scope.get(name) ?? { instances: [], dependents: [] };
  scope.set(name, service);
  return service;
}
