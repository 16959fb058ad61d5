/**
 * The resources of the node: what it has, what its instances reserve, and what is free.
 *
 * Maintains agent/no-overcommit: an assignment that needs more than is free is refused.
 */

import { scopeOfInstance } from '../access/scopes.ts';
import { hasOtherTenant, OTHER_TENANT, type Tenant } from '../access/tenants.ts';
import { isEqual } from '../base/equal.ts';
import { limits } from '../base/limits/limits.ts';
import { countDevices, findScarceKind } from '../capacity/device-counts.ts';
import { distanceKm } from '../capacity/geo.ts';
import { summaryOfNode } from '../capacity/summaries.ts';
import type { NodePlatform } from '../capacity/variant-choice.ts';
import { add, fits, requirementOf, subtract, withDevices, ZERO } from '../capacity/vectors.ts';
import type { ConditionFindings } from '../model/conditions.ts';
import { type EngineNeed, engineNeedOf } from '../model/engine-need.ts';
import type { Assignment } from '../model/messages/messages.ts';
import type { NodeCondition, ResourceVector, Summary } from '../model/messages/summary.ts';
import { isSameExceptLoad } from '../model/messages/summary.ts';
import type { DeviceReport } from '../model/spec/devices.ts';
import type { PortSpec, Position, RuntimeName, ServiceSpec } from '../model/spec/service.ts';
import type { InstanceOnNode } from './instance-on-node.ts';
import { NodeGuards } from './node-guards.ts';

export interface NodeDescription {
  readonly name: string;
  readonly architecture: string;
  /** The runtimes that are available when the agent starts. */
  readonly runtimes: readonly RuntimeName[];
  /** Whether containers run in the built-in backend. */
  readonly lacksEngine?: boolean | undefined;
  readonly labels: Readonly<Record<string, string>>;
  readonly position: Position | undefined;
  readonly total: ResourceVector;
  /** Whether processes run as the user of tendril. */
  readonly isUnisolated?: boolean | undefined;
}

/** Smaller changes in load do not produce a new summary. */
const LOAD_STEP = 0.05;
/** A change in free disk space counts once it reaches 1/DISK_STEPS of the node's disk. */
const DISK_STEPS = 16;
/** The reported positions of a stationary node differ by less than this. */
const MOVED_KM = 0.1;
/**
 * With less free space than this, the disk counts as full, because the node may be unable to save
 * its desired state.
 */
const DISK_FULL_BYTES = 1024 * 1024;

export class NodeResources {
  readonly guards: NodeGuards;
  readonly #node: NodeDescription;
  readonly #instances: ReadonlyMap<string, InstanceOnNode>;
  #runtimes: readonly RuntimeName[];
  #total: ResourceVector;
  #devices: readonly DeviceReport[] = [];
  #load = 0;
  /** The resources that tasks reserve, which no instance can get. */
  taskRoom: ResourceVector = ZERO;
  taskTenants: readonly Tenant[] = [];
  firewallRestoredAtMs: number | undefined;
  findings: ConditionFindings = {};
  // The measured free disk space. It is updated only on large changes, because each update is
  // reported to the parent.
  #freeDiskBytes = Number.POSITIVE_INFINITY;
  #roundTripMs: number | undefined;
  #position: Position | undefined;
  #summary: Summary | null = null;

  constructor(node: NodeDescription, instances: ReadonlyMap<string, InstanceOnNode>) {
    this.guards = new NodeGuards(instances);
    this.#node = node;
    this.#instances = instances;
    this.#runtimes = node.runtimes;
    this.#position = node.position;
    this.#total = node.total;
  }

  devicesChanged(devices: readonly DeviceReport[]): void {
    this.#devices = devices;
    this.#total = withDevices(this.#total, countDevices(devices));
  }

  tasksChanged(room: ResourceVector, tenants: readonly Tenant[]): void {
    this.taskRoom = room;
    this.taskTenants = tenants;
  }

