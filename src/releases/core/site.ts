/**
 * The state machine of one application at one site (ADR 0025). The parent only moves the wanted
 * revision. The site stages it, switches to it, judges it, and reverts to the last good revision.
 * Every step is one log entry, so a power cut loses only the facts, which the nodes report again.
 * The orchestrator that declares an application takes the same steps, but never lags behind itself.
 *
 * Invariants:
 *  - site/gated-switch: A switch begins only while the gate is open. A site that has never had
 *    waves, a pause or windows has no gate, and the reconciler begins its switch as it stages.
 *  - site/finish-first: A revision that cannot switch yet never interrupts a switch or a rollback
 *    that is advancing. The site could otherwise run a mix of two revisions for days.
 *  - site/spare-migrations: Only an urgent revision interrupts a migration. For a one-off step, the
 *    node sees to that, because it stages no successor before the step has ended.
 *  - site/no-wait-for-fix: A site stays on a failing revision, or on a mix of two, only until it
 *    knows that the next one needs time. It then retreats to the last good revision, once.
 *  - site/rejection-holds: A site does not try a revision that it has rejected until the parent
 *    asks for that again.
 */
import { unreachable } from '../../core/base/assert.ts';

/** Revisions are only compared, so any id will do. */
export interface SiteRevisions<Id> {
  /** What the parent has assigned. */
  readonly wanted: Id;
  /** Downloaded and placed beside the active revision, but not started. */
  readonly staged: Id | null;
  /** The last revision whose switch has begun. */
  readonly active: Id;
  /** The last revision that has worked here. */
  readonly good: Id | null;
  /** Set if the site refuses the wanted revision. A `request` has chosen the active one itself. */
  readonly rejection: 'failure' | 'request' | null;
  /** The wanted revision has been staged before, and has had to make way for the last good one. */
  readonly hasRetreated: boolean;
}

/** Whether waves, pauses, pins and windows let the wanted revision switch now. */
export type Gate = 'closed' | 'open' | 'urgent';

/** How far the active revision has got. */
export type SwitchProgress =
  /** Nothing is under way that would end without an operator or another revision. */
  | 'settled'
  /** It is starting, and its verdict is still to come. */
  | 'trial'
  /** Like `trial`, but its programs may be migrating their data (`update.rollback: manual`). */
  | 'migrating'
  /** It has worked before, and is about to replace what runs. */
  | 'returning'
  /** Like `returning`, but it has to download its programs again. */
  | 'downloading'
  /** That download has not advanced for a long time. */
  | 'stalled';

/** What the site observes. A fact is read only if the step depends on it. */
export interface SwitchFacts {
  /** On the staged revision, or else on the active one. Silence and downloads leave it open. */
  readonly verdict: 'open' | 'worked' | 'failed';
  readonly progress: SwitchProgress;
  readonly gate: Gate;
  /** The staged members could start at once: no download, lock or migration is in their way. */
  readonly isPrepared: boolean;
  /** The staged revision is late, and the active one fails or is only partly switched. */
  readonly isStranded: boolean;
}

export type SiteStep =
  /** The wanted revision becomes the staged one. */
  | 'stage'
  /** The staged revision becomes the active one. */
  | 'switch'
  /** The judged revision becomes the last good one. */
  | 'accept'
  /** The last good revision becomes the active one, and the judged one is rejected if wanted. */
  | 'revert'
  /** Like `revert`, but the staged revision has not failed, so it will be staged again. */
  | 'retreat';

/** Null if the site has to wait. */
export function stepSite<Id>(site: SiteRevisions<Id>, facts: SwitchFacts): SiteStep | null {
  const { active, good, hasRetreated, rejection, staged, wanted } = site;
  const canReturn = good !== null && (good !== active || good !== (staged ?? active));
  // The parent has withdrawn the revision on trial, in favour of one that this site has rejected.
  if (rejection === 'failure' && canReturn) return 'revert';
  if (staged !== null && staged !== wanted && rejection === null) return 'stage';
  if (staged !== null && facts.gate !== 'closed' && facts.isPrepared) return 'switch';
  if (facts.verdict !== 'open') return facts.verdict === 'worked' ? 'accept' : 'revert';
  if (staged !== null) return canReturn && !hasRetreated && facts.isStranded ? 'retreat' : null;
  return wanted !== active && rejection === null && mayStage(hasRetreated, facts) ? 'stage' : null;
}

function mayStage(hasRetreated: boolean, facts: SwitchFacts): boolean {
  switch (facts.progress) {
    case 'settled':
      return true;
    case 'trial':
    case 'stalled':
      return facts.gate !== 'closed';
    case 'migrating':
      return facts.gate === 'urgent';
    case 'returning':
      return facts.gate === 'urgent' && !hasRetreated;
    case 'downloading':
      return facts.gate !== 'closed' && !hasRetreated;
    default:
      return unreachable(facts.progress);
  }
}
