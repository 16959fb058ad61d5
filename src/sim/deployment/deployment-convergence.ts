/**
 * Why a deployment has not reached its desired state: which service and which instance, with what
 * its orchestrator has recorded, what the child has reported, and what runs on the machines.
 */

import { must } from '../../core/base/assert.ts';
import { parentKey } from '../../core/base/parent-key.ts';
import { add, fits, requirementOf, subtract } from '../../core/capacity/vectors.ts';
import { isForEachPlace, OWN_NODES } from '../../core/model/spec/replica-count.ts';
import type { ServiceSpec } from '../../core/model/spec/service.ts';
import { hasState } from '../../core/model/spec/volume.ts';
import type { Orchestrator } from '../../core/orchestrator/orchestrator.ts';
import type {
  ChildState,
  InstanceRecord,
  ServiceRecord,
} from '../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../core/orchestrator/state/state.ts';
import { instanceView, type ViewContext } from '../../core/orchestrator/views/views.ts';
import { hasVolumes, volumePlaces } from '../../data/core/volumes.ts';
import { isLagging } from '../../releases/core/site-record.ts';
import { isOutdatedInstance } from '../../services/applications/core/members.ts';
import { groupCountOf } from '../../services/autoscaling/core/scaling-groups.ts';
import { activeAssignments } from '../../services/reconcile/core/assignments.ts';
import { isUpdatingCopies } from '../../services/rollouts/core/site-progress.ts';
import { currentVersion, lastWorking, versionOf } from '../../services/rollouts/core/versions.ts';
import { SiteStore } from '../../services/sites/core/site-store.ts';
import type { NodeMachine, OrchestratorMachine } from '../node-machine.ts';
import type { DeploymentWorld } from './deployment-world.ts';

/** Returns nothing if the deployment has its desired state. */
export function whyNotSettled(world: DeploymentWorld): string[] {
  const down = world.machines().filter(({ isUp }) => !isUp);
  if (down.length > 0) return down.map(({ name }) => `${name} is down`);
  const disconnected = world.disconnected();
  if (disconnected.length > 0) return disconnected.map((name) => `${name} is not connected`);
  return [
    ...world.orchestrators.flatMap((orchestrator) => checkServices(world, orchestrator)),
    ...world.clusters.flatMap((cluster) => checkDelegation(world, cluster)),
    ...world.nodes.flatMap((node) => checkNode(world, node)),
    ...world.orchestrators
      .filter((machine) => !coreOf(machine).local(SiteStore).isCurrent)
      .map(({ name }) => `${name} has not stored the status of its sites`),
  ];
}

function coreOf({ name, driver }: OrchestratorMachine): Orchestrator {
  if (!driver) throw new Error(`${name} is down`);
  return driver.core;
}

function checkServices(world: DeploymentWorld, machine: OrchestratorMachine): string[] {
  const { services } = coreOf(machine).state;
  return [...services.values()].flatMap((service) => checkService(world, machine, service));
}

