/** A user who gives clusters random scaling policies, while their load changes. */
import { chance, integerBetween, pick, type Random } from '../../core/base/prng.ts';
import type { ClientRequest } from '../../core/model/requests.ts';
import { scalingPolicyKind } from '../../features/micro-clouds/core/kinds/scaling-policy/kind.ts';
import { scalingPolicySchema } from '../../features/micro-clouds/core/kinds/scaling-policy/schema.ts';
import { Formations } from '../../features/micro-clouds/core/orchestrator/formations.ts';
import type { FormationWorld } from './formation-world.ts';

const PAUSE_MS = 15_000;
/** At this load, no cluster changes. */
const QUIET_LOAD = 0.5;

export class ScalingClient {
  readonly #world: FormationWorld;
  readonly #random: Random;
  #isOver = false;

  constructor(world: FormationWorld, random: Random) {
    this.#world = world;
    this.#random = random;
    this.#act();
  }

  end(): void {
    this.#isOver = true;
    this.#world.load = QUIET_LOAD;
  }

  #act(): void {
    if (this.#isOver) return;
    const { clock, trace } = this.#world;
    this.#world.load = pick(this.#random, [0.1, QUIET_LOAD, 0.9]);
    trace.add('world', `has the load ${this.#world.load}`);
    const request = this.#anyRequest();
    if (request) this.#world.ask(request, (answer) => trace.add('user', JSON.stringify(answer)));
    clock.startTimer(integerBetween(this.#random, 0, 2 * PAUSE_MS), () => this.#act());
  }

  /** Null: there is no cluster that can have a policy. */
  #anyRequest(): ClientRequest | null {
    const random = this.#random;
    const goals = this.#world.home.process?.core.state.part(Formations).goals;
    const paths = [...(goals ?? [])].flatMap(([topology, { clusters }]) =>
      clusters.map(({ cluster, region }) => `${topology}/${region}/${cluster}`),
    );
    if (paths.length === 0) return null;
    const cluster = pick(random, paths);
    const name = cluster.replaceAll('/', '-');
    if (chance(random, 0.2)) return scalingPolicyKind.deleteRequest(name);
    const min = integerBetween(random, 1, 3);
    return policyRequest(name, {
      cluster,
      min,
      max: min + integerBetween(random, 0, 4),
      step: pick(random, [1, 1, 2]),
      up: { for: '10s' },
      down: { for: '20s' },
    });
  }
}

export function policyRequest(name: string, spec: object): ClientRequest {
  const header = { apiVersion: 'tendril/v1', kind: 'ScalingPolicy', metadata: { name } };
  const policy = scalingPolicySchema.parse({ ...header, spec });
  return scalingPolicyKind.applyRequest({ ...policy.metadata, spec: policy.spec });
}
