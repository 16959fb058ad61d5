/**
 * The parent of a replicated orchestrator. It has services of its own, its link with the group
 * fails, and its process is killed. In the end all its services have to run, and it has to know
 * that.
 */

import { integerBetween, Prng, pick } from '../../core/base/prng.ts';
import type { ClientRequest } from '../../core/model/requests.ts';
import { serviceSpecSchema } from '../../core/model/spec/service.ts';
import { sha256 } from '../../drivers/sha256.ts';
import type { Uplink } from '../../ports/uplink.ts';
import { SiteStore } from '../../services/sites/core/site-store.ts';
import type { ProcessLifetime } from '../kernel/machine-clock.ts';
import { OrchestratorMachine, SECRET_HASH, type TreeMachineComponents } from '../node-machine.ts';
import { textOf } from '../service-model.ts';
import { machineName } from '../uplink-end.ts';
import { BOTH_DIRECTIONS } from '../uplink-network.ts';
import type { GroupWorld } from './group-world.ts';

const NAME = 'above';
/** The name of the group at its parent. */
const CHILD = 'edge';
const RETRY_MS = 5_000;
const REQUESTS = 6;
const FAULTS = 4;

export class GroupParent {
  /** The number of its requests that are not answered. */
  unanswered = 0;
  readonly #machine: OrchestratorMachine;
  readonly #world: GroupWorld;
  readonly #random: Prng;
  #isCalm = false;
  #keys = 0;

  constructor(world: GroupWorld, components: TreeMachineComponents) {
    const { seed, latencyMs, entriesPerSnapshot } = world.knobs;
    this.#world = world;
    this.#random = new Prng(seed ^ 0xab0e);
    const init = {
      name: NAME,
      epoch: `epoch-of-${NAME}`,
      software: 'simulated',
      random: new Prng(integerBetween(this.#random, 0, 2 ** 31)),
      policy: 'spread',
      entriesPerSnapshot,
      hash: sha256,
    } as const;
    const observer = { committed: () => undefined, started: () => undefined };
    this.#machine = new OrchestratorMachine(NAME, null, components, init, observer);
    world.network.addPath(NAME, CHILD, Math.ceil(latencyMs));
  }

  async boot(): Promise<void> {
    this.#machine.start();
    const secretHash = SECRET_HASH;
    const token = { secretHash, role: 'cluster', expiresAtMs: null, uses: null } as const;
    await this.#submit({ type: 'createToken', id: 'clustertok', ...token });
    const child = { kind: 'cluster', publicKeyFingerprint: CHILD, tokenId: 'clustertok' } as const;
    await this.#submit({ type: 'registerChild', name: CHILD, secretHash, ...child });
  }

  uplink(lifetime: ProcessLifetime): Uplink {
    return this.#world.network.uplink(NAME, CHILD, lifetime);
  }

  replicaEnded(isPowerCut: boolean): void {
    this.#world.network.processEnded(machineName(NAME, CHILD), isPowerCut);
  }

  /** Schedules requests and faults. */
  begin(durationMs: number): void {
    const { clock } = this.#world;
    for (let count = 0; count < REQUESTS; count += 1)
      clock.startTimer(integerBetween(this.#random, 0, durationMs), () =>
        this.#request(this.#randomRequest()),
      );
    for (let count = 0; count < FAULTS; count += 1)
      clock.startTimer(integerBetween(this.#random, 0, durationMs), () => {
        if (!this.#isCalm) this.#injectFault();
      });
  }

  /** Ends all faults. */
  endFaults(): void {
    this.#isCalm = true;
    this.#world.network.heal(NAME, CHILD);
    this.#machine.start();
  }

  get hasStoredSites(): boolean {
    return this.#machine.driver?.core.local(SiteStore).isCurrent ?? false;
  }

  whyNotSettled(): string[] {
    const { driver, clock } = this.#machine;
    if (!driver) return [`${NAME} is down`];
    const { state, observations } = driver.core.viewContext(clock.nowMs());
    if (!observations.children.get(CHILD)?.session) return [`${NAME} has no link with the group`];
    const problems = [...state.services.values()].flatMap((service) => {
      const instances = state.instancesOf(service.key);
      const isComplete = !service.deleting && instances.length === service.replicas;
      const found = isComplete
        ? []
        : [`${NAME}: ${service.key} has ${instances.length} of ${service.replicas}`];
      for (const instance of instances) {
        const report = observations.reportOf(instance);
        if (report?.state !== 'RUNNING' || instance.lost || instance.leaving !== null)
          found.push(`${NAME}: ${JSON.stringify(instance)} is ${report?.state}`);
      }
      return found;
    });
    const assigned = state.instancesOn(CHILD).map(({ id }) => id);
    const services = [...this.#world.checkers.state.services.values()];
    const accepted = services.flatMap(({ assignments }) => [...(assignments?.keys() ?? [])]);
    const [expected, found] = [assigned.sort().join(), accepted.sort().join()];
    if (expected !== found)
      problems.push(`the group was assigned [${expected}], but has [${found}]`);
    return problems;
  }

  #randomRequest(): ClientRequest {
    const random = this.#random;
    const name = pick(random, ['top-a', 'top-b']);
    if (random.next() < 0.2) return { type: 'deleteService', name };
    const spec = serviceSpecSchema.parse({
      runtime: 'process',
      command: ['serve', String(integerBetween(random, 1, 9))],
      replicas: integerBetween(random, 1, 3),
      resources: { cpu: 0.1, memory: '16Mi' },
      // The group must not be declared lost while it elects a leader.
      disconnect: { lostAfter: '1h' },
    });
    return { type: 'applyService', name, labels: {}, spec };
  }

  #injectFault(): void {
    const { network, clock } = this.#world;
    const durationMs = integerBetween(this.#random, 100, 12_000);
    const fault = pick(this.#random, ['broken', 'silent', 'silentUp', 'killed'] as const);
    if (fault === 'broken') network.break(NAME, CHILD);
    else if (fault === 'killed') {
      this.#machine.kill();
      clock.startTimer(durationMs, () => this.#machine.start());
    } else {
      network.block(NAME, CHILD, fault === 'silent' ? BOTH_DIRECTIONS : ['up']);
      clock.startTimer(durationMs, () => network.heal(NAME, CHILD));
    }
  }

  async #submit(request: ClientRequest): Promise<void> {
    this.#request(request);
    await this.#world.until(() => this.unanswered === 0, 60_000, `${NAME} answers ${request.type}`);
  }

  #request(request: ClientRequest): void {
    const key = `${NAME}-${++this.#keys}`;
    this.unanswered += 1;
    const { clock, trace } = this.#world;
    // The first process is not ready at once.
    clock.startTimer(100, () =>
      this.#world.repeat(
        RETRY_MS,
        (answered) => {
          const { driver, isReady } = this.#machine;
          if (driver && isReady)
            driver.submit(request, key).then(answered, (error: unknown) => this.#world.fail(error));
        },
        (answer) => {
          this.unanswered -= 1;
          trace.add(NAME, `${request.type} ${textOf(answer)}`);
        },
      ),
    );
  }
}
