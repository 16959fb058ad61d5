/**
 * The alerts in the replicated state: for which nodes they fire, and which changes their webhooks
 * have not accepted yet. Because this is replicated, a new leader neither forgets a change nor
 * reports it twice.
 */

import type { ActiveAlert } from '../../../core/model/views/active-alert.ts';
import type { Changes } from '../../../core/orchestrator/state/changes.ts';
import type { OrchestratorState, StatePart } from '../../../core/orchestrator/state/state.ts';
import { describeNodes } from './condition.ts';
import { alertLimits } from './limits.ts';
import { activeAlertOf, describeAlert, idOf, type Problem } from './problems.ts';
import type { StoredAlertSpec } from './schema.ts';

/** A node or a cluster that an alert watches. */
export interface WatchedNode {
  readonly name: string;
  /** The usage in percent. Null if the alert is about silence, or the value is not known. */
  readonly value: number | null;
}

type AlertPhase = 'firing' | 'resolved';

export interface AlertChange extends WatchedNode {
  /** The sequence number of this change within its alert. */
  readonly number: number;
  /** `updated` means that a problem has spread to more sites, or is about another release. */
  readonly phase: AlertPhase | 'updated';
  readonly atMs: number;
  /** With the metric `health`: the default alert, whose id is `name`. */
  readonly problem?: ActiveAlert;
}

export interface AlertRecord {
  firing: readonly (WatchedNode & { readonly sinceMs: number })[];
  /** Changes that the webhook has not accepted yet, oldest first. */
  undelivered: readonly AlertChange[];
  lastNumber: number;
}

/** The state of each alert by name. The specs of alerts are stored as resources. */
export class AlertTable implements StatePart {
  records = new Map<string, AlertRecord>();
  /** The default alerts that are firing, by id. */
  problems = new Map<string, Problem>();

  toJSON(): StoredAlerts {
    return { records: [...this.records], problems: [...this.problems.values()] };
  }

  restore(stored: unknown): void {
    const { problems = [], records = [] } = (stored ?? {}) as Partial<StoredAlerts>;
    this.records = new Map(records);
    this.problems = new Map(problems.map((problem) => [idOf(problem), problem]));
  }
}

interface StoredAlerts {
  readonly records: readonly (readonly [string, AlertRecord])[];
  readonly problems: readonly Problem[];
}

/** A decision of the leader about an alert. */
export type AlertStep =
  | {
      readonly do: 'change';
      readonly alert: string;
      readonly phase: AlertPhase;
      readonly nodes: readonly WatchedNode[];
    }
  /** A default alert begins to fire, or its sites or its reason have changed. */
  | { readonly do: 'raise'; readonly problem: Problem; readonly hasNewRelease?: true }
  | { readonly do: 'clear'; readonly problem: string }
  /** The webhook has accepted all changes up to this number. */
  | { readonly do: 'deliver'; readonly alert: string; readonly upTo: number };

/** Applies a step, unless it has become outdated. */
export function applyAlertStep(
  state: OrchestratorState,
  step: AlertStep,
  atMs: number,
  changes: Changes,
): void {
  if (step.do === 'raise' || step.do === 'clear') {
    changeProblem(state, step, atMs, changes);
    return;
  }
  const alert = state.part(AlertTable).records.get(step.alert);
  if (!alert || (step.do === 'change' && isHealthAlert(state, step.alert))) return;
  changes.changedResources.add(`Alert/${step.alert}`);
  if (step.do === 'deliver')
    alert.undelivered = alert.undelivered.filter(({ number }) => number > step.upTo);
  else changePhase(state, alert, step, atMs, changes);
}

function changeProblem(
  state: OrchestratorState,
  step: Extract<AlertStep, { do: 'raise' | 'clear' }>,
  atMs: number,
  changes: Changes,
): void {
  const { problems, records } = state.part(AlertTable);
  const id = step.do === 'raise' ? idOf(step.problem) : step.problem;
  const before = problems.get(id);
  const problem = step.do === 'raise' ? step.problem : before;
  if (!problem || (!before && problems.size >= alertLimits.problems)) return;
  if (step.do === 'raise') problems.set(id, problem);
  else problems.delete(id);
  const known = new Set(before?.sources);
  const hasSpread = problem.sources.some((source) => !known.has(source));
  if (step.do === 'raise' && !hasSpread && !step.hasNewRelease) return;
  const phase = step.do === 'clear' ? 'resolved' : before ? 'updated' : 'firing';
  const view = activeAlertOf(problem);
  for (const [name, record] of records) {
    if (!isHealthAlert(state, name)) continue;
    queueProblem(record, view, phase, atMs);
    changes.changedResources.add(`Alert/${name}`);
  }
  // An event's subject decides who may read it, and only these subjects exist here.
  if (view.declaredAt !== 'here' || view.kind === 'alert') return;
  changes.event(
    `${view.kind === 'site' ? 'cluster' : view.kind}/${view.name}`,
    phase === 'resolved' ? `alert resolved: ${view.summary}` : `alert: ${describeAlert(view)}`,
    phase === 'resolved' ? 'info' : 'warning',
  );
}

export function isHealthAlert(state: OrchestratorState, name: string): boolean {
  const spec = state.resource('Alert', name)?.spec as StoredAlertSpec | undefined;
  return spec?.metric === 'health';
}

export function queueProblem(
  record: AlertRecord,
  view: ActiveAlert,
  phase: AlertChange['phase'],
  atMs: number,
): void {
  const problem = { ...view, sites: view.sites.slice(0, alertLimits.waitingSites) };
  const change = { name: view.id, value: null, number: ++record.lastNumber, phase, atMs, problem };
  record.undelivered = [...record.undelivered, change].slice(-alertLimits.waitingChanges);
}

function changePhase(
  state: OrchestratorState,
  alert: AlertRecord,
  { alert: name, nodes, phase }: Extract<AlertStep, { do: 'change' }>,
  atMs: number,
  changes: Changes,
): void {
  const isFiring = phase === 'firing';
  const before = new Set(alert.firing.map((node) => node.name));
  const changed = nodes
    .filter((node) => before.has(node.name) !== isFiring)
    .slice(0, isFiring ? alertLimits.firingNodes - before.size : before.size);
  if (changed.length === 0) return;
  const names = new Set(changed.map((node) => node.name));
  alert.firing = isFiring
    ? [...alert.firing, ...changed.map((node) => ({ ...node, sinceMs: atMs }))]
    : alert.firing.filter((node) => !names.has(node.name));
  const spec = state.resource('Alert', name)?.spec as StoredAlertSpec | undefined;
  if (spec?.webhook) {
    const added = changed.map((node) => ({ ...node, number: ++alert.lastNumber, phase, atMs }));
    alert.undelivered = [...alert.undelivered, ...added].slice(-alertLimits.waitingChanges);
  }
  changes.event(
    `alert/${name}`,
    `${isFiring ? 'fires' : 'is resolved'} for ${describeNodes(changed)}`,
    isFiring ? 'warning' : 'info',
  );
}
