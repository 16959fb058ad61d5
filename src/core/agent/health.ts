/**
 * The health checks of the instances on a node. They work without a parent.
 *
 *   startup    runs alone until it has passed once
 *   readiness  a started instance is STARTING until it is ready for the first time, then RUNNING.
 *              It can lose its readiness and regain it
 *   liveness   an instance that fails this check is restarted
 *
 * After a restart of tendril, an instance that has been ready since its start counts as ready until
 * checks say otherwise. Its startup check is not repeated, because a program that started long ago
 * may no longer pass it. For other instances the checks start over.
 *
 * Without a readiness check, a service that declares TCP ports is ready once its program listens on
 * them, and other services are ready immediately. Neither is checked again.
 *
 * With `health.engine`, the container engine runs the check and counts its failures. The readiness
 * check then only reads the engine's result or, if the container has no check, tests the
 * assignment's `requiredPorts`. To know those for the next version, the node watches which ports
 * the container opens within `update.deadline` of its start (trial-ports.ts).
 */
import type { Random } from '../base/prng.ts';
import { type Endpoint, reasonWithOutput, reportedReason } from '../model/messages/messages.ts';
import { type CheckKind, portKeyOf } from '../model/spec/health.ts';
import type { ServiceSpec } from '../model/spec/service.ts';
import type { AgentInput, EmitEffect } from './contract.ts';
import type { InstanceOnNode } from './instance-on-node.ts';

type RepeatedKind = CheckKind | 'ports';

/** One of the checks of an instance whose process is running. */
interface RepeatedCheck {
  readonly kind: RepeatedKind;
  readonly sinceMs: number;
  /**
   * Whether this check decides when the instance first becomes ready. Until then it repeats in
   * quick succession.
   */
  isFirst: boolean;
  /** The number of the request in flight, or null. There is at most one at a time. */
  request: number | null;
  /** Consecutive failures. */
  failures: number;
  nextAtMs: number;
}

export interface InstanceHealth {
  /** The instance's endpoints, which are reported to the parent once it is ready. */
  endpoints: readonly Endpoint[];
  checks: readonly RepeatedCheck[];
  /** The number of checks started so far that connect to the instance, as its users do. */
  connectingChecks: number;
  /** The program's latest output, as far as it explains why the instance is not ready. */
  output: string;
  nextOutputMs: number;
  /** Whether the consecutive failures of the readiness check have reached its threshold. */
  isUnhealthy: boolean;
}

const FIRST_CHECK_MS = 50;
/** The longest delay between checks that repeat in quick succession. */
const FIRST_PAUSE_MAX_MS = 1_000;
/** If an instance becomes ready within this time, its problem is never reported to the parent. */
const UNREPORTED_MS = 1_000;
/** How often the output of an instance is read while it is not ready. */
const OUTPUT_EACH_MS = 10_000;
/** How the engine's result is read. The runtime caches it, so reading it is cheap. */
const ENGINE_CHECK = { interval: 5_000, threshold: 1, firstPauseMaxMs: 250 };
const AWAITED = 'has not completed yet';

export class HealthChecks {
  readonly #emit: EmitEffect;
  readonly #random: Random;
  /** Numbers all requests of this agent, so that a late result cannot count for a later start. */
  #latestRequest = 0;

  constructor(emit: EmitEffect, random: Random) {
    this.#emit = emit;
    this.#random = random;
  }

  /**
   * Call this when the process of `instance` is running, because it was started or has survived a
   * restart of tendril.
   */
  begin(instance: InstanceOnNode, endpoints: readonly Endpoint[], nowMs: number): void {
    instance.health = {
      endpoints,
      checks: [],
      connectingChecks: 0,
      output: '',
      nextOutputMs: nowMs + UNREPORTED_MS,
      isUnhealthy: false,
    };
    if (instance.migration?.awaitsGuest) return; // the checks begin when the guest runs
    const { startup } = instance.assignment.spec.health;
    if (startup === undefined || instance.state === 'RUNNING') this.#startupPassed(instance, nowMs);
    // The first check runs immediately. Its failure does not count, so that an instance gets
    // `threshold` full intervals.
    else instance.health.checks = [{ ...newCheck('startup', FIRST_CHECK_MS, nowMs), failures: -1 }];
  }

  /** Records whether another instance waits for this one to complete, which delays readiness. */
  setAwaited(instance: InstanceOnNode, isAwaited: boolean, nowMs: number): void {
    if (isAwaited === instance.isAwaited) return;
    instance.isAwaited = isAwaited;
    if (instance.health === null) return;
    if (!isAwaited) this.begin(instance, instance.health.endpoints, nowMs);
    else if (instance.state === 'RUNNING')
      instance.setState('STARTING', nowMs, { reason: AWAITED });
  }

