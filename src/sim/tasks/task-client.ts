/**
 * A client of one orchestrator that submits runs, and changes a config that nodes get as a file. It
 * repeats each request until it is answered. The accepted runs must all end (tasks/no-lost-run),
 * and the nodes must have the last config.
 */
import { chance, integerBetween, pick, type Random } from '../../core/base/prng.ts';
import type { ClientRequest } from '../../core/model/requests.ts';
import { taskSpecSchema, workOf } from '../../features/tasks/core/task.ts';
import type { DeploymentWorld } from '../deployment/deployment-world.ts';
import type { OrchestratorMachine } from '../node-machine.ts';

const RETRY_MS = 1_000;

interface NextRequest {
  readonly request: ClientRequest;
  readonly accept: () => void;
}

export class TaskClient {
  readonly orchestrator: OrchestratorMachine;
  /** The ids of the accepted runs. */
  readonly accepted = new Set<string>();
  /** The last accepted config, and the label of the nodes that get it. */
  config: { readonly text: string; readonly zone: string } | null = null;
  readonly #world: DeploymentWorld;
  readonly #random: Random;
  #left: number;

  constructor(
    world: DeploymentWorld,
    random: Random,
    orchestrator: OrchestratorMachine,
    runs: number,
  ) {
    this.#world = world;
    this.#random = random;
    this.orchestrator = orchestrator;
    this.#left = runs;
  }

  get isDone(): boolean {
    return this.#left === 0;
  }

  get configName(): string {
    return `of-${this.orchestrator.name}`;
  }

  /** Sends the next request after a random pause. */
  begin(pauseMs: number): void {
    if (this.#left === 0) return;
    this.#world.clock.startTimer(integerBetween(this.#random, 0, 2 * pauseMs), () => {
      const next = chance(this.#random, 0.2) ? this.#nextConfig() : this.#nextRun();
      this.#send(next.request, () => {
        next.accept();
        this.#left -= 1;
        this.begin(pauseMs);
      });
    });
  }

  #nextRun(): NextRequest {
    const id = `${this.orchestrator.name}-run-${this.#left}`;
    const runs = [{ id, name: 'sleep', work: 0 }];
    const works = [workOf(taskSpecSchema.parse(this.#anyTask()))];
    return {
      request: { type: 'submitRuns', runs, works },
      accept: () => this.accepted.add(id),
    };
  }

  #nextConfig(): NextRequest {
    const [text, zone] = [String(this.#left), this.#anyZone()];
    const spec = { data: { text }, nodes: { select: `zone=${zone}` } };
    const request = { type: 'applyResource', kind: 'Config', labels: {}, spec } as const;
    return {
      request: { ...request, name: this.configName },
      accept: () => {
        this.config = { text, zone };
      },
    };
  }

  #send(request: ClientRequest, done: () => void): void {
    let isOver = false;
    this.#world.clock.startTimer(RETRY_MS, () => {
      if (isOver) return;
      isOver = true;
      this.#send(request, done);
    });
    const { driver, isReady } = this.orchestrator;
    if (!driver || !isReady) return;
    const isLost = chance(this.#random, 0.1);
    driver.submit(request).then(
      (answer) => {
        if (isOver || isLost || !answer.ok) return;
        isOver = true;
        done();
      },
      (error) => this.#world.fail(error),
    );
  }

  /** There is a node with this label, so the task can run. */
  #anyZone(): string {
    const own = this.#world.nodesOf(this.orchestrator);
    const node = pick(this.#random, own.length > 0 ? own : this.#world.nodes);
    return node.init.labels.zone ?? '';
  }

  #anyTask(): object {
    const random = this.#random;
    const ms = pick(random, [1, 50, 2_000, 30_000]);
    const parallel = pick(random, [1, 1, 1, 5, 'per-node', 'per-site']);
    return {
      runtime: 'process',
      command: ['sleep', String(ms), chance(random, 0.8) ? '0' : '1'],
      resources: { cpu: pick(random, [0.05, 0.3, 1]), memory: '16Mi' },
      retries: integerBetween(random, 0, 2),
      retryAfter: pick(random, ['0s', '5s']),
      parallel,
      ...(chance(random, 0.2) ? { rolling: integerBetween(random, 1, 2) } : {}),
      ...(chance(random, 0.5) ? { offlineDeadline: pick(random, ['0s', '10s']) } : {}),
      ...(chance(random, 0.1) ? { timeout: '1s' } : {}),
      ...(chance(random, 0.2) ? { select: `zone=${this.#anyZone()}` } : {}),
    };
  }
}
