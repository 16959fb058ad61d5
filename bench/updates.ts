/**
 * Updates: requests that fail while versions of a slow program replace each other, and the time to
 * update containers one after the other, next to Docker Swarm on the same engine.
 */
import { request } from 'node:http';
import { setTimeout as delay } from 'node:timers/promises';
import { serviceSchema } from '../src/core/model/spec/service.ts';
import type { Deployment, ProcessSpec } from '../test/rig/deployment.ts';
import type { DockerRig } from '../test/rig/docker.ts';
import { until } from '../test/rig/until.ts';
import { type BenchContext, type Figure, figure, median, timeOf } from './bench.ts';
import { isSwarmPossible, withSwarm } from './swarm.ts';
import { withDeployment } from './with-deployment.ts';

const UPDATES = 10;
const REQUESTS_PER_SECOND = 50;
/** A client keeps an address for as long as a DNS answer is usually kept. */
const ADDRESS_KEPT_MS = 4_000;
const SLOW_START_MS = 5_000;
/** A program that needs a while before it listens. */
const SLOW_PROGRAM = `
  setTimeout(() => {
    require('node:http')
      .createServer((_, response) => response.end())
      .listen(Number(process.env.PORT), '127.0.0.1');
  }, ${SLOW_START_MS});`;
const CONTAINERS = 30;
const RUNS = 3;
const IMAGE = 'tendril-bench:1';
const TIMEOUT_MS = 300_000;

export const updates = {
  run: async (context: BenchContext): Promise<readonly Figure[]> => [
    ...(await measureRequests(context)),
    ...(await measureContainers(context)),
  ],
};

function measureRequests({ logProgress }: BenchContext): Promise<readonly Figure[]> {
  return withDeployment({ nodes: 2, cpu: '8', memory: '8Gi' }, async (deployment) => {
    const version = (value: string): ProcessSpec => ({
      command: [process.execPath, '--eval', SLOW_PROGRAM],
      ports: [{}],
      resources: { cpu: 0.1, memory: '128Mi' },
      replicas: 2,
      env: { VERSION: value },
    });
    await deployment.apply('root', 'web', version('0'));
    await untilWorked(deployment, 'web');
    const client = new WebClient(deployment, 'web');
    const asking = client.run();
    for (let update = 1; update <= UPDATES; update += 1) {
      logProgress(`update ${update} of ${UPDATES}: ${client.failed} of ${client.sent} failed`);
      await deployment.apply('root', 'web', version(String(update)));
      await untilWorked(deployment, 'web');
    }
    client.stop();
    await asking;
    const comparison = `of ${client.sent}, ${REQUESTS_PER_SECOND} per second`;
    return [
      figure(
        {
          name: `failed requests during ${UPDATES} updates of a program that starts for ${SLOW_START_MS / 1000} s`,
          unit: 'requests',
          goal: { atMost: 0 },
          comparison,
        },
        [client.failed],
      ),
    ];
  });
}

async function untilWorked(deployment: Deployment, service: string): Promise<void> {
  await until(
    `${service} is updated`,
    async () => (await deployment.api('root').versions(service)).at(-1)?.outcome === 'worked',
    TIMEOUT_MS,
  );
}

/** Sends requests at a constant rate to addresses that it has read some seconds ago. */
class WebClient {
  sent = 0;
  failed = 0;
  readonly #deployment: Deployment;
  readonly #service: string;
  #isStopped = false;

  constructor(deployment: Deployment, service: string) {
    this.#deployment = deployment;
    this.#service = service;
  }

  stop(): void {
    this.#isStopped = true;
  }

  async run(): Promise<void> {
    while (!this.#isStopped) {
      const instances = await this.#deployment.api('root').instances(this.#service);
      const endpoints = instances.flatMap((instance) => instance.endpoints);
      const untilMs = performance.now() + ADDRESS_KEPT_MS;
      while (performance.now() < untilMs && !this.#isStopped) {
        const endpoint = endpoints[this.sent % endpoints.length];
        this.sent += 1;
        if (endpoint) this.#ask(endpoint.address, endpoint.port);
        else this.failed += 1;
        await delay(1_000 / REQUESTS_PER_SECOND);
      }
    }
  }

  #ask(host: string, port: number): void {
    const asking = request({ host, port, agent: false, timeout: 5_000 }, (response) => {
      if (response.statusCode !== 200) this.failed += 1;
      response.resume();
    });
    asking
      .on('timeout', () => asking.destroy())
      .on('error', () => {
        this.failed += 1;
      });
    asking.end();
  }
}

async function measureContainers({ logProgress }: BenchContext): Promise<readonly Figure[]> {
  if (!isSwarmPossible()) {
    logProgress('skips containers: they need root and dockerd');
    return [];
  }
  return withSwarm(async (rig) => {
    await rig.makeBusyboxImage(IMAGE);
    const options = {
      rootWorks: true,
      cpu: '64',
      memory: '64Gi',
      env: { DOCKER_HOST: rig.dockerHost },
    };
    return withDeployment(options, async (deployment) => {
      const tendrilMs: number[] = [];
      const swarmMs: number[] = [];
      await applyContainers(deployment, '0');
      await untilWorked(deployment, 'tendril');
      await createSwarmService(rig);
      for (let run = 1; run <= RUNS; run += 1) {
        logProgress(`containers of Swarm and Tendril: run ${run} of ${RUNS}`);
        swarmMs.push(await timeOf(() => updateSwarmService(rig, run)));
        tendrilMs.push(
          await timeOf(async () => {
            await applyContainers(deployment, String(run));
            await untilWorked(deployment, 'tendril');
          }),
        );
      }
      const ratios = tendrilMs.map((ms, run) => ms / (swarmMs[run] ?? Number.NaN));
      const comparison = `Swarm ${Math.round(median(swarmMs) / 1000)} s, in alternating runs`;
      const name = `update of ${CONTAINERS} containers, one at a time`;
      return [
        figure(
          { name: `${name}: ratio to Swarm`, unit: '×', goal: { atMost: 0.8 }, comparison },
          ratios,
        ),
        figure({ name: `${name}: Tendril`, unit: 'ms' }, tendrilMs),
        figure({ name: `${name}: Swarm`, unit: 'ms' }, swarmMs),
      ];
    });
  });
}

async function applyContainers(deployment: Deployment, version: string): Promise<void> {
  const manifest = serviceSchema.parse({
    apiVersion: 'tendril/v1',
    kind: 'Service',
    metadata: { name: 'tendril' },
    spec: {
      runtime: 'container',
      image: IMAGE,
      command: ['sleep', '1000000'],
      replicas: CONTAINERS,
      env: { VERSION: version },
      stopGrace: '0s',
      resources: { cpu: 0.1, memory: '64Mi' },
    },
  });
  await deployment.api('root').apply([manifest], { dryRun: false });
}

async function createSwarmService(rig: DockerRig): Promise<void> {
  const limits = ['--limit-cpu', '0.1', '--limit-memory', '64M', '--stop-grace-period', '0s'];
  const replicas = ['--replicas', String(CONTAINERS), '--update-order', 'start-first'];
  await rig.docker(
    'service',
    'create',
    '--name',
    'swarm',
    ...limits,
    ...replicas,
    IMAGE,
    'sleep',
    '1000000',
  );
}

/** Without `--detach`, the command ends when all containers are replaced and stable. */
async function updateSwarmService(rig: DockerRig, version: number): Promise<void> {
  await rig.docker('service', 'update', '--env-add', `VERSION=${version}`, 'swarm');
}