  get platform(): NodePlatform {
    return { architecture: this.#node.architecture, runtimes: this.#runtimes };
  }

  /** What the spec needs an engine for, if this node has none. */
  findUnmetEngineNeed(spec: ServiceSpec): EngineNeed | null {
    return this.#node.lacksEngine ? engineNeedOf(spec) : null;
  }

  addRuntime(runtime: RuntimeName): void {
    this.#runtimes = [...new Set([...this.#runtimes, runtime])];
  }

  loadMeasured({
    load,
    position = this.#position,
    roundTripMs = this.#roundTripMs,
  }: {
    readonly load: number;
    readonly position?: Position | undefined;
    readonly roundTripMs?: number | undefined;
  }): void {
    this.#load = load;
    if (!this.#position || (position && distanceKm(this.#position, position) >= MOVED_KM))
      this.#position = position;
    const changeMs = Math.abs((roundTripMs ?? 0) - (this.#roundTripMs ?? 0));
    if (this.#roundTripMs === undefined || changeMs > Math.max(1, this.#roundTripMs / 4))
      this.#roundTripMs = roundTripMs;
  }

  diskMeasured(freeBytes: number): void {
    const before = this.#freeDiskBytes;
    const hasBecomeFullOrFree = isDiskFull(freeBytes) !== isDiskFull(before);
    const stepBytes = this.#node.total.diskBytes / DISK_STEPS;
    if (hasBecomeFullOrFree || Math.abs(freeBytes - before) >= stepBytes)
      this.#freeDiskBytes = freeBytes;
  }

  get isDiskFull(): boolean {
    return isDiskFull(this.#freeDiskBytes);
  }

  /**
   * A human-readable description of what the node lacks to run the instance, or null if it lacks
   * nothing.
   */
  lackFor(assignment: Assignment): string | null {
    if (!this.#runtimes.includes(assignment.spec.runtime))
      return `the node lacks the runtime ${assignment.spec.runtime}`;
    const engine = this.findUnmetEngineNeed(assignment.spec);
    if (engine) return `needs Docker or Podman for ${engine.purpose}`;
    const unguarded = this.guards.findLack(assignment.spec, assignment);
    if (unguarded !== null) return unguarded;
    const kind = findScarceKind(this.#needOf(assignment).devices, this.#free(assignment).devices);
    if (kind !== undefined) return `the node has no free ${kind} device`;
    return this.lackOfCapacityFor(assignment);
  }

  /**
   * Like `lackFor`, for an accepted instance whose victims are gone. Its own reservation does not
   * count, nor do the reservations of instances that still wait for their victims.
   */
  lackToStart(assignment: Assignment): string | null {
    const waiting = [...this.#instances.values()].filter((one) => one.assignment.displaces);
    return this.lackFor({ ...assignment, displaces: [assignment, ...waiting].map(({ id }) => id) });
  }

  /** Like `lackFor`, but ignores whether the runtime and the devices are available. */
  lackOfCapacityFor(assignment: Assignment): string | null {
    const { spec } = assignment;
    const tenants = this.tenants();
    if (tenants && hasOtherTenant(tenantOf(assignment), [...tenants, ...this.taskTenants]))
      return OTHER_TENANT;
    const need = withDevices(this.#needOf(assignment), undefined);
    // The orchestrator knows which members of an application will stop to make room.
    const free = [...this.#instances.values()]
      .filter((one) => one.reservesResources && isStagedWith(assignment, one.assignment))
      .reduce((sum, one) => add(sum, requirementOf(one.assignment.spec)), this.#free(assignment));
    if (need.cpuMilli > free.cpuMilli)
      return `needs ${need.cpuMilli}m CPU, ${free.cpuMilli}m are free`;
    if (!fits(need, free))
      return `needs ${need.memoryBytes} bytes of memory and ${need.diskBytes} of disk, ${free.memoryBytes} and ${free.diskBytes} are free`;
    for (const port of spec.ports) {
      const user = port.hostPort === undefined ? undefined : this.#userOfHostPort(port, assignment);
      if (!user) continue;
      const isVisible = isEqual(scopeOfInstance(user.id), scopeOfInstance(assignment.id));
      const name = isVisible ? user.id : 'another service';
      return `host port ${port.protocol}/${port.hostPort} is used by ${name}`;
    }
    return null;
  }

  /**
   * The node's instances, for host-access/single-tenant-node. Null if the node isolates processes.
   */
  tenants(): Tenant[] | null {
    if (!this.#node.isUnisolated) return null;
    return [...this.#instances.values()].flatMap(({ assignment, reservesResources }) =>
      reservesResources ? tenantOf(assignment) : [],
    );
  }

  /**
   * Returns the summary of the node's resources. It is the same object as long as nothing has
   * changed except for small changes in load.
   */
  summary(): Summary {
    const { name, architecture, labels } = this.#node;
    const current = summaryOfNode({
      name,
      architecture,
      runtimes: [...this.#runtimes],
      lacksEngine: this.#node.lacksEngine,
      lacksGuards: this.guards.report(),
      labels,
      position: this.#position,
      total: this.#total,
      devices: this.#devices,
      free: this.#limitToDisk(this.#free()),
      taskRoom: this.taskRoom,
      load: this.#load,
      roundTripMs: this.#roundTripMs,
      firewallRestoredAtMs: this.firewallRestoredAtMs,
      conditions: this.#conditions(),
    });
    const previous = this.#summary;
    if (
      previous !== null &&
      Math.abs(previous.load - current.load) < LOAD_STEP &&
      isSameExceptLoad(previous, current)
    )
      return previous;
    this.#summary = current;
    return current;
  }

  #conditions(): NodeCondition[] {
    const unguarded = this.guards.describeUnguarded();
    const all = Object.entries(
      unguarded ? { ...this.findings, Unguarded: unguarded } : this.findings,
    );
    if (this.isDiskFull) all.push(['DiskFull', 'the disk is full, so instances may fail to start']);
    return all.map(([type, detail]) => ({
      type,
      node: this.#node.name,
      detail: detail.slice(0, limits.conditionLength),
    }));
  }

  /**
   * Returns the resources that the assignment needs, minus those already reserved by an instance
   * with which it shares a reservation (see `sharePlace`).
   */
  #needOf(assignment: Assignment): ResourceVector {
    const partner = [...this.#instances.values()].find(
      (other) => other.reservesResources && sharePlace(other.assignment, assignment),
    );
    const need = requirementOf(assignment.spec);
    return partner ? subtract(need, requirementOf(partner.assignment.spec)) : need;
  }

  #userOfHostPort(
    { hostPort, protocol }: PortSpec,
    asking: Assignment,
  ): InstanceOnNode | undefined {
    return [...this.#instances.values()].find(
      (instance) =>
        instance.reservesResources &&
        !sharePlace(instance.assignment, asking) &&
        !asking.displaces?.includes(instance.id) &&
        !isStagedWith(asking, instance.assignment) &&
        !isStagedWith(instance.assignment, asking) &&
        instance.assignment.spec.ports.some(
          (port) => port.hostPort === hostPort && port.protocol === protocol,
        ),
    );
  }

  /** The free resources. For `asking`, they include what its victims have reserved. */
  #free(asking?: Assignment): ResourceVector {
    return subtract(this.#freeWithout(asking?.displaces), this.taskRoom);
  }

  freeForTasks(): ResourceVector {
    return this.#limitToDisk(this.#freeWithout(undefined));
  }

  #freeWithout(displaced: readonly string[] | undefined): ResourceVector {
    let reserved = ZERO;
    for (const { assignment, reservesResources } of this.#instances.values()) {
      if (!reservesResources || displaced?.includes(assignment.id)) continue;
      const need = assignment.isStaging ? this.#needOf(assignment) : requirementOf(assignment.spec);
      reserved = add(reserved, need);
    }
    return subtract(this.#total, reserved);
  }

  /** The measured space steers placement, but refuses no instance (conditions/attempt-anyway). */
  #limitToDisk(free: ResourceVector): ResourceVector {
    return { ...free, diskBytes: Math.min(free.diskBytes, this.#freeDiskBytes) };
  }
}

/**
 * Whether two assignments share one reservation. A staging instance shares that of the instance it
 * replaces, because the two never run at the same time.
 */
function sharePlace(a: Assignment, b: Assignment): boolean {
  // An instance that waits for its victims has nothing to hand over.
  const takesOver = (staged: Assignment, old: Assignment) =>
    staged.isStaging === true && staged.replaces === old.id && !old.displaces;
  return takesOver(a, b) || takesOver(b, a);
}

/** Whether `staged` waits for an update of the application in which `other` is running. */
function isStagedWith(staged: Assignment, other: Assignment): boolean {
  const name = staged.spec.application?.name;
  if (name === undefined || !staged.isStaging || other.isStaging) return false;
  if (staged.replaces === other.id || other.spec.application?.name !== name) return false;
  return isEqual(scopeOfInstance(staged.id), scopeOfInstance(other.id));
}

function tenantOf({ id, spec }: Assignment): Tenant {
  return { scope: scopeOfInstance(id), runtime: spec.runtime };
}

function isDiskFull(freeBytes: number): boolean {
  return freeBytes < DISK_FULL_BYTES;
}