function checkService(
  world: DeploymentWorld,
  machine: OrchestratorMachine,
  service: ServiceRecord,
): string[] {
  const { state } = coreOf(machine);
  const context = coreOf(machine).viewContext(machine.clock.nowMs());
  const problem = (what: string, instance?: InstanceRecord): string =>
    `${machine.name}: service ${service.key}: ${what}${instance ? `\n    ${describe(world, machine, instance)}` : ''}`;
  const instances = state.instancesOf(service.key).filter((one) => !awaitsRecreate(state, one));
  if (service.deleting) return [problem('is not deleted', instances[0])];
  const leaving = instances.filter((one) => one.leaving !== null);
  if (leaving.length > 0) return leaving.map((one) => problem('has not ended', one));
  const waiting = instances.filter((one) => one.child === null);
  const problems = waiting.flatMap((one) => {
    const nodes = possibleNodes(world, machine, service, one);
    if (nodes.length > 0) return [problem(`waits, but ${nodes.join(', ')} have room for it`, one)];
    const { reason } = instanceView(one, context);
    return reason === '' ? [problem('waits without a reason', one)] : [];
  });
  const spec = must(service.specs.get(service.generation), 'present spec');
  const isCanary = spec.update.strategy === 'canary' && service.promoted !== service.generation;
  const successors = (isCanary ? instances : waiting).filter((one) =>
    instances.some(({ id }) => id === one.replaces),
  );
  const count = instances.length - successors.length;
  if (isForEachPlace(spec))
    problems.push(...checkPlaces(service, instances).map((what) => problem(what)));
  // A recreate adds instances only after the old ones have stopped.
  else if (count !== service.replicas && instances.length === state.instancesOf(service.key).length)
    problems.push(problem(`has ${count} of ${service.replicas}`));
  if (isUpdateOpen(service, instances, context)) problems.push(problem('is being updated'));
  for (const one of instances) {
    const member = one.child === null ? undefined : state.children.get(one.child);
    // The check of the cluster says which of its nodes lack an instance, and why.
    const isOfCluster =
      (isForEachPlace(spec) || hasVolumes(state, one)) && member?.record.kind === 'cluster';
    if (one.child !== null && !isOfCluster && !context.observations.isReady(one))
      problems.push(problem('does not run', one));
    if (one.move !== null) problems.push(problem('has not moved', one));
    if (waiting.length > 0) continue;
    // One site that cannot run the new version keeps the others from it, and a cordoned one keeps
    // what it has.
    const isHeldUp =
      (isForEachPlace(spec) || hasVolumes(state, one)) &&
      (member?.cordoned === true ||
        instances.some(
          (other) =>
            other.generation === service.generation &&
            (other.haltReason !== undefined || !context.observations.isReady(other)),
        ));
    // The parent holds a version that it has superseded, and its own check covers the newer one.
    const isWithdrawn = state.assignmentOf(one)?.activation === 'held';
    if (isOutdatedInstance(state, one) && !isCanary && !isHeldUp && !isWithdrawn)
      problems.push(problem(`has generation ${one.generation}`, one));
    if (member?.draining && !hasVolumes(state, one))
      problems.push(problem('is still on a draining child', one));
  }
  return problems;
}

/**
 * Whether the instance stays staged, because `recreate` stops nothing while another successor has
 * no place (reconcile/stage-before-stop). `checkService` verifies that the other fits nowhere.
 */
function awaitsRecreate(state: OrchestratorState, instance: InstanceRecord): boolean {
  const { child, isStaging, replaces, service } = instance;
  if (!isStaging || child === null || !state.instances.has(replaces ?? '')) return false;
  const isUnplaced = (one: InstanceRecord) => one.child === null && one.isStaging;
  const { strategy } = state.specOf(instance).update;
  return strategy === 'recreate' && state.instancesOf(service).some(isUnplaced);
}

/** places/one-instance-each. */
function checkPlaces(service: ServiceRecord, instances: readonly InstanceRecord[]): string[] {
  const ownCount = groupCountOf(service, activeAssignments(service)[0]);
  const ids = new Set(instances.map(({ id }) => id));
  const places = instances
    .filter(({ replaces }) => replaces === null || !ids.has(replaces))
    .map(({ child, place }) => place || child || 'own nodes');
  const isScaled = service.specs.get(service.generation)?.autoscale !== undefined;
  const own = instances.filter(
    ({ place, replaces }) => place === OWN_NODES && !ids.has(replaces ?? ''),
  );
  if (isScaled && own.length > 0)
    return own.length === ownCount ? [] : [`has ${own.length} of ${ownCount} on its own nodes`];
  return places
    .filter((place, at) => places.indexOf(place) < at)
    .map((place) => `is twice on ${place}`);
}

