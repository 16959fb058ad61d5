/** One round of overlapping steps, and what the steps have in common. */
import { sleep } from '../../async/sleep.ts';
import { integerBetween, pick, type Random } from '../../core/base/prng.ts';
import type { ClientRequest } from '../../core/model/requests.ts';
import { SimulationFailure } from '../kernel/failure.ts';
import type { Range } from '../kernel/fault-injector.ts';
import type { Box, Shutdown } from './box.ts';
import { type ReleaseDefect, releaseRequests, type ServiceName } from './shop-services.ts';
import type { ShopWorld } from './shop-world.ts';
import type { Site } from './site.ts';
import type { RoundPlan, StepName } from './steps.ts';
import { Allowances } from './uptime.ts';

export class Round {
  readonly world: ShopWorld;
  readonly random: Random;
  readonly allowed = new Allowances();
  readonly site: Site;
  /** Whether the round has only one step, whose result is then certain. */
  readonly isUndisturbed: boolean;
  /** Each returns what is wrong with the result of a step, once the round has settled. */
  readonly checks: (() => string | null)[] = [];
  readonly #steps: readonly StepName[];

  constructor(world: ShopWorld, random: Random, { site, steps }: RoundPlan) {
    this.world = world;
    this.random = random;
    this.site = world.siteNamed(site);
    this.isUndisturbed = steps.length === 1;
    this.#steps = steps;
  }

  has(step: StepName): boolean {
    return this.#steps.includes(step);
  }

  pickBox(): Box {
    return pick(this.random, this.site.members);
  }

  wait([minMs, maxMs]: Range): Promise<void> {
    return sleep(this.world.clock, integerBetween(this.random, minMs, maxMs));
  }

  async waitUntil(holds: () => boolean): Promise<void> {
    while (!holds()) await sleep(this.world.clock, 1_000);
  }

  /** Waits for something that another step may prevent. Resolves with whether it has happened. */
  async waitAtMost(limitMs: number, holds: () => boolean, everyMs = 1_000): Promise<boolean> {
    for (let ms = 0; ms < limitMs && !holds(); ms += everyMs)
      await sleep(this.world.clock, everyMs);
    return holds();
  }

  /** Sends a request that has to be accepted. */
  async submit(to: Box | Site, request: ClientRequest): Promise<void> {
    const answer = await this.world.request(to, request);
    if (!answer.ok)
      throw new SimulationFailure(`${request.type} is refused: ${JSON.stringify(answer.error)}`);
  }

  /** Resolves with the `VERSION` of the release. */
  async release(service: ServiceName, defect: ReleaseDefect = {}): Promise<string> {
    const version = this.world.newId('v');
    this.world.trace.add('operator', `releases ${service} ${version} ${JSON.stringify(defect)}`);
    for (const request of releaseRequests(this.world.knobs, service, version, defect))
      await this.submit(this.world.root, request);
    return version;
  }

  /** The `VERSION` that the root wants. */
  versionOf(name: ServiceName): string | undefined {
    return this.world.specOf(name)?.env.VERSION;
  }

  async keepOff(box: Box, how: Shutdown, forMs: Range): Promise<void> {
    this.allowed.failedOver.add(box);
    const start = box.shutDown(how);
    await this.wait(forMs);
    start();
  }
}
