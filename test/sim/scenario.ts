/** A small simulated deployment for scenarios: its services, and where their instances run. */
import {
  type RuntimeName,
  type ServiceSpec,
  serviceSpecSchema,
} from '../../src/core/model/spec/service.ts';
import { instanceView } from '../../src/core/orchestrator/views/views.ts';
import type { Print } from '../../src/core/raft/testing/digest.ts';
import {
  CALM_DEPLOYMENT,
  type DeploymentKnobs,
} from '../../src/sim/deployment/deployment-knobs.ts';
import { settle } from '../../src/sim/deployment/deployment-run.ts';
import { DeploymentWorld } from '../../src/sim/deployment/deployment-world.ts';
import type { OrchestratorMachine } from '../../src/sim/node-machine.ts';
import { BOTH_DIRECTIONS } from '../../src/sim/uplink-network.ts';

export class Scenario {
  readonly world: DeploymentWorld;

  constructor(world: DeploymentWorld) {
    this.world = world;
  }

  /** Starts two clusters, each with `nodes` equal nodes of two cores. */
  static async boot(
    { print = null, ...knobs }: Partial<DeploymentKnobs> & { readonly print?: Print } = {},
    nodes = 3,
    runtime: RuntimeName = 'process',
    lacksEngine: (site: string, node: number) => boolean = () => false,
  ): Promise<Scenario> {
    const world = new DeploymentWorld(
      {
        ...CALM_DEPLOYMENT,
        seed: 7,
        nodesPerCluster: 0,
        ...knobs,
        clusters: knobs.clusters ?? 2,
      },
      print,
    );
    const total = { cpuMilli: 2_000, memoryBytes: 2 ** 31, diskBytes: 2 ** 33 };
    const parents = world.clusters.length > 0 ? world.clusters : [world.root];
    for (const parent of parents)
      for (let n = 1; n <= nodes; n++)
        world.addNode(parent, `n${n}`, {
          total,
          runtimes: [runtime],
          lacksEngine: lacksEngine(parent.name, n),
          labels: {},
          architecture: 'amd64',
        });
    await world.boot();
    return new Scenario(world);
  }

  get root(): OrchestratorMachine {
    return this.world.root;
  }

  async apply(name: string, spec: object, at = this.root): Promise<void> {
    await this.world.submit(at, { type: 'applyService', name, labels: {}, spec: specOf(spec) });
  }

  /** Lets time pass until the deployment has its desired state. */
  async settled(): Promise<void> {
    await settle(this.world);
  }

  /** The node of each running instance of the service, such as `c1/n2`, sorted. */
  places(service: string): string[] {
    const own = new RegExp(`^${service}-\\d+(\\.\\d+)?$`);
    return this.world.nodes
      .flatMap((node) => node.host.running().flatMap((id) => (own.test(id) ? [node.name] : [])))
      .sort();
  }

  ids(service: string): string[] {
    return this.world.nodes
      .flatMap((node) => node.host.running().filter((id) => id.startsWith(`${service}-`)))
      .sort();
  }

  /** For each node, the variable `VERSION` of its running instances. */
  versionsByNode(): string[][] {
    return this.world.nodes.map(({ host }) =>
      host.running().flatMap((id) => host.instances.get(id)?.assignment.spec.env.VERSION ?? []),
    );
  }

  /** Lets time pass, while the instances with this `VERSION` crash on one node or on all. */
  async keepCrashing(version: string, ms: number, node = ''): Promise<void> {
    for (let passedMs = 0; passedMs < ms; passedMs += 100) {
      await this.world.run(100);
      for (const { host } of this.world.nodes.filter(({ name }) => name.endsWith(node)))
        for (const { assignment, id } of host.instances.values())
          if (assignment.spec.env.VERSION === version) host.crash(id);
    }
  }

  /** How often instances have started, on all nodes. */
  starts(): number {
    let count = 0;
    for (const { host } of this.world.nodes)
      for (const { starts } of host.starts.values()) count += starts;
    return count;
  }

  views(service: string, at = this.root) {
    const core = at.driver?.core;
    if (!core) return [];
    const context = core.viewContext(at.clock.nowMs());
    return core.state.instancesOf(service).map((instance) => instanceView(instance, context));
  }

  cutOff(name: string): void {
    const [parent = 'root', child = name] = name.includes('/') ? name.split('/') : ['root', name];
    this.world.network.block(parent, child, BOTH_DIRECTIONS);
  }

  reconnect(name: string): void {
    const [parent = 'root', child = name] = name.includes('/') ? name.split('/') : ['root', name];
    this.world.network.heal(parent, child);
  }
}

export function specOf(spec: object): ServiceSpec {
  return serviceSpecSchema.parse({ runtime: 'process', command: ['serve'], ...spec });
}
