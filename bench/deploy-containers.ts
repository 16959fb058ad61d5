/**
 * Containers of Tendril and of Docker Swarm. Both run on the same private engine in alternating
 * runs, so other load on the machine affects both. Each is a cluster of one node, and gives its
 * containers the same limits.
 * A time begins when the API receives the request, or when the container is killed. For Tendril it
 * ends when the API reports RUNNING. For Swarm it ends when the engine reports the start, which is
 * before Swarm's API reports it.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { EngineApi } from '../src/adapters/docker/engine/engine-api.ts';
import { limits } from '../src/core/base/limits/limits.ts';
import { serviceSchema } from '../src/core/model/spec/service.ts';
import type { Deployment } from '../test/rig/deployment.ts';
import type { DockerRig } from '../test/rig/docker.ts';
import { until } from '../test/rig/until.ts';
import { type BenchContext, type Figure, figure, median } from './bench.ts';
import { InstanceWatch } from './instance-watch.ts';
import { isSwarmPossible, SwarmApi, withSwarm } from './swarm.ts';
import { withDeployment } from './with-deployment.ts';

const RUNS = 5;
/** Parallel connections to the engine: as many as Tendril's container runtime uses. */
const ENGINE_CONNECTIONS = limits.engineConnections;
const REPLICAS = 30;
const TIMEOUT_MS = 120_000;
const IMAGE = 'tendril-bench:1';
const COMMAND = ['sleep', '1000000'];

interface ContainerTimes {
  readonly firstMs: number;
  readonly scaledMs: number;
  readonly replacedMs: number;
}

/** Creates a service, kills its container, scales the service and deletes it. */
type Scenario = (name: string) => Promise<ContainerTimes>;

export async function measureContainers({ logProgress }: BenchContext): Promise<readonly Figure[]> {
  if (!isSwarmPossible()) {
    logProgress('skips containers: they need root and dockerd');
    return [];
  }
  return withSwarm(async (rig) => {
    await rig.makeBusyboxImage(IMAGE);
    return withDeployment(
      { rootWorks: true, cpu: '64', memory: '64Gi', env: { DOCKER_HOST: rig.dockerHost } },
      async (deployment) => {
        const startEvents = new StartEvents(rig);
        try {
          const runTendril = tendrilScenario(
            deployment,
            rig,
            await InstanceWatch.open(deployment.api('root')),
          );
          const runSwarm = swarmScenario(rig, startEvents);
          const tendril: ContainerTimes[] = [];
          const swarm: ContainerTimes[] = [];
          const engine: EngineTimes[] = [];
          const turns = [
            async (run: number) => swarm.push(await runSwarm(`swarm-${run}`)),
            async (run: number) => tendril.push(await runTendril(`tendril-${run}`)),
            async (run: number) => engine.push(await measureEngine(rig, `engine-${run}`)),
          ];
          for (let run = 0; run < RUNS; run++) {
            logProgress(
              `containers of Swarm, Tendril and the bare engine: run ${run + 1} of ${RUNS}`,
            );
            // The order rotates, so that no system always runs first.
            for (let turn = 0; turn < turns.length; turn++)
              await turns[(run + turn) % turns.length]?.(run);
          }
          return [
            ...compare('first container RUNNING', tendril, swarm, ({ firstMs }) => firstMs, 0.7),
            ...compare(
              `${REPLICAS} replicas RUNNING`,
              tendril,
              swarm,
              ({ scaledMs }) => scaledMs,
              0.5,
            ),
            ...compare(
              'killed container replaced',
              tendril,
              swarm,
              ({ replacedMs }) => replacedMs,
              0.1,
            ),
            figure(
              { name: 'for comparison: one container with the bare engine', unit: 'ms' },
              engine.map(({ firstMs }) => firstMs),
            ),
            figure(
              { name: `for comparison: ${REPLICAS} containers with the bare engine`, unit: 'ms' },
              engine.map(({ scaledMs }) => scaledMs),
            ),
          ];
        } finally {
          startEvents.close();
        }
      },
    );
  });
}

/**
 * The goal applies to the ratio of the medians. The spread is that of the ratios of single runs.
 */
function compare(
  name: string,
  tendril: readonly ContainerTimes[],
  swarm: readonly ContainerTimes[],
  select: (times: ContainerTimes) => number,
  atMost: number,
): Figure[] {
  const [tendrilMs, swarmMs] = [tendril.map(select), swarm.map(select)];
  const ratios = tendrilMs.map((ms, run) => ms / (swarmMs[run] ?? Number.NaN));
  const comparison = `Swarm ${Math.round(median(swarmMs))} ms, in alternating runs`;
  return [
    figure(
      { name: `${name}: ratio to Swarm`, unit: '×', goal: { atMost }, comparison },
      ratios,
      () => median(tendrilMs) / median(swarmMs),
    ),
    figure({ name: `${name}: Tendril`, unit: 'ms' }, tendrilMs),
    figure({ name: `${name}: Swarm`, unit: 'ms' }, swarmMs),
  ];
}

