/**
 * Decides when symptoms become an alert, and when the alert is resolved. Both take time, so that a
 * restart or a flapping link raises no alert and resolves none.
 *
 *  - alerts/unknown-is-not-resolved: An alert keeps firing for a site that is offline, and while a
 *    new leader waits for its children to report. A revoked child will not report again.
 *  - alerts/current-reason: The reason of a firing alert follows its cause, but only another
 *    release is worth a notification.
 */

import { isEqual } from '../../../core/base/equal.ts';
import { reportedReason } from '../../../core/model/messages/messages.ts';
import type { OrchestratorContext } from '../../../core/orchestrator/context.ts';
import type { ViewContext } from '../../../core/orchestrator/views/views.ts';
import { SiteIndex } from '../../../services/sites/core/site-index.ts';
import { type AlertStep, AlertTable } from './alerts.ts';
import { isDownAt } from './causes.ts';
import { alertLimits } from './limits.ts';
import { childOf, ProblemBudget, siteBelowOf } from './problem-budget.ts';
import {
  BELOW,
  idOf,
  isInVolumeRecords,
  OWN_SOURCE,
  PROBLEM_TYPES,
  type Problem,
  type ProblemSubject,
} from './problems.ts';
import { type Symptom, SymptomFinder } from './symptoms.ts';

/** How long a service, a link or a disk must be healthy before its alert is resolved. */
const RECOVERY_MS = 60_000;
/** The same for what a cluster reports. The cluster has already waited for `RECOVERY_MS`. */
const REPORTED_RECOVERY_MS = 15_000;
/** The time that children get to connect to a new leader and report. */
const WARM_UP_MS = 120_000;
/** The minimum time between two changes to the sites or the reason of an alert. */
const UPDATE_MS = 60_000;
/** The same if only figures differ, because each change is written and sent to the parent. */
const FIGURES_MS = 3_600_000;
/** A longer gap between two checks is a suspended process or a clock that was set. */
const STEP_MS_MAX = 10_000;

interface Sighting {
  /** The shortest delay of the symptoms so far. The time counts from the first such symptom. */
  delayMs: number;
  firstMs: number;
  lastMs: number;
}

interface TrackedProblem {
  readonly subject: ProblemSubject;
  readonly bySource: Map<string, Sighting>;
  changedMs: number;
}

export class ProblemTracker {
  readonly #context: OrchestratorContext;
  readonly #views: () => ViewContext;
  readonly finder: SymptomFinder;
  readonly #tracked = new Map<string, TrackedProblem>();
  /** How long this replica has been checking. All times in `#tracked` are on this scale. */
  #observedMs = 0;
  #checkedAtMs: number | null = null;

  constructor(context: OrchestratorContext, views: () => ViewContext) {
    this.#context = context;
    this.#views = views;
    this.finder = new SymptomFinder(context);
    context.feed.subscribe({
      observationsReset: () => {
        this.#tracked.clear();
        this.#observedMs = 0;
        this.#checkedAtMs = null;
      },
    });
  }

  /** Returns the steps that bring the replicated problems up to date. */
  check(): AlertStep[] {
    const { nowMs, state } = this.#context;
    const { problems } = state.part(AlertTable);
    if (this.#checkedAtMs === null) this.finder.touchAll();
    else this.#observedMs += Math.min(Math.max(0, nowMs - this.#checkedAtMs), STEP_MS_MAX);
    this.#checkedAtMs = nowMs;
    const present = this.#noteSymptoms();
    for (const problem of problems.values())
      for (const source of problem.sources) this.#sightingOf(problem, source);
    const steps: AlertStep[] = [];
    const budget = new ProblemBudget(problems);
    // An entry has a limited size, so alerts that keep changing must not always come first.
    const queue = [...this.#tracked].sort(([, a], [, b]) => a.changedMs - b.changedMs);
    for (const [id, tracked] of queue) {
      const step = this.#decide(tracked, present.get(id) ?? new Map(), problems.get(id), budget);
      if (step && steps.length < alertLimits.problemSteps) steps.push(step);
      if (tracked.bySource.size === 0 && !problems.has(id)) this.#tracked.delete(id);
    }
    return steps;
  }

  /** Called with the steps that are proposed, so that their alerts do not change again at once. */
  proposed(steps: readonly AlertStep[]): void {
    for (const step of steps) {
      const tracked = step.do === 'raise' && this.#tracked.get(idOf(step.problem));
      if (tracked) tracked.changedMs = this.#observedMs;
    }
  }

  /** Returns the current symptoms by problem and source. */
  #noteSymptoms(): Map<string, Map<string, Symptom>> {
    const present = new Map<string, Map<string, Symptom>>();
    const counts = this.#countSightings();
    for (const symptom of this.finder.find(this.#views())) {
      const { level, source } = symptom;
      if (level === BELOW && !this.#tracked.get(idOf(symptom))?.bySource.has(source)) {
        const count = sharesOf(source).reduce((sum, one) => sum + (counts.get(one) ?? 0), 0);
        if (count >= alertLimits.childSightings) continue;
        countSighting(counts, source);
      }
      const sighting = this.#sightingOf(symptom, symptom.source);
      if (symptom.delayMs < sighting.delayMs) {
        sighting.delayMs = symptom.delayMs;
        sighting.firstMs = this.#observedMs;
      }
      sighting.lastMs = this.#observedMs;
      const bySource = present.get(idOf(symptom)) ?? new Map<string, Symptom>();
      if (symptom.delayMs <= (bySource.get(symptom.source)?.delayMs ?? Infinity))
        bySource.set(symptom.source, symptom);
      present.set(idOf(symptom), bySource);
    }
    return present;
  }

  /** Counts, for each child, the sightings of the alerts whose names the child could invent. */
  #countSightings(): Map<string, number> {
    const counts = new Map<string, number>();
    for (const { bySource, subject } of this.#tracked.values())
      for (const source of subject.level === BELOW ? bySource.keys() : [])
        countSighting(counts, source);
    return counts;
  }

  #sightingOf({ level, name, type }: ProblemSubject, source: string): Sighting {
    const subject = { type, name, level };
    const id = idOf(subject);
    const tracked = this.#tracked.get(id) ?? {
      subject,
      bySource: new Map(),
      changedMs: -UPDATE_MS,
    };
    const sighting = tracked.bySource.get(source) ?? {
      delayMs: Infinity,
      firstMs: this.#observedMs,
      lastMs: this.#observedMs,
    };
    tracked.bySource.set(source, sighting);
    this.#tracked.set(id, tracked);
    return sighting;
  }

