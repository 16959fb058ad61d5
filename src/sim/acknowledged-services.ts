/** The services of a client, as the orchestrator acknowledged them. They have to stay so. */
import { isEqual } from '../core/base/equal.ts';
import type { ClientRequest } from '../core/model/requests.ts';
import type { ServiceSpec } from '../core/model/spec/service.ts';
import type { ServiceRecord } from '../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../core/orchestrator/state/state.ts';

export class AcknowledgedServices {
  /** Null: deleted. */
  readonly #specs = new Map<string, ServiceSpec | null>();

  get(name: string): ServiceSpec | null {
    return this.#specs.get(name) ?? null;
  }

  add(request: ClientRequest): void {
    if (request.type === 'applyService') this.#specs.set(request.name, request.spec);
    if (request.type === 'deleteService') this.#specs.set(request.name, null);
    // Only the orchestrator knows which version the service has then.
    if (request.type === 'rollbackService' || request.type === 'restartService')
      this.#specs.delete(request.name);
    if (request.type !== 'scaleService') return;
    const spec = this.get(request.name);
    if (spec) this.#specs.set(request.name, { ...spec, replicas: request.replicas });
  }

  /** Returns the differences between these services and the state of the orchestrator. */
  differences(state: OrchestratorState): string[] {
    return [...this.#specs].flatMap(([name, spec]) => {
      const service = state.services.get(name);
      const isPresent = service !== undefined && !service.deleting;
      if (spec === null) return isPresent ? [`${name} was deleted, but exists`] : [];
      if (!isPresent) return [`${name} was acknowledged, but does not exist`];
      const { replicas } = service;
      const present = service.specs.get(lastApplied(service));
      const expected = typeof spec.replicas === 'number' ? { ...present, replicas } : present;
      return isEqual(expected, spec) ? [] : [`${name} is not as it was acknowledged`];
    });
  }
}

/** Skips automatic rollbacks, of which there are several in a row if a rollback fails, too. */
function lastApplied({ generation, versions }: ServiceRecord): number {
  return versions?.findLast(({ cause }) => cause !== 'failure')?.generation ?? generation;
}
