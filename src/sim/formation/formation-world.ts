/** A simulated home with its pool, and the clusters that are formed from it. */
import { must } from '../../core/base/assert.ts';
import { chance, integerBetween, pick } from '../../core/base/prng.ts';
import type { ClientRequest } from '../../core/model/requests.ts';
import { serviceSpecSchema } from '../../core/model/spec/service.ts';
import type { RequestResult } from '../../core/orchestrator/state/changes.ts';
import type { Print } from '../../core/raft/testing/digest.ts';
import type { Formation } from '../../features/micro-clouds/core/formation.ts';
import { Formations } from '../../features/micro-clouds/core/orchestrator/formations.ts';
import { FormationMonitor } from '../../features/micro-clouds/core/protocol/formation-monitor.ts';
import { SimulationFailure } from '../kernel/failure.ts';
import { SimulatedWorld } from '../kernel/simulated-world.ts';
import type { SimulatedConnection } from './connection.ts';
import type { CoreProcess } from './core-process.ts';
import type { FormationKnobs } from './formation-knobs.ts';
import type { FormedGroup } from './formed-group.ts';
import { Home } from './home.ts';
import { PoolMachine } from './pool-machine.ts';
import { urlOf } from './simulated-cluster-files.ts';

const START_MS = Date.UTC(2026, 0, 1);
/** Without an answer, a client gives up after this time. */
const TIMEOUT_MS = 3_000;

export class FormationWorld extends SimulatedWorld<FormationKnobs> {
  readonly home = new Home(this);
  readonly machines: readonly PoolMachine[];
  readonly connections = new Set<SimulatedConnection>();
  readonly monitor = new FormationMonitor((problem) => {
    throw new SimulationFailure(problem);
  });
  /** The probability that a request or its answer gets lost, or that the request comes twice. */
  lossRate: number;
  /** The load of all CPUs. */
  load = 0;
  /** How many faults cut each pair of machines. */
  readonly #cuts = new Map<string, number>();
  #ids = 0;

  constructor(knobs: FormationKnobs, print: Print = null) {
    super(knobs, print, START_MS);
    this.lossRate = knobs.lossRate;
    this.machines = Array.from({ length: knobs.nodes }, (_, at) => {
      const labels = { memory: `${2 ** integerBetween(this.random, 0, 2)}Gi` };
      return new PoolMachine(this, `n${at + 1}`, labels);
    });
  }

  async boot(): Promise<void> {
    this.home.boot(this.machines.map(({ name }) => name));
    for (const machine of this.machines) machine.start();
    await this.until(() => this.freeNodes().length === this.machines.length, 60_000, 'all connect');
  }

  newId(prefix: string): string {
    this.#ids += 1;
    return `${prefix}-${this.#ids}`;
  }

  machine(name: string): PoolMachine {
    return must(
      this.machines.find((machine) => machine.name === name),
      `machine ${name}`,
    );
  }

  /** Those that the home can use now. */
  freeNodes(): readonly string[] {
    const { process } = this.home;
    if (!process) return [];
    const { observations, state } = process.core.viewContext(process.nowMs);
    return this.machines.flatMap(({ name }) =>
      observations.hasSession(name) && !state.part(Formations).holderOf(name) ? [name] : [],
    );
  }

  /** The cluster whose orchestrator can be joined at this address. */
  groupAt(url: string, authority: string): FormedGroup | null {
    const machine = this.machines.find(({ name }) => urlOf(name) === url);
    const group = machine?.process?.replica ? machine.folder?.group : undefined;
    return group?.authority === authority ? group : null;
  }

  isCut(one: string, other: string): boolean {
    return one !== other && (this.#cuts.get(pairOf(one, other)) ?? 0) > 0;
  }

  /** Returns the end of the cut. */
  cut(one: string, other: string): () => void {
    const pair = pairOf(one, other);
    this.#cuts.set(pair, (this.#cuts.get(pair) ?? 0) + 1);
    for (const connection of [...this.connections])
      if (pairOf(connection.machine, connection.parent.machine) === pair) connection.break();
    return () => {
      this.#cuts.set(pair, (this.#cuts.get(pair) ?? 0) - 1);
    };
  }

  /** `answered` gets null if there is no answer. Then the request may have been carried out. */
  request(
    from: string,
    to: () => CoreProcess | null,
    request: ClientRequest,
    answered: (answer: RequestResult | null) => void,
  ): void {
    this.#call(from, to, (process, answer) => process.request(request, answer), answered);
  }

  /** A user who is not far from the home. */
  ask(request: ClientRequest, answered: (answer: RequestResult | null) => void): void {
    this.#call(
      'user',
      () => this.home.process,
      (process, answer) => process.request(request, answer),
      answered,
    );
  }

  /** `answered` gets undefined if there is no answer. */
  askHome(node: string, answered: (formation: Formation | null | undefined) => void): void {
    this.#call<{ readonly formation: Formation | null }>(
      node,
      () => this.home.process,
      ({ core }, answer) => {
        const formation = core.state.part(Formations).formationOf(node);
        this.monitor.sentToNode('home', node, formation);
        answer({ formation });
      },
      (answer) => answered(answer?.formation),
    );
  }

  service(name: string, replicas: number): ClientRequest {
    const spec = serviceSpecSchema.parse({ runtime: 'process', command: [name], replicas });
    return { type: 'applyService', name, labels: {}, spec };
  }

  #call<Answer>(
    from: string,
    to: () => CoreProcess | null,
    carryOut: (process: CoreProcess, answer: (answer: Answer) => void) => void,
    answered: (answer: Answer | null) => void,
  ): void {
    const { clock, knobs, random } = this;
    let isAnswered = false;
    const answer = (value: Answer | null) => {
      if (isAnswered) return;
      isAnswered = true;
      answered(value);
    };
    const arrive = () => {
      const process = to();
      if (!process || this.isCut(from, process.machine)) return;
      carryOut(process, (value) => {
        if (chance(random, this.lossRate) || this.isCut(from, process.machine)) return;
        clock.startTimer(integerBetween(random, 1, knobs.latencyMs), () => answer(value));
      });
    };
    clock.startTimer(TIMEOUT_MS, () => answer(null));
    if (chance(random, this.lossRate)) return;
    clock.startTimer(integerBetween(random, 1, knobs.latencyMs), arrive);
    if (chance(random, this.lossRate)) clock.startTimer(pick(random, [10, 1_000, 20_000]), arrive);
  }
}

function pairOf(one: string, other: string): string {
  return one < other ? `${one} ${other}` : `${other} ${one}`;
}