  #decide(
    { bySource, changedMs, subject }: TrackedProblem,
    present: ReadonlyMap<string, Symptom>,
    firing: Problem | undefined,
    budget: ProblemBudget,
  ): AlertStep | null {
    const before = new Set(firing?.sources);
    const sources: string[] = [];
    let sinceMs = firing?.sinceMs;
    for (const [source, sighting] of this.#isGone(subject) ? [] : bySource) {
      const symptom = present.get(source);
      if (!symptom && this.#hasRecovered(subject, source, sighting, before.has(source))) {
        if (!before.has(source)) bySource.delete(source);
        continue;
      }
      const lastedMs = this.#observedMs - sighting.firstMs;
      const isDue = symptom !== undefined && lastedMs >= symptom.delayMs;
      if (isDue) sinceMs ??= symptom.sinceMs ?? this.#context.nowMs - lastedMs;
      if (isDue || before.has(source) || (symptom && source !== OWN_SOURCE)) sources.push(source);
    }
    if (this.#isGone(subject)) bySource.clear();
    if (sinceMs === undefined) return null;
    if (firing && sources.length > 0 && this.#observedMs - changedMs < UPDATE_MS) return null;
    const kept = budget.admit(subject, sources, before);
    if (kept.length === 0) return firing ? { do: 'clear', problem: idOf(subject) } : null;
    const [first = OWN_SOURCE] = kept;
    const earlier = firing?.sources[0] === first ? firing.reason : '';
    const reason = reportedReason(present.get(first)?.reason || earlier);
    const problem = { ...subject, sources: kept, reason, sinceMs };
    if (!firing) return { do: 'raise', problem };
    const release = findReleaseIn(reason);
    if (release && release !== findReleaseIn(firing.reason))
      return { do: 'raise', problem, hasNewRelease: true };
    const compared = this.#observedMs - changedMs < FIGURES_MS ? withoutFigures : String;
    const isSame = isEqual(kept, firing.sources) && compared(reason) === compared(firing.reason);
    return isSame ? null : { do: 'raise', problem };
  }

  /** Whether the subject is a service of this orchestrator that does not exist, or no longer. */
  #isGone({ level, name, type }: ProblemSubject): boolean {
    if (level !== 0 || PROBLEM_TYPES[type].kind !== 'service') return false;
    return this.#context.state.services.get(name)?.deleting ?? true;
  }

  #hasRecovered(
    subject: ProblemSubject,
    source: string,
    sighting: Sighting,
    isFiring: boolean,
  ): boolean {
    const { level, type } = subject;
    // A replacement box reports no alerts at first, although the service is still down there.
    if (isFiring && source !== OWN_SOURCE && isDownAt(subject, source, this.#views()))
      sighting.lastMs = this.#observedMs;
    const healthyMs = this.#observedMs - sighting.lastMs;
    if (isInVolumeRecords({ level, type })) return healthyMs >= RECOVERY_MS;
    if (source !== OWN_SOURCE) {
      if (this.#context.state.children.get(childOf(source))?.record.isRevoked) return true;
      const contact = this.#context.local(SiteIndex).statusOf(source)?.contact ?? 'online';
      return !(isFiring && contact !== 'online') && healthyMs >= REPORTED_RECOVERY_MS;
    }
    if (type === 'TaskFailed' || type === 'Declared') return true; // these rest on the log alone
    return healthyMs >= RECOVERY_MS && !(isFiring && this.#observedMs < WARM_UP_MS);
  }
}

/** A site below a region counts twice, so it can use only half of what the region may. */
function sharesOf(source: string): string[] {
  return [childOf(source), siteBelowOf(source)].filter(Boolean);
}

function countSighting(counts: Map<string, number>, source: string): void {
  for (const share of sharesOf(source)) counts.set(share, (counts.get(share) ?? 0) + 1);
}

/** A cluster reports only the text of its alert. */
function findReleaseIn(reason: string): string | undefined {
  return /\bversion \d+\b/.exec(reason)?.[0];
}

function withoutFigures(reason: string): string {
  return reason.replaceAll(/\d[\w.]*/g, '');
}
