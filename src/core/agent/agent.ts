/**
 * The agent is the part of a node that runs work. It compares the desired state from its parent
 * with the instances of its runtimes, and starts, stops and restarts instances until both agree. It
 * works without its parent: after a lost link, a restart or an offline reboot it continues with the
 * last desired state, which it keeps on disk.
 *
 * This file passes each input to the part that handles it. The parts are
 *  - `desired-state.ts`: the assignments, and how they become durable,
 *  - `lifecycle.ts`: the instances, and their next effects,
 *  - `staging.ts`: the downloads of an instance that may not start yet,
 *  - `dependencies.ts`: the instances that an instance waits for,
 *  - `node-resources.ts`: what the node has, and what is free,
 *  - `node-uplink.ts`: the reports to the parent,
 *  - `usage-monitor.ts`: how self-organising services are used,
 *  - `load-monitor.ts`: the load of autoscaled services,
 *  - `node-locks.ts`: the update locks of programs,
 *  - `parent-absence.ts`: the time without a parent,
 *  - `restore.ts`: the instances after a restart.
 *
 * Invariants:
 *  - agent/save-before-start: An update is durable before anything is started for it and before it
 *    is acknowledged. Stopping does not wait for the save, or an instance that fills the disk could
 *    never be stopped. If tendril exits before the save, the parent has no acknowledgement and
 *    sends the change again.
 *  - agent/one-effect-per-instance: At most one effect per instance is in progress. Health checks
 *    and file changes do not count, because they neither start nor stop the instance.
 *  - agent/stop-unassigned: An instance that is not in the desired state is terminated, even if
 *    only a runtime still knows it.
 *  - agent/survive-link-loss: A lost or new link stops no instance, except after `stopOnNodeAfter`.
 *  - agent/no-overcommit: Instances never reserve more than the node has. The node refuses an
 *    assignment that does not fit, and the parent chooses another node.
 *  - agent/durable-refusal: A refusal is durable before it is reported. The parent then assigns the
 *    instance to another node, so this node must not start it after a reboot, even if it would fit
 *    by then.
 *  - agent/failure-is-state: Every failure of an instance is a state of that instance.
 *  - agent/exclusive-volumes: An instance starts only when no other instance with the same volumes
 *    is left, unless they belong to different services that both declare the volumes as shared. It
 *    also waits for a stopping instance that writes to a host folder or volume that it writes to.
 *  - agent/staged-never-starts: An instance whose assignment says `isStaging` does not start, even
 *    after a reboot.
 *  - agent/only-own-exits-count: The restart policy applies only to exits that the program has
 *    caused itself, as far as this node has seen. After any other exit the program starts again.
 *  - agent/final-exit-lasts: An instance that its policy does not restart stays completed or failed
 *    across restarts of tendril and reboots.
 *  - agent/current-address: Endpoints are reported with the node's current address, whichever
 *    address it had when the instance started.
 *  - agent/dependencies-first: An instance starts only after the instances in its `dependsOn`, also
 *    after a reboot without a parent.
 */

import type { VolumeHold } from '../../data/core/holds.ts';
import type { MigratedData } from '../../data/core/migrated-data.ts';
import { LoadMonitor } from '../../services/autoscaling/core/load-monitor.ts';
import { UsageMonitor } from '../../services/self-organising/core/usage-monitor.ts';
import { NodeLocks } from '../../services/update-locks/core/node-locks.ts';
import type { Tenant } from '../access/tenants.ts';
import { unreachable } from '../base/assert.ts';
import { ClockHistory } from '../base/clock-history.ts';
import type { Random } from '../base/prng.ts';
import type { ConditionFindings } from '../model/conditions.ts';
import type { Assignment, DesiredMessage, InstanceReport } from '../model/messages/messages.ts';
import type { ResourceVector } from '../model/messages/summary.ts';
import type { RuntimeName } from '../model/spec/service.ts';
import type { AgentEffect, AgentInput, RebootPhase, RunningInstance } from './contract.ts';
import { DesiredState } from './desired-state.ts';
import type { InstanceOnNode } from './instance-on-node.ts';
import { InstanceLifecycle } from './lifecycle.ts';
import type { OverloadLimits } from './machine-use.ts';
import type { NodeGuards } from './node-guards.ts';
import { type NodeDescription, NodeResources } from './node-resources.ts';
import { NodeUplink } from './node-uplink.ts';
import { ParentAbsence } from './parent-absence.ts';
import { restoreInstances } from './restore.ts';
import { NOTHING_STORED } from './stored-assignments.ts';

