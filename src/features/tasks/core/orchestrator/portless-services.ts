/**
 * Ties a task to the services without ports that it uses. No proxy can reach such a service, so the
 * task has to run on the service's node, where it joins the service's container networks.
 */
import { DEFAULT_NAMESPACE, namespaceOf } from '../../../../core/base/namespaces.ts';
import { splitServiceKey } from '../../../../core/base/parent-key.ts';
import { joinedNetworksOf } from '../../../../core/model/spec/container-networks.ts';
import type { ServiceSpec } from '../../../../core/model/spec/service.ts';
import { patchedSpecsOf } from '../../../../core/model/spec/site-table-schema.ts';
import { plainSpecsOf } from '../../../../core/model/spec/variants.ts';
import type { ServiceRecord } from '../../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../../core/orchestrator/state/state.ts';
import { isJoinable, type TaskUses } from '../task-networks.ts';

export class PortlessServices {
  readonly #state: OrchestratorState;
  readonly #found = new Map<TaskUses, readonly PortlessService[]>();

  /** An object caches its results, so it must not outlive a change of the state. */
  constructor(state: OrchestratorState) {
    this.#state = state;
  }

  /** Whether a task at this child would reach all of the services without ports that it uses. */
  areReachableAt(child: string, uses: TaskUses): boolean {
    return this.usedBy(uses).every(
      ({ key, obstacle }) =>
        obstacle === null &&
        this.#state.instancesOn(child).some((one) => one.service === key && !one.isStaging),
    );
  }

  usedBy(uses: TaskUses): readonly PortlessService[] {
    const found = this.#found.get(uses) ?? uses.services.flatMap((use) => this.#find(uses, use));
    this.#found.set(uses, found);
    return found;
  }

  #find(uses: TaskUses, use: TaskUses['services'][number]): PortlessService[] {
    const service = findService(this.#state, uses, use.service);
    const spec = service?.specs.get(service.generation);
    if (!service || !spec || spec.ports.length > 0) return [];
    const specs = patchedSpecsOf(spec);
    if (specs.some(({ ports }) => ports.length > 0)) return [];
    const obstacle = findObstacle(uses, use, service.key, specs);
    return [{ key: service.key, name: use.service, obstacle }];
  }
}

interface PortlessService {
  readonly key: string;
  readonly name: string;
  /** Why the task cannot join the service's networks on any node. */
  readonly obstacle: string | null;
}

/** Only the `default` namespace spans levels, and the nearest level comes first. */
function findService(
  state: OrchestratorState,
  { scope }: TaskUses,
  name: string,
): ServiceRecord | undefined {
  const levelOf = ({ key }: ServiceRecord) => splitServiceKey(key).level;
  const spansLevels = [scope.namespace, namespaceOf(name)].every((n) => n === DEFAULT_NAMESPACE);
  return [state.services.get(name) ?? [], state.servicesOfParent(name)]
    .flat()
    .filter((one) => levelOf(one) === scope.level || (spansLevels && levelOf(one) > scope.level))
    .sort((a, b) => levelOf(a) - levelOf(b))[0];
}

function findObstacle(
  { canJoin, scope }: TaskUses,
  { names, service }: TaskUses['services'][number],
  key: string,
  specs: readonly ServiceSpec[],
): string | null {
  if (namespaceOf(service) !== scope.namespace) return 'it is in another namespace';
  if (splitServiceKey(key).level !== scope.level) return 'it is declared at another orchestrator';
  if (!specs.flatMap(plainSpecsOf).some((one) => joinedNetworksOf(one).some(isJoinable)))
    return 'it has no container network that a task may join';
  if (!canJoin) return 'only a container without hostNetwork can join its networks';
  return names.length > 0 ? 'its networks do not resolve the names in spec.uses' : null;
}

/** Why no child can run a task that uses these services. */
export function explainUnreachable(services: readonly PortlessService[]): string {
  const blocked = services.find(({ obstacle }) => obstacle !== null);
  return blocked
    ? `service ${blocked.name} has no ports, and ${blocked.obstacle}; add a port to the service`
    : `no node runs the service ${services.map(({ name }) => name).join(' together with ')}`;
}