function tendrilScenario(deployment: Deployment, rig: DockerRig, watch: InstanceWatch): Scenario {
  const api = deployment.api('root');
  return async (name) => {
    const manifest = serviceSchema.parse({
      apiVersion: 'tendril/v1',
      kind: 'Service',
      metadata: { name },
      spec: {
        runtime: 'container',
        image: IMAGE,
        command: COMMAND,
        resources: { cpu: 0.1, memory: '64Mi' },
        stopGrace: '0s',
      },
    });
    let startMs = performance.now();
    const first = watch.untilRunning(name, 1, TIMEOUT_MS);
    await api.apply([manifest], { dryRun: false });
    const firstMs = (await first) - startMs;

    const [instance] = watch.instancesOf(name);
    const pid = await pidOf(rig, `label=tendril.instance=${instance?.id}`);
    const replaced = watch.until('a running replacement', name, (instances) =>
      instances.some(
        ({ state, restarts }) => state === 'RUNNING' && restarts > (instance?.restarts ?? 0),
      ),
    );
    startMs = performance.now();
    process.kill(pid, 'SIGKILL');
    const replacedMs = (await replaced) - startMs;

    startMs = performance.now();
    const scaled = watch.untilRunning(name, REPLICAS, TIMEOUT_MS);
    await api.scale(name, REPLICAS);
    const scaledMs = (await scaled) - startMs;
    await api.deleteService(name);
    await watch.untilDeleted(name);
    return { firstMs, scaledMs, replacedMs };
  };
}

function swarmScenario(rig: DockerRig, startEvents: StartEvents): Scenario {
  const engine = new SwarmApi(rig.socketPath, IMAGE, COMMAND);
  return async (name) => {
    let startMs = performance.now();
    const first = startEvents.untilStarted(name, 1);
    await engine.createService(name);
    const firstMs = (await first) - startMs;

    const pid = await pidOf(rig, `label=com.docker.swarm.service.name=${name}`);
    // Swarm waits five seconds before a restart (default of `--restart-delay`).
    const replaced = startEvents.untilStarted(name, 1);
    startMs = performance.now();
    process.kill(pid, 'SIGKILL');
    const replacedMs = (await replaced) - startMs;

    startMs = performance.now();
    const scaled = startEvents.untilStarted(name, REPLICAS - 1);
    await engine.scale(name, REPLICAS);
    const scaledMs = (await scaled) - startMs;
    await rig.docker('service', 'rm', name);
    await until(
      `all containers of ${name} are removed`,
      async () =>
        (await rig.docker(
          'ps',
          '-aq',
          '--filter',
          `label=com.docker.swarm.service.name=${name}`,
        )) === '',
      TIMEOUT_MS,
    );
    return { firstMs, scaledMs, replacedMs };
  };
}

type EngineTimes = Omit<ContainerTimes, 'replacedMs'>;

/** The lower bound: the engine creates and starts the containers without an orchestrator. */
async function measureEngine(rig: DockerRig, name: string): Promise<EngineTimes> {
  const api = new EngineApi(rig.socketPath);
  const ids: string[] = [];
  const createOne = async () => {
    const HostConfig = { NanoCpus: 1e8, Memory: 64 * 2 ** 20, MemorySwap: 64 * 2 ** 20 };
    const result = await api.createContainer(`${name}-${ids.length}-${performance.now()}`, {
      Image: IMAGE,
      Cmd: COMMAND,
      HostConfig,
    });
    if (result.kind !== 'created') throw new Error(result.kind);
    ids.push(result.containerId);
    await api.startContainer(result.containerId);
  };
  try {
    let startMs = performance.now();
    await createOne();
    const firstMs = performance.now() - startMs;
    startMs = performance.now();
    let created = 1;
    const createSerially = async () => {
      while (created++ < REPLICAS) await createOne();
    };
    await Promise.all(Array.from({ length: ENGINE_CONNECTIONS }, createSerially));
    return { firstMs, scaledMs: performance.now() - startMs };
  } finally {
    for (const id of ids) await api.removeContainer(id);
    api.close();
  }
}

async function pidOf(rig: DockerRig, filter: string): Promise<number> {
  const id = await rig.docker('ps', '-q', '--no-trunc', '--filter', filter);
  return Number(await rig.docker('inspect', '--format', '{{.State.Pid}}', id));
}

/** Reads from the engine's events when containers of a Swarm service start. */
class StartEvents {
  readonly #events: ChildProcess;
  readonly #waiters = new Set<{
    readonly service: string;
    missing: number;
    readonly resolve: (atMs: number) => void;
  }>();

  constructor(rig: DockerRig) {
    const filters = ['--filter', 'type=container', '--filter', 'event=start'];
    const format = '{{index .Actor.Attributes "com.docker.swarm.service.name"}}';
    this.#events = spawn(
      'docker',
      ['--host', rig.dockerHost, 'events', ...filters, '--format', format],
      {
        stdio: ['ignore', 'pipe', 'ignore'],
      },
    );
    if (this.#events.stdout)
      createInterface({ input: this.#events.stdout }).on('line', (service) =>
        this.#containerStarted(service),
      );
  }

  /** Resolves with the time when `count` more containers of the service have started. */
  untilStarted(service: string, count: number): Promise<number> {
    return new Promise((resolve) => this.#waiters.add({ service, missing: count, resolve }));
  }

  close(): void {
    this.#events.kill();
  }

  #containerStarted(service: string): void {
    const atMs = performance.now();
    for (const waiter of this.#waiters) {
      if (waiter.service !== service || --waiter.missing > 0) continue;
      this.#waiters.delete(waiter);
      waiter.resolve(atMs);
    }
  }
}
