/**
 * Limits the number of volumes that services can have an orchestrator record (ADR 0021).
 *
 * Invariant:
 *  - volumes/bounded-records: Neither a request nor a new instance takes a namespace beyond
 *    `limits.namespaceVolumes`. The round that reaches the limit may exceed it.
 */

import { Ledger } from '../../core/base/collections/ledger.ts';
import { limits } from '../../core/base/limits/limits.ts';
import { namespaceOf } from '../../core/base/namespaces.ts';
import type { ServiceRequest } from '../../core/model/requests.ts';
import { replicasOf } from '../../core/model/spec/replica-count.ts';
import type { ServiceSpec } from '../../core/model/spec/service.ts';
import { fullVolumeName, hasState } from '../../core/model/spec/volume.ts';
import type { ServiceRecord } from '../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../core/orchestrator/state/state.ts';
import { ownCopiesOf } from './volumes.ts';

/** Says which limit the services, all in one namespace, would exceed. Null if they fit. */
export function explainTooManyVolumes(
  state: OrchestratorState,
  requests: readonly ServiceRequest[],
): string | null {
  const growing = requests.filter((request) => addsVolumes(state, request));
  const [first] = growing;
  if (!first) return null;
  if (state.volumes.size >= limits.volumeSets)
    return `an orchestrator can keep the volumes of at most ${limits.volumeSets} instances`;
  const crowded = growing.find((request) => hasTooManyNames(state, request));
  if (crowded)
    return `service ${crowded.name} can have at most ${limits.ownedVolumes} volumes, including earlier ones; remove some with tendril delete volume`;
  const namespace = namespaceOf(first.name);
  const added = growing.reduce((sum, { name, spec }) => {
    const instances = Math.max(replicasOf(spec), state.countOf(name));
    return sum + instances * spec.volumes.length - countOfService(state, state.services.get(name));
  }, 0);
  return added > 0 ? explainExcess(state, namespace, added) : null;
}

/** Says why the service may not get another instance. Null if it may. */
export function explainNoRoomForVolumes(
  state: OrchestratorState,
  service: ServiceRecord,
): string | null {
  const mayBeFull =
    state.countInNamespaceOf(service.key) * limits.volumes >= limits.namespaceVolumes;
  return mayBeFull && countOfSpec(service) > 0
    ? explainExcess(state, namespaceOf(service.service), 1)
    : null;
}

/** An update that keeps its volumes must succeed even if another team has filled the table. */
function addsVolumes(state: OrchestratorState, { name, spec }: ServiceRequest): boolean {
  const service = state.services.get(name);
  const present = service && !service.deleting && service.specs.get(service.generation);
  if (!present || !hasState(present)) return hasState(spec);
  const namesOf = ({ volumes }: ServiceSpec) => volumes.map((one) => fullVolumeName(name, one));
  const known = new Set(namesOf(present));
  return namesOf(spec).some((volume) => !known.has(volume));
}

function hasTooManyNames(state: OrchestratorState, { name, spec }: ServiceRequest): boolean {
  const wanted = spec.volumes.map((volume) => `${name}/${volume.name}`);
  return ownCopiesOf(state, name).some(({ child }) => {
    const names = state.volumes.at(name, child).flatMap((one) => (one.users ? [] : one.name));
    return new Set([...names, ...wanted]).size > limits.ownedVolumes;
  });
}

function explainExcess(state: OrchestratorState, namespace: string, added: number): string | null {
  const ledger = new Ledger();
  for (const service of state.services.values())
    ledger.add(namespaceOf(service.service), countOfService(state, service));
  const excess = ledger.findExcess(namespace, added, { share: limits.namespaceVolumes });
  return (
    excess &&
    `the instances in ${excess.who} can have at most ${excess.limit} volumes; delete unused services`
  );
}

function countOfService(state: OrchestratorState, service: ServiceRecord | undefined): number {
  return service ? state.countOf(service.key) * countOfSpec(service) : 0;
}

function countOfSpec({ generation, specs }: ServiceRecord): number {
  return specs.get(generation)?.volumes.length ?? 0;
}
