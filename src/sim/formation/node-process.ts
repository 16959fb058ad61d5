/**
 * The process of a node with a home: the real `PoolNodeDriver` and `ClusterFolder` on simulated
 * files, requests and parts. The process can be killed between any two operations.
 */
import { must } from '../../core/base/assert.ts';
import { integerBetween } from '../../core/base/prng.ts';
import { CodedError } from '../../core/model/errors.ts';
import type { ClientRequest } from '../../core/model/requests.ts';
import type { Formation } from '../../features/micro-clouds/core/formation.ts';
import type { ClusterPart, NodePart } from '../../features/micro-clouds/core/node-part.ts';
import { ClusterFolder } from '../../features/micro-clouds/node/cluster-folder.ts';
import type { ClusterListener } from '../../features/micro-clouds/node/cluster-listener.ts';
import { PoolNodeDriver, type RunningPart } from '../../features/micro-clouds/node/pool-node.ts';
import type { Clock } from '../../ports/clock.ts';
import { silentLogger } from '../../ports/logger.ts';
import { SimulationFailure } from '../kernel/failure.ts';
import type { CoreProcess } from './core-process.ts';
import type { FormationWorld } from './formation-world.ts';
import type { PoolMachine, SimulatedFolder, SimulatedProfile } from './pool-machine.ts';
import { SimulatedAgent } from './simulated-agent.ts';
import { SimulatedClusterFiles } from './simulated-cluster-files.ts';

/** The service manager restarts a process that has failed to start after this time. */
const RESTART_MS = 1_000;

export class NodeProcess {
  /** What runs now. Null during a change. */
  part: NodePart | null = null;
  /** The id of the replica that runs in this process, if any. */
  replica: string | null = null;
  /** The last formation that the node has received. */
  received: Formation | null = null;
  readonly #world: FormationWorld;
  readonly #machine: PoolMachine;
  /** Its timers stop when the process is killed. */
  readonly #clock: Clock;
  #agent: SimulatedAgent | null = null;
  #listener: ClusterListener | null = null;
  #isOver = false;

