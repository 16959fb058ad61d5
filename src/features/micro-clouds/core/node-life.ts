/**
 * A node with a home decides where it works (ADR 0048). It is free, or it works in the cluster of
 * the last formation that it was sent. `features/micro-clouds/node/pool-node.ts` carries out the
 * effects.
 *
 * Invariants:
 *  - formation/one-orchestrator: The node works for one orchestrator at a time: one part runs, or
 *    none during a change.
 *  - formation/admitted-before-leaving: The node leaves its home only once its cluster has admitted
 *    it. It changes to another cluster by way of its home.
 *  - formation/highest-number-wins: It obeys the highest number that it has seen. Only its home can
 *    send a lower one, because the home may have been restored from a backup.
 */
import { unreachable } from '../../../core/base/assert.ts';
import { backOffMs } from '../../../core/base/back-off.ts';
import { type Formation, isNewer } from './formation.ts';
import { type ClusterPart, isSameMember, isSamePart, type NodePart, partOf } from './node-part.ts';

export type NodeLifeInput =
  /**
   * The first input. `formation` is null if the node has never belonged to a cluster or is back
   * home.
   */
  | { readonly type: 'restored'; readonly formation: Formation | null }
  /** Sent by the home while the node is free, and by its cluster otherwise. */
  | { readonly type: 'formationReceived'; readonly formation: Formation }
  /** The link to the orchestrator that the node currently works for has gone up or down. */
  | { readonly type: 'connectionChanged'; readonly isConnected: boolean }
  /**
   * The cluster's link to its home was lost or restored. Only the node that leads the cluster gets
   * this input.
   */
  | { readonly type: 'homeLinkChanged'; readonly isLost: boolean }
  /** The result of `enter`. */
  | { readonly type: 'entered'; readonly part: ClusterPart }
  /**
   * The `enter` effect has failed. `isTemporary` means that a retry may succeed, for example
   * because the founder is still starting.
   */
  | {
      readonly type: 'enterFailed';
      readonly part: ClusterPart;
      readonly reason: string;
      readonly isTemporary: boolean;
    }
  /** The result of `run`. */
  | { readonly type: 'started' }
  | { readonly type: 'startFailed'; readonly reason: string }
  /** The result of `askHome`. `formation` is undefined if the home is unreachable. */
  | { readonly type: 'homeAnswered'; readonly formation: Formation | null | undefined }
  | { readonly type: 'timePassed' };

export type NodeLifeEffect =
  /** Founds or joins the cluster. Idempotent. */
  | { readonly type: 'enter'; readonly part: ClusterPart }
  /** Stops the node's current role, saves the formation of `part`, and starts that role. */
  | { readonly type: 'run'; readonly part: NodePart }
  /** Deletes the files left by an attempt to enter a cluster. */
  | { readonly type: 'cleanUp' }
  | { readonly type: 'reportProblem'; readonly number: number; readonly reason: string }
  | { readonly type: 'askHome' };

/**
 * A node that is cut off from its cluster queries its home after this time, and then at growing
 * intervals.
 */
const FIRST_QUERY_MS = 30_000;
const LAST_QUERY_MS = 600_000;
const ENTER_PAUSE_MS = 500;
const RESTART_PAUSE_MS = 5_000;
/** After this time, the node reports that it cannot join. */
const ENTER_TIMEOUT_MS = 15_000;

/** What the node is doing. */
type Activity =
  | { readonly kind: 'running' }
  | { readonly kind: 'entering'; readonly part: ClusterPart; readonly sinceMs: number }
  | { readonly kind: 'changing'; readonly part: NodePart }
  /**
   * The node failed to restart in its cluster role. It keeps its cluster folder and retries later.
   */
  | { readonly kind: 'stopped' };

const NEVER = Number.POSITIVE_INFINITY;

export class NodeLife {
  /** The node's name at its home. */
  readonly #node: string;
  /** The role that the node is running, or that it ran before the current change. */
  #present: NodePart = { kind: 'free' };
  #activity: Activity = { kind: 'running' };
  /** The last formation received, or null if the node belongs to no cluster. */
  #wanted: Formation | null = null;
  /** The number of a formation in which the node failed to assume its role. */
  #failedNumber = 0;
  /** When to retry entering the cluster or starting the part. */
  #retryAtMs = NEVER;
  #isConnected = false;
  #isHomeLost = false;
  #askAtMs = NEVER;
  #questions = 0;
  #effects: NodeLifeEffect[] = [];

