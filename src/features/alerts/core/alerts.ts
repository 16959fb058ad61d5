/**
 * The alerts in the replicated state: for which nodes they fire, and which changes their webhooks
 * have not accepted yet. Because this is replicated, a new leader neither forgets a change nor
 * reports it twice.
 */

import type { Changes } from '../../../core/orchestrator/state/changes.ts';
import type { OrchestratorState, StatePart } from '../../../core/orchestrator/state/state.ts';
import { describeNodes } from './condition.ts';
import { alertLimits } from './limits.ts';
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
  readonly phase: AlertPhase;
  readonly atMs: number;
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

  toJSON(): unknown {
    return [...this.records];
  }

  restore(stored: unknown): void {
    this.records = new Map(stored as [string, AlertRecord][] | undefined);
  }
}

/** A decision of the leader about an alert. */
export type AlertStep =
  | {
      readonly do: 'change';
      readonly alert: string;
      readonly phase: AlertPhase;
      readonly nodes: readonly WatchedNode[];
    }
  /** The webhook has accepted all changes up to this number. */
  | { readonly do: 'deliver'; readonly alert: string; readonly upTo: number };

/** Applies a step, unless it has become outdated. */
export function applyAlertStep(
  state: OrchestratorState,
  step: AlertStep,
  atMs: number,
  changes: Changes,
): void {
  const alert = state.part(AlertTable).records.get(step.alert);
  if (!alert) return;
  changes.changedResources.add(`Alert/${step.alert}`);
  if (step.do === 'deliver')
    alert.undelivered = alert.undelivered.filter(({ number }) => number > step.upTo);
  else changePhase(state, alert, step, atMs, changes);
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