  checkWhenDue(instance: InstanceOnNode, nowMs: number): void {
    const { assignment, health } = instance;
    for (const check of health?.checks ?? []) {
      if (health === null || !isDue(check, nowMs)) continue;
      this.#latestRequest += 1;
      if (isConnecting(assignment.spec, check.kind)) health.connectingChecks += 1;
      const request = this.#latestRequest;
      const { kind } = check;
      check.request = request;
      check.nextAtMs =
        nowMs + (declaredCheck(assignment.spec, kind)?.interval ?? FIRST_PAUSE_MAX_MS);
      const withOutput =
        kind !== 'ports' && (isDecisive(check, instance) || isOutputDue(instance, nowMs));
      if (withOutput) health.nextOutputMs = nowMs + OUTPUT_EACH_MS;
      const { endpoints } = health;
      this.#emit({ type: 'checkHealth', assignment, endpoints, kind, request, withOutput });
    }
  }

  nextCheckMs({ health }: InstanceOnNode): number {
    let nextMs = Number.POSITIVE_INFINITY;
    for (const { request, nextAtMs } of health?.checks ?? [])
      if (request === null) nextMs = Math.min(nextMs, nextAtMs);
    return nextMs;
  }

  /**
   * Records the result of a check. Returns why the instance has to be restarted, or null if it
   * keeps running.
   */
  checked(
    instance: InstanceOnNode,
    result: Extract<AgentInput, { type: 'healthChecked' }>,
    nowMs: number,
  ): string | null {
    const { hasNoCheck, openPorts, outcome, output, problem, request } = result;
    const { health } = instance;
    const check = health?.checks.find((one) => one.request === request);
    if (health === null || check === undefined) return null;
    check.request = null;
    if (instance.isBusy) {
      // Ignore the result while an effect is in progress, but schedule another check, because the
      // process may keep running, as at the end of a live migration.
      check.nextAtMs = nowMs;
      return null;
    }
    if (openPorts) instance.reportOpenPorts(openPorts);
    if (check.kind === 'ports') {
      const { deadline } = instance.assignment.spec.update;
      const leftMs = check.sinceMs + deadline - nowMs;
      check.nextAtMs = nowMs + firstPauseMs(nowMs - check.sinceMs, leftMs);
      if (leftMs <= 0 || !hasUnseenPort(instance))
        health.checks = health.checks.filter((one) => one !== check);
      return null;
    }
    if (outcome === 'passed') {
      check.failures = 0;
      if (check.kind === 'readiness') health.isUnhealthy = false;
      this.#passed(instance, check, nowMs);
      if (hasNoCheck && !instance.assignment.requiredPorts)
        health.checks = health.checks.filter(({ kind }) => kind !== check.kind);
      return null;
    }
    if (outcome === 'failed') check.failures += 1;
    health.output = output ?? health.output;
    const { spec } = instance.assignment;
    const declared = declaredCheck(spec, check.kind);
    const reason = reasonWithOutput(
      spec.health[check.kind] ? `${check.kind}: ${problem}` : problem,
      health.output,
    );
    const hasFailed = declared !== undefined && check.failures >= declared.threshold;
    if (check.kind !== 'readiness' && hasFailed) return reason;
    if (check.kind === 'readiness') health.isUnhealthy = hasFailed && !hasNoCheck;
    if (check.kind !== 'liveness') this.#notReady(instance, check, reason, hasFailed, nowMs);
    return null;
  }

  #passed(instance: InstanceOnNode, check: RepeatedCheck, nowMs: number): void {
    if (check.kind === 'startup') this.#startupPassed(instance, nowMs);
    if (check.kind !== 'readiness') return;
    if (!instance.isReady) this.#becomeReady(instance, nowMs);
    if (!check.isFirst || instance.health === null) return;
    const others = instance.health.checks.filter((one) => one !== check);
    instance.health.checks = [...others, ...this.#repeated(instance, 'readiness', nowMs)];
  }

  #startupPassed(instance: InstanceOnNode, nowMs: number): void {
    const { health, assignment, state } = instance;
    if (health === null) return;
    const isStarting = state === 'STARTING';
    const isChecked =
      declaredCheck(assignment.spec, 'readiness') !== undefined ||
      (isStarting && hasTcpPort(assignment.spec));
    const first = { ...newCheck('readiness', FIRST_CHECK_MS, nowMs), isFirst: true };
    health.checks = [...this.#repeated(instance, 'liveness', nowMs), ...(isChecked ? [first] : [])];
    if (assignment.spec.health.engine && hasUnseenPort(instance))
      health.checks = [...health.checks, newCheck('ports', FIRST_CHECK_MS, nowMs)];
    if (isStarting && !isChecked) this.#becomeReady(instance, nowMs);
  }

