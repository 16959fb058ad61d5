/** Carries out the moves in the log, one phase at a time (ADR 0032). */

import { sleep } from '../../../async/sleep.ts';
import { must } from '../../../core/base/assert.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { reportedReason } from '../../../core/model/messages/messages.ts';
import type { ViewContext } from '../../../core/orchestrator/views/views.ts';
import type { OrchestratorDriver } from '../../../drivers/orchestrator/orchestrator-driver.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { Logger } from '../../../ports/logger.ts';
import { listInstances, type MoveTransition, mayStillFail } from '../core/advance.ts';
import { findCurrentHolder, hasVolumesAt } from '../core/last-copy.ts';
import { moveLimits } from '../core/limits.ts';
import {
  findAwaitedSuccessor,
  findMoveFailure,
  findMoveNodes,
  findOffline,
} from '../core/progress.ts';
import {
  hasMoveEnded,
  isFinished,
  MOVE_SIDES,
  type MoveSide,
  movesOf,
  type VolumeMove,
} from '../core/records.ts';
import type { MoveOrder, StepResponse } from '../core/schema.ts';
import { describeStepError, isTransient } from './step-streams.ts';

const CHECK_MS = 100;
/** rsync sends messages of this size while it waits. */
const KEEPALIVE_BYTES = 4;
/** Shorter than the idle time after which an on-demand leader steps down. */
const CLAIM_MS = 400;
const RETRY_MS = 5_000;
/** Each pass leaves less for the last one, unless the service writes as fast as the link copies. */
const PASSES_MAX = 3;
const SHORT_PASS_MS = 5_000;

export interface MoveSteps {
  /** After the step `stop`, the services stay stopped until `signal` aborts. */
  call(order: MoveOrder, signal: AbortSignal): Promise<StepResponse>;
  /** Joins the streams of two steps, and resolves once both have succeeded. */
  connect(
    orders: readonly [source: MoveOrder, target: MoveOrder],
    sent: (bytes: number) => void,
    signal: AbortSignal,
  ): Promise<void>;
}

export interface MoveCoordinatorComponents {
  readonly clock: Clock;
  readonly logger: Pick<Logger, 'warn'>;
  readonly driver: Pick<OrchestratorDriver, 'core' | 'submit'>;
  readonly steps: MoveSteps;
  /** Whether this replica coordinates. Two at once can make a move fail, but lose no data. */
  readonly isInCharge: () => boolean;
}

export class MoveCoordinator {
  readonly #components: MoveCoordinatorComponents;
  readonly #runs = new Map<VolumeMove, MoveRun>();
  #cancelTimer = () => {};
  #isStopped = false;

  constructor(components: MoveCoordinatorComponents) {
    this.#components = components;
  }

  sentBytesOf(move: VolumeMove): number | undefined {
    return this.#runs.get(move)?.sentBytes;
  }

  /** Call this after each change of the state. It repeats itself while a move is unfinished. */
  check(): void {
    const { clock, driver, isInCharge } = this.#components;
    const open = this.#isStopped ? [] : movesOf(driver.core.state).filter((m) => !isFinished(m));
    const own = open.length > 0 && isInCharge() ? open : [];
    for (const [move, run] of this.#runs) {
      if (own.includes(move)) continue;
      run.abandon();
      this.#runs.delete(move);
    }
    for (const move of own) {
      // The moves from one child take turns, which keeps each last pass short.
      const first = own.find((one) => one.from === move.from && mayStillFail(one));
      if (move.phase === 'queued' && first !== move && !move.isCancelled) continue;
      if (!this.#runs.has(move)) this.#runs.set(move, new MoveRun(this.#components, move));
    }
    this.#cancelTimer();
    if (open.length > 0) this.#cancelTimer = clock.startTimer(CLAIM_MS, () => this.check());
  }

  stop(): void {
    this.#isStopped = true;
    this.check();
  }
}

class MoveRun {
  sentBytes = 0;
  readonly #components: MoveCoordinatorComponents;
  readonly #move: VolumeMove;
  readonly #abandoned = new AbortController();
  #interruptions = 0;
  #previousPassMs = 0;
  #progressAtMs = Number.POSITIVE_INFINITY;

  constructor(components: MoveCoordinatorComponents, move: VolumeMove) {
    this.#components = components;
    this.#move = move;
    // The state may be in the middle of a change, during which no request can be submitted.
    components.clock.startTimer(0, () => void this.#run());
  }

  abandon(): void {
    this.#abandoned.abort();
  }

  get #context(): ViewContext {
    const { clock, driver } = this.#components;
    return driver.core.viewContext(clock.nowMs());
  }

