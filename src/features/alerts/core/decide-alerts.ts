/**
 * Compares the conditions of alerts with what is known of the nodes, without changing anything.
 *
 * An alert fires once for a node, until it is resolved. Missing data leaves an alert as it is, so
 * it keeps firing while a new leader has too few readings.
 */

import { METERED_HEARTBEAT_MS } from '../../../core/model/messages/heartbeat.ts';
import { READING_MS } from '../../../core/model/messages/node-use.ts';
import {
  labelsOfNode,
  matches,
  parseSelector,
  type Selector,
} from '../../../core/model/selector.ts';
import { offlineForMs } from '../../../core/orchestrator/children/failure-detection.ts';
import { summaryOf } from '../../../core/orchestrator/children/node-labels.ts';
import type { Observations } from '../../../core/orchestrator/children/observations.ts';
import { claimOn } from '../../../core/orchestrator/state/queries.ts';
import type { ChildState, ResourceRecord } from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import type { NodeUses } from '../../../core/orchestrator/views/node-uses.ts';
import { type AlertStep, AlertTable, isHealthAlert, type WatchedNode } from './alerts.ts';
import { DEFAULT_WINDOW_MS } from './condition.ts';
import { alertLimits } from './limits.ts';
import type { StoredAlertSpec } from './schema.ts';

/**
 * A firing alert is resolved only below this fraction of its threshold, so that it does not flap.
 */
const RECOVERY = 0.95;
/**
 * The grace period that a node has to connect to a new leader before it can be considered silent.
 */
const CONNECT_MS = 60_000;

/** The alerts that should fire for a node because of its readings, with the values in percent. */
export type NodeAlerts = Readonly<Record<string, number | null>>;

export interface AlertContext {
  readonly atPeers: ReadonlyMap<string, NodeAlerts>;
  readonly state: OrchestratorState;
  readonly observations: Observations;
  readonly uses: NodeUses;
  readonly nowMs: number;
}

/**
 * Whether an alert should fire for a node. `value` is the measured percentage, or null if there is
 * none.
 */
interface Verdict {
  readonly isFiring: boolean;
  readonly value: number | null;
}

const QUIET: Verdict = { isFiring: false, value: null };

function nodeAlertsOf(state: OrchestratorState): ResourceRecord[] {
  return state.resourcesOf('Alert').filter(({ name }) => !isHealthAlert(state, name));
}

export function decideAlerts(context: AlertContext): AlertStep[] {
  const { state } = context;
  return nodeAlertsOf(state).flatMap((resource): AlertStep[] => {
    const judge = new AlertJudge(resource, context);
    const firing: WatchedNode[] = [];
    const resolved: WatchedNode[] = judge.removedNodes();
    for (const child of state.children.values()) {
      const { isFiring, value } = judge.verdictOn(child);
      const { name } = child.record;
      if (isFiring !== judge.isFiring(name)) (isFiring ? firing : resolved).push({ name, value });
    }
    // The log would ignore the others, and they would be proposed again after every check.
    firing.splice(judge.freeNodes);
    const { name: alert } = resource;
    return [
      ...(firing.length > 0
        ? [{ do: 'change', alert, phase: 'firing', nodes: firing } as const]
        : []),
      ...(resolved.length > 0
        ? [{ do: 'change', alert, phase: 'resolved', nodes: resolved } as const]
        : []),
    ];
  });
}

/**
 * With leadership on demand: for a node of this replica, the alerts that should fire, with the
 * values that trigger them.
 */
export function alertsByUse(context: AlertContext): (node: string) => NodeAlerts {
  const { children } = context.state;
  const judges = nodeAlertsOf(context.state)
    .filter(({ spec }) => (spec as StoredAlertSpec).metric !== 'silent')
    .map((resource) => [resource.name, new AlertJudge(resource, context)] as const);
  return (node) => {
    const child = children.get(node);
    const verdicts = judges.map(
      ([alert, judge]) => [alert, child && judge.verdictOn(child)] as const,
    );
    return Object.fromEntries(
      verdicts.flatMap(([alert, verdict]) => (verdict?.isFiring ? [[alert, verdict.value]] : [])),
    );
  };
}