  /**
   * Schedules the check of this kind, if the service declares one. It first runs after one to two
   * intervals, so that instances that started together are not checked together.
   */
  #repeated({ assignment }: InstanceOnNode, kind: CheckKind, nowMs: number): RepeatedCheck[] {
    const interval = declaredCheck(assignment.spec, kind)?.interval;
    if (interval === undefined) return [];
    return [newCheck(kind, Math.round(interval * (1 + this.#random.next())), nowMs)];
  }

  #becomeReady(instance: InstanceOnNode, nowMs: number): void {
    const endpoints = [...(instance.health?.endpoints ?? [])];
    if (instance.isAwaited) {
      if (instance.report.reason !== AWAITED)
        instance.setState('STARTING', nowMs, { endpoints, reason: AWAITED });
      return;
    }
    if (instance.state === 'STARTING') this.#emit({ type: 'noteReady', id: instance.id });
    instance.setState('RUNNING', nowMs, { endpoints, reason: instance.notice });
  }

  /**
   * Handles a failed startup or readiness check, and reports the reason. `hasFailed` is true once
   * the consecutive failures have reached the threshold.
   */
  #notReady(
    instance: InstanceOnNode,
    check: RepeatedCheck,
    reason: string,
    hasFailed: boolean,
    nowMs: number,
  ): void {
    const { health, isReady, report, startedAtMs, state } = instance;
    const endpoints = [...(health?.endpoints ?? [])];
    const isNews = report.reason !== reportedReason(reason);
    if (hasFailed && state === 'RUNNING') check.isFirst = false;
    if (check.isFirst) {
      const { engine } = instance.assignment.spec.health;
      const maxMs = engine && !hasFailed ? ENGINE_CHECK.firstPauseMaxMs : FIRST_PAUSE_MAX_MS;
      check.nextAtMs = nowMs + firstPauseMs(nowMs - check.sinceMs, maxMs);
    }
    if (state === 'STARTING') {
      if (isNews && nowMs - startedAtMs >= UNREPORTED_MS)
        instance.setState('STARTING', nowMs, { endpoints, reason });
    } else if (check.kind === 'readiness' && (isReady ? hasFailed : isNews))
      instance.setState('RUNNING', nowMs, { endpoints, reason, ready: false });
  }
}

function declaredCheck(
  { health }: ServiceSpec,
  kind: RepeatedKind,
): { readonly interval: number; readonly threshold: number } | undefined {
  if (kind === 'ports') return undefined;
  return kind === 'readiness' && health.engine ? ENGINE_CHECK : health[kind];
}

function newCheck(kind: RepeatedKind, pauseMs: number, nowMs: number): RepeatedCheck {
  const nextAtMs = nowMs + pauseMs;
  return {
    kind,
    sinceMs: nowMs,
    isFirst: false,
    request: null,
    failures: 0,
    nextAtMs,
  };
}

/** The number of checks in flight that connect to the instance. */
export function connectingChecksUnderWay({ assignment, health }: InstanceOnNode): number {
  const underWay = health?.checks.filter(
    ({ kind, request }) => request !== null && isConnecting(assignment.spec, kind),
  );
  return underWay?.length ?? 0;
}

/** Whether this check may connect to the instance. A command check is assumed to do so. */
function isConnecting({ health }: ServiceSpec, kind: RepeatedKind): boolean {
  const check = kind === 'ports' ? undefined : health[kind];
  return check?.http !== undefined || check?.command !== undefined;
}

function hasTcpPort({ ports }: ServiceSpec): boolean {
  return ports.some(({ protocol }) => protocol === 'tcp');
}

function hasUnseenPort({ assignment, report }: InstanceOnNode): boolean {
  return assignment.spec.ports.some(
    (port) => port.protocol === 'tcp' && !report.openPorts?.includes(portKeyOf(port)),
  );
}

/**
 * The delay before the next check of an instance that is not ready yet. It is a quarter of the time
 * spent checking so far, so readiness is noticed at most 25% late.
 */
function firstPauseMs(checkedForMs: number, maxMs: number): number {
  return Math.min(Math.max(Math.round(checkedForMs / 4), FIRST_CHECK_MS), maxMs);
}

/** Whether one more failure restarts the instance or makes it unready. */
function isDecisive({ failures, kind }: RepeatedCheck, instance: InstanceOnNode): boolean {
  const { assignment, isReady } = instance;
  if (kind === 'ports') return false;
  return (
    (isReady || kind !== 'readiness') && failures + 1 === assignment.spec.health[kind]?.threshold
  );
}

function isOutputDue({ health, isReady }: InstanceOnNode, nowMs: number): boolean {
  return !isReady && health !== null && nowMs >= health.nextOutputMs;
}

function isDue({ request, nextAtMs }: RepeatedCheck, nowMs: number): boolean {
  return request === null && nowMs >= nextAtMs;
}
