/**
 * What the users of a soak run do. Each change is repeated until it is acknowledged. From then on,
 * the tree has to show it.
 */

import { must } from '../../src/core/base/assert.ts';
import { kindNamed } from '../../src/core/kinds/registry.ts';
import { topologyViewSchema } from '../../src/features/micro-clouds/core/kinds/topology/schema.ts';
import type { Deployment } from '../rig/deployment.ts';
import type { FullClient } from '../rig/full-client.ts';
import { FREE_NODES, LOGS, VOTERS, WORKERS, waitFor } from './tree.ts';

export const ACTIONS = ['update', 'service', 'service', 'tasks', 'tasks', 'formation'] as const;
export type SoakAction = (typeof ACTIONS)[number];

/** Waits for the outcome of an action, and removes what the action has made. */
type Completion = () => Promise<unknown>;

const WEB_REPLICAS = 4;
const RUNS = 3;
const PROGRAM = { runtime: 'process', resources: { cpu: 0.1, memory: '32Mi' } };
const SERVICE = { ...PROGRAM, command: ['sh', '-c', 'echo started; exec sleep 1000000'] };

export class Workload {
  readonly #site: Deployment;
  /** The last acknowledged round in the log of each orchestrator. */
  readonly #acknowledged = new Map<string, number>();
  /** The same for the service `web`. */
  #webRound = 0;
  /** The process that does not answer now. */
  #absent = '';
  changes = 0;

  constructor(site: Deployment) {
    this.#site = site;
  }

  avoid(name: string): void {
    this.#absent = name;
  }

  /** Resolves when the action is acknowledged. */
  begin(action: SoakAction, round: number): Promise<Completion> {
    const actions = {
      update: () => this.#update(round),
      service: () => this.#createService(`short-${round}`),
      tasks: () => this.#submitRuns(round),
      formation: () => this.#formCluster(),
    };
    return actions[action]();
  }

  /** Writes the number of the round to each orchestrator that answers. */
  async writeRound(round: number): Promise<void> {
    for (const log of LOGS) {
      if (log !== 'root' && log === this.#absent) continue;
      const spec = { ...SERVICE, replicas: 0, env: { ROUND: String(round) } };
      await this.#apply(log, 'Service', `round-of-${log}`, spec);
      this.#acknowledged.set(log, round);
    }
  }

  /** Fails at the first answer with another round. Reads are linearizable, so it does not wait. */
  async checkRounds(): Promise<void> {
    for (const [log, round] of this.#acknowledged) {
      const services = await this.#wait(`${log} answers`, () => this.#api(log).services());
      const shown = services.find(({ name }) => name === `round-of-${log}`)?.spec.env.ROUND;
      if (shown !== String(round))
        throw new Error(`${log} has acknowledged round ${round}, but shows round ${shown}`);
    }
  }

  /** All nodes are back, `web` has its last version, and no other process is left. */
  async settle(): Promise<void> {
    await this.#wait('all nodes are ready or free', async () => {
      const states = (await this.#api().nodes()).items.map(({ state }) => state);
      const count = (wanted: string) => states.filter((state) => state === wanted).length;
      const isReady = count('ready') === VOTERS.length + WORKERS.length;
      return isReady && count('free') === FREE_NODES.length;
    });
    await this.#wait(`web runs as in round ${this.#webRound}`, async () => {
      const { generation, spec } = await this.#api().service('web');
      return spec.env.ROUND === String(this.#webRound) && this.#runs('web', generation);
    });
    await this.#wait(
      `${WEB_REPLICAS} processes of instances are left`,
      () => this.#site.instanceProcesses().length === WEB_REPLICAS,
    );
  }

  async #update(round: number): Promise<Completion> {
    await this.#apply('root', 'Service', 'web', {
      ...SERVICE,
      replicas: WEB_REPLICAS,
      env: { ROUND: String(round) },
      update: { provenAfter: '1s', deadline: '10m' },
    });
    this.#webRound = round;
    return async () => undefined; // `settle` waits for it
  }

  async #createService(name: string): Promise<Completion> {
    await this.#apply('root', 'Service', name, { ...SERVICE, replicas: 2 });
    return async () => {
      await this.#wait(`${name} runs`, () => this.#runs(name, 1));
      await this.#wait(`the output of ${name} is read`, async () => {
        const [instance] = await this.#api().instances(name);
        return (await this.#site.output('root', instance?.id ?? '')).includes('started');
      });
      await this.#delete('Service', name);
    };
  }

  async #submitRuns(round: number): Promise<Completion> {
    const runs = Array.from({ length: RUNS }, (_, at) => ({
      id: `run-${round}-${at}`,
      name: 'count',
      spec: {
        ...PROGRAM,
        runtime: 'process' as const,
        command: ['seq', '100'],
        parallel: 2,
        retries: 5,
        retryAfter: '1s',
      },
    }));
    await this.#wait('the runs are submitted', () => this.#api().runs.submit(runs));
    this.changes += 1;
    return async () => {
      for (const { id } of runs)
        await this.#wait(
          `${id} has succeeded`,
          async () => (await this.#api().runs.get(id, 5_000)).state === 'SUCCEEDED',
        );
    };
  }

  async #formCluster(): Promise<Completion> {
    const nodes = Object.fromEntries(FREE_NODES.map((name) => [name, {}]));
    await this.#apply('root', 'Topology', 'city', { regions: { east: { m1: { nodes } } } });
    return async () => {
      await this.#wait('the cluster is formed', async () => {
        const view = await this.#api().resource(kindOf('Topology'), 'city');
        return topologyViewSchema.parse(view).phase === 'READY';
      });
      await this.#delete('Topology', 'city');
    };
  }

  async #runs(service: string, generation: number): Promise<boolean> {
    const { wanted } = await this.#api().service(service);
    const instances = await this.#api().instances(service);
    return (
      instances.length === wanted &&
      instances.every((one) => one.state === 'RUNNING' && one.generation === generation)
    );
  }

  async #apply(log: string, kind: string, name: string, spec: object): Promise<void> {
    const manifest = { apiVersion: 'tendril/v1', kind, metadata: { name }, spec };
    const resource = kindOf(kind).schema.parse(manifest);
    await this.#wait(`${log} acknowledges ${name}`, async () => {
      const [result] = await this.#api(log).apply([resource], { dryRun: false });
      if (result?.effect === 'refused') throw new Error(JSON.stringify(result.error));
      return true;
    });
    this.changes += 1;
  }

  async #delete(kind: string, name: string): Promise<void> {
    const exists = async () =>
      (await this.#api().resources(kindOf(kind))).some((view) => view.name === name);
    await this.#wait(
      `the deletion of ${name} is acknowledged`,
      async () => !(await exists()) || this.#api().deleteResource(kindOf(kind), name),
    );
    this.changes += 1;
    await this.#wait(`${name} is gone`, async () => !(await exists()));
  }

  #api(log = 'root'): FullClient {
    return this.#site.api(log === 'root' && this.#absent === 'root' ? 'voter-2' : log);
  }

  #wait<T>(what: string, ask: () => T | Promise<T>) {
    return waitFor(this.#site, what, ask);
  }
}

function kindOf(name: string) {
  return must(kindNamed(name), `the kind ${name}`);
}
