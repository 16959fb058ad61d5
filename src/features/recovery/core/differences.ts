/** Compares what one held child has with what it would be sent. */

import { scopeOfInstance } from '../../../core/access/scopes.ts';
import { must } from '../../../core/base/assert.ts';
import { assignmentIdOf } from '../../../core/base/ids.ts';
import { listNames } from '../../../core/base/list-names.ts';
import { namespaceOf } from '../../../core/base/namespaces.ts';
import type { InventoryItem } from '../../../core/model/messages/inventory.ts';
import { isFullList, type VolumeReport } from '../../../core/model/messages/volume-ids.ts';
import { isAbsent } from '../../../core/model/spec/membership.ts';
import { isForEachPlace } from '../../../core/model/spec/replica-count.ts';
import { changedFields, changeOf } from '../../../core/model/spec/spec-change.ts';
import { withCiphertexts } from '../../../core/model/spec/stored-spec.ts';
import { plainSpecsOf } from '../../../core/model/spec/variants.ts';
import { dedicationOf } from '../../../core/orchestrator/children/dedication.ts';
import { assignmentFor } from '../../../core/orchestrator/children/desired.ts';
import { summaryOf } from '../../../core/orchestrator/children/node-labels.ts';
import type { ServiceRecord } from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { type DataRecord, hasId } from '../../../data/core/data-table.ts';
import { compareReports } from '../../../data/core/reports.ts';
import { wantedGeneration, wantedSpec } from '../../../services/reconcile/core/assignments.ts';
import { PlaceFinder } from '../../../services/reconcile/core/places.ts';
import { DemandCache } from '../../../services/scheduling/core/demands.ts';
import { pathOfChild, problemAtChild } from '../../../services/values/core/child-specs.ts';
import { ordersForChild, ordersOf } from '../../../services/waves/core/orders.ts';
import { type KeptInstance, newRecord } from './adoption.ts';
import { type ComparedChild, compareFields } from './desired-fields.ts';
import { recoveryLimits } from './limits.ts';

export interface ChildComparison {
  readonly differences: string[];
  readonly kept: (KeptInstance & { readonly isCurrent: boolean; readonly isReplaced: boolean })[];
}

export function compareChild(child: ComparedChild): ChildComparison {
  const { context, inventory, member } = child;
  const result: ChildComparison = { differences: [], kept: [] };
  const counts = new Map<ServiceRecord, number>();
  for (const item of inventory.items) {
    const service = findService(context.state, member.record.name, item);
    const count = service ? (counts.get(service) ?? 0) + 1 : 0;
    if (service) counts.set(service, count);
    if (service && count > maxInstancesOf(service))
      result.differences.push(
        `service ${item.service} stops all but ${maxInstancesOf(service)} of its instances`,
      );
    else compareInstance(child, item, service, result);
  }
  const present = new Set(result.kept.map(({ service }) => service));
  for (const service of context.state.services.values()) {
    const spec = wantedSpec(service);
    if (service.deleting || isAbsent(spec) || present.has(service.key)) continue;
    const hasOwn =
      member.record.kind === 'cluster' ? isForEachPlace(spec) : spec.replicas === 'per-node';
    if (hasOwn && isSelected(child, service))
      result.differences.push(`service ${service.service} starts`);
  }
  const records = context.state.volumes.recordsAt(member.record.name);
  const others = [...compareFields(child), ...compareVolumes(records, inventory.hello.volumes)];
  return {
    kept: withWholeApplications(context.state, result.kept),
    differences: truncate([...new Set([...result.differences, ...others])]),
  };
}

/**
 * How many instances of a service one child may keep. Adopting them takes quadratic time, so a
 * hostile child must not choose the number. Each instance may have a successor.
 */
function maxInstancesOf(service: ServiceRecord): number {
  const { autoscale, selfOrganising } = wantedSpec(service);
  const wanted = Math.max(service.replicas, autoscale?.max ?? 0, selfOrganising?.max ?? 0);
  return 2 * wanted + recoveryLimits.surplusInstances;
}

function truncate(differences: string[]): string[] {
  const more = differences.length - recoveryLimits.childDifferences;
  return more > 0 ? [...differences.slice(0, -more), `and ${more} more differences`] : differences;
}

/** If one member gets its wanted version at once, so must the rest of its application. */
function withWholeApplications(state: OrchestratorState, kept: ChildComparison['kept']) {
  const serviceOf = ({ service }: KeptInstance) => must(state.services.get(service), service);
  const switching = new Set(
    kept.flatMap((one) => (one.isReplaced && serviceOf(one).application) || []),
  );
  return kept.map((one) =>
    switching.has(serviceOf(one).application ?? '')
      ? { ...one, generation: wantedGeneration(serviceOf(one), state.assignmentOf(one)) }
      : one,
  );
}