/** Whether the leader will still decide whether the version works. */
function isUpdateOpen(
  service: ServiceRecord,
  instances: readonly InstanceRecord[],
  { observations, state }: ViewContext,
): boolean {
  if (currentVersion(service)?.outcome !== 'open' || instances.length === 0) return false;
  const isComplete = instances.every(
    (one) =>
      one.generation === service.generation &&
      observations.isReady(one) &&
      !isUpdatingCopies(one, observations) &&
      !observations.reportOf(one)?.rolledBack,
  );
  // An update skips unavailable places, and a site leaves a missing copy to its parent's verdict.
  const isJudged = (one: InstanceRecord) =>
    !state.children.get(one.place ?? '')?.cordoned &&
    !observations.reportOf(one)?.isDeferred &&
    (service.owner === 'user' || one.child !== null || state.instances.has(one.replaces ?? ''));
  const isFailing = instances.some(
    (one) => one.generation === service.generation && !observations.isReady(one) && isJudged(one),
  );
  const canReturn =
    lastWorking(service) !== undefined ||
    instances.some(
      (one) =>
        one.generation !== service.generation &&
        one.orders?.released === undefined &&
        observations.isReady(one) &&
        versionOf(service, one.generation)?.outcome === 'open',
    );
  return isComplete || (isFailing && canReturn);
}

/** A cluster has exactly the services that its parent assigned to it. */
function checkDelegation(world: DeploymentWorld, cluster: OrchestratorMachine): string[] {
  const { parent } = cluster;
  if (parent === null) return [];
  const assigned = coreOf(world.orchestrator(parent.machine)).state.instancesOn(parent.child);
  const services = [...coreOf(cluster).state.services.values()].flatMap(({ assignments }) => [
    ...(assignments?.keys() ?? []),
  ]);
  return compare(cluster.name, assigned, { has: services });
}

/** A node runs exactly its assigned instances, and the root shows where they are. */
function checkNode(world: DeploymentWorld, node: NodeMachine): string[] {
  const { parent, host, driver } = node;
  if (parent === null) return [];
  const { state: own } = coreOf(world.orchestrator(parent.machine));
  const staged = own.instancesOn(parent.child).filter((one) => awaitsRecreate(own, one));
  const assigned = own.instancesOn(parent.child).filter((one) => !staged.includes(one));
  const problems = compare(node.name, assigned, {
    runs: [...host.running(), ...host.completed()],
    'has records of': [...host.instances.keys()],
    reports: [...(driver?.core.reports.keys() ?? [])].filter(
      (id) => !staged.some((one) => one.id === id),
    ),
  });
  if (parent.machine === 'root' || problems.length > 0) return problems;
  const { state } = coreOf(world.root);
  const context = coreOf(world.root).viewContext(world.root.clock.nowMs());
  return assigned.flatMap(({ id }) => {
    if (!id.includes('.')) return [];
    const instance = state.instances.get(id.slice(0, id.lastIndexOf('.')));
    // Such an instance stands for several in the cluster.
    const spec = instance && state.specOf(instance);
    if (spec && (isForEachPlace(spec) || spec.autoscale)) return [];
    const view = instance && instanceView(instance, context);
    return view?.node === node.name
      ? []
      : [`the root shows ${instance?.id} on ${view?.node} (${view?.state}), not on ${node.name}`];
  });
}

function compare(
  name: string,
  assigned: readonly InstanceRecord[],
  found: Readonly<Record<string, readonly string[]>>,
): string[] {
  const expected = textOf(assigned.map(({ id }) => id));
  return Object.entries(found).flatMap(([verb, ids]) =>
    textOf(ids) === expected
      ? []
      : [`${name} was assigned [${expected}], but ${verb} [${textOf(ids)}]`],
  );
}

function textOf(ids: readonly string[]): string {
  return [...ids].sort().join(', ');
}

