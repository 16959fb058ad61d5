/**
 * A client of one orchestrator, with services of its own. It sends one request after the other, and
 * repeats each with the same key until it is answered.
 */
import { chance, integerBetween, pick, type Random } from '../../core/base/prng.ts';
import type { ClientRequest } from '../../core/model/requests.ts';
import { CHECK_KINDS } from '../../core/model/spec/health.ts';
import { type ServiceSpec, serviceSpecSchema } from '../../core/model/spec/service.ts';
import type { RequestResult } from '../../core/orchestrator/state/changes.ts';
import { AcknowledgedServices } from '../acknowledged-services.ts';
import type { OrchestratorMachine } from '../node-machine.ts';
import { changeOf, type ServiceHistory, textOf } from '../service-model.ts';
import type { DeploymentWorld } from './deployment-world.ts';

const RETRY_MS = 1_000;

export interface ServiceClientComponents {
  readonly world: DeploymentWorld;
  readonly random: Random;
  readonly history: ServiceHistory;
}

export class ServiceClient {
  readonly orchestrator: OrchestratorMachine;
  readonly services: readonly string[];
  answered = 0;
  readonly #world: DeploymentWorld;
  readonly #random: Random;
  readonly #history: ServiceHistory;
  readonly #name: string;
  readonly #acknowledged = new AcknowledgedServices();
  /** For each child, whether it was cordoned by the last acknowledged request. */
  readonly #cordons = new Map<string, boolean>();
  #number = 0;
  #left: number;

  constructor(
    { world, random, history }: ServiceClientComponents,
    orchestrator: OrchestratorMachine,
    name: string,
    requests: number,
  ) {
    this.#world = world;
    this.#random = random;
    this.#history = history;
    this.orchestrator = orchestrator;
    this.#name = name;
    this.#left = requests;
    this.services = ['web', 'cam', 'db'].map((one) => `${one}-${name}`);
  }

  get isDone(): boolean {
    return this.#left === 0;
  }

