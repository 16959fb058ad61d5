/** Why topologies, clusters and nodes are not as they should be. */

import type { OrchestratorState } from '../../core/orchestrator/state/state.ts';
import { instanceView } from '../../core/orchestrator/views/views.ts';
import type { FormationReport } from '../../features/micro-clouds/core/formation.ts';
import { isOpen } from '../../features/micro-clouds/core/orchestrator/formation-records.ts';
import { Formations } from '../../features/micro-clouds/core/orchestrator/formations.ts';
import type { CoreProcess } from './core-process.ts';
import type { FormationWorld } from './formation-world.ts';
import type { PoolMachine } from './pool-machine.ts';

/** Returns nothing if each operation has ended, and each node is where it belongs. */
export function whyNotFormed(world: FormationWorld): readonly string[] {
  const { process } = world.home;
  if (!process) return ['the home has no leader'];
  const formations = process.core.state.part(Formations);
  return [
    ...[...formations.operations.values()]
      .filter(isOpen)
      .map(({ action, id, topology }) => `${id} has not ended: ${action} ${topology}`),
    ...world.machines.flatMap((machine) => checkMachine(process, machine)),
    ...[...formations.clusters.keys()].flatMap((name) => checkCluster(world, process, name)),
    ...checkInstances('home', process),
  ];
}

function checkMachine(
  { core, nowMs }: CoreProcess,
  { folder, name, process, profile }: PoolMachine,
): readonly string[] {
  const holder = core.state.part(Formations).holderOf(name);
  const place = process?.part?.kind === 'free' ? null : folder?.group.name;
  if (process?.part === null) return [`${name} is changing its part`];
  if (place !== (holder?.cluster ?? null))
    return [`${name} is in ${place}, and belongs to ${holder?.cluster}`];
  if (place !== null) return [];
  const isAtHome = core.viewContext(nowMs).observations.hasSession(name);
  if (folder || profile) return [`${name} is free, and has the folder of a cluster`];
  return isAtHome ? [] : [`${name} is free, and not connected`];
}

function checkCluster(
  { machines }: FormationWorld,
  home: CoreProcess,
  name: string,
): readonly string[] {
  const formations = home.core.state.part(Formations);
  const cluster = formations.clusters.get(name);
  const planned = formations.goals
    .get(cluster?.topology ?? '')
    ?.clusters.find((one) => one.name === name);
  if (!cluster || !planned) return [`${name} should have ended`];
  const { firstNumber, members } = cluster.formation;
  if (!cluster.isSettled) return [`${name} is not complete: ${describe(home, name)}`];
  if (members.length !== planned.members.length)
    return [`${name} has ${members.length} of ${planned.members.length} nodes`];
  const nodes = members.map(({ node }) => machines.find((one) => one.name === node));
  const group = nodes[0]?.folder?.group;
  if (!group?.leader) return [`${name} has no leader`];
  if (nodes.some((one) => one?.folder?.group !== group || one.profile?.formation !== firstNumber))
    return [`${name} consists of several clusters`];
  const children = [...group.leader.core.state.children.values()].map(({ record }) => record.name);
  const outsiders = children.filter((child) => !members.some((member) => member.name === child));
  return [
    ...outsiders.map((child) => `${name} still has ${child}`),
    ...checkInstances(name, group.leader),
  ];
}

function describe({ core, nowMs }: CoreProcess, cluster: string): string {
  const link = core.viewContext(nowMs).observations.children.get(cluster);
  const report: FormationReport | null = link?.features.formation ?? null;
  return `${link?.session ? 'connected' : 'not connected'} ${JSON.stringify(report)}`;
}

function checkInstances(name: string, { core, nowMs }: CoreProcess): readonly string[] {
  const state: OrchestratorState = core.state;
  const context = core.viewContext(nowMs);
  const lacking = [...state.services.values()].filter(
    ({ deleting, key, replicas }) => !deleting && state.instancesOf(key).length !== replicas,
  );
  const waiting = [...state.instances.values()]
    .map((one) => instanceView(one, context))
    .filter((view) => view.state !== 'RUNNING');
  return [
    ...lacking.map(({ key }) => `${name}: ${key} has ${state.instancesOf(key).length} instances`),
    ...waiting.map(
      ({ child, id, reason, state }) => `${name}: ${id} on ${child} is ${state} ${reason}`,
    ),
  ];
}
