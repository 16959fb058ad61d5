/**
 * The time to start a Compose project of seven services, with `tendril apply --wait` and with
 * `docker compose up --wait`. Both commands use the same private engine in alternating runs, and a
 * time covers the whole command.
 *
 * The benchmark also counts the containers that an update of one service restarts.
 *
 * Tendril's time includes a fixed wait of two seconds after the last container has started, so that
 * `--wait` notices a program that crashes immediately. Docker Compose has no such wait.
 */
import { mkdir, writeFile } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { assert } from '../src/core/base/assert.ts';
import { findCompose } from '../test/compose/compose-program.ts';
import { runTool } from '../test/compose/run-cases.ts';
import { type Deployment, startDeployment } from '../test/rig/deployment.ts';
import { type DockerRig, startDockerRig } from '../test/rig/docker.ts';
import { Network } from '../test/rig/network.ts';
import { type Bench, type Figure, figure, median } from './bench.ts';
import { CLEARED_VARIABLES } from './with-deployment.ts';

const RUNS = 7;
const IMAGE = 'tendril-bench:1';

/** A database with a health check, a cache and a broker, three services on top, and a proxy. */
function projectOf(name: string, release: number): string {
  const service = (more: object) => ({
    image: IMAGE,
    command: ['httpd', '-f', '-p', '80'],
    stop_grace_period: '0s',
    restart: 'unless-stopped',
    ...more,
  });
  const healthy = { db: { condition: 'service_healthy' } };
  const healthcheck = { test: ['CMD', 'nc', 'localhost', '80', '-e', 'true'], interval: '500ms' };
  const services = {
    db: service({ healthcheck, volumes: ['data:/data'] }),
    cache: service({}),
    broker: service({}),
    api: service({ depends_on: healthy, environment: { RELEASE: String(release) } }),
    worker: service({ depends_on: ['broker', 'cache'] }),
    reports: service({ depends_on: healthy }),
    proxy: service({ depends_on: ['api'], ports: ['8080:80'] }),
  };
  return JSON.stringify({ name, services, volumes: { data: {} } });
}

interface ProjectTool {
  up(file: string): Promise<unknown>;
  down(file: string): Promise<unknown>;
}

interface ProjectRun {
  readonly startMs: number;
  /** How many of the containers an update of one service has replaced or restarted. */
  readonly restarted: number;
}

export const compose: Bench = {
  async run({ logProgress }) {
    const network = await Network.open();
    const place = await network.add('root');
    const engine = await startDockerRig({ place });
    const env = { ...CLEARED_VARIABLES, DOCKER_HOST: engine.dockerHost };
    const site = await startDeployment({
      rootWorks: true,
      env,
      network: { add: async () => place },
    });
    try {
      await engine.makeBusyboxImage(IMAGE);
      const tools = {
        tendril: tendrilTool(site),
        compose: await composeTool(engine, site.directory),
      };
      const runs = { tendril: [] as ProjectRun[], compose: [] as ProjectRun[] };
      for (let run = 0; run < RUNS; run += 1) {
        logProgress(`run ${run + 1} of ${RUNS}`);
        const order = ['tendril', 'compose'] as const;
        for (const name of run % 2 === 0 ? order : order.toReversed())
          runs[name].push(await measure(tools[name], engine, site.directory, `${name}${run}`));
      }
      return figuresOf(runs.tendril, runs.compose);
    } finally {
      await site.close();
      await engine.stop();
      await network.close();
    }
  },
};

function tendrilTool(site: Deployment): ProjectTool {
  const run = async (...words: string[]) => {
    const { exitCode, stderr } = await site.cli(...words);
    assert(exitCode === 0, stderr);
  };
  return {
    up: (file) => run('apply', '--wait', '-f', file),
    async down(file) {
      await run('delete', '-f', file);
      // The next project has the same paths, and would not start empty beside this data.
      await run('delete', 'volume', `${basename(dirname(file))}/data`, '--yes');
    },
  };
}

async function composeTool({ dockerHost }: DockerRig, cwd: string): Promise<ProjectTool> {
  const program = await findCompose(cwd);
  const run = (...words: string[]) =>
    runTool([...program, ...words], { cwd, env: { DOCKER_HOST: dockerHost, HOME: cwd } });
  return { up: (file) => run('-f', file, 'up', '--wait'), down: (file) => run('-f', file, 'down') };
}

async function measure(
  tool: ProjectTool,
  engine: DockerRig,
  directory: string,
  name: string,
): Promise<ProjectRun> {
  const file = join(directory, name, 'compose.yaml');
  const listStarts = async () => {
    const ids = (await engine.docker('ps', '-q')).split('\n');
    return (await engine.docker('inspect', '--format', '{{.State.StartedAt}}', ...ids)).split('\n');
  };
  await mkdir(join(directory, name));
  await writeFile(file, projectOf(name, 1));
  const beganMs = performance.now();
  await tool.up(file);
  const startMs = performance.now() - beganMs;
  const before = await listStarts();
  assert(before.length === 7, `${name} has ${before.length} running containers`);
  await writeFile(file, projectOf(name, 2));
  await tool.up(file);
  const after = await listStarts();
  await tool.down(file);
  return { startMs, restarted: before.filter((one) => !after.includes(one)).length };
}

function figuresOf(tendril: readonly ProjectRun[], peer: readonly ProjectRun[]): Figure[] {
  const [own = [], other = []] = [tendril, peer].map((runs) => runs.map(({ startMs }) => startMs));
  const restartedOf = (runs: readonly ProjectRun[]) => runs.map(({ restarted }) => restarted);
  return [
    figure(
      {
        name: 'start of seven services: ratio to Docker Compose',
        unit: '×',
        goal: { atMost: 1 },
        comparison: '`docker compose up --wait`, in alternating runs',
      },
      own.map((ms, run) => ms / (other[run] ?? Number.NaN)),
      () => median(own) / median(other),
    ),
    figure({ name: 'start of seven services: Tendril', unit: 'ms' }, own),
    figure({ name: 'start of seven services: Docker Compose', unit: 'ms' }, other),
    figure(
      {
        name: 'containers that an update of one service restarts',
        unit: '',
        goal: { atMost: 1 },
        comparison: `Docker Compose: ${Math.max(...restartedOf(peer))}`,
      },
      restartedOf(tendril),
      (samples) => Math.max(...samples),
    ),
  ];
}
