/**
 * Keeps track of the release at each place: the one that a cluster is sent, and the one that is
 * active on the own nodes. A release may leave a member unchanged, so only all members at a place
 * together tell which release they belong to.
 */
import { addTo } from '../../core/base/collections/set-index.ts';
import { isAbsent } from '../../core/model/spec/membership.ts';
import type { Changes } from '../../core/orchestrator/state/changes.ts';
import {
  assignedVersion,
  type InstanceRecord,
  type ServiceRecord,
} from '../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../core/orchestrator/state/state.ts';
import { currentSpecOf, sharesSite } from '../../services/applications/core/members.ts';
import { reviseAssignment } from '../../services/reconcile/core/services.ts';
import { isChildExcluded, pathOfChild } from '../../services/values/core/child-specs.ts';
import { RolloutTable } from '../../services/waves/core/records.ts';
import {
  entriesOf,
  findHistory,
  type Revision,
  revisionsIn,
  servicesOf,
  subjectOf,
} from './history.ts';
import { releaseOfGeneration } from './numbers.ts';
import { RevisedSubjects } from './revisions.ts';

/** Call this at the end of each log entry. */
export function followPlaces(state: OrchestratorState, changes: Changes): void {
  const clustersBySubject = new Map<string, Set<string>>();
  const add = (subject: string, { child }: InstanceRecord) =>
    addTo(clustersBySubject, subject, pathOfChild(state, child));
  for (const id of changes.changedInstances) {
    const instance = state.instances.get(id);
    const service = state.services.get(instance?.service ?? '');
    if (!instance || !service) continue;
    if (pathOfChild(state, instance.child) === '') instance.release = undefined;
    add(subjectOf(service), instance);
  }
  for (const subject of changes.part(RevisedSubjects))
    for (const { key } of servicesOf(state, subject))
      for (const instance of state.instancesOf(key)) add(subject, instance);
  for (const [subject, clusters] of clustersBySubject)
    for (const cluster of clusters)
      if (cluster === '') followOwnNodes(state, subject, changes);
      else followCluster(state, subject, cluster, changes);
}

function followOwnNodes(state: OrchestratorState, subject: string, changes: Changes): void {
  const history = findHistory(state, subject);
  const revisions = revisionsIn(history?.entries ?? []);
  if (!history || revisions.every(({ version }) => version === history.active)) return;
  const services = servicesOf(state, subject);
  const instances = services
    .flatMap(({ key }) => state.instancesOf(key))
    .filter(({ child, place }) => pathOfChild(state, child ?? place) === '');
  const serving = instances.filter(({ isStaging, leaving }) => leaving === null && !isStaging);
  const { version = history.active } = findRevision(state, subject, serving, Math.min) ?? {};
  if (version === history.active) return;
  history.active = version;
  for (const { id } of instances) changes.changedInstances.add(id);
  for (const { assignments, key } of services) {
    changes.changedServices.add(key);
    for (const id of assignments?.keys() ?? []) changes.changedAssignments.add(id);
  }
}

function followCluster(
  state: OrchestratorState,
  subject: string,
  cluster: string,
  changes: Changes,
): void {
  const members = new Map(servicesOf(state, subject).map((one) => [one.key, one]));
  const instances = state
    .instancesOn(cluster)
    .filter(({ leaving, service }) => leaving === null && members.has(service));
  const revision = findRevision(state, subject, instances, Math.max);
  const { pins = [] } = state.part(RolloutTable).bySubject.get(subject) ?? {};
  const pin = pins.find(({ site }) => site === cluster);
  let latest: InstanceRecord | undefined;
  for (const instance of instances) {
    const { generation, service: key } = instance;
    const service = members.get(key) as ServiceRecord; // the filter has checked it
    const isPart = revision?.generations[key] === generation || isAbsent(state.specOf(instance));
    const found = isPart ? revision?.version : undefined;
    // A canary is ahead of the other instances, and a site that lacks a member stays where it was.
    const kept = revision ? undefined : instance.release;
    const release =
      pin?.version ?? found ?? kept ?? releaseOfGeneration(state, service, generation);
    if (release === instance.release) continue;
    instance.release = release;
    if (!latest || assignedVersion(instance) > assignedVersion(latest)) latest = instance;
  }
  // One assignment tells the cluster, and the latest one is usually about to be sent anyway.
  const { stamps } = state.children.get(cluster) ?? {};
  if (latest && assignedVersion(latest) <= (stamps?.at(-1)?.version ?? 0))
    reviseAssignment(state, latest, changes);
}

/**
 * The latest revision that consists of these instances. `choose` picks one of a member's
 * generations.
 */
function findRevision(
  state: OrchestratorState,
  subject: string,
  instances: readonly InstanceRecord[],
  choose: (one: number, other: number) => number,
): Revision | undefined {
  const present = new Map<string, number>();
  for (const instance of instances) {
    const { generation, service: key } = instance;
    if (!isAbsent(state.specOf(instance)))
      present.set(key, choose(generation, present.get(key) ?? generation));
  }
  const [first] = instances;
  const neighbour = state.services.get(first?.service ?? '');
  if (!first || !neighbour || present.size === 0) return undefined;
  const belongsHere = (key: string) => {
    const member = state.services.get(key);
    const spec = member && currentSpecOf(member);
    if (!member || !spec) return true;
    const isIdle = spec.replicas === 0 || isChildExcluded(spec, pathOfChild(state, first.child));
    return !isIdle && sharesSite(state, neighbour, member);
  };
  return revisionsIn(entriesOf(state, subject)).findLast(
    ({ generations }) =>
      present.entries().every(([key, generation]) => generations[key] === generation) &&
      Object.keys(generations).every((key) => present.has(key) || !belongsHere(key)),
  );
}
