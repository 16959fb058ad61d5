/**
 * A node with a home. It waits there while it is free, and works in a formed cluster while it
 * belongs to one. `features/micro-clouds/core/node-life.ts` decides, and this file carries it out
 * within one process (ADR 0048). The class does no I/O of its own, so the simulation runs it too.
 */
import { SerialQueue } from '../../../async/serial-queue.ts';
import { unreachable } from '../../../core/base/assert.ts';
import { CodedError, type ErrorCode } from '../../../core/model/errors.ts';
import { reportedReason } from '../../../core/model/messages/messages.ts';
import { WakeTimer } from '../../../drivers/wake-timer.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { Logger } from '../../../ports/logger.ts';
import type { Formation } from '../core/formation.ts';
import { NodeLife, type NodeLifeEffect, type NodeLifeInput } from '../core/node-life.ts';
import type { ClusterPart, NodePart } from '../core/node-part.ts';
import type { ClusterListener } from './cluster-listener.ts';

export interface RunningPart {
  stop(): Promise<void>;
}

/** Operations reject with a `CodedError` when they fail. */
export interface PoolNodeDriverComponents<Profile, Running extends RunningPart> {
  readonly clock: Clock;
  readonly logger: Logger;
  /** Stores the formation of the node's cluster. The file is absent while the node is free. */
  readonly formationFile: {
    read(): Promise<Formation | null>;
    write(formation: Formation): Promise<void>;
    remove(): Promise<void>;
  };
  /** See `ClusterFolder`. */
  readonly folder: { enter(part: ClusterPart): Promise<Profile>; leave(): Promise<void> };
  readonly home: {
    /** Resolves with null if the node belongs to no cluster. */
    readFormation(): Promise<Formation | null>;
    reportProblem(problem: { readonly number: number; readonly reason: string }): Promise<unknown>;
  };
  readonly startFree: (listener: ClusterListener) => Promise<Running>;
  readonly startMember: (
    part: ClusterPart,
    profile: Profile,
    listener: ClusterListener,
  ) => Promise<Running>;
  /** Called when the node cannot continue. The process should exit. */
  readonly onFailure: (error: Error) => void;
}

export class PoolNodeDriver<Profile, Running extends RunningPart> {
  readonly #components: PoolNodeDriverComponents<Profile, Running>;
  readonly #life: NodeLife;
  /** Serialises changes of the node's role. */
  readonly #changes = new SerialQueue();
  /**
   * Serialises changes to the cluster folder. Joining can take a long time, and stopping does not
   * wait for it.
   */
  readonly #folderChanges = new SerialQueue();
  readonly #timer: WakeTimer;
  #running: Running | null = null;
  #isStopped = false;

