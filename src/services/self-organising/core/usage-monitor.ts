/**
 * Measures once a second how the self-organising services of this node are used, and adds the
 * result to the reports of their instances (ADR 0047). Without such a service it does nothing.
 */
import type { AgentInput, EmitEffect } from '../../../core/agent/contract.ts';
import { connectingChecksUnderWay } from '../../../core/agent/health.ts';
import type { InstanceOnNode } from '../../../core/agent/instance-on-node.ts';
import {
  type MachineUse,
  MachineUseHistory,
  type OverloadLimits,
} from '../../../core/agent/machine-use.ts';
import type { Result } from '../../../core/base/result.ts';
import {
  type HandoverOrder,
  NO_HANDOVER,
  NO_MOVES,
} from '../../../core/model/messages/handover.ts';
import type { DesiredMessage } from '../../../core/model/messages/messages.ts';
import type { UserConnections } from '../../../core/model/spec/self-organising.ts';
import { userEndpoint } from './destinations.ts';
import { InstanceUsers } from './instance-users.ts';
import { nextUsage } from './usage-report.ts';

const EACH_MS = 1_000;
/** The interval while a user may be becoming slow, so that three samples take less time. */
const SUSPECT_EACH_MS = 400;

export class UsageMonitor {
  readonly #instances: ReadonlyMap<string, InstanceOnNode>;
  readonly #emit: EmitEffect;
  readonly #machine: MachineUseHistory;
  /** By instance. */
  readonly #orders = new Map<string, HandoverOrder>();
  #isMeasuring = false;
  /**
   * Whether the latest measurement had instances. After the last instance is gone, the driver has
   * to stop measuring.
   */
  #hadInstances = false;
  /** When the latest measurement began. */
  #latestMs = Number.NEGATIVE_INFINITY;
  #nextAtMs = Number.POSITIVE_INFINITY;
  #hasSuspect = false;
  #machineUse: { readonly use: MachineUse; readonly atMs: number } | null = null;

  constructor(
    { instances, emit }: { instances: ReadonlyMap<string, InstanceOnNode>; emit: EmitEffect },
    overload: Partial<OverloadLimits> | undefined,
  ) {
    this.#instances = instances;
    this.#emit = emit;
    this.#machine = new MachineUseHistory(overload);
  }

  handoverReceived({ instance: id, order }: NonNullable<DesiredMessage['handover']>): void {
    const { assignment, report } = this.#instances.get(id) ?? {};
    if (!assignment?.spec.selfOrganising || !report) return;
    const endpoint = userEndpoint(report.endpoints, assignment.spec);
    const instance = endpoint ? { address: endpoint.address, port: endpoint.port } : null;
    this.#orders.set(id, order);
    this.#emit({ type: 'redirectUsers', id, moves: { instance, moves: order.redirections } });
  }

  measureWhenDue(nowMs: number): void {
    for (const id of this.#orders.keys()) {
      if (this.#instances.get(id)?.assignment.spec.selfOrganising) continue;
      this.#orders.delete(id);
      this.#emit({ type: 'redirectUsers', id, moves: NO_MOVES });
    }
    if (this.#isMeasuring) return;
    const instances = [...this.#instances.values()].filter(
      ({ assignment, state }) => state === 'RUNNING' && assignment.spec.selfOrganising,
    );
    if (instances.length === 0 && !this.#hadInstances) {
      this.#nextAtMs = Number.POSITIVE_INFINITY;
      return;
    }
    // A health check in progress would look like a user, so it is given time to finish.
    const delayMs = instances.some((one) => connectingChecksUnderWay(one) > 0) ? EACH_MS : 0;
    const waitMs =
      this.#latestMs + (this.#hasSuspect ? SUSPECT_EACH_MS : EACH_MS) + delayMs - nowMs;
    // If the clock was set back, do not wait.
    if (waitMs > 0 && nowMs >= this.#latestMs) {
      this.#nextAtMs = nowMs + waitMs;
      return;
    }
    for (const instance of instances) {
      instance.users ??= new InstanceUsers();
      instance.users.measurementBegins(
        startedChecksOf(instance) - connectingChecksUnderWay(instance),
      );
    }
    this.#isMeasuring = true;
    this.#hadInstances = instances.length > 0;
    this.#latestMs = nowMs;
    const assignments = instances.map(({ assignment }) => assignment);
    this.#emit({ type: 'measureUsage', assignments });
  }

  nextMeasurementMs(): number {
    return this.#isMeasuring ? Number.POSITIVE_INFINITY : this.#nextAtMs;
  }

  measured(input: Extract<AgentInput, { type: 'usageMeasured' }>, nowMs: number): void {
    this.#isMeasuring = false;
    this.#hasSuspect = false;
    // Additional measurements would give a brief peak of load more weight in its median.
    if (!this.#machineUse || Math.abs(this.#latestMs - this.#machineUse.atMs) >= EACH_MS)
      this.#machineUse = {
        use: this.#machine.measured(input.resources, nowMs),
        atMs: this.#latestMs,
      };
    const machine = this.#machineUse.use;
    for (const [id, measured] of input.users) {
      const instance = this.#instances.get(id);
      const rules = instance?.assignment.spec.selfOrganising;
      // The instance may have restarted in the meantime.
      if (!instance?.users || !rules) continue;
      const { users } = instance;
      if (measured.ok) {
        users.measured(measured.value, startedChecksOf(instance), rules.latency ?? Infinity, nowMs);
        this.#hasSuspect ||= users.hasSuspect(nowMs);
        instance.withdrawal?.usersMeasured(nowMs, users.areConnected);
      } else users.notMeasured();
      if (!instance.isReady) continue;
      const order = this.#orders.get(id) ?? NO_HANDOVER;
      const handover = measured.ok
        ? users.handover.measured(order, measured.value, nowMs)
        : undefined;
      const figures = { networks: users.byNetwork(nowMs), machine, idleMs: users.idleMs, handover };
      const usage = nextUsage(instance.report.usage, figures, rules);
      instance.reportUsage(usage, problemOf(measured));
    }
  }
}

function problemOf(measured: Result<UserConnections, string>): string | undefined {
  if (!measured.ok) return `users are not measured: ${measured.error}`;
  const { closeProblem, datagramProblem } = measured.value;
  const problems = [
    datagramProblem && `never stops as idle, because UDP is not measured: ${datagramProblem}`,
    closeProblem && `cannot close the connections of moved users: ${closeProblem}`,
  ];
  return problems.filter(Boolean).join('; ') || undefined;
}

/** How many health checks have connected to the instance so far. */
function startedChecksOf({ health }: InstanceOnNode): number {
  return health?.connectingChecks ?? 0;
}