  async #run(): Promise<void> {
    const move = this.#move;
    while (!hasMoveEnded(move) && !this.#abandoned.signal.aborted)
      await this.#runWhile(
        () => this.#findInterruption(),
        (signal) => this.#runPhase(signal),
      ).catch((error: unknown) => this.#retryOrFail(error));
    await Promise.all(MOVE_SIDES.map((side) => this.#cleanUp(side)));
  }

  #findInterruption(): CodedError | null {
    const failure = findMoveFailure(this.#context, this.#move);
    if (failure !== null) return new CodedError('conflict', failure);
    const idleMs = this.#components.clock.elapsedMs() - this.#progressAtMs;
    // Comparing large files sends nothing, for about as long as in the previous pass.
    if (this.#move.phase === 'switching' && idleMs > moveLimits.stalledMs + this.#previousPassMs)
      return new CodedError('conflict', 'the last pass has stalled; check the disks of both nodes');
    const offline = mayStillFail(this.#move) && findOffline(this.#context, this.#move);
    return offline ? new CodedError('unreachable', offline) : null;
  }

  async #retryOrFail(error: unknown): Promise<void> {
    if (this.#abandoned.signal.aborted || hasMoveEnded(this.#move)) return;
    const { phase } = this.#move;
    const mayRetry = isTransient(error) && (phase === 'preparing' || phase === 'copying');
    this.#interruptions += 1;
    if (phase === 'starting' || (mayRetry && this.#interruptions <= moveLimits.interruptions))
      return this.#backOff();
    const problem = reportedReason(describeStepError(error));
    await this.#advance({ do: 'fail', problem }).catch(() => this.#backOff());
  }

  #runPhase(signal: AbortSignal): Promise<void> {
    const { phase } = this.#move;
    if (phase === 'queued') return this.#chooseTarget();
    if (phase === 'preparing') return this.#awaitStaging(signal);
    if (phase === 'copying') return this.#copyAndSwitch(signal);
    if (phase === 'starting') return this.#awaitStart(signal);
    throw new CodedError('conflict', 'the orchestrator was interrupted during the last pass');
  }

  #chooseTarget(): Promise<void> {
    const { clock, driver } = this.#components;
    const target = driver.core.chooseMoveTarget(this.#move, clock.nowMs());
    if (!target.ok) throw new CodedError('conflict', target.error);
    return this.#advance({ do: 'prepare', to: target.value });
  }

  async #awaitStaging(signal: AbortSignal): Promise<void> {
    const nodes = await this.#findStagedNodes(signal);
    await this.#advance({ do: 'copy', nodes });
  }

  async #findStagedNodes(signal: AbortSignal): Promise<Record<MoveSide, string>> {
    const findAwaited = () => findAwaitedSuccessor(this.#context, this.#move);
    const awaited = await this.#waitWhile(findAwaited, moveLimits.stagingMs, signal);
    if (awaited !== null) throw new CodedError('conflict', awaited);
    const nodes = findMoveNodes(this.#context, this.#move);
    if (!nodes.ok) throw new CodedError('conflict', nodes.error);
    if (Object.values(nodes.value).includes(''))
      throw new CodedError('unavailable', 'a site has not reported the node of an instance');
    return nodes.value;
  }

  async #copyAndSwitch(signal: AbortSignal): Promise<void> {
    const { clock, steps } = this.#components;
    const move = this.#move;
    for (let pass = 1; pass <= PASSES_MAX; pass++) {
      const startMs = clock.elapsedMs();
      await this.#copy(false, signal);
      const passMs = clock.elapsedMs() - startMs;
      this.#previousPassMs = passMs;
      if (passMs < SHORT_PASS_MS) break;
    }
    await this.#findStagedNodes(signal); // the target may have restarted
    this.#progressAtMs = clock.elapsedMs();
    await this.#advance({ do: 'switch' });
    if (move.phase !== 'switching') return;
    const { releases } = await steps.call(this.#orderFor('source', 'stop'), signal);
    await this.#copy(true, signal);
    await steps.call({ ...this.#orderFor('target', 'install'), releases }, signal);
    const findUnreported = () =>
      hasVolumesAt(this.#context.state, move, move.to) ? null : 'no report';
    await this.#waitWhile(findUnreported, moveLimits.silenceMs, signal);
    await steps.call(this.#orderFor('source', 'lock'), signal);
    await this.#advance({ do: 'commit' });
  }

  async #copy(isLastPass: boolean, signal: AbortSignal): Promise<void> {
    // Within a site, compression would take longer than the transfer that it saves.
    const isCompressed = Object.values(this.#move.nodes ?? {}).some((path) => path.includes('/'));
    const connect = (source: MoveOrder['step'], target: MoveOrder['step']) =>
      this.#components.steps.connect(
        [
          { ...this.#orderFor('source', source), isLastPass },
          { ...this.#orderFor('target', target), isLastPass, isCompressed },
        ],
        (bytes) => {
          this.sentBytes += bytes;
          if (bytes > KEEPALIVE_BYTES) this.#progressAtMs = this.#components.clock.elapsedMs();
        },
        signal,
      );
    await connect('list', 'compare');
    await connect('send', 'receive');
  }

  async #awaitStart(signal: AbortSignal): Promise<void> {
    const findAwaited = () => findAwaitedSuccessor(this.#context, this.#move);
    const problem = await this.#waitWhile(findAwaited, moveLimits.startMs, signal);
    // While the target does not respond, the source may have the only copy that is left.
    await this.#callUnlessRemoved('target', 'end', signal);
    await this.#advance({ do: 'finish', problem: problem ?? undefined });
  }

  async #cleanUp(side: MoveSide): Promise<void> {
    const { driver, logger } = this.#components;
    const move = this.#move;
    const child = (side === 'source' ? move.from : move.to) ?? '';
    const findAbsence = () =>
      driver.core.hasSession(child) || !driver.core.state.children.has(child)
        ? null
        : new CodedError('unreachable', `${child} is offline`);
    let logged = '';
    while (move.cleanup[side] && !this.#abandoned.signal.aborted)
      try {
        await this.#runWhile(findAbsence, (signal) => this.#settleCopy(side, signal));
        await this.#advance({ do: 'cleanUp', side });
      } catch (error) {
        const problem = describeStepError(error);
        if (problem !== logged) logger.warn({ child, problem }, 'cannot clean up after a move yet');
        logged = problem;
        await this.#backOff();
      }
  }

  async #settleCopy(side: MoveSide, signal: AbortSignal): Promise<void> {
    const move = this.#move;
    const { state } = this.#context;
    const { isMarked } = await this.#callUnlessRemoved(side, 'end', signal);
    if (!isMarked) return;
    // Without its mark, an invalid copy could be used by an instance that is still assigned there.
    const isInvalid = (side === 'source') === (move.phase === 'moved');
    const users = !isInvalid ? [] : side === 'source' ? move.instances : move.successors;
    const findUser = () => listInstances(state, users)[0]?.id ?? null;
    await this.#waitWhile(findUser, Number.POSITIVE_INFINITY, signal);
    const isLast = side === 'source' && isInvalid && !(await this.#isIntactElsewhere(signal));
    await this.#callUnlessRemoved(side, (!isLast && move.cleanup[side]) || 'keep', signal);
  }

  /** moves/keep-last-copy. Rejects while the child with the data is offline. */
  async #isIntactElsewhere(signal: AbortSignal): Promise<boolean> {
    const { core } = this.#components.driver;
    const holder = findCurrentHolder(core.state, this.#move);
    if (holder === this.#move.to) await this.#callUnlessRemoved('target', 'end', signal);
    else if (holder !== null && !core.hasSession(holder))
      throw new CodedError('unreachable', `${holder} is offline`);
    return findCurrentHolder(core.state, this.#move) !== null;
  }

  #callUnlessRemoved(side: MoveSide, step: MoveOrder['step'], signal: AbortSignal) {
    return this.#components.steps
      .call(this.#orderFor(side, step), signal)
      .catch((error: unknown): StepResponse => {
        if (error instanceof CodedError && error.code === 'not_found') return {};
        throw error;
      });
  }

  #orderFor(side: MoveSide, step: MoveOrder['step']): MoveOrder {
    const { data, nodes } = this.#move;
    return { data, step, node: must(nodes, 'the nodes of a move')[side] };
  }

  async #advance(transition: MoveTransition): Promise<void> {
    const request = { type: 'advanceVolumeMove', id: this.#move.data.id, transition } as const;
    const outcome = await this.#components.driver.submit(request);
    if (!outcome.ok) throw new CodedError('unavailable', outcome.error.what);
  }

  /** Runs `work` with a signal that aborts when the work ends, or when `findError` finds one. */
  async #runWhile(
    findError: () => CodedError | null,
    work: (signal: AbortSignal) => Promise<void>,
  ): Promise<void> {
    const controller = new AbortController();
    const { signal } = controller;
    const watch = async () => {
      for (; !signal.aborted; await sleep(this.#components.clock, CHECK_MS, signal)) {
        const error = this.#abandoned.signal.reason ?? findError();
        if (error) controller.abort(error);
      }
    };
    try {
      void watch();
      signal.throwIfAborted();
      await work(signal);
    } catch (error) {
      throw signal.reason ?? error;
    } finally {
      controller.abort();
    }
  }

  /** Resolves with null once `find` does, or with its last result after `timeoutMs`. */
  async #waitWhile(find: () => string | null, timeoutMs: number, signal: AbortSignal) {
    const { clock } = this.#components;
    const deadlineMs = clock.elapsedMs() + timeoutMs;
    for (; ; await sleep(clock, CHECK_MS, signal)) {
      signal.throwIfAborted();
      const found = find();
      if (found === null || clock.elapsedMs() > deadlineMs) return found;
    }
  }

  #backOff(): Promise<void> {
    return sleep(this.#components.clock, RETRY_MS, this.#abandoned.signal);
  }
}