  /** Sends the next request after a random pause. */
  begin(pauseMs: number): void {
    if (this.#left === 0) return;
    const request = this.#nextRequest();
    const key = `${this.#name}-${++this.#number}`;
    this.#world.clock.startTimer(integerBetween(this.#random, 0, 2 * pauseMs), () => {
      const recordResponse = this.#record(request);
      this.#send(request, key, (answer) => {
        recordResponse(answer);
        if (answer.ok) this.#acknowledge(request);
        this.#left -= 1;
        this.answered += 1;
        this.begin(pauseMs);
      });
    });
  }

  /** Returns the differences between the acknowledged and the present state. */
  differences(): string[] {
    const state = this.orchestrator.driver?.core.state;
    if (!state) return [`${this.orchestrator.name} is down`];
    const cordons = [...this.#cordons]
      .filter(([child, isCordoned]) => state.children.get(child)?.cordoned !== isCordoned)
      .map(([child]) => `the cordon of ${child} is not as it was acknowledged`);
    return [...this.#acknowledged.differences(state), ...cordons];
  }

  #record(request: ClientRequest): (answer: RequestResult) => void {
    const changed = changeOf(request);
    if (changed === null) return () => undefined;
    const op = { kind: 'change', change: changed.change, answer: null } as const;
    const answered = this.#history.change(this.#name, changed.service, op);
    return (answer) => answered({ ...op, answer });
  }

  #send(request: ClientRequest, key: string, done: (answer: RequestResult) => void): void {
    let isOver = false;
    this.#world.clock.startTimer(RETRY_MS, () => {
      if (isOver) return;
      isOver = true;
      this.#send(request, key, done);
    });
    const { driver, isReady } = this.orchestrator;
    if (!driver || !isReady) return;
    const isLost = chance(this.#random, 0.1);
    driver.submit(request, key).then(
      (answer) => {
        if (isOver || isLost || (!answer.ok && answer.error.code === 'unavailable')) return;
        isOver = true;
        this.#world.trace.add(this.#name, `${request.type} ${textOf(answer)}`);
        done(answer);
      },
      (error) => this.#world.fail(error),
    );
  }

  #acknowledge(request: ClientRequest): void {
    this.#acknowledged.add(request);
    if (request.type === 'cordonChild') this.#cordons.set(request.child, request.cordoned);
    if (request.type === 'drainChild' && request.draining) this.#cordons.set(request.child, true);
  }

  #nextRequest(): ClientRequest {
    const random = this.#random;
    const name = pick(random, this.services);
    const state = this.orchestrator.driver?.core.state;
    const children = [...(state?.children.keys() ?? [])];
    const roll = random.next();
    const acknowledged = this.#acknowledged.get(name);
    if (roll < 0.1 && acknowledged)
      return {
        type: 'applyService',
        name,
        labels: {},
        spec: this.#withOtherSettings(name, acknowledged),
      };
    if (roll < 0.4) return { type: 'applyService', name, labels: {}, spec: this.#randomSpec(name) };
    if (roll < 0.42) return { type: 'rollbackService', name };
    if (roll < 0.44) return { type: 'restartService', name };
    if (roll < 0.45) return { type: 'steerRollout', action: 'promote', kind: 'Service', name };
    if (roll < 0.55) return { type: 'scaleService', name, replicas: integerBetween(random, 0, 5) };
    if (roll < 0.65) return { type: 'deleteService', name };
    const child = children.length > 0 ? pick(random, children) : null;
    if (roll < 0.8 || child === null) return this.#randomMigration(child);
    // Only one client of an orchestrator changes its nodes, so no other one changes what was
    // acknowledged to it.
    if (!this.#name.endsWith('0'))
      return { type: 'scaleService', name, replicas: integerBetween(random, 0, 5) };
    if (roll < 0.87) return { type: 'drainChild', child, draining: chance(random, 0.5) };
    return { type: 'cordonChild', child, cordoned: chance(random, 0.3) };
  }

  #randomMigration(child: string | null): ClientRequest {
    const random = this.#random;
    const state = this.orchestrator.driver?.core.state;
    const instances = [...(state?.instances.values() ?? [])];
    const instance =
      instances.length > 0 ? pick(random, instances).id : `${pick(random, this.services)}-1`;
    const kind = child === null ? undefined : state?.children.get(child)?.record.kind;
    const node = `n${integerBetween(random, 1, this.#world.knobs.nodesPerCluster)}`;
    if (child === null || chance(random, 0.3)) return { type: 'migrateInstance', instance };
    if (kind === 'node' || chance(random, 0.3))
      return { type: 'migrateInstance', instance, node: kind === 'node' ? child : node };
    return {
      type: 'migrateInstance',
      instance,
      cluster: child,
      node: chance(random, 0.5) ? node : undefined,
    };
  }

  /** Changes settings that running instances adopt without a restart. */
  #withOtherSettings(name: string, spec: ServiceSpec): ServiceSpec {
    const { stopGrace, update, disconnect } = this.#randomSpec(name);
    return {
      ...spec,
      stopGrace,
      update: spec.volumes.length > 0 ? spec.update : update,
      disconnect,
    };
  }

  #randomSpec(name: string): ServiceSpec {
    const random = this.#random;
    const { clusters, nodesPerCluster } = this.#world.knobs;
    const runtime = chance(random, 0.8) ? 'process' : 'container';
    const fixedPort = chance(random, 0.2);
    const hasPort = fixedPort || chance(random, 0.5);
    const hasVolumes = !name.startsWith('web-') && this.#number % 2 === 0;
    const spec = serviceSpecSchema.parse({
      runtime,
      ...(runtime === 'process'
        ? { command: ['serve', String(integerBetween(random, 1, 9))] }
        : { image: 'busybox' }),
      // A rollback must not change what the model of the service knows.
      replicas: !name.startsWith('db-')
        ? integerBetween(random, 0, 4)
        : name.endsWith('0')
          ? 'per-node'
          : 'per-site',
      ports: fixedPort
        ? [{ name: 'http', hostPort: 8_000 + integerBetween(random, 0, 3) }]
        : hasPort
          ? [{ name: 'http' }]
          : [],
      health: Object.fromEntries(
        CHECK_KINDS.flatMap((kind) => {
          if (chance(random, 0.7)) return [];
          const check = hasPort && chance(random, 0.7) ? { http: {} } : { command: ['check'] };
          const interval = pick(random, ['5s', '1m']);
          return [[kind, { ...check, interval, threshold: pick(random, [1, 3]) }]];
        }),
      ),
      resources: {
        cpu: pick(random, [0.05, 0.3, 0.9, 1.5]),
        memory: pick(random, ['16Mi', '200Mi', '700Mi']),
      },
      placement: {
        ...(chance(random, 0.2) ? { labels: { zone: pick(random, ['a', 'b']) } } : {}),
        ...(chance(random, 0.1) ? { node: `n${integerBetween(random, 1, nodesPerCluster)}` } : {}),
        ...(clusters > 0 && chance(random, 0.1)
          ? { cluster: `c${integerBetween(random, 1, clusters)}` }
          : {}),
        ...(chance(random, 0.3)
          ? { policy: pick(random, ['spread', 'best-fit', 'first-fit', 'least-loaded']) }
          : {}),
      },
      disconnect: {
        ...(chance(random, 0.2) ? { lostAfter: pick(random, ['0s', '1s', '10s', '2m']) } : {}),
        ...(chance(random, 0.2) ? { replace: false } : {}),
        ...(chance(random, 0.2) ? { stopOnNodeAfter: pick(random, ['1s', '20s']) } : {}),
      },
      update: {
        order: pick(
          random,
          fixedPort ? ['stop-first', undefined] : ['stop-first', 'start-first', undefined],
        ),
        maxParallel: integerBetween(random, 1, 3),
        strategy: chance(random, 0.8) ? 'rolling' : pick(random, ['recreate', 'canary']),
        provenAfter: pick(random, ['0s', '2s', '10s']),
        deadline: pick(random, ['10s', '1m']),
      },
      stopGrace: pick(random, ['0s', '1s', '10s']),
    });
    if (!hasVolumes) return spec;
    const volumes = [{ name: 'data', path: runtime === 'process' ? 'data' : '/data' }];
    return { ...spec, volumes, update: { ...spec.update, order: undefined, strategy: 'rolling' } };
  }
}