  /** `name` is the node's name at its home. */
  constructor(components: PoolNodeDriverComponents<Profile, Running>, name: string) {
    this.#components = components;
    this.#life = new NodeLife(name);
    this.#timer = new WakeTimer(
      components.clock,
      () => this.#life.nextWakeMs(),
      () => this.#step({ type: 'timePassed' }),
    );
  }

  /** The role that is currently running, or null while the node is switching roles. */
  get running(): Running | null {
    return this.#running;
  }

  /** Starts the node in the role that it last had. */
  async start(): Promise<Running> {
    const formation = await this.#components.formationFile.read();
    const [first] = this.#life.step(this.#components.clock.elapsedMs(), {
      type: 'restored',
      formation,
    });
    if (first?.type !== 'run') throw new Error('a restored node runs a part');
    // A crash may have left the folder of a cluster that the node does not belong to.
    if (first.part.kind === 'free') await this.#components.folder.leave();
    const running = await this.#changes.run(() => this.#run(first.part));
    this.#step({ type: 'started' });
    return running;
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#timer.cancel();
    await this.#changes.run(async () => this.#running?.stop());
  }

  #step(input: NodeLifeInput): void {
    if (this.#isStopped) return;
    const nowMs = this.#components.clock.elapsedMs();
    for (const effect of this.#life.step(nowMs, input))
      this.#carryOut(effect).catch(this.#components.onFailure);
    this.#timer.set();
  }

  async #carryOut(effect: NodeLifeEffect): Promise<void> {
    switch (effect.type) {
      case 'enter':
        this.#step(await this.#enter(effect.part));
        return;
      case 'run':
        this.#step(await this.#changes.run(() => this.#change(effect.part)));
        return;
      case 'cleanUp':
        await this.#folderChanges.run(() => this.#components.folder.leave());
        return;
      case 'reportProblem':
        await this.#reportProblem(effect);
        return;
      case 'askHome':
        this.#step({ type: 'homeAnswered', formation: await this.#askHome() });
        return;
      default:
        unreachable(effect);
    }
  }

  async #enter(part: ClusterPart): Promise<NodeLifeInput> {
    try {
      await this.#folderChanges.run(() => this.#components.folder.enter(part));
      return { type: 'entered', part };
    } catch (error) {
      if (!(error instanceof CodedError)) throw error;
      const isTemporary = TEMPORARY.includes(error.code);
      const reason = reportedReason(whyNotEntered(part, error));
      return { type: 'enterFailed', part, reason, isTemporary };
    }
  }

  async #change(part: NodePart): Promise<NodeLifeInput> {
    if (this.#isStopped) return { type: 'timePassed' };
    await this.#running?.stop();
    this.#running = null;
    const { formationFile } = this.#components;
    if (part.kind === 'free') {
      await formationFile.remove(); // possible also on a full disk
      await this.#folderChanges.run(() => this.#components.folder.leave());
    }
    try {
      if (part.kind !== 'free') await formationFile.write(part.formation);
      await this.#run(part);
      return { type: 'started' };
    } catch (error) {
      if (part.kind === 'free' || !(error instanceof CodedError)) throw error;
      return { type: 'startFailed', reason: reportedReason(error.message) };
    }
  }

  async #run(part: NodePart): Promise<Running> {
    const { folder, logger, startFree, startMember } = this.#components;
    const listener: ClusterListener = {
      formationReceived: (formation) => this.#step({ type: 'formationReceived', formation }),
      connectionChanged: (isConnected) => this.#step({ type: 'connectionChanged', isConnected }),
      homeLinkChanged: (isLost) => this.#step({ type: 'homeLinkChanged', isLost }),
    };
    if (part.kind === 'free') this.#running = await startFree(listener);
    else {
      const profile = await this.#folderChanges.run(() => folder.enter(part));
      this.#running = await startMember(part, profile, listener);
    }
    const place = part.kind === 'free' ? 'free' : `a ${part.kind} of ${part.formation.cluster}`;
    logger.info({}, `this node is ${place}`);
    return this.#running;
  }

  /**
   * Reports to the home that the node cannot join. A failed report is ignored, because the home
   * notices the problem later anyway.
   */
  async #reportProblem(problem: {
    readonly number: number;
    readonly reason: string;
  }): Promise<void> {
    const { home, logger } = this.#components;
    const { number, reason } = problem;
    logger.warn({ formation: number, problem: reason }, 'cannot join the cluster');
    await home.reportProblem({ number, reason }).catch(() => undefined);
  }

  async #askHome(): Promise<Formation | null | undefined> {
    const { home, logger } = this.#components;
    try {
      return await home.readFormation();
    } catch (error) {
      logger.info(
        { problem: String(error) },
        'neither the cluster nor the home orchestrator is reachable',
      );
      return undefined;
    }
  }
}

/**
 * Explains why the node could not enter its cluster. `wrong_ca` gets a hint, because nodes on one
 * machine share the default port, so the first node receives the requests for all of them.
 */
function whyNotEntered(part: ClusterPart, { code, message }: CodedError): string {
  return code === 'wrong_ca' && part.kind !== 'founder'
    ? `a different orchestrator is listening at ${part.meetingPoint.url}; start each node with its own --listen`
    : message;
}

/**
 * The errors after which joining is retried, because the founder may still be starting or its
 * cluster may not have the newest formation yet.
 */
const TEMPORARY: readonly ErrorCode[] = [
  ...(['unreachable', 'unavailable', 'not_leading', 'no_quorum'] as const),
  ...(['token_unknown', 'wrong_role'] as const),
];
