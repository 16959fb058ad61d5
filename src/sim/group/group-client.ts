/**
 * A client of a replicated orchestrator, with services of its own. It sends one request after the
 * other, and repeats each with the same key, to another replica, until it is answered.
 */
import { chance, integerBetween, pick, type Random } from '../../core/base/prng.ts';
import type { ClientRequest } from '../../core/model/requests.ts';
import { type ServiceSpec, serviceSpecSchema } from '../../core/model/spec/service.ts';
import { AcknowledgedServices } from '../acknowledged-services.ts';
import { textOf } from '../service-model.ts';
import type { GroupWorld } from './group-world.ts';
import type { GroupReplicaMachine } from './replica-machine.ts';
import { isRetryable } from './requests.ts';

/** How long it waits for an answer before it tries another replica. */
const RESPONSE_TIMEOUT_MS = 10_000;
const RETRY_MS = 300;

export class GroupClient {
  answered = 0;
  readonly #world: GroupWorld;
  readonly #random: Random;
  readonly #name: string;
  readonly #acknowledged = new AcknowledgedServices();
  #number = 0;
  #left: number;

  constructor(world: GroupWorld, random: Random, name: string, requests: number) {
    this.#world = world;
    this.#random = random;
    this.#name = name;
    this.#left = requests;
  }

  get isDone(): boolean {
    return this.#left === 0;
  }

  /** Sends the next request after a random pause. */
  begin(pauseMs: number): void {
    if (this.#left === 0) return;
    const request = this.#number === 0 ? this.#applySolo() : this.#nextRequest();
    this.#world.clock.startTimer(integerBetween(this.#random, 0, 2 * pauseMs), () =>
      this.send(request, null, () => {
        this.#left -= 1;
        this.begin(pauseMs);
      }),
    );
  }

  /** Sends a request. Without a first replica, it picks any, and answers may get lost. */
  send(request: ClientRequest, first: GroupReplicaMachine | null, done: () => void): void {
    const { clock, checkers, trace, replicas } = this.#world;
    const key = `${this.#name}-${++this.#number}`;
    let isDone = false;
    const attempt = (replica: GroupReplicaMachine): void => {
      if (isDone) return;
      let isOver = false;
      const retry = (): void => {
        if (!isOver) attempt(pick(this.#random, replicas));
        isOver = true;
      };
      clock.startTimer(RESPONSE_TIMEOUT_MS, retry);
      const isLost = first === null && chance(this.#random, 0.05);
      this.#world.ask(replica, { request, key, by: [] }, (answer) => {
        if (isDone || isLost) return;
        if (isRetryable(answer)) {
          clock.startTimer(RETRY_MS, retry);
          return;
        }
        isDone = true;
        this.answered += 1;
        trace.add(this.#name, `${request.type} by ${replica.name}: ${textOf(answer)}`);
        checkers.answered(key, answer);
        if (answer.ok) this.#acknowledged.add(request);
        done();
      });
    };
    attempt(first ?? pick(this.#random, replicas));
  }

  randomApply(name: string): ClientRequest {
    return { type: 'applyService', name, labels: {}, spec: this.#randomSpec() };
  }

  /** Returns the differences between the acknowledged and the present services. */
  differences(): string[] {
    return this.#acknowledged.differences(this.#world.checkers.state);
  }

  /** The service of group-sim/solo-runs-once (group-checkers.ts). */
  #applySolo(): ClientRequest {
    const spec = serviceSpecSchema.parse({
      runtime: 'process',
      command: ['serve'],
      replicas: 1,
      disconnect: { lostAfter: '1h' },
      resources: { cpu: 0.1, memory: '16Mi' },
    });
    return { type: 'applyService', name: `solo-${this.#name}`, labels: {}, spec };
  }

  #nextRequest(): ClientRequest {
    const random = this.#random;
    const name = `${pick(random, ['web', 'db'])}-${this.#name}`;
    const roll = random.next();
    if (roll < 0.55) return this.randomApply(name);
    if (roll < 0.85) return { type: 'scaleService', name, replicas: integerBetween(random, 0, 4) };
    return { type: 'deleteService', name };
  }

  #randomSpec(): ServiceSpec {
    const random = this.#random;
    return serviceSpecSchema.parse({
      runtime: 'process',
      command: ['serve', String(integerBetween(random, 1, 9))],
      replicas: integerBetween(random, 0, 4),
      ports: chance(random, 0.3) ? [{ name: 'http' }] : [],
      resources: { cpu: pick(random, [0.05, 0.2]), memory: '16Mi' },
      disconnect: chance(random, 0.3) ? { lostAfter: pick(random, ['1s', '10s', '1h']) } : {},
      update: {
        order: chance(random, 0.5) ? 'stop-first' : 'start-first',
        maxParallel: integerBetween(random, 1, 3),
      },
      stopGrace: pick(random, ['0s', '1s']),
    });
  }
}
