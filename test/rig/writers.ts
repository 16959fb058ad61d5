/**
 * Clients that write without end, each to its own service, at any replica. Each write has its own
 * idempotency key and makes one new generation. So the generation shows errors: less than was
 * acknowledged is a lost write, more than was sent is a write that was applied twice, and a read of
 * less than was acknowledged before is stale. (On demand a replica that is cut off may be behind:
 * docs/how-to/replicas.md.)
 */
import { randomUUID } from 'node:crypto';
import { setTimeout as delay } from 'node:timers/promises';
import { serviceSchema } from '../../src/core/model/spec/service.ts';
import type { ReplicaClient } from './replica-client.ts';
import { until } from './until.ts';

/** The limit of a hang: a write takes milliseconds, and an election some tenths of a second. */
const WRITE_LIMIT_MS = 45_000;
/** Between two writes of one client. Without it the clients take all of a small machine. */
const PAUSE_MS = 10;

interface Writer {
  readonly service: string;
  acknowledged: number;
  ended: Promise<void>;
}

export class Writers {
  readonly #replicas: () => readonly ReplicaClient[];
  readonly mayBeBehind: boolean;
  readonly #writers: Writer[] = [];
  /** Stale reads, and answers that show that a write was applied twice. */
  readonly violations: string[] = [];
  /** Between two acknowledged writes of any clients. */
  longestGapMs = 0;
  #lastMs = 0;
  #turn = 0;
  #isOver = false;

  /**
   * `replicas`: those that there are at that moment; `mayBeBehind`: a replica may show less than
   * was acknowledged.
   */
  constructor(
    replicas: () => readonly ReplicaClient[],
    prefix: string,
    count: number,
    mayBeBehind: boolean,
  ) {
    this.#replicas = replicas;
    this.mayBeBehind = mayBeBehind;
    this.#lastMs = performance.now();
    for (let number = 1; number <= count; number++) {
      const writer: Writer = {
        service: `${prefix}-${number}`,
        acknowledged: 0,
        ended: Promise.resolve(),
      };
      this.#writers.push(writer);
      writer.ended = this.#run(writer);
      writer.ended.catch((error: unknown) =>
        this.violations.push(`${writer.service} gave up: ${String(error)}`),
      );
    }
  }

  get acknowledged(): number {
    return this.#writers.reduce((sum, { acknowledged }) => sum + acknowledged, 0);
  }

  /** Resolves when each client has `count` more acknowledged writes: the group works. */
  async progress(what: string, count = 3, boundMs = 30_000): Promise<void> {
    const before = this.#writers.map(({ acknowledged }) => acknowledged);
    await until(
      `${what}: every client goes on writing`,
      () => {
        const [broken] = this.violations;
        if (broken !== undefined) throw new Error(broken);
        return this.#writers.every(
          ({ acknowledged }, index) => acknowledged >= (before[index] ?? 0) + count,
        );
      },
      boundMs,
    );
  }

  /** Resolves when all clients have stopped, with the acknowledged generation of each service. */
  async stop(): Promise<ReadonlyMap<string, number>> {
    this.#isOver = true;
    await Promise.all(this.#writers.map(({ ended }) => ended));
    return new Map(this.#writers.map(({ service, acknowledged }) => [service, acknowledged]));
  }

  /** Tries the replicas in turn until one acknowledges the write. */
  async write(service: string, generation: number): Promise<void> {
    const key = randomUUID();
    await until(
      `${service} has generation ${generation}`,
      () => this.#tryWrite(service, generation, key),
      WRITE_LIMIT_MS,
    );
  }

  async #run(writer: Writer): Promise<void> {
    const { service } = writer;
    while (!this.#isOver) {
      const generation = writer.acknowledged + 1;
      await this.write(service, generation);
      const nowMs = performance.now();
      this.longestGapMs = Math.max(this.longestGapMs, nowMs - this.#lastMs);
      this.#lastMs = nowMs;
      writer.acknowledged = generation;
      await this.#read(service, generation);
      await delay(PAUSE_MS);
    }
  }

  async #tryWrite(service: string, generation: number, key: string): Promise<boolean> {
    const spec = {
      runtime: 'process',
      command: ['sleep', '1'],
      replicas: 0,
      env: { GENERATION: String(generation) },
    };
    const resource = serviceSchema.parse({
      apiVersion: 'tendril/v1',
      kind: 'Service',
      metadata: { name: service },
      spec,
    });
    const effect = await this.#next().apply(resource, key);
    if (effect === 'unavailable') return false;
    if (effect !== (generation === 1 ? 'created' : 'changed'))
      this.violations.push(`${service}: generation ${generation} was answered with ${effect}`);
    return true;
  }

  /** At any replica. An error is no violation. */
  async #read(service: string, acknowledged: number): Promise<void> {
    const replica = this.#next();
    const read = await replica.service(service).catch(() => null);
    if (read === null || read.generation === acknowledged) return;
    if (this.mayBeBehind && read.generation < acknowledged) return;
    this.violations.push(
      `${service}: ${acknowledged} was acknowledged, ${replica.server} shows generation ${read.generation}`,
    );
  }

  #next(): ReplicaClient {
    const replicas = this.#replicas();
    const replica = replicas[this.#turn++ % replicas.length];
    if (!replica) throw new Error('no replica runs');
    return replica;
  }
}
