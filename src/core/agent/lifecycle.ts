/**
 * The lifecycle of the instances on a node: chooses the next effect for each instance, and records
 * the outcome. Health checks, dependencies, restart policies and suspects after a crash are in
 * separate files.
 *
 * Maintains agent/one-effect-per-instance (one effect at a time), agent/stop-unassigned (unwanted
 * instances are terminated), agent/failure-is-state (every failure is a state of its instance) and
 * agent/exclusive-volumes (volumes have one instance at a time).
 */

import { dataUserOf } from '../../data/core/application-data.ts';
import { isHeldBy, type VolumeHold } from '../../data/core/holds.ts';
import {
  followOrder,
  isHeldByMigration,
  noteProcess,
} from '../../services/live-migration/core/migration-orders.ts';
import { describeStop } from '../../services/rollouts/core/stops.ts';
import type { NodeLocks } from '../../services/update-locks/core/node-locks.ts';
import { isEqual } from '../base/equal.ts';
import { limits } from '../base/limits/limits.ts';
import type { Random } from '../base/prng.ts';
import { type ConditionFindings, isPreventedBy } from '../model/conditions.ts';
import type { DiskVerdict } from '../model/messages/disk-use.ts';
import { reportedReason } from '../model/messages/messages.ts';
import { choosesAddresses, competesForAddresses } from '../model/spec/container-networks.ts';
import { overlaps, writableFoldersOf } from '../model/spec/host-folders.ts';
import {
  findCommonVolumes,
  fullVolumeName,
  hasState,
  IMAGE_VOLUMES,
  isShared,
  listedVolumesOf,
  possibleVolumesOf,
  volumeOwner,
} from '../model/spec/volume.ts';
import type { AgentInput, EmitEffect, RebootPhase, RecoveredInstance } from './contract.ts';
import { CrashedStarts } from './crashed-starts.ts';
import { InstanceDependencies } from './dependencies.ts';
import type { DesiredState } from './desired-state.ts';
import { HealthChecks } from './health.ts';
import type { InstanceOnNode } from './instance-on-node.ts';
import { noteMigration, skipMigration } from './one-off-steps.ts';
import type { ParentAbsence } from './parent-absence.ts';
import { countFailures, isRestarted, restartBackOffMs } from './restart.ts';
import { InstanceStaging } from './staging.ts';

/**
 * The grace period for strays: instances that a runtime has but that have no assignment, so their
 * `stopGrace` is unknown.
 */
const STRAY_GRACE_MS = 10_000;
/** The exit code after SIGTERM, which a shutdown of the machine sends to every process. */
const TERMINATED_EXIT_CODE = 143;
const MACHINE_ENDED = 'its virtual machine has exited';

export interface LifecycleComponents {
  readonly instances: Map<string, InstanceOnNode>;
  readonly desired: DesiredState;
  readonly absence: ParentAbsence;
  readonly locks: NodeLocks;
  readonly random: Random;
  readonly emit: EmitEffect;
  /** Whether this node has a volume such as `db/data`. */
  readonly hasVolume: (volume: string) => boolean;
}

export class InstanceLifecycle {
  readonly staging: InstanceStaging;
  readonly #components: LifecycleComponents;
  readonly #instances: Map<string, InstanceOnNode>;
  readonly #emit: EmitEffect;
  readonly #health: HealthChecks;
  readonly #dependencies: InstanceDependencies;
  readonly #crashedStarts = new CrashedStarts();
  /** The ids of the strays that are being removed. */
  readonly #strays = new Set<string>();
  diskVerdict: DiskVerdict = { warnings: new Map(), stops: new Map() };
  holds: readonly VolumeHold[] = [];
  rebootPhase: RebootPhase = 'idle';

  constructor(components: LifecycleComponents) {
    this.#components = components;
    this.#instances = components.instances;
    this.#emit = components.emit;
    this.staging = new InstanceStaging(components);
    this.#dependencies = new InstanceDependencies(components.instances);
    this.#health = new HealthChecks(components.emit, components.random);
  }