  constructor(node: string) {
    this.#node = node;
  }

  /** When the next timer is due. */
  nextWakeMs(): number {
    return Math.min(this.#retryAtMs, this.#askAtMs);
  }

  /** `nowMs` must come from a monotonic clock. */
  step(nowMs: number, input: NodeLifeInput): readonly NodeLifeEffect[] {
    this.#effects = [];
    this.#handle(input, nowMs);
    this.#askWhenCutOff(nowMs);
    return this.#effects;
  }

  #handle(input: NodeLifeInput, nowMs: number): void {
    switch (input.type) {
      case 'restored':
        this.#wanted = input.formation;
        this.#run(partOf(input.formation, this.#node));
        return;
      case 'formationReceived':
        this.#formationReceived(input.formation, nowMs);
        return;
      case 'connectionChanged':
        this.#isConnected = input.isConnected;
        return;
      case 'homeLinkChanged':
        this.#isHomeLost = input.isLost;
        return;
      case 'entered':
        if (this.#isEntering(input.part)) this.#run(partOf(this.#wanted, this.#node));
        return;
      case 'enterFailed':
        this.#enterFailed(input, nowMs);
        return;
      case 'started':
        this.#started(nowMs);
        return;
      case 'startFailed':
        this.#startFailed(input.reason, nowMs);
        return;
      case 'homeAnswered':
        this.#homeAnswered(input.formation, nowMs);
        return;
      case 'timePassed':
        this.#timePassed(nowMs);
        return;
      default:
        unreachable(input);
    }
  }

  #formationReceived(formation: Formation, nowMs: number): void {
    if (formation.number === this.#failedNumber) return;
    // Ignore an outdated formation unless it must have come from the home
    // (formation/highest-number-wins).
    if (!this.#hearsOnlyHome && !isNewer(formation, this.#wanted)) return;
    this.#wanted = formation;
    this.#follow(nowMs);
  }

  /**
   * Whether messages can only come from the home. Once the node starts its part in a cluster, they
   * can also come from the cluster.
   */
  get #hearsOnlyHome(): boolean {
    const activity = this.#activity;
    const isJoining = activity.kind === 'changing' && activity.part.kind !== 'free';
    return this.#present.kind === 'free' && !isJoining;
  }

  /**
   * Starts switching to the desired role if it differs from the current one. A switch in progress
   * finishes first.
   */
  #follow(nowMs: number): void {
    if (this.#activity.kind === 'changing') return;
    const part = partOf(this.#wanted, this.#node);
    const isAtHome = this.#present.kind === 'free';
    if (this.#activity.kind === 'stopped' && isSameMember(this.#present, part)) return;
    if (isSamePart(this.#present, part)) this.#stay();
    else if (part.kind === 'free' || !(isAtHome || isSameMember(this.#present, part)))
      this.#run({ kind: 'free' }); // formation/admitted-before-leaving
    else if (!this.#isEntering(part)) {
      this.#activity = { kind: 'entering', part, sinceMs: nowMs };
      this.#retryAtMs = NEVER;
      this.#effects.push({ type: 'enter', part });
    }
  }

  #stay(): void {
    if (this.#activity.kind === 'entering' && this.#present.kind === 'free')
      this.#effects.push({ type: 'cleanUp' });
    this.#activity = { kind: 'running' };
    this.#retryAtMs = NEVER;
  }

  #run(part: NodePart): void {
    this.#activity = { kind: 'changing', part };
    this.#retryAtMs = NEVER;
    this.#isConnected = this.#isHomeLost = false;
    this.#effects.push({ type: 'run', part });
  }

  /**
   * Whether the node is already entering this cluster in this role. Changes to the other members
   * are ignored.
   */
  #isEntering(part: ClusterPart): boolean {
    if (this.#activity.kind !== 'entering') return false;
    const present = this.#activity.part;
    return (
      isSameMember(present, part) &&
      present.kind === part.kind &&
      present.formation.meetingPoint?.url === part.formation.meetingPoint?.url
    );
  }

  #enterFailed(
    { isTemporary, part, reason }: Extract<NodeLifeInput, { type: 'enterFailed' }>,
    nowMs: number,
  ): void {
    if (this.#activity.kind !== 'entering' || !this.#isEntering(part)) return;
    if (isTemporary && nowMs - this.#activity.sinceMs < ENTER_TIMEOUT_MS)
      this.#retryAtMs = nowMs + ENTER_PAUSE_MS;
    else {
      this.#reportProblem(reason);
      this.#stay();
    }
  }

  #started(nowMs: number): void {
    if (this.#activity.kind !== 'changing') return;
    this.#present = this.#activity.part;
    this.#stay();
    this.#follow(nowMs);
  }

  /**
   * Handles a failure to start the new role. A node that is already a member keeps its cluster data
   * and retries later, and any other node returns home.
   */
  #startFailed(reason: string, nowMs: number): void {
    if (this.#activity.kind !== 'changing' || this.#activity.part.kind === 'free') return;
    const { part } = this.#activity;
    const isMember = this.#present.kind !== 'free';
    this.#reportProblem(reason);
    if (isMember) {
      this.#present = part;
      this.#wanted = part.formation;
      this.#activity = { kind: 'stopped' };
      this.#retryAtMs = nowMs + RESTART_PAUSE_MS;
    } else this.#run({ kind: 'free' });
  }

  /**
   * Reports to the home, once per formation, that the node cannot take its role. The node continues
   * in its previous role until it receives another formation.
   */
  #reportProblem(reason: string): void {
    const { number = this.#failedNumber } = this.#wanted ?? {};
    if (number === this.#failedNumber) return;
    this.#failedNumber = number;
    this.#wanted = this.#present.kind === 'free' ? null : this.#present.formation;
    this.#effects.push({ type: 'reportProblem', number, reason });
  }

  #askWhenCutOff(nowMs: number): void {
    if (this.#present.kind === 'free' || (this.#isConnected && !this.#isHomeLost)) {
      this.#askAtMs = NEVER;
      this.#questions = 0;
    } else if (this.#askAtMs === NEVER) this.#askLater(nowMs);
  }

  #askLater(nowMs: number): void {
    this.#askAtMs = nowMs + backOffMs(this.#questions, FIRST_QUERY_MS, LAST_QUERY_MS);
    this.#questions += 1;
  }

  /**
   * Handles the home's response to a query. The cluster may have been dissolved while the node was
   * cut off from it, or while the cluster was cut off from its home.
   */
  #homeAnswered(formation: Formation | null | undefined, nowMs: number): void {
    const present = this.#present;
    const isCutOff = this.#askAtMs !== NEVER;
    if (formation === undefined || !isCutOff || present.kind === 'free') return;
    if (formation?.number === this.#failedNumber) return;
    const isOfOwnCluster = formation?.firstNumber === present.formation.firstNumber;
    // While the node is connected to its cluster, the cluster decides when it may leave.
    if (isOfOwnCluster && this.#isConnected) return;
    const part = partOf(formation, this.#node);
    const hasMoved = isOfOwnCluster && hasOtherAddress(present, part);
    if (isOfOwnCluster && !hasMoved && !isNewer(formation, this.#wanted)) return;
    this.#wanted = formation;
    if (hasMoved && this.#activity.kind === 'running') this.#run(part);
    else this.#follow(nowMs);
  }

  #timePassed(nowMs: number): void {
    if (nowMs >= this.#retryAtMs) {
      this.#retryAtMs = NEVER;
      if (this.#activity.kind === 'stopped') this.#run(this.#present);
      if (this.#activity.kind === 'entering')
        this.#effects.push({ type: 'enter', part: this.#activity.part });
    }
    if (nowMs < this.#askAtMs) return;
    this.#effects.push({ type: 'askHome' });
    this.#askLater(nowMs);
  }
}

/** Whether the address at which a worker reaches its cluster's orchestrator has changed. */
function hasOtherAddress(present: NodePart, next: NodePart): boolean {
  return (
    present.kind === 'worker' &&
    next.kind === 'worker' &&
    present.meetingPoint.url !== next.meetingPoint.url
  );
}