class AlertJudge {
  readonly #alert: string;
  readonly #spec: StoredAlertSpec;
  readonly #selector: Selector;
  readonly #context: AlertContext;
  readonly #firing: ReadonlySet<string>;

  constructor({ name, spec }: ResourceRecord, context: AlertContext) {
    this.#alert = name;
    this.#spec = spec as StoredAlertSpec; // parsed when it was applied
    const selector = parseSelector(this.#spec.select);
    this.#selector = selector.ok ? selector.value : [];
    this.#context = context;
    this.#firing = new Set(
      context.state
        .part(AlertTable)
        .records.get(name)
        ?.firing.map((node) => node.name),
    );
  }

  /** For how many more nodes the alert can fire. */
  get freeNodes(): number {
    return Math.max(0, alertLimits.firingNodes - this.#firing.size);
  }

  isFiring(node: string): boolean {
    return this.#firing.has(node);
  }

  removedNodes(): WatchedNode[] {
    const { children } = this.#context.state;
    return [...this.#firing].flatMap((name) => (children.has(name) ? [] : { name, value: null }));
  }

  verdictOn(child: ChildState): Verdict {
    const { observations, state } = this.#context;
    const { isFree, name } = child.record;
    const known = this.#spec.metric === 'silent' ? this.#silenceOf(name) : this.#useOf(name);
    const verdict = known ?? { isFiring: this.isFiring(name), value: null };
    // Return early, because comparing labels takes much longer and is unnecessary for most nodes.
    if (!verdict.isFiring) return verdict;
    if (!this.#isSelected(child)) return QUIET;
    // A free node without a session is working in a formed cluster, so that cluster's alerts watch
    // it instead.
    const isAway = isFree && !observations.hasSession(name);
    return isAway && claimOn(state, name)?.isReserved ? QUIET : verdict;
  }

  /** Whether the alert's selector matches the child. A cluster matches if any of its nodes does. */
  #isSelected(child: ChildState): boolean {
    const { kind, name } = child.record;
    const link = this.#context.observations.children.get(name);
    const summary = this.#selector.length > 0 && link ? summaryOf(child, link) : null;
    // The labels of a node that was lost together with the last leader are unknown. Assume that it
    // matches, because a false alert is better than a missed one.
    if (summary === null) return true;
    return kind === 'node'
      ? matches(this.#selector, labelsOfNode(summary))
      : summary.groups.some(({ labels }) => matches(this.#selector, labels));
  }

  #silenceOf(child: string): Verdict | null {
    const { nowMs, observations } = this.#context;
    if (observations.hasSession(child)) return QUIET;
    const link = observations.children.get(child);
    if (!link) return null;
    const { for: windowMs = DEFAULT_WINDOW_MS } = this.#spec;
    const connectMs = link.isMetered ? METERED_HEARTBEAT_MS : CONNECT_MS;
    const patienceMs = link.hasConnected ? windowMs : Math.max(windowMs, connectMs);
    return offlineForMs(link, nowMs) > patienceMs ? { isFiring: true, value: null } : null;
  }

  #useOf(node: string): Verdict | null {
    const { above = 100, for: windowMs = DEFAULT_WINDOW_MS, metric } = this.#spec;
    const { atPeers, nowMs, observations, uses } = this.#context;
    if (metric === 'silent' || metric === 'health') return null;
    if (typeof observations.children.get(node)?.via === 'string') {
      const alerts = atPeers.get(node) ?? null;
      const isFiring = alerts !== null && Object.hasOwn(alerts, this.#alert);
      return alerts && { isFiring, value: alerts[this.#alert] ?? null };
    }
    const minutes = Math.max(1, Math.ceil(windowMs / READING_MS));
    const value = uses.of(node)?.recentMean(metric, minutes, nowMs) ?? null;
    if (value === null) return null;
    return { isFiring: value > above * (this.isFiring(node) ? RECOVERY : 1), value };
  }
}