export interface AgentInit extends NodeDescription {
  /** The version of tendril, for the parent. */
  readonly software: string;
  /**
   * The protocol version to use, by default `PROTOCOL_VERSION`. A release on trial uses that of the
   * previous release (upgrade/trial-writes-compatible).
   */
  readonly protocol?: number | undefined;
  readonly random: Random;
  /** The overload limits that differ from the defaults. */
  readonly overload?: Partial<OverloadLimits> | undefined;
}

export class Agent {
  readonly #instances = new Map<string, InstanceOnNode>();
  readonly #clock = new ClockHistory();
  readonly #absence = new ParentAbsence();
  readonly #resources: NodeResources;
  readonly #desired: DesiredState;
  readonly #lifecycle: InstanceLifecycle;
  readonly #usage: UsageMonitor;
  readonly #loads: LoadMonitor;
  readonly #parent: NodeUplink;
  readonly #locks: NodeLocks;
  #effects: AgentEffect[] = [];
  #nowMs = 0;
  /** What the node's latest checks have found. */
  #checked: ConditionFindings = {};
  #address: string | null = null;

  constructor(init: AgentInit) {
    const instances = this.#instances;
    const emit = (effect: AgentEffect): void => {
      this.#effects.push(effect);
    };
    const resources = new NodeResources(init, instances);
    const desired = new DesiredState(instances, resources, emit, this.#clock);
    this.#resources = resources;
    this.#desired = desired;
    this.#locks = new NodeLocks({
      instances,
      emit,
      absence: this.#absence,
      clock: this.#clock,
      isRebooting: () => this.rebootPhase !== 'idle',
    });
    this.#lifecycle = new InstanceLifecycle({
      locks: this.#locks,
      instances,
      desired,
      absence: this.#absence,
      random: init.random,
      emit,
      hasVolume: (volume) => this.#parent.volumes?.some(({ name }) => name === volume) ?? false,
    });
    this.#usage = new UsageMonitor({ instances, emit }, init.overload);
    this.#loads = new LoadMonitor(instances, emit);
    this.#parent = new NodeUplink({ instances, desired, resources, emit }, init);
  }

  /** The resources that instances have not reserved, and that tasks can therefore use. */
  get freeForTasks(): ResourceVector {
    return this.#resources.freeForTasks();
  }

  /**
   * The node's instances with their namespaces (host-access/single-tenant-node). Null if the node
   * isolates processes.
   */
  get tenants(): readonly Tenant[] | null {
    return this.#resources.tenants();
  }

  get guards(): Pick<NodeGuards, 'findLack' | 'isExempt'> {
    return this.#resources.guards;
  }

  get locks(): Pick<NodeLocks, 'grantOf' | 'isAnyHeld'> {
    return this.#locks;
  }

  get migrated(): Pick<MigratedData, 'findByVolumes' | 'mergeImport' | 'releasesOf'> {
    return this.#desired.migrated;
  }

  get rebootPhase(): RebootPhase {
    return this.#lifecycle.rebootPhase;
  }

  /** Whether an instance is running, starting or stopping. */
  get hasActiveInstances(): boolean {
    return [...this.#instances.values()].some((one) => one.isBusy || one.isProcessRunning);
  }

  get isDiskFull(): boolean {
    return this.#resources.isDiskFull;
  }

  /** The state of each instance, by id. */
  get reports(): ReadonlyMap<string, InstanceReport> {
    return this.#parent.latest;
  }

  get running(): readonly RunningInstance[] {
    return [...this.#instances.values()].flatMap((one) => {
      const { assignment, health, isBusy, isOutdated, isReady, isWanted } = one;
      if (health === null) return [];
      const isServing = isReady && isWanted && !isOutdated && !isBusy;
      return { assignment, endpoints: health.endpoints, isServing };
    });
  }

  runtimeOf(id: string): RuntimeName | undefined {
    return this.#instances.get(id)?.assignment.spec.runtime;
  }

  /** Whether the parent still wants the instance, with the program that is being started. */
  isStartWanted(id: string): boolean {
    const instance = this.#instances.get(id);
    return instance?.isWanted === true && !instance.isOutdated;
  }

  /** The id of an instance that the hold has yet to stop, or null. */
  findActiveUnder(hold: VolumeHold): string | null {
    return this.#lifecycle.findActiveUnder(hold);
  }

  /** False once the parent has removed the instance, even if it still runs. */
  isWanted(id: string): boolean {
    return this.#instances.get(id)?.isWanted === true;
  }

  /** The assignments of all instances; see `assignmentsOf`. */
  get assignments(): readonly Assignment[] {
    return [...this.#instances.keys()].flatMap((id) => this.assignmentsOf(id));
  }

  /**
   * The assignment that the parent wants for the instance and the one that its runtime has, without
   * duplicates. Empty for an unknown instance.
   */
  assignmentsOf(id: string): readonly Assignment[] {
    const { assignment, runtimeAssignment } = this.#instances.get(id) ?? {};
    return [...new Set([assignment, runtimeAssignment])].filter((one) => !!one);
  }

  /**
   * `elapsedMs` is the monotonic time. All parts of the agent use the steady time, so setting the
   * wall clock moves no timer (clock/steps-take-no-time). Only reports carry wall-clock times.
   */
  step(wallMs: number, input: AgentInput, elapsedMs?: number): readonly AgentEffect[] {
    this.#clock.read(wallMs, elapsedMs);
    const nowMs = this.#clock.steadyMs;
    this.#nowMs = nowMs;
    this.#effects = [];
    this.#handle(input, nowMs);
    this.#locks.expire();
    this.#lifecycle.advanceAll(nowMs);
    const mayOutdate = input.type === 'assignmentsSaved' || input.type === 'volumesChanged';
    this.#desired.saveMigrated(this.#parent.volumes, mayOutdate);
    this.#desired.saveGuardUses();
    this.#locks.publish();
    if (this.#address !== null)
      for (const instance of this.#instances.values()) instance.followAddress(this.#address);
    this.#usage.measureWhenDue(nowMs);
    this.#loads.measureWhenDue(nowMs);
    this.#parent.sendWhenDue(nowMs);
    return this.#effects;
  }

  /** The next wall-clock time at which something changes without any input. */
  nextWakeMs(): number {
    const steadyMs = Math.min(
      this.#parent.nextHeartbeatMs(),
      this.#lifecycle.nextWakeMs(this.#nowMs),
      this.#locks.nextWakeMs(),
      this.#usage.nextMeasurementMs(),
      this.#loads.nextMeasurementMs(),
    );
    return this.#clock.toWallMs(steadyMs);
  }

  #handle(input: AgentInput, nowMs: number): void {
    switch (input.type) {
      case 'restored':
        this.#restore(input, nowMs);
        return;
      case 'assignmentsSaved':
        this.#desired.saveFinished(input.epoch, input.version, nowMs);
        return;
      case 'runtimeAppeared':
        this.#resources.addRuntime(input.runtime);
        for (const recovered of input.found) this.#lifecycle.foundLate(recovered);
        return;
      case 'devicesChanged':
        this.#resources.devicesChanged(input.devices);
        return;
      case 'guardsChecked':
        this.#resources.guards.lacking = input.lacking;
        return;
      case 'usageMeasured':
        this.#usage.measured(input, nowMs);
        return;
      case 'loadsSampled':
        this.#loads.sampled(input);
        return;
      case 'featureStatusChanged':
        this.#parent.featureStatusChanged(input.status);
        if (input.room) this.#resources.tasksChanged(input.room, input.tenants ?? []);
        return;
      case 'contentsChanged':
        this.#parent.contents = input.reports;
        return;
      case 'volumesChanged':
      case 'dataReplaced':
      case 'holdsChanged':
        this.#dataChanged(input);
        return;
      case 'loadMeasured':
        this.#loadMeasured(input);
        return;
      case 'diskMeasured':
        this.#resources.diskMeasured(input.freeBytes);
        return;
      case 'firewallRestored':
        this.#resources.firewallRestoredAtMs = this.#clock.toWallMs(nowMs);
        return;
      case 'addressChanged':
        this.#address = input.address;
        return;
      case 'conditionsChanged':
      case 'rebootChanged':
        this.#conditionsChanged(input, nowMs);
        return;
      case 'diskChecked':
        this.#lifecycle.diskVerdict = input.verdict;
        return;
      case 'uplinkOpened':
        this.#absence.end();
        this.#parent.linkOpened(input.session, nowMs, input.labels);
        return;
      case 'uplinkMessageReceived':
        this.#desiredReceived(input.message, nowMs);
        return;
      case 'uplinkClosed':
        this.#absence.begin(nowMs - input.silentMs);
        this.#parent.linkClosed();
        return;
      case 'timePassed':
        return;
      default:
        this.#handleInstanceInput(input, nowMs);
    }
  }

  #handleInstanceInput(input: Extract<AgentInput, { id: string }>, nowMs: number): void {
    const lifecycle = this.#lifecycle;
    switch (input.type) {
      case 'instanceStarted':
        lifecycle.started(input, nowMs);
        return;
      case 'instanceStaged':
        lifecycle.staging.finished(input, nowMs);
        return;
      case 'instanceStartProgressed':
        lifecycle.startProgressed(input, nowMs);
        return;
      case 'instanceStartFailed':
        lifecycle.startFailed(input, nowMs);
        return;
      case 'healthChecked':
        lifecycle.healthChecked(input, nowMs);
        return;
      case 'filesChanged':
        lifecycle.filesChanged(input.id, input.needsRestart);
        return;
      case 'migrationProgressed':
      case 'migrationEnded':
        lifecycle.migrationChanged(input, nowMs);
        return;
      case 'instanceExited':
        lifecycle.exited(input, nowMs);
        return;
      case 'instanceStopped':
        lifecycle.stopped(input.id, nowMs);
        return;
      case 'instanceRemoved':
        lifecycle.removed(input.id, nowMs);
        return;
      case 'lockRequested':
        this.#locks.requested(input);
        return;
      case 'restartNeeded':
        lifecycle.restartNeeded(input.id, input.reason);
        return;
      case 'deviceLost':
        lifecycle.deviceLost(input.id, input.reason);
        return;
      default:
        unreachable(input);
    }
  }

  #conditionsChanged(
    input: Extract<AgentInput, { type: 'conditionsChanged' | 'rebootChanged' }>,
    nowMs: number,
  ): void {
    if (input.type === 'rebootChanged') this.#lifecycle.rebootPhase = input.phase;
    else this.#checked = input.findings;
    const findings =
      this.rebootPhase === 'idle'
        ? this.#checked
        : { ...this.#checked, Rebooting: 'it is about to reboot, or to move to its standby' };
    this.#lifecycle.faultsChanged(this.#resources.findings, findings, nowMs);
    this.#resources.findings = findings;
  }

  #dataChanged(
    input: Extract<AgentInput, { type: 'volumesChanged' | 'dataReplaced' | 'holdsChanged' }>,
  ): void {
    if (input.type === 'holdsChanged') this.#lifecycle.holds = input.holds;
    else if (input.type === 'dataReplaced')
      this.#desired.migrated.replace(input.application, input.releases);
    else {
      this.#parent.volumes = input.reports;
      for (const instance of this.#instances.values()) instance.retryIfVolumeMissing();
    }
  }

  #loadMeasured(input: Extract<AgentInput, { type: 'loadMeasured' }>): void {
    this.#resources.loadMeasured(input);
    if (input.use) this.#parent.useMeasured(input.use);
    if (input.readings) this.#parent.readings = input.readings;
  }

  #restore(input: Extract<AgentInput, { type: 'restored' }>, nowMs: number): void {
    const saved = input.saved ?? NOTHING_STORED;
    if (input.diskStops)
      this.#lifecycle.diskVerdict = { warnings: new Map(), stops: input.diskStops };
    const { instances, strays } = restoreInstances(saved, input, this.#clock);
    for (const [id, instance] of instances) {
      this.#instances.set(id, instance);
      if (instance.state === 'RUNNING' || instance.state === 'STARTING')
        this.#lifecycle.adopted(instance, nowMs);
    }
    for (const stray of strays) this.#lifecycle.removeStray(stray);
    this.#desired.restore(saved);
    this.#locks.restore(input.leases ?? []);
    this.#lifecycle.restoreCrashes(input.startCrashes ?? new Map(), nowMs);
    this.#absence.beginUnknown(this.#instances.values(), nowMs);
  }

  #desiredReceived(message: DesiredMessage, nowMs: number): void {
    const update = this.#parent.desiredReceived(message);
    if (message.handover) {
      this.#usage.handoverReceived(message.handover);
      return;
    }
    // The parent has responded, so suspended instances may run again. Resume them only after the
    // last message of the update, when it is clear which of them the parent still wants.
    if (!message.more)
      for (const instance of this.#instances.values()) instance.isSuspended = false;
    if (update) this.#desired.updateReceived(update, nowMs);
  }
}