function compareInstance(
  child: ComparedChild,
  item: InventoryItem,
  service: ServiceRecord | null,
  result: ChildComparison,
): void {
  const { state } = child.context;
  const { name } = child.member.record;
  const note = (text: string) => result.differences.push(`service ${item.service} ${text}`);
  if (!service || !isSelected(child, service)) {
    if (!isAbsent(item.spec)) note(service ? 'stops, because it may not be placed here' : 'stops');
    return;
  }
  const instance = { id: item.id, service: service.key };
  const sentWith = (generation: number) => sentAssignment(child, { ...instance, generation }, item);
  const wanted = wantedGeneration(service, state.assignmentOf(instance));
  const earlier = [...service.specs.keys()].filter((one) => one >= (service.firstGeneration ?? 0));
  const running = [wanted, ...earlier.sort((a, b) => b - a)].find(
    (one) => changeOf(item.spec, sentWith(one).spec) !== 'instances',
  );
  const { pins = [] } = ordersForChild(ordersOf(state, service), name);
  const pin = pins.find(({ site }) => site === '');
  const pinned = service.owner === 'user' ? earlier.find((one) => one === pin?.version) : undefined;
  const { restart, spec, stop } = sentWith(pinned ?? wanted);
  const problem = problemAtChild(wantedSpec(service), pathOfChild(state, name));
  const change = changeOf(item.spec, spec);
  const fields = listNames(
    changedFields(item.spec, spec).map((one) => FIELD_NAMES.get(one) ?? one),
  );
  if (problem !== null)
    note(`${running === undefined ? 'stops' : 'is not updated'}: ${name} ${problem}`);
  else if (change === 'instances') note(isAbsent(spec) ? 'stops' : `is replaced (${fields})`);
  else if (change === 'settings') note(`gets other settings (${fields})`);
  if (restart !== undefined && restart !== item.restart) note('restarts');
  if (item.isStopped !== (stop !== undefined)) note(stop ? 'is stopped' : 'is started again');
  const [before, after] = [item.pins ?? [], pin ? [''] : pins.map(({ site }) => site)];
  for (const site of new Set([...before, ...after]))
    if (before.includes(site) !== after.includes(site))
      note(`is ${after.includes(site) ? 'pinned' : 'no longer pinned'} at ${site || name}`);
  if (problem === null || running !== undefined)
    result.kept.push({
      ...instance,
      generation: running ?? pinned ?? wanted,
      isCurrent: running === wanted,
      isReplaced: running === undefined,
    });
}

const FIELD_NAMES = new Map([
  ['sealed', 'secrets'],
  ['blobs', 'artifacts'],
  ['siteTable', 'values or secrets'],
]);

/** The service under which the item may be recorded. The child's claims are not trusted. */
function findService(
  state: OrchestratorState,
  child: string,
  { id, service: name }: InventoryItem,
): ServiceRecord | null {
  const assignment = assignmentIdOf(id);
  const service =
    assignment === undefined ? state.services.get(name) : state.serviceOfAssignment(assignment);
  if (service?.service !== name || service.deleting) return null;
  if (service.assignments?.get(assignment ?? '')?.removal) return null;
  const known = state.instances.get(id);
  if (known)
    return known.service === service.key && (known.child ?? child) === child ? service : null;
  const isIssued = Number(/\D(\d+)$/.exec(id)?.[1]) < state.nextNumber;
  return isIssued && scopeOfInstance(id).namespace === namespaceOf(name) ? service : null;
}

function sentAssignment(
  { context, member }: ComparedChild,
  kept: KeptInstance,
  item: InventoryItem,
) {
  const record = { ...newRecord(kept, context.nowMs), child: member.record.name };
  const sent = assignmentFor(context.state, record, context.placeValues);
  // A node keeps only the variant that it has chosen.
  const chosen = item.spec.runtime && item.spec.variant;
  const variant = chosen && plainSpecsOf(sent.spec).find((one) => one.variant === chosen);
  return { ...sent, spec: withCiphertexts(variant || sent.spec, []) };
}

/** Whether the service's placement allows the child, whatever its free capacity. */
function isSelected(
  { context, inventory: { hello }, member }: ComparedChild,
  service: ServiceRecord,
): boolean {
  const { init, state } = context;
  const { kind, name } = member.record;
  const spec = wantedSpec(service);
  const demand = new DemandCache(state, init.policy).of(spec, { service: service.key });
  const candidate = {
    name,
    kind,
    summary: must(summaryOf(member, hello), 'a summary'),
    connected: true,
    cordoned: false,
    dedication: dedicationOf(state, name),
    instancesOfService: 0,
    protocol: hello.protocol,
  };
  // A drain moves an instance only once it has a successor, and leaves one with volumes in place.
  const undrained = isForEachPlace(spec) ? member : { ...member, draining: false };
  return new PlaceFinder().placesOf(spec, demand, [undrained], () => candidate).size > 0;
}

export function compareVolumes(
  records: readonly DataRecord[],
  reports: readonly VolumeReport[] = [],
): string[] {
  if (isFullList(reports)) return []; // volumes/omitted-is-unknown
  const present = new Set(reports.map(({ id }) => id));
  const { vacated } = compareReports(records, reports);
  return records
    .filter(hasId)
    .filter(
      ({ id, isDisposable, state }) => state === 'present' && !isDisposable && !present.has(id),
    )
    .map((record) =>
      vacated.includes(record)
        ? `volume ${record.name} was replaced after the backup, and keeps its data`
        : `volume ${record.name} of the backup is not there, and counts as missing`,
    );
}
