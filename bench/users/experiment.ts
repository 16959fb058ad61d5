/**
 * A self-organising service on machines with positions: a root that answers DNS, workers, and
 * simulated users. Each is a process on a host of its own, with delays between them.
 */
import { mkdtemp, rename, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { must } from '../../src/core/base/assert.ts';
import type { SelfOrganising } from '../../src/core/model/spec/self-organising.ts';
import type { Position } from '../../src/core/model/spec/service.ts';
import type { Deployment } from '../../test/rig/deployment.ts';
import { Network } from '../../test/rig/network.ts';
import type { TendrilProcess } from '../../test/rig/tendril-process.ts';
import { withDeployment } from '../with-deployment.ts';
import { SimulatedUser } from './simulated-user.ts';

export interface PlacedHost {
  readonly name: string;
  readonly position: Position;
}

export interface ExperimentMachine extends PlacedHost {
  /** What its worker reports, if it is not the real one. */
  readonly architecture?: string;
}

export interface ExperimentOptions {
  /** Each has a worker. Their root is a host with the name `root`. */
  readonly machines: readonly ExperimentMachine[];
  readonly users: readonly PlacedHost[];
  /** The time of a packet from one host to another. */
  readonly delayMs: (one: string, other: string) => number;
}

/** The requests of all users. */
export interface RequestCounts {
  readonly sent: number;
  readonly failed: number;
}

/** The load of a machine, as a part of its CPU. */
export const CALM = 0.1;
export const OVERLOADED = 0.95;

export const ROOT = 'root';
const ZONE = 'edge.test';
const PORT = 8080;
const PROGRAM = `require('node:http')
  .createServer((_, response) => response.end())
  .listen(Number(process.env.PORT));`;
const ASK_EVERY_MS = 100;
const MEAN_PAUSE_MS = 250;
const TIMEOUT_MS = 60_000;
/** With more, the machine of the benchmark is too busy to answer within the usual timeouts. */
const STARTED_AT_ONCE = 6;

export async function withExperiment<T>(
  options: ExperimentOptions,
  use: (experiment: Experiment) => Promise<T>,
): Promise<T> {
  const directory = await mkdtemp(join(tmpdir(), 'tendril-bench-'));
  const network = await Network.open();
  const users = new Map<string, SimulatedUser>();
  try {
    for (const { name } of options.users)
      users.set(name, new SimulatedUser(await network.add(name)));
    const positions = options.users.map(({ name, position }) => {
      const { host } = must(users.get(name), 'a user');
      return `${host.address},${position.latitude},${position.longitude}\n`;
    });
    const positionFile = join(directory, 'positions.csv');
    await writeFile(positionFile, positions.join(''));
    const dns = ['--dns', '0.0.0.0:53', '--dns-zone', ZONE, '--user-positions', positionFile];
    const flags = (name: string) => (name === ROOT ? dns : []);
    return await withDeployment({ network, flags }, async (deployment) => {
      const experiment = new Experiment({ deployment, directory, network, users });
      await experiment.open(options);
      return use(experiment);
    });
  } finally {
    await Promise.all([...users.values()].map((user) => user.close()));
    await network.close();
    await rm(directory, { recursive: true });
  }
}

interface ExperimentParts {
  readonly deployment: Deployment;
  /** For files that workers read. */
  readonly directory: string;
  readonly network: Network;
  readonly users: ReadonlyMap<string, SimulatedUser>;
}

export class Experiment {
  readonly deployment: Deployment;
  readonly network: Network;
  readonly #directory: string;
  readonly #users: ReadonlyMap<string, SimulatedUser>;

  constructor({ deployment, directory, network, users }: ExperimentParts) {
    this.deployment = deployment;
    this.network = network;
    this.#directory = directory;
    this.#users = users;
  }

  async open({ delayMs, machines, users }: ExperimentOptions): Promise<void> {
    for (let next = 0; next < machines.length; next += STARTED_AT_ONCE)
      await Promise.all(
        machines.slice(next, next + STARTED_AT_ONCE).map((machine) => this.#addWorker(machine)),
      );
    const hosts = [ROOT, ...[...machines, ...users].map(({ name }) => name)];
    for (const [index, one] of hosts.entries())
      for (const other of hosts.slice(index + 1))
        await this.network.setDelay(one, other, delayMs(one, other));
  }

  async #addWorker({ architecture, name, position }: ExperimentMachine): Promise<void> {
    await this.#writeLoad(name, { cpu: CALM, architecture });
    const { latitude, longitude } = position;
    const flags = ['--position', `${latitude},${longitude}`, '--load-from', this.#loadFile(name)];
    await this.deployment.addNode(name, ROOT, flags);
  }

  /** The real load is that of the whole experiment, so workers read another one from a file. */
  setLoad(machine: string, cpu: number): Promise<void> {
    return this.#writeLoad(machine, { cpu });
  }

  async #writeLoad(machine: string, load: Readonly<Record<string, unknown>>): Promise<void> {
    const file = this.#loadFile(machine);
    await writeFile(`${file}.new`, JSON.stringify({ ...load, memory: 0.3, disk: 0.1 }));
    await rename(`${file}.new`, file);
  }

  #loadFile(machine: string): string {
    return join(this.#directory, `${machine}.json`);
  }

  /** Starts the service on as many machines, and waits until it runs there. */
  async apply(service: string, replicas: number, rules: SelfOrganising): Promise<void> {
    await this.deployment.apply(ROOT, service, {
      command: [process.execPath, '--eval', PROGRAM],
      ports: [{ hostPort: PORT }],
      resources: { cpu: 0.1, memory: '128Mi' },
      replicas,
      selfOrganising: rules,
    });
    await this.deployment.running(ROOT, service, replicas, TIMEOUT_MS);
  }

  /** Resolves when all instances report the use of their machines, and none is overloaded. */
  async untilCalm(service: string, count: number): Promise<void> {
    const isCalm = async () => {
      const { instances } = await this.deployment.api(ROOT).usersOf(service);
      return instances.length === count && instances.every(({ overload }) => overload === null);
    };
    await this.deployment.until(`${service} has no overloaded machine`, isCalm, TIMEOUT_MS);
  }

  user(name: string): SimulatedUser {
    return must(this.#users.get(name), `a user ${name}`);
  }

  /** The user uses this service from now on. Resolves with the machine that serves it first. */
  async startUser(name: string, service: string): Promise<string> {
    const number = [...this.#users.keys()].indexOf(name);
    await this.user(name).start({
      dnsServer: addressOf(this.deployment.root),
      name: `${service}.${ZONE}`,
      port: PORT,
      askEveryMs: ASK_EVERY_MS,
      meanPauseMs: MEAN_PAUSE_MS,
      keepsConnection: number % 2 === 1,
      seed: number,
    });
    return this.untilServed(name, () => true);
  }

  /** Resolves with the machine whose address the user gets, once it is an expected one. */
  untilServed(user: string, isExpected: (machine: string) => boolean): Promise<string> {
    return this.deployment.until(
      `${user} gets the expected instance`,
      async () => {
        const address = await this.user(user).address();
        const machine = [...this.deployment.processes.values()].find(
          (one) => addressOf(one) === address,
        );
        return machine && isExpected(machine.name) ? machine.name : null;
      },
      TIMEOUT_MS,
    );
  }

  /** The machines on which the service runs. */
  async machinesOf(service: string): Promise<readonly string[]> {
    const instances = await this.deployment.api(ROOT).instances(service);
    return instances.flatMap(({ node, state }) => (state === 'RUNNING' ? node : []));
  }

  requestCounts(): RequestCounts {
    const requests = [...this.#users.values()].flatMap((user) => user.requests);
    const failed = requests.filter(({ problem }) => problem !== null).length;
    return { sent: requests.length, failed };
  }
}

function addressOf({ place }: TendrilProcess): string {
  return must(place, 'a host of the network').address;
}