/** The nodes that have room for a waiting instance, whatever their orchestrator knows of them. */
function possibleNodes(
  world: DeploymentWorld,
  machine: OrchestratorMachine,
  service: ServiceRecord,
  instance: InstanceRecord,
): string[] {
  const spec = service.specs.get(instance.generation);
  if (!spec) return [];
  const { state } = coreOf(machine);
  // The target of a move is binding as long as the instance to move exists.
  const isMove = instance.replaces !== null && state.instances.has(instance.replaces);
  const target = isMove ? instance.target : null;
  const cluster = target?.cluster ?? spec.placement.cluster ?? null;
  const nodeName = target?.node ?? spec.placement.node ?? null;
  const old = instance.isStaging ? state.instances.get(instance.replaces ?? '') : undefined;
  const free = hasVolumes(state, instance) ? volumePlaces(state, instance).keepers : [];
  // An update leaves an instance with its data.
  const keepers = old?.child && hasVolumes(state, old) ? [old.child] : free;
  const isUsable = (member: ChildState | undefined): boolean =>
    member !== undefined && !member.cordoned && !member.draining;
  return [...state.children.values()]
    .filter((member) => isUsable(member) && !(isMove && member.record.name === instance.avoid))
    .filter(({ record: { kind, name } }) =>
      instance.place === OWN_NODES ? kind === 'node' : (instance.place ?? name) === name,
    )
    .filter(({ record: { name } }) => keepers.length === 0 || keepers.includes(name))
    .flatMap(({ record: { name, kind } }) => {
      if (cluster !== null && cluster !== (kind === 'node' ? machine.name : name)) return [];
      if (kind === 'node')
        return world.nodesOf(machine).filter(({ parent }) => parent?.child === name);
      const below = world.orchestrator(name);
      const { children, services } = coreOf(below).state;
      // The site would start its earlier version, which has other needs
      // (site/rejection-holds).
      const own = services.get(parentKey(service.service));
      if (own && isLagging(own) && own.wanted?.version === instance.generation) return [];
      return world
        .nodesOf(below)
        .filter(({ parent }) => isUsable(children.get(parent?.child ?? '')));
    })
    .filter(({ parent }) => nodeName === null || parent?.child === nodeName)
    .filter((node) => hasCapacity(world, node, spec) && !hasSameVolumes(node, service, spec))
    .map(({ name }) => name);
}

/** Each client has service names of its own. */
function hasSameVolumes({ host }: NodeMachine, service: ServiceRecord, spec: ServiceSpec): boolean {
  const assignments = [...host.instances.values()].map(({ assignment }) => assignment);
  return assignments.some(
    (one) => hasState(spec) && hasState(one.spec) && one.service === service.service,
  );
}

function hasCapacity(world: DeploymentWorld, node: NodeMachine, spec: ServiceSpec): boolean {
  const { host, init } = node;
  const { child, machine } = must(node.parent, 'a parent');
  const { state } = coreOf(world.orchestrator(machine));
  const reserved = state
    .instancesOn(child)
    .filter((one) => awaitsRecreate(state, one))
    .reduce((sum, one) => add(sum, requirementOf(state.specOf(one))), host.reserved());
  const { labels, architecture } = spec.placement;
  const usedPorts = [...host.instances.values()].flatMap(({ assignment }) =>
    assignment.spec.ports.map(({ hostPort }) => hostPort),
  );
  return (
    init.runtimes.some((runtime) => runtime === spec.runtime) &&
    Object.entries(labels).every(([key, value]) => init.labels[key] === value) &&
    (architecture.length === 0 || architecture.includes(init.architecture)) &&
    spec.ports.every(({ hostPort }) => hostPort === undefined || !usedPorts.includes(hostPort)) &&
    fits(requirementOf(spec), subtract(init.total, reserved))
  );
}

/** All that is known of an instance, at every level. */
function describe(
  world: DeploymentWorld,
  machine: OrchestratorMachine,
  instance: InstanceRecord,
): string {
  const context = coreOf(machine).viewContext(machine.clock.nowMs());
  const { state, reason, refusals } = instanceView(instance, context);
  const link =
    instance.child === null ? undefined : context.observations.children.get(instance.child);
  const hosts = world.nodes.filter(({ host }) => host.instances.has(instance.id));
  return [
    `record ${JSON.stringify(instance)}`,
    `view ${state} ${reason} ${JSON.stringify(refusals)}`,
    `report ${JSON.stringify(context.observations.reportOf(instance))}`,
    `link ${link && JSON.stringify({ session: link.session, version: link.version, sent: link.sentVersion, has: link.instances.has(instance.id) })}`,
    `on machines [${hosts.map(({ name }) => name).join(', ')}]`,
  ].join('\n    ');
}