  constructor(world: FormationWorld, machine: PoolMachine) {
    const { clock } = world;
    this.#world = world;
    this.#machine = machine;
    this.#clock = {
      nowMs: () => clock.nowMs(),
      elapsedMs: () => clock.elapsedMs(),
      startTimer: (delayMs, callback) =>
        clock.startTimer(delayMs, () => {
          if (!this.#isOver) callback();
        }),
    };
    this.#createNode()
      .start()
      .catch((error: unknown) => this.#startFailed(error));
  }

  crash(): void {
    this.#isOver = true;
    this.#agent?.crash();
    this.#endReplica(true);
  }

  homeLinkChanged(isLost: boolean): void {
    if (!this.#isOver) this.#listener?.homeLinkChanged(isLost);
  }

  /** Takes up to `maxMs`. Never resolves if the process is killed. */
  pause(maxMs: number): Promise<void> {
    const delayMs = integerBetween(this.#world.random, 1, maxMs);
    return new Promise((resolve) => this.#clock.startTimer(delayMs, resolve));
  }

  /** Rejects with a `CodedError` if the request is refused or gets no response. */
  request(to: () => CoreProcess | null, request: ClientRequest): Promise<void> {
    return new Promise((resolve, reject) =>
      this.#world.request(this.#machine.name, to, request, (answer) => {
        if (this.#isOver) return;
        if (answer === null) reject(new CodedError('unreachable', request.type));
        else if (answer.ok) resolve();
        else reject(new CodedError(answer.error.code, answer.error.what));
      }),
    );
  }

  #createNode(): PoolNodeDriver<SimulatedProfile, RunningPart> {
    const world = this.#world;
    const machine = this.#machine;
    const { labels, name } = machine;
    const store = async (formation: Formation | null) => {
      await this.pause(world.knobs.syncMs);
      machine.formation = formation;
    };
    return new PoolNodeDriver(
      {
        clock: this.#clock,
        logger: silentLogger,
        formationFile: {
          read: async () => machine.formation,
          write: store,
          remove: () => store(null),
        },
        folder: new ClusterFolder(new SimulatedClusterFiles(world, machine, this), labels),
        home: {
          readFormation: () => this.#askHome(),
          reportProblem: ({ number, reason }) => {
            world.trace.add(name, `has a problem with ${number}: ${reason}`);
            const request = { type: 'reportFormationProblem', node: name, number, reason } as const;
            return this.request(() => world.home.process, request);
          },
        },
        startFree: (listener) => this.#startFree(listener),
        startMember: (part, profile, listener) => this.#startMember(part, profile, listener),
        onFailure: (error) => world.fail(error),
      },
      name,
    );
  }

  /** A restart must not depend on the network, so only a port in use may prevent it. */
  #startFailed(error: unknown): void {
    const machine = this.#machine;
    if (!(error instanceof CodedError) || error.code !== 'port_in_use') {
      this.#world.fail(
        new SimulationFailure(`${machine.name} cannot restart: ${error}`, { cause: error }),
      );
      return;
    }
    this.#world.trace.add(machine.name, `cannot start: ${error.message}`);
    this.#clock.startTimer(RESTART_MS, () => {
      machine.kill();
      machine.start();
    });
  }

  #askHome(): Promise<Formation | null> {
    return new Promise((resolve, reject) =>
      this.#world.askHome(this.#machine.name, (formation) => {
        if (this.#isOver) return;
        if (formation === undefined) reject(new CodedError('unreachable', 'the home'));
        else resolve(formation);
      }),
    );
  }

  async #startFree(listener: ClusterListener): Promise<RunningPart> {
    const { home, knobs } = this.#world;
    const { home: documents, labels, name } = this.#machine;
    await this.pause(knobs.startMs);
    const member = { name, labels, documents, parent: () => home.process };
    return this.#run({ kind: 'free' }, member, listener);
  }

  async #startMember(
    part: ClusterPart,
    { labels, name, orchestrates, uid }: SimulatedProfile,
    listener: ClusterListener,
  ): Promise<RunningPart> {
    await this.pause(this.#world.knobs.startMs);
    if (this.#machine.isPortInUse) throw new CodedError('port_in_use', '7443');
    const { documents, group } = must(this.#machine.folder, 'the folder of a cluster');
    this.replica = orchestrates ? uid : null;
    return this.#run(part, { name, labels, documents, parent: () => group.leader }, listener);
  }

  #run(
    part: NodePart,
    { documents, labels, name, parent }: Member,
    listener: ClusterListener,
  ): RunningPart {
    const { name: machine, running } = this.#machine;
    const place = part.kind === 'free' ? 'free' : `a ${part.kind} of ${part.formation.cluster}`;
    this.#world.trace.add(machine, `is ${place}`);
    this.part = part;
    this.#listener = listener;
    this.#agent = new SimulatedAgent(this.#world, {
      link: { key: machine, machine, child: name, parent },
      labels,
      documents,
      running,
      received: ({ formation }) => {
        listener.connectionChanged(true);
        if (!formation) return;
        this.received = formation;
        listener.formationReceived(formation);
      },
      lost: () => listener.connectionChanged(false),
    });
    return { stop: () => this.#stop() };
  }

  async #stop(): Promise<void> {
    this.#agent?.stop();
    this.#agent = null;
    await this.pause(this.#world.knobs.startMs);
    this.#endReplica(false);
    this.part = this.replica = null;
  }

  #endReplica(hasCrashed: boolean): void {
    const { folder, name } = this.#machine;
    if (this.replica !== null) folder?.group.replicaEnded(name, hasCrashed);
  }
}

/** The node as a child of its home or of its cluster. */
interface Member
  extends Pick<SimulatedProfile, 'name' | 'labels'>,
    Pick<SimulatedFolder, 'documents'> {
  readonly parent: () => CoreProcess | null;
}
