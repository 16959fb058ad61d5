/**
 * The operator's side of the upgrade of one node (ADR 0045): chooses the next order from the last
 * report. All state is on the node, so an upgrade that was interrupted can be repeated.
 */

import { unreachable } from '../../../core/base/assert.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import type { MachineHold } from '../../../core/model/rollouts/maintenance.ts';
import { upgradeLimits } from './limits.ts';
import type { UpgradeOrder, UpgradeReport } from './schema.ts';

export type UpgradeOutcome =
  | { readonly type: 'upgraded'; readonly from: string }
  /** The node already had this version. */
  | { readonly type: 'unchanged' }
  /** The node has the package, and may not restart yet. */
  | { readonly type: 'staged'; readonly hold: MachineHold }
  /** The node was skipped and left unchanged. */
  | { readonly type: 'passedOver'; readonly reason: string }
  | { readonly type: 'failed'; readonly reason: string };

export type UpgradeMove =
  { readonly type: 'order'; readonly step: UpgradeOrder['step'] } | UpgradeOutcome;

/**
 * How long a node may be unreachable before its upgrade fails. This covers the launcher's full
 * trial period, plus time for the old version to reconnect.
 */
const SILENCE_MS = limits.upgradeTrialMs + 60_000;
/**
 * A node that has not received an order yet is skipped after being unreachable for this long. The
 * wait allows for an election that the previous restart may have triggered on the route to the
 * node.
 */
const FIRST_SILENCE_MS = 30_000;

const ASK_AGAIN = { type: 'order', step: 'report' } as const;

interface UpgradeGoal {
  readonly version: string;
  /** The platforms for which there is a package. */
  readonly platforms: readonly string[];
}

export class NodeUpgrade {
  readonly #goal: UpgradeGoal;
  /** The most advanced upgrade step that has been ordered so far. */
  #stage: 'none' | 'prepare' | 'restart' = 'none';
  #from = '';
  readonly #startedMs: number;
  #heardMs: number;

  constructor(goal: UpgradeGoal, nowMs: number) {
    this.#startedMs = nowMs;
    this.#heardMs = nowMs;
    this.#goal = goal;
  }

  /** Whether the orchestrator should expect the node to be offline. */
  get isRestarting(): boolean {
    return this.#stage === 'restart';
  }

  reported(report: UpgradeReport, nowMs: number): UpgradeMove {
    if (report.phase !== 'idle' && nowMs - this.#startedMs > upgradeLimits.nodeUpgradeMs) {
      const reason = `it still reports "${report.phase}" after ${upgradeLimits.nodeUpgradeMs / 60_000} minutes`;
      return { type: 'failed', reason };
    }
    if (report.phase === 'starting') return this.#wait('it has not joined its group', nowMs);
    this.#heardMs = nowMs;
    if (report.version === this.#goal.version) return this.#hasNewVersion(report);
    if (!this.#goal.platforms.includes(report.platform)) {
      const reason = `its platform is ${report.platform}, but the package is for ${this.#goal.platforms.join(' and ')}`;
      return { type: 'passedOver', reason };
    }
    this.#from = report.version;
    return this.#hasOldVersion(report);
  }

  /** Decides the next move when the node, or an orchestrator on the route to it, is unreachable. */
  unanswered(problem: string, nowMs: number): UpgradeMove {
    if (this.#stage !== 'none') return this.#wait(problem, nowMs);
    const isOffline = nowMs - this.#heardMs >= FIRST_SILENCE_MS;
    return isOffline ? { type: 'passedOver', reason: problem } : ASK_AGAIN;
  }

  #wait(problem: string, nowMs: number): UpgradeMove {
    if (nowMs - this.#heardMs < SILENCE_MS) return ASK_AGAIN;
    return { type: 'failed', reason: `no report for ${SILENCE_MS / 1000} s: ${problem}` };
  }

  #hasNewVersion({ phase }: UpgradeReport): UpgradeMove {
    if (phase !== 'trial' && phase !== 'restarting')
      return this.#stage === 'none'
        ? { type: 'unchanged' }
        : { type: 'upgraded', from: this.#from };
    this.#stage = 'restart';
    return phase === 'trial' ? { type: 'order', step: 'confirm' } : ASK_AGAIN;
  }

  #hasOldVersion({ hold, phase, problem, version }: UpgradeReport): UpgradeMove {
    if (phase === 'restarting' || phase === 'starting') return ASK_AGAIN;
    if (this.#stage === 'none') {
      this.#stage = 'prepare';
      return { type: 'order', step: 'prepare' };
    }
    switch (phase) {
      case 'preparing':
        return ASK_AGAIN;
      case 'prepared':
        if (hold) return { type: 'staged', hold };
        this.#stage = 'restart';
        return { type: 'order', step: 'restart' };
      case 'failed':
        return { type: 'failed', reason: problem };
      case 'trial':
        return { type: 'failed', reason: `another upgrade has started ${version} there` };
      case 'idle':
        if (this.#stage === 'prepare') return { type: 'order', step: 'prepare' };
        return { type: 'failed', reason: `it was stopped during the trial, and runs ${version}` };
      default:
        return unreachable(phase);
    }
  }
}