  /** Chooses the next effect for each instance. No other code makes this choice. */
  advanceAll(nowMs: number): void {
    this.#dependencies.beginStep();
    for (const instance of [...this.#instances.values()]) {
      this.#advance(instance, nowMs);
      noteMigration(instance, this.#dependencies, this.#components.desired);
    }
  }

  #advance(instance: InstanceOnNode, nowMs: number): void {
    if (instance.isBusy) return; // agent/one-effect-per-instance
    if (this.#findHold(instance, 'freeze')) return;
    if (!instance.isWanted || instance.isOutdated) {
      if (!instance.isOutdated && instance.endsAtMs(nowMs) > nowMs) return;
      if (this.#components.locks.protects(instance)) return;
      this.#end(instance, nowMs); // agent/stop-unassigned
      return;
    }
    if (instance.refusal !== null) {
      if (instance.runtimeAssignment !== null) this.#remove(instance);
      return;
    }
    if (this.#followStop(instance, nowMs) || this.#staysFinished(instance, nowMs)) return;
    if (this.#followReboot(instance)) return;
    this.#components.absence.suspendWhenDue(instance, nowMs);
    if (instance.isSuspended) {
      if (instance.dependencyRule === 'none') instance.dependencyRule = 'resume';
      if (instance.isProcessRunning) this.#stop(instance);
      return;
    }
    if (this.staging.holdsBack(instance)) {
      this.staging.beginWhenDue(instance, nowMs); // agent/staged-never-starts
      this.staging.followBlocker(instance, this.#dependencies.findBlocker(instance, nowMs), nowMs);
      return;
    }
    if (this.#followDiskVerdict(instance, nowMs)) return;
    if (instance.lostDevice !== null && instance.isProcessRunning) {
      this.#failed(instance, null, instance.lostDevice, nowMs);
      this.#stop(instance);
      return;
    }
    followOrder(instance, this.#emit);
    if (instance.isBusy || isHeldByMigration(instance)) return;
    instance.isRestartDue =
      instance.isProcessRunning &&
      (instance.machineChange !== null || this.#dependencies.needsRestart(instance));
    if (instance.isRestartDue && !this.#components.locks.protects(instance)) {
      this.#stop(instance);
      return;
    }
    applyChangesInPlace(instance, this.#emit);
    this.#health.setAwaited(instance, this.#dependencies.isAwaited(instance), nowMs);
    this.#health.checkWhenDue(instance, nowMs);
    const isStartDue =
      instance.state === 'SCHEDULED_NODE' ||
      (instance.state === 'FAILED' && !instance.isPaused(nowMs));
    if (this.#crashedStarts.mustWait(instance, nowMs) || !isStartDue) return;
    if (this.#areVolumesInUse(instance) || this.#areAddressesInUse(instance)) return;
    if (this.#dependencies.holdsBack(instance, nowMs)) return;
    if (!skipMigration(instance, this.#components.desired, nowMs)) this.#start(instance, nowMs);
  }

  /** Whether the instance does not run again. A changed restart policy can start it after all. */
  #staysFinished(instance: InstanceOnNode, nowMs: number): boolean {
    const { assignment, finalExit } = instance;
    if (finalExit === null) return false;
    if (!isRestarted(assignment.spec.restart, finalExit)) return true;
    this.#components.desired.saveFinalExit(instance, null);
    instance.setState('SCHEDULED_NODE', nowMs);
    return false;
  }

  /** Stops the instance for a reboot, after its dependents. Returns whether it may not start. */
  #followReboot(instance: InstanceOnNode): boolean {
    if (this.rebootPhase !== 'stopping') return false;
    if (instance.dependencyRule === 'none') instance.dependencyRule = 'resume';
    if (instance.isProcessRunning && !this.#dependencies.hasRunningDependent(instance))
      this.#stop(instance);
    return true;
  }

  /** volumes/hold-keeps-writers-out */
  #findHold(instance: InstanceOnNode, mode: VolumeHold['mode']): VolumeHold | undefined {
    return this.holds.find((hold) => hold.mode === mode && isUnder(hold, instance));
  }

  findActiveUnder(hold: VolumeHold): string | null {
    for (const instance of this.#instances.values())
      if ((instance.isBusy || instance.isProcessRunning) && isUnder(hold, instance))
        return instance.id;
    return [...this.#strays][0] ?? null; // a stray may use any folder
  }

  /** Stops or resumes the instance for an operator or a hold. Returns whether it stays stopped. */
  #followStop(instance: InstanceOnNode, nowMs: number): boolean {
    const { stop } = instance.assignment;
    const cause = stop ? describeStop(stop.by) : this.#findHold(instance, 'stop')?.reason;
    if (cause === undefined) {
      if (instance.state === 'STOPPED') instance.setState('SCHEDULED_NODE', nowMs);
      return false;
    }
    const reason = reportedReason(cause);
    instance.dependencyRule = 'all';
    if (instance.finalExit) this.#components.desired.saveFinalExit(instance, null);
    if (instance.isProcessRunning) this.#stop(instance);
    else if (instance.state !== 'STOPPED' || instance.report.reason !== reason) {
      // Forget earlier failures, so that the start neither backs off nor counts towards a rollback.
      instance.attempts = instance.failures = instance.nextStartAtMs = 0;
      instance.restartReason = '';
      instance.stage = null;
      instance.setState('STOPPED', nowMs, { reason, restarts: 0, exitCode: null });
    }
    return true;
  }

  /**
   * Applies the latest disk warning or stop to the instance. Returns whether it has to stay stopped
   * (disk/stay-stopped).
   */
  #followDiskVerdict(instance: InstanceOnNode, nowMs: number): boolean {
    instance.reportDiskUse(this.diskVerdict.warnings.get(instance.id) ?? '');
    const reason = this.diskVerdict.stops.get(instance.id);
    if (reason === undefined) return false;
    const { isProcessRunning } = instance;
    if (isProcessRunning || instance.report.reason !== reportedReason(reason))
      this.#failed(instance, null, reason, nowMs);
    if (isProcessRunning) this.#stop(instance, limits.diskStopGraceMs);
    return true;
  }

  /**
   * Whether another instance still uses this instance's volumes or host folders
   * (agent/exclusive-volumes).
   */
  #areVolumesInUse({ assignment: { id, service, spec } }: InstanceOnNode): boolean {
    if (!hasState(spec) && spec.runtime !== 'container') return false;
    // The spec of a stray is unknown, so it may use any volume or folder of this node.
    if (this.#strays.size > 0) return true;
    const owner = volumeOwner(id, service);
    const hasImageVolumes = this.#components.hasVolume(`${owner}/${IMAGE_VOLUMES}`);
    if (!hasState(spec) && !hasImageVolumes) return false;
    const folders = writableFoldersOf(spec);
    const isOwnFolder = (path: string) => folders.some((own) => overlaps(own, path));
    return [...this.#instances.values()].some(({ isWanted, runtimeAssignment: other }) => {
      if (other === null || other.id === id) return false;
      // Replicas each have their own image volumes, but a successor waits to inherit them.
      if (volumeOwner(other.id, other.service) === owner)
        return (hasState(spec) && hasState(other.spec)) || (hasImageVolumes && !isWanted);
      const common = findCommonVolumes(
        { service: owner, volumes: spec.volumes },
        { service: volumeOwner(other.id, other.service), volumes: other.spec.volumes },
      );
      if (common.some((pair) => !pair.every(isShared))) return true;
      // A renamed service must not start while its predecessor still writes to the same data.
      if (isWanted) return false;
      const bothWrite = common.some((pair) => pair.every(({ readOnly }) => !readOnly));
      return bothWrite || writableFoldersOf(other.spec).some(isOwnFolder);
    });
  }

  /** Whether an instance that is being removed holds this instance's address, subnet or port. */
  #areAddressesInUse({ assignment: { spec } }: InstanceOnNode): boolean {
    const hasAddresses = choosesAddresses(spec);
    const fixed = spec.ports.filter(({ hostPort }) => hostPort !== undefined);
    if (!hasAddresses && fixed.length === 0) return false;
    return [...this.#instances.values()].some(({ isWanted, runtimeAssignment: other }) => {
      if (isWanted || other === null) return false;
      if (hasAddresses && competesForAddresses(spec, other.spec)) return true;
      // A start would fail (agent/one-owner-per-port), which counts towards a rollback.
      return other.spec.ports.some(({ hostPort, protocol }) =>
        fixed.some((own) => own.hostPort === hostPort && own.protocol === protocol),
      );
    });
  }

  /** The next time at which an instance changes without any input. */
  nextWakeMs(nowMs: number): number {
    let wakeMs = Number.POSITIVE_INFINITY;
    for (const instance of this.#instances.values()) {
      if (instance.isBusy || instance.refusal !== null) continue;
      if (this.#findHold(instance, 'freeze')) continue;
      const isEnding = !instance.isWanted || instance.isOutdated;
      if (isEnding && this.#components.locks.protects(instance)) continue;
      if (!instance.isWanted) {
        wakeMs = Math.min(wakeMs, instance.endsAtMs(nowMs));
        continue;
      }
      if (this.rebootPhase === 'stopping') continue;
      if (instance.assignment.stop || instance.finalExit || this.#findHold(instance, 'stop'))
        continue;
      if (this.staging.holdsBack(instance)) {
        wakeMs = Math.min(wakeMs, this.staging.nextAttemptMs(instance));
        continue;
      }
      if (this.diskVerdict.stops.has(instance.id)) continue;
      if (isHeldByMigration(instance)) continue;
      if (!instance.isProcessRunning && this.#areVolumesInUse(instance)) continue;
      wakeMs = Math.min(wakeMs, this.#health.nextCheckMs(instance));
      if (!instance.isProcessRunning && this.#areAddressesInUse(instance)) continue;
      if (this.#crashedStarts.mustWait(instance, nowMs))
        wakeMs = Math.min(wakeMs, this.#crashedStarts.waitEndsMs(nowMs));
      else if (instance.state === 'FAILED' && instance.isWanted && !instance.isSuspended)
        wakeMs = Math.min(wakeMs, instance.nextStartAtMs);
      else wakeMs = Math.min(wakeMs, this.#dependencies.waitEndsMs(instance));
      wakeMs = Math.min(wakeMs, this.#components.absence.suspendsAtMs(instance));
    }
    return wakeMs;
  }

  restoreCrashes(startCrashes: ReadonlyMap<string, number>, nowMs: number): void {
    for (const [id, crashes] of startCrashes) {
      const instance = this.#instances.get(id);
      if (instance && !instance.finalExit) this.#crashedStarts.restore(instance, crashes, nowMs);
    }
  }

  started(
    { id, endpoints, warning = '' }: Extract<AgentInput, { type: 'instanceStarted' }>,
    nowMs: number,
  ): void {
    const instance = this.#effectEnded(id);
    if (!instance) return;
    instance.startCrashes = 0;
    instance.startedAtMs = nowMs;
    instance.warning = warning;
    instance.dependencyRule = 'none';
    noteProcess(instance, false);
    this.#health.begin(instance, endpoints, nowMs);
  }

  /**
   * Reports the current step of a slow start or download. After a failure, the failure reason is
   * kept instead, because it is more informative.
   */
  startProgressed(
    { id, isDownload, step }: Extract<AgentInput, { type: 'instanceStartProgressed' }>,
    nowMs: number,
  ): void {
    const instance = this.#instances.get(id);
    const isPreparing = instance?.state === 'STARTING' || instance?.stage?.isDone === false;
    if (isDownload) {
      if (isPreparing) instance.reportDownload(step, nowMs);
    } else if (
      instance?.state === 'STARTING' &&
      (instance.report.reason === '' || instance.report.isDownloading)
    )
      instance.setState('STARTING', nowMs, { reason: step });
    else if (instance?.stage?.isDone === false && instance.failures === 0)
      instance.setState('SCHEDULED_NODE', nowMs, { reason: step });
  }

  startFailed(input: Extract<AgentInput, { type: 'instanceStartFailed' }>, nowMs: number): void {
    const { id, isNodeUnable, isVolumeMissing = false, reason } = input;
    const instance = this.#effectEnded(id);
    if (!instance) return;
    instance.startCrashes = 0;
    instance.isVolumeMissing = isVolumeMissing;
    instance.isDownloadInterrupted = input.isDownloadInterrupted === true;
    // If the parent now wants a different program, the old program's failure says nothing about it.
    if (isNodeUnable && instance.isWanted && !instance.isOutdated && !this.#hasDataOf(instance))
      this.#components.desired.refuse(instance, reason);
    else this.#failed(instance, instance.report.exitCode, reason, nowMs);
  }

  /**
   * Whether the instance's data is on this node. No other node can then run it, so this node
   * retries a failed start instead of refusing the instance. A refused instance would not return to
   * a cordoned node, and its update would be rolled back only at the deadline.
   */
  #hasDataOf({ assignment: { id, service, spec } }: InstanceOnNode): boolean {
    return [...listedVolumesOf(spec), ...possibleVolumesOf(spec)].some((volume) =>
      this.#components.hasVolume(fullVolumeName(volumeOwner(id, service), volume)),
    );
  }

  /** Call this for an instance whose process has survived a restart of tendril. */
  adopted(instance: InstanceOnNode, nowMs: number): void {
    instance.dependencyRule = 'none';
    noteProcess(instance, true);
    this.#health.begin(instance, instance.endpoints, nowMs);
  }

  migrationChanged(
    input: Extract<AgentInput, { type: 'migrationProgressed' | 'migrationEnded' }>,
    nowMs: number,
  ): void {
    const isEnd = input.type === 'migrationEnded';
    const instance = isEnd ? this.#effectEnded(input.id) : this.#instances.get(input.id);
    if (!instance?.migration) return;
    const { health, migration } = instance;
    instance.reportMigration(isEnd ? undefined : input.report);
    if (isEnd) instance.migration = null;
    if (health === null) return;
    const isResumed = isEnd ? input.isRunning : input.report.phase === 'resumed';
    if (isResumed && migration.awaitsGuest) {
      migration.awaitsGuest = false;
      this.#health.begin(instance, health.endpoints, nowMs);
    } else if (isEnd && !input.isRunning) this.#failed(instance, null, MACHINE_ENDED, nowMs);
  }

  healthChecked(input: Extract<AgentInput, { type: 'healthChecked' }>, nowMs: number): void {
    const instance = this.#instances.get(input.id);
    // An instance cannot respond while a live migration or a snapshot has paused it.
    const isPaused =
      instance && (isHeldByMigration(instance) || this.#findHold(instance, 'freeze'));
    const outcome = isPaused ? 'unknown' : input.outcome;
    const reason = instance ? this.#health.checked(instance, { ...input, outcome }, nowMs) : null;
    if (!instance || reason === null) return;
    this.#applyPolicy(instance, null, reason, nowMs);
    this.#stop(instance);
  }

  exited(input: Extract<AgentInput, { type: 'instanceExited' }>, nowMs: number): void {
    const { exitCode, id, isInterrupted, reason } = input;
    const instance = this.#instances.get(id);
    // While a stop or a start is in progress, its own outcome determines the state.
    if (!instance?.isProcessRunning || instance.isBusy) return;
    // agent/only-own-exits-count
    if (isInterrupted || exitCode === null || exitCode === TERMINATED_EXIT_CODE) {
      instance.dependencyRule = 'resume';
      this.#failed(instance, exitCode, reason, nowMs);
    } else this.#applyPolicy(instance, exitCode, reason, nowMs);
  }

  /** Schedules a restart after the program's own exit, if its policy asks for one. */
  #applyPolicy(
    instance: InstanceOnNode,
    exitCode: number | null,
    reason: string,
    nowMs: number,
  ): void {
    const exit = { exitCode, reason, attempts: instance.attempts };
    if (isRestarted(instance.assignment.spec.restart, exit)) {
      instance.attempts += 1;
      this.#failed(instance, exitCode, reason, nowMs);
      return;
    }
    this.#components.desired.saveFinalExit(instance, exit);
    instance.reportFinalExit(exit, nowMs);
  }

  /**
   * Forgets the failures of the instances that the node can run again, so that they neither back
   * off nor count towards a rollback (conditions/fault-is-no-failure).
   */
  faultsChanged(before: ConditionFindings, now: ConditionFindings, nowMs: number): void {
    for (const instance of this.#instances.values()) {
      const { runtime } = instance.assignment.spec;
      if (isPreventedBy(before, runtime) && !isPreventedBy(now, runtime))
        instance.forgetFailures(nowMs);
    }
  }

  deviceLost(id: string, reason: string): void {
    const instance = this.#instances.get(id);
    if (instance) instance.lostDevice = reason;
  }

  restartNeeded(id: string, reason: string | null): void {
    const instance = this.#instances.get(id);
    if (instance) instance.machineChange = reason;
  }

  filesChanged(id: string, needsRestart = false): void {
    const instance = this.#instances.get(id);
    if (!instance) return;
    instance.isChangingFiles = false;
    if (needsRestart) instance.machineChange = 'a mounted file was added or removed';
  }

  stopped(id: string, nowMs: number): void {
    const instance = this.#effectEnded(id);
    // An instance that was stopped after a failed health check is already FAILED, and keeps its
    // reason.
    if (!instance || instance.state === 'FAILED') return;
    if (instance.assignment.stop || !instance.isSuspended) {
      // `#followStop` adds the reason, or starts the instance if the stop has been lifted
      // meanwhile.
      instance.setState('STOPPED', nowMs);
      return;
    }
    const reason = 'stopped: the orchestrator was unreachable for longer than stopOnNodeAfter';
    instance.setState('FAILED', nowMs, { reason, endpoints: [] });
  }

  removed(id: string, nowMs: number): void {
    this.#strays.delete(id);
    const instance = this.#effectEnded(id);
    if (!instance) return;
    if (instance.isWanted && instance.refusal !== null) {
      instance.runtimeAssignment = null;
      return;
    }
    instance.setState('TERMINATED', nowMs);
    this.#instances.delete(id);
    // The parent wants the instance again, or wants a different program under its id.
    if (instance.isWanted) this.#components.desired.admit(instance.assignment);
  }

  /** Call this for each instance of a runtime that was missing when tendril started. */
  foundLate(recovered: RecoveredInstance): void {
    const instance = this.#instances.get(recovered.id);
    if (!instance) this.removeStray(recovered);
    else if (instance.dependencyRule === 'all') instance.dependencyRule = 'resume';
  }

  /** Removes an instance that a runtime has and that has no assignment (agent/stop-unassigned). */
  removeStray({ id, runtime }: RecoveredInstance): void {
    this.#strays.add(id);
    this.#emit({ type: 'removeInstance', id, runtime, graceMs: STRAY_GRACE_MS });
  }

  #start(instance: InstanceOnNode, nowMs: number): void {
    // Restarts count towards a rollback, which neither missing data nor a bad link may cause.
    const hasWaited = instance.isVolumeMissing || instance.isDownloadInterrupted;
    const hasRun = instance.runtimeAssignment !== null && !hasWaited;
    const isRestart = instance.state === 'FAILED' && hasRun;
    const { assignment, endpoints, report } = instance;
    instance.isBusy = true;
    instance.runtimeAssignment = assignment;
    instance.areFilesWritten = true;
    instance.lostDevice = null;
    instance.knownDependencies.clear();
    instance.isVolumeMissing = false;
    instance.isDownloadInterrupted = false;
    this.#crashedStarts.startBegins(instance, nowMs);
    if (isRestart) instance.restartReason = `${report.reason}, restarted`;
    else if (instance.machineChange)
      instance.restartReason = `${instance.machineChange}, restarted`;
    instance.machineChange = null;
    instance.setState('STARTING', nowMs, {
      restarts: report.restarts + (isRestart ? 1 : 0),
      reason: instance.restartReason,
    });
    this.#emit({ type: 'startInstance', assignment, endpoints });
  }

  /** Stops the instance, but keeps its files and logs. */
  #stop(instance: InstanceOnNode, maxGraceMs = Number.POSITIVE_INFINITY): void {
    const { runtime, stopGrace } = instance.assignment.spec;
    instance.isBusy = true;
    const graceMs = Math.min(stopGrace, maxGraceMs);
    this.#emit({ type: 'stopInstance', id: instance.id, runtime, graceMs });
  }

  #end(instance: InstanceOnNode, nowMs: number): void {
    if (instance.runtimeAssignment === null) {
      this.#instances.delete(instance.id);
      return;
    }
    instance.setState('STOPPING', nowMs, { endpoints: [...instance.endpoints] });
    this.#remove(instance);
  }

  #remove(instance: InstanceOnNode): void {
    const { id, assignment, runtimeAssignment, isOutdated } = instance;
    const { spec } = isOutdated && runtimeAssignment ? runtimeAssignment : assignment;
    instance.isBusy = true;
    const graceMs = instance.migration?.awaitsGuest ? 0 : spec.stopGrace;
    this.#emit({ type: 'removeInstance', id, runtime: spec.runtime, graceMs });
  }

  #effectEnded(id: string): InstanceOnNode | undefined {
    const instance = this.#instances.get(id);
    if (instance) instance.isBusy = false;
    return instance;
  }

  #failed(instance: InstanceOnNode, exitCode: number | null, reason: string, nowMs: number): void {
    const { restart } = instance.assignment.spec;
    const ranMs = instance.state === 'RUNNING' ? nowMs - instance.startedAtMs : 0;
    instance.failures = countFailures(instance.failures, ranMs, restart);
    const pauseMs = restartBackOffMs(instance.failures, restart, this.#components.random);
    instance.nextStartAtMs = nowMs + pauseMs;
    const endpoints = [...(instance.health?.endpoints ?? instance.endpoints)];
    instance.setState('FAILED', nowMs, { reason, exitCode, endpoints });
  }
}

function isUnder(hold: VolumeHold, { assignment, runtimeAssignment }: InstanceOnNode): boolean {
  return [assignment, runtimeAssignment].some((one) => one && isHeldBy(hold, dataUserOf(one)));
}

/**
 * Applies changes of an assignment to its running instance without a restart. Settings that only
 * the agent reads, such as the restart policy, take effect with the new assignment. Files have to
 * be written by the runtime.
 */
function applyChangesInPlace(instance: InstanceOnNode, emit: EmitEffect): void {
  const { assignment, runtimeAssignment } = instance;
  // A start writes the files itself.
  if (!instance.isProcessRunning || instance.isChangingFiles) return;
  const { files, sealed } = assignment.spec;
  const written = instance.areFilesWritten ? runtimeAssignment?.spec : undefined;
  const hasSameFiles = written?.files === files || isEqual(written?.files ?? [], files);
  if (hasSameFiles && isEqual(written?.sealed?.used, sealed?.used)) return;
  instance.runtimeAssignment = assignment;
  instance.areFilesWritten = true;
  instance.isChangingFiles = true;
  emit({ type: 'changeFiles', assignment });
}
