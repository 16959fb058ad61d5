/** A simulated city with equal machines at sites side by side, and a self-organising service. */
import { must } from '../../src/core/base/assert.ts';
import { type ServiceSpec, serviceSpecSchema } from '../../src/core/model/spec/service.ts';
import { CALM_DEPLOYMENT } from '../../src/sim/deployment/deployment-knobs.ts';
import { DeploymentWorld } from '../../src/sim/deployment/deployment-world.ts';

export const SERVICE = 'game';
export const SITE_NODES = 30;
/** Nodes of a site, from west to east. */
const COLUMNS = 6;
const KM_BETWEEN_NODES = 1.25;
const SITE_KM = COLUMNS * KM_BETWEEN_NODES;
const KM_PER_DEGREE = 111.2;
const SOUTH_WEST = { latitude: 48, longitude: 11 };
export const MACHINE = { cpuMilli: 2_000, memoryBytes: 2 ** 31, diskBytes: 2 ** 33 };

/** Sites in rows, so that a large number of them does not reach round the globe. */
const SITES_IN_ROW = 20;

export interface CityInit {
  readonly seed: number;
  readonly nodes: number;
}

/** A position, in kilometres from the south-western corner. */
export function positionAt(eastKm: number, northKm: number) {
  const { latitude, longitude } = SOUTH_WEST;
  const kmPerDegree = KM_PER_DEGREE * Math.cos((latitude * Math.PI) / 180);
  return {
    latitude: latitude + northKm / KM_PER_DEGREE,
    longitude: longitude + eastKm / kmPerDegree,
  };
}

/** Each site is a rectangle of nodes. */
export function positionOfNode(at: number) {
  const site = Math.floor(at / SITE_NODES);
  const [row, column] = [Math.floor((at % SITE_NODES) / COLUMNS), at % COLUMNS];
  return positionAt(
    (site % SITES_IN_ROW) * SITE_KM + (column + 0.5) * KM_BETWEEN_NODES,
    Math.floor(site / SITES_IN_ROW) * SITE_KM + row * KM_BETWEEN_NODES,
  );
}

/** Starts all machines, and lets time pass until they are connected. */
export async function startCity({ nodes, seed }: CityInit): Promise<DeploymentWorld> {
  // A single site has no other orchestrator than the root.
  const clusters = nodes > SITE_NODES ? Math.ceil(nodes / SITE_NODES) : 0;
  const world = new DeploymentWorld({
    ...CALM_DEPLOYMENT,
    seed,
    clusters,
    nodesPerCluster: 0,
    isUnchecked: true,
  });
  for (let at = 0; at < nodes; at += 1)
    world.addNode(world.clusters[Math.floor(at / SITE_NODES)] ?? world.root, `n${at}`, {
      total: MACHINE,
      runtimes: ['process'],
      labels: {},
      architecture: 'amd64',
      position: positionOfNode(at),
    });
  await world.boot();
  return world;
}

/** Each machine has room for one instance. */
export function gameSpec(replicas: number, selfOrganising: object): ServiceSpec {
  return serviceSpecSchema.parse({
    runtime: 'process',
    command: ['serve'],
    ports: [{ hostPort: 8_080 }],
    replicas,
    resources: { cpu: 1.5, memory: '16Mi' },
    selfOrganising,
  });
}

/** Applies the service, and lets time pass until its instances are ready. */
export async function applyGame(
  world: DeploymentWorld,
  replicas: number,
  selfOrganising: object,
): Promise<void> {
  const spec = gameSpec(replicas, selfOrganising);
  await world.submit(world.root, { type: 'applyService', name: SERVICE, labels: {}, spec });
  const isReady = () => readyInstances(world) === replicas;
  await world.settle(() => (isReady() ? [] : ['not all instances are ready']), {
    withinMs: 600_000,
    restMs: 0,
    everyMs: 1_000,
  });
}

function readyInstances({ root }: DeploymentWorld): number {
  const core = must(root.driver, 'the root runs').core;
  const { observations, state } = core.viewContext(root.clock.nowMs());
  return state.instancesOf(SERVICE).filter((one) => observations.isReady(one)).length;
}
