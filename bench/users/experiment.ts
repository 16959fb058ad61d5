/**
 * A self-organising service on machines with positions: a root that answers DNS, clusters, workers
 * and simulated users. Each is a process on a host of its own, with delays between them.
 */
import { mkdtemp, rename, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { must } from '../../src/core/base/assert.ts';
import { limits } from '../../src/core/base/limits/limits.ts';
import type { SelfOrganising } from '../../src/core/model/spec/self-organising.ts';
import type { Position } from '../../src/core/model/spec/service.ts';
import type { Deployment } from '../../test/rig/deployment.ts';
import { Network } from '../../test/rig/network.ts';
import type { TendrilProcess } from '../../test/rig/tendril-process.ts';
import { InstanceWatch } from '../instance-watch.ts';
import { withDeployment } from '../with-deployment.ts';
import { SimulatedUser } from './simulated-user.ts';
import type { RequestCounts } from './user.ts';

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
  /** The orchestrators below the root, each after its parent. */
  readonly clusters: readonly string[];
  /** The orchestrator that a machine or a cluster joins. */
  readonly parentOf: (name: string) => string;
  /** The time of a packet from one host to another. */
  readonly delayMs: (one: string, other: string) => number;
}

/** The load of a machine, as a part of its CPU. */
export const CALM = 0.1;
export const OVERLOADED = 0.95;

/** VineIO has no maximum for the instances of a service. */
export const UNLIMITED = limits.replicas;

export const ROOT = 'root';
const ZONE = 'edge.test';
const PORT = 8080;
const PROGRAM = `require('node:http')
  .createServer((_, response) => response.end())
  .listen(Number(process.env.PORT));`;
/** The time that each level gets to report a change of its capacity. */
const SUMMARY_MS = 1_000;
const MEAN_PAUSE_MS = 250;
export const TIMEOUT_MS = 60_000;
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
    const dns = ['--dns', '0.0.0.0:53', '--dns-zone', ZONE];
    const located = ['--user-positions', positionFile];
    const flags = (name: string) =>
      name === ROOT ? [...dns, ...located] : options.clusters.includes(name) ? located : [];
    return await withDeployment({ network, flags }, async (deployment) => {
      const experiment = new Experiment({ deployment, directory, network, users }, options);
      await experiment.open();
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
  readonly #options: ExperimentOptions;
  readonly #watches = new Map<string, InstanceWatch>();

  constructor(
    { deployment, directory, network, users }: ExperimentParts,
    options: ExperimentOptions,
  ) {
    this.#options = options;
    this.deployment = deployment;
    this.network = network;
    this.#directory = directory;
    this.#users = users;
  }

  async open(): Promise<void> {
    const { clusters, delayMs, machines, parentOf, users } = this.#options;
    for (const name of clusters) await this.deployment.addOrchestrator(name, parentOf(name), false);
    for (let next = 0; next < machines.length; next += STARTED_AT_ONCE)
      await Promise.all(
        machines.slice(next, next + STARTED_AT_ONCE).map((machine) => this.#addWorker(machine)),
      );
    const hosts = [ROOT, ...clusters, ...[...machines, ...users].map(({ name }) => name)];
    for (const [index, one] of hosts.entries())
      for (const other of hosts.slice(index + 1))
        await this.network.setDelay(one, other, delayMs(one, other));
    for (const name of [ROOT, ...clusters])
      this.#watches.set(name, await InstanceWatch.open(this.deployment.api(name)));
  }

  async #addWorker({ architecture, name, position }: ExperimentMachine): Promise<void> {
    await this.#writeLoad(name, { cpu: CALM, architecture });
    const { latitude, longitude } = position;
    const flags = ['--position', `${latitude},${longitude}`, '--load-from', this.#loadFile(name)];
    await this.deployment.addNode(name, this.#options.parentOf(name), flags);
  }

  /** From the machine's own orchestrator up to the root. */
  orchestratorsAbove(name: string): readonly string[] {
    if (name === ROOT) return [];
    const parent = this.#options.parentOf(name);
    return [parent, ...this.orchestratorsAbove(parent)];
  }

  watchOf(orchestrator: string): InstanceWatch {
    return must(this.#watches.get(orchestrator), `an orchestrator ${orchestrator}`);
  }

  /** Starts the service on all machines but one. */
  async applyExceptAt(free: string, service: string, rules: SelfOrganising): Promise<void> {
    const { machines, parentOf } = this.#options;
    const cordon = async (isCordoned: boolean) => {
      await this.deployment.api(parentOf(free)).cordon('node', free, isCordoned);
      await delay(SUMMARY_MS * this.orchestratorsAbove(free).length);
    };
    await cordon(true);
    await this.apply(service, machines.length - 1, rules);
    await this.#untilCalm(service, machines.length - 1);
    await cordon(false);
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
      // Like VineIO's httpd, the program knows nothing of moves.
      selfOrganising: { ...rules, handover: 'close' },
    });
    await this.deployment.running(ROOT, service, replicas, TIMEOUT_MS);
  }

  /** Resolves when all instances report the use of their machines, and none is overloaded. */
  async #untilCalm(service: string, count: number): Promise<void> {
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
      meanPauseMs: MEAN_PAUSE_MS,
      seed: number,
    });
    return this.untilServed(name, () => true);
  }

  /** Resolves with the machine that responds to the user, once it is an expected one. */
  untilServed(user: string, isExpected: (machine: string) => boolean): Promise<string> {
    return this.deployment.until(
      `${user} gets the expected instance`,
      async () => {
        const address = (await this.user(user).report()).addresses.at(-1)?.address;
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

  /** The requests of all users since their last start. */
  async requestCounts(): Promise<RequestCounts> {
    const reports = await Promise.all([...this.#users.values()].map((user) => user.report()));
    return {
      sent: reports.reduce((sum, { sent }) => sum + sent, 0),
      failed: reports.reduce((sum, { failed }) => sum + failed, 0),
    };
  }
}

function addressOf({ place }: TendrilProcess): string {
  return must(place, 'a host of the network').address;
}
