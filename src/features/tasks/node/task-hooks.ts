/** Gives a task the volumes and the connections of services (ADR 0046). */
import { scopeOfAttempt } from '../../../core/access/scopes.ts';
import type { InstanceHook } from '../../../drivers/agent/instance-hooks.ts';
import type { WorkloadHost } from '../../../drivers/agent/workload-driver.ts';
import type { Retries } from '../../../drivers/retries.ts';
import type { Runtime } from '../../../ports/runtime.ts';
import { clientOfTask } from '../../../services/connections/core/client-ids.ts';
import { joinUsedNetworks } from '../core/task-networks.ts';

export function createTaskVolumeHook({ volumes }: WorkloadHost): InstanceHook {
  return {
    prepare: async (request) => {
      const { assignment } = request;
      const { id, spec } = assignment;
      if (spec.volumes.length === 0) return request;
      const unfilled = spec.volumes.map((volume) => ({ ...volume, noCopy: true }));
      return {
        ...request,
        assignment: { ...assignment, spec: { ...spec, volumes: unfilled } },
        volumes: await volumes.lend(assignment, scopeOfAttempt(id).level),
      };
    },
    release: (id) => volumes.programEnded(id),
  };
}

export function createTaskNetworkHook(
  { failed, instances, networks }: WorkloadHost,
  retries: Retries,
  containers: Runtime | undefined,
): InstanceHook {
  const connected = new Set<string>();
  // The result of a task must not wait for a disk that cannot store the new rules.
  const release = (id: string) => {
    if (!connected.delete(id)) return;
    networks.exited(clientOfTask(id));
    retries.untilDone(`forgetting ${id}`, () => networks.remove(clientOfTask(id))).catch(failed);
  };
  return {
    prepare: async (request) => {
      if (request.assignment.spec.uses.length === 0) return request;
      const assignment = joinUsedNetworks(request.assignment, instances());
      if (assignment.spec.uses.length === 0) return { ...request, assignment };
      connected.add(assignment.id);
      const { network } = await networks.open(
        { ...assignment, id: clientOfTask(assignment.id) },
        {},
      );
      return { ...request, assignment, network };
    },
    release,
    restore: ({ running }) => {
      const findClient = async (id: string) => (await containers?.networkClient?.(id)) ?? null;
      for (const id of networks.restoreTasks(findClient)) {
        connected.add(id);
        if (!running.has(id)) release(id);
      }
    },
  };
}
