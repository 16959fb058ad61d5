/**
 * Runs an agent: gives it one input at a time and carries out its effects through the ports. The
 * outcomes of the effects are inputs again. The parts are
 *  - `assignments-file.ts`: the desired state on disk,
 *  - `damaged-documents.ts`: what happens if the disk has damaged such a document,
 *  - `instance-runner.ts`: the effects on instances,
 *  - `instance-hooks.ts`: their networks, volumes, devices and secrets,
 *  - `health-checker.ts`: their health checks,
 *  - `usage-meter.ts`: the users of self-organising services,
 *  - `node-runtimes.ts`: which runtimes are available,
 *  - `node-devices.ts`: which instance or task has which device,
 *  - `workload-driver.ts`: work other than instances, such as tasks,
 *  - `node-contents.ts`: the configs and secrets that it has as files,
 *  - `retries.ts`: actions that have to succeed in the end.
 */

import { InputQueue } from '../../async/input-queue.ts';
import type { MachineProbe, ProbeHandle } from '../../async/machine-loop.ts';
import { Agent, type AgentInit } from '../../core/agent/agent.ts';
import type { AgentEffect, AgentInput, RebootPhase } from '../../core/agent/contract.ts';
import type { StoredAssignments } from '../../core/agent/stored-assignments.ts';
import { unreachable } from '../../core/base/assert.ts';
import type { LabelChanges } from '../../core/model/labels.ts';
import type { RuntimeName } from '../../core/model/spec/service.ts';
import { NodeVolumes } from '../../data/node/node-volumes.ts';
import { VolumeHolds } from '../../data/node/volume-holds.ts';
import { createVolumeHook } from '../../data/node/volume-hook.ts';
import type { FeatureStatus } from '../../features/messages.ts';
import type { Runtime, RuntimeExit } from '../../ports/runtime.ts';
import { sampleLoads } from '../../services/autoscaling/node/sample-loads.ts';
import { ConditionMonitor } from '../../services/conditions/node/condition-monitor.ts';
import {
  createGuardChecks,
  type GuardChecks,
} from '../../services/conditions/node/guard-checks.ts';
import { inspectNode } from '../../services/conditions/node/inspect-node.ts';
import { InstanceNetworks } from '../../services/connections/node/instance-networks.ts';
import { createNetworkHook } from '../../services/connections/node/network-hook.ts';
import { NeedLog } from '../../services/self-organising/node/need-log.ts';
import { UsageMeter } from '../../services/self-organising/node/usage-meter.ts';
import type { LockRequest } from '../../services/update-locks/core/node-locks.ts';
import { closeAll } from '../close-all.ts';
import { ParentLink } from '../parent-link.ts';
import { Retries } from '../retries.ts';
import { createSecretHook } from '../secrets/secret-hook.ts';
import { SecretOpener } from '../secrets/secret-opener.ts';
import type { AgentDriverComponents } from './agent-driver-components.ts';
import { AssignmentsFile } from './assignments-file.ts';
import { ENGINE_INPUTS, isFailure } from './check-triggers.ts';
import { assignmentCompleter, type CompleteAssignment } from './complete-assignment.ts';
import { ContainerSurroundings } from './container-surroundings.ts';
import { fetchAssignments } from './damaged-documents.ts';
import { DiskGuard } from './disk-guard.ts';
import { HealthChecker } from './health-checker.ts';
import { InstanceHooks } from './instance-hooks.ts';
import { InstanceRunner } from './instance-runner.ts';
import { NodeContentsDriver } from './node-contents.ts';
import { createDeviceHook, NodeDevices } from './node-devices.ts';
import { NodeLabels } from './node-labels.ts';
import { NodeReadings } from './node-readings.ts';
import { NodeRuntimes } from './node-runtimes.ts';
import { OutputReader } from './output-reader.ts';
import { PortTable } from './port-table.ts';
import { StartTracker } from './start-tracker.ts';
import type { WorkloadDriver } from './workload-driver.ts';

/** The longest sleep, so that rare heartbeats or a jump of the clock delay no deadline for long. */
const WAKE_MAX_MS = 10_000;

export class AgentDriver {
  readonly core: Agent;
  readonly output: OutputReader;
  readonly complete: CompleteAssignment;
  readonly #components: AgentDriverComponents;
  readonly #init: AgentInit;
  readonly #runtimes: NodeRuntimes;
  readonly #retries: Retries;
  readonly #needs: NeedLog;
  readonly #starts: StartTracker;
  readonly #labels: NodeLabels;
  readonly #secrets: SecretOpener;
  readonly #runner: InstanceRunner;
  readonly #health: HealthChecker;
  readonly #usage: UsageMeter;
  readonly #readings: NodeReadings;
  readonly #file: AssignmentsFile;
  readonly #parentLink: ParentLink;
  readonly workloads: WorkloadDriver | undefined;
  readonly #contents: NodeContentsDriver;
  readonly networks: InstanceNetworks;
  readonly ports: PortTable;
  readonly #hooks: InstanceHooks;
  readonly #devices: NodeDevices;
  readonly volumes: NodeVolumes;
  readonly holds: VolumeHolds;
  readonly #disk: DiskGuard;
  readonly #conditions: ConditionMonitor;
  readonly #guards: GuardChecks | undefined;
  readonly #surroundings: ContainerSurroundings;
  readonly #inputs = new InputQueue<AgentInput>((input) => {
    const { clock } = this.#components;
    for (const effect of this.core.step(clock.nowMs(), input, clock.elapsedMs()))
      this.#perform(effect);
  });
  /**
   * The instances that are still being started, each with its program's exit if that has already
   * happened.
   */
  readonly #earlyExits = new Map<string, RuntimeExit | null>();
  #cancelWake: (() => void) | null = null;
  #isClosed = false;
  #hasFailed = false;
  /** Resolves when the latest save has finished. */
  #saving: Promise<void> = Promise.resolve();
  #probes: readonly ProbeHandle[] = [];
  readonly #findAddress: () => string;
  #address: string | null = null;
  #lacksDockerRules = false;
  readonly setRebootPhase = (phase: RebootPhase) => this.#handle({ type: 'rebootChanged', phase });
  readonly requestLock = (lock: LockRequest) => this.#handle({ type: 'lockRequested', ...lock });
  readonly noteData = (input: AgentInput & { type: 'dataReplaced' }) => this.#handle(input);
  parentConnected = false;
  parentProblem = '';

  /** `address` returns the address at which this node's instances can be reached. */
  constructor(components: AgentDriverComponents, init: AgentInit, address: () => string) {
    const { clock, logger, secrets, startNotes, store } = components;
    const output = new OutputReader(clock, (id) => this.#secrets.valuesOf(core.assignmentsOf(id)));
    this.#components = components;
    this.#init = init;
    this.output = output;
    this.#findAddress = address;
    const core = new Agent(init);
    this.core = core;
    this.#needs = new NeedLog(logger);
    this.#starts = new StartTracker(clock, startNotes);
    this.#secrets = new SecretOpener(secrets);
    this.#retries = new Retries({ clock, logger });
    const documents = { clock, logger, store, retries: this.#retries };
    this.#file = new AssignmentsFile(documents, () => this.#measureDisk());
    const withOutput = { ...components, output };
    this.#runtimes = new NodeRuntimes(withOutput, {
      exited: (id, exit) => this.#exited(id, exit),
      appearing: async (runtime) => this.#guards?.run(runtime),
      appeared: (runtime, found) => this.#handle({ type: 'runtimeAppeared', runtime, found }),
      failed: this.#failed,
    });
    this.#labels = new NodeLabels(documents, init);
    this.networks = this.#createNetworks();
    this.ports = new PortTable(components, this);
    this.#devices = this.#createDevices();
    this.volumes = this.#createVolumes();
    this.holds = this.#createHolds();
    const complete = assignmentCompleter(this.#labels, this.#secrets, (assignment) => ({
      ...this.networks.variablesOf(assignment.id),
      ...this.#devices.variablesOf(assignment),
      ...this.#hooks.variablesOf(assignment),
    }));
    this.complete = complete;
    const restartNeeded = (id: string, reason: string | null) =>
      this.#handle({ type: 'restartNeeded', id, reason });
    this.#surroundings = new ContainerSurroundings({ ...components, core, restartNeeded });
    this.#hooks = this.#createHooks();
    this.#runner = this.#createRunner(output, () => this.#checkAddress());
    this.#health = new HealthChecker({ ...components, runtimes: this.#runtimes, complete, output });
    this.#usage = new UsageMeter({ ...components, runtimes: this.#runtimes });
    this.#readings = new NodeReadings({ ...components, runtimes: this.#runtimes, core: this.core });
    this.workloads = components.createWorkloadDriver?.({
      node: this.#labels,
      devices: this.#devices,
      networks: this.networks,
      volumes: this.volumes,
      instances: () => [...core.running.map((one) => one.assignment), ...core.assignments],
      holds: () => this.holds.active,
      isRebooting: () => this.core.rebootPhase === 'stopping',
      free: () => this.core.freeForTasks,
      instanceTenants: () => this.core.tenants,
      findGuardLack: (spec) => this.core.guards.findLack(spec),
      changed: (change) => this.#handle({ type: 'featureStatusChanged', ...change }),
      failed: this.#failed,
    });
    this.#contents = new NodeContentsDriver({
      ...components.contents,
      logger,
      retries: this.#retries,
      node: this.#labels,
      open: secrets.open,
      changed: (reports) => this.#handle({ type: 'contentsChanged', reports }),
      failed: this.#failed,
    });
    const watched = { ...components, core, runtimes: this.#runtimes, workloads: this.workloads };
    this.#disk = new DiskGuard({ ...watched, failed: this.#failed }, (one) => this.#handle(one));
    this.#conditions = this.#createConditionMonitor();
    this.#guards = createGuardChecks(components, this.#runtimes, (one) => this.#handle(one));
    this.#parentLink = this.#createParentLink();
  }

  /**
   * Restores the instances without any orchestrator, then connects to the parent. Only if the saved
   * assignments are damaged does it wait for the parent first.
   */
  async start(): Promise<void> {
    await this.#labels.restore();
    await this.networks.restore();
    const saved = await this.#file.read(() =>
      fetchAssignments(this.#components, this.#parentLink, this.#init),
    );
    const found = await this.#runtimes.open(this.#init.runtimes);
    const running = new Set(found.flatMap((instance) => (instance.running ? instance.id : [])));
    const assigned = (saved?.assignments ?? []).map(({ id }) => id);
    // agent/exclusive-volumes needs the list of volumes before a start.
    await this.volumes.resume((saved?.assignments ?? []).filter(({ id }) => running.has(id)));
    await this.#hooks.restore({
      assigned: saved?.assignments ?? [],
      found: found.map(({ id }) => id),
      running,
    });
    const stopped = assigned.filter((id) => !running.has(id));
    const diskStops = await this.#disk.start(assigned);
    const restored = { saved, found, diskStops, leases: this.#components.leases?.read() };
    this.#handle({ type: 'restored', ...restored, ...this.#starts.restore(stopped, running) });
    this.networks.adopt();
    this.#startProbes();
    this.networks.checkEngineRules();
    this.#devices.refresh();
    if (this.#guards) await this.#guards.run();
    await this.workloads?.start();
    await this.#devices.release((id) => !this.core.runtimeOf(id) && !this.workloads?.isRunning(id));
    await this.#contents.restore();
    this.#parentLink.open();
  }

  /** Adds a feature's status to the node's reports. Call it only after `start`. */
  reportStatus(status: FeatureStatus): void {
    this.#handle({ type: 'featureStatusChanged', status });
  }

  get clockSkewMs(): number {
    return this.#conditions.clockSkewMs;
  }

  runtime(name: RuntimeName): Runtime {
    return this.#runtimes.get(name);
  }

  /** Releases all resources of this process. The instances keep running. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#cancelWake?.();
    for (const probe of this.#probes) probe.remove();
    this.#retries.close();
    this.#health.close();
    this.#disk.close();
    this.#conditions.close();
    this.networks.close();
    this.#hooks.close();
    this.#starts.close(this.#hasFailed);
    await closeAll([
      () => this.#parentLink.close(),
      () => this.#saving,
      () => this.#surroundings.flush(),
      () => this.#usage.close(),
      () => this.workloads?.close(),
      () => this.#contents.close(),
      ...this.#components.runtimes.map((runtime) => () => runtime.close()),
    ]);
  }

  #startProbes(): void {
    if (this.#isClosed) return;
    const add = (subject: string, everyMs: number, run: MachineProbe['run']) =>
      this.#components.loop.add({ subject, everyMs, run });
    this.#measureDisk();
    this.#checkAddress();
    this.#probes = [
      add('the devices', 5_000, () => this.#devices.refresh()),
      add('the volumes', 10_000, () => this.#measureDisk()),
      add('the address', 10_000, () => void this.#checkAddress()),
      add('the runtimes', 30_000, () => this.#runtimes.detectMissing().catch(this.#failed)),
      add('the guards', 30_000, () => this.#guards?.run()),
    ];
    this.#conditions.start();
  }

  #uses(runtime: RuntimeName): boolean {
    return this.core.assignments.some(({ id }) => this.core.runtimeOf(id) === runtime);
  }

  #createConditionMonitor(): ConditionMonitor {
    return new ConditionMonitor({
      ...this.#components,
      inspect: () =>
        inspectNode(this.#components, {
          address: this.#address,
          file: this.#file,
          lacksDockerRules: this.#lacksDockerRules,
          oldDns: this.#surroundings.describeOutdatedDns(),
          openPorts: this.networks.describeOpenPorts(),
        }),
      isExpected: (name) => this.#runtimes.find(name) !== undefined || this.#uses(name),
      pingEngine: () => this.#runtimes.ping('container', this.#uses('container')),
      changed: (findings) => this.#handle({ type: 'conditionsChanged', findings }),
    });
  }

  #createVolumes(): NodeVolumes {
    return new NodeVolumes({
      clock: this.#components.clock,
      folders: this.#components.volumes,
      assignments: () => this.core.assignments,
      workloads: () => this.workloads?.running ?? [],
      changed: (reports) => this.#handle({ type: 'volumesChanged', reports }),
    });
  }

  #createHolds(): VolumeHolds {
    return new VolumeHolds({
      clock: this.#components.clock,
      core: this.core,
      workloads: () => this.workloads,
      changed: (holds) => this.#handle({ type: 'holdsChanged', holds }),
      confirmStop: ({ id, spec }) => this.runtime(spec.runtime).stop(id, spec.stopGrace),
    });
  }

  #createNetworks(): InstanceNetworks {
    return new InstanceNetworks({
      ...this.#components,
      ...this.#components.services,
      rules: this.#components.networkRules,
      pickPort: () => this.ports.pickForListener(),
      mayStayOpen: (instance) => this.core.guards.isExempt('ports', instance, instance.spec),
      running: () => this.core.running,
      socketOwner: ({ id, spec }) => this.runtime(spec.runtime).socketOwner?.(id) ?? null,
      hostAddress: async (runtime) => (await this.runtime(runtime).hostAddress?.()) ?? null,
      containerClient: async (id) => (await this.runtime('container').networkClient?.(id)) ?? null,
      engine: () => this.#runtimes.find('container'),
      hasContainers: () => this.#uses('container'),
      onDockerRules: (areMissing) => {
        this.#lacksDockerRules = areMissing;
        this.#conditions.check();
      },
      onRestored: () => this.#handle({ type: 'firewallRestored' }),
    });
  }

  #createDevices(): NodeDevices {
    const { devices: machine, logger, store } = this.#components;
    return new NodeDevices({
      logger,
      machine,
      store,
      changed: (devices) => this.#handle({ type: 'devicesChanged', devices }),
      lost: (id, reason) => this.#handle({ type: 'deviceLost', id, reason }),
    });
  }

  #createHooks(): InstanceHooks {
    return new InstanceHooks(
      {
        network: createNetworkHook(this.networks, this.#retries),
        volumes: createVolumeHook(this.volumes),
        devices: {
          ...createDeviceHook(this.#devices),
          restore: ({ assigned, running }) =>
            this.#devices.restore(assigned.flatMap(({ id }) => (running.has(id) ? [] : id))),
        },
        secrets: createSecretHook(this.#secrets, this.complete),
        features: [...this.#components.featureHooks, this.#surroundings],
      },
      { releasedWhenStopped: ['secrets', 'devices'] },
    );
  }

  #createRunner(output: OutputReader, address: () => string): InstanceRunner {
    return new InstanceRunner({
      ...this.#components,
      networks: this.networks,
      hooks: this.#hooks,
      isParentConnected: () => this.parentConnected,
      ports: this.ports,
      address,
      runtimes: this.#runtimes,
      starts: this.#starts,
      retries: this.#retries,
      complete: this.complete,
      output,
    });
  }

  #createParentLink(): ParentLink {
    return new ParentLink(this.#components.parent, {
      opened: (session) => {
        this.#setParentState(true, '');
        this.#disk.quotas.clear();
        this.#checkAddress(); // a node that has booted before its router has had none
        this.#handle({ type: 'uplinkOpened', session, labels: this.#labels.changes });
      },
      desiredReceived: (message) => {
        if (message.diskQuotas) this.#disk.quotas.change(message.diskQuotas);
        if (message.clockMs !== undefined) this.#conditions.setParentTime(message.clockMs);
        if (message.labels) this.#changeLabels(message.labels);
        if (message.imageRetentionMs !== undefined)
          this.#components.onImageRetention(message.imageRetentionMs);
        this.#handle({ type: 'uplinkMessageReceived', message });
        this.workloads?.received(message);
        this.#hooks.cancelDownloadsUnless((id) => this.core.isStartWanted(id));
        if (message.contents) this.#contents.received(message.contents);
      },
      streamRequested: (id) => this.#components.onStreamRequest(id),
      closed: (reason, silentMs) => {
        this.#setParentState(false, reason);
        this.#conditions.setParentTime(null);
        this.#handle({ type: 'uplinkClosed', silentMs });
      },
    });
  }

  #setParentState(connected: boolean, problem: string): void {
    if (connected !== this.parentConnected || problem !== this.parentProblem)
      this.#components.logger.info({ connected, problem }, 'link to orchestrator');
    this.parentConnected = connected;
    this.parentProblem = problem;
  }

  #handle(input: AgentInput): void {
    if (this.#isClosed) return;
    if (isFailure(input))
      this.#conditions.investigate('id' in input ? this.core.runtimeOf(input.id) : undefined);
    if (ENGINE_INPUTS.has(input.type)) this.networks.checkEngineRules();
    const { type } = input;
    if (type === 'instanceExited' || type === 'instanceStopped' || type === 'instanceRemoved')
      void this.volumes.programEnded(input.id);
    if (!this.#inputs.take(input)) return;
    this.networks.followInstances();
    this.#sleep();
    if (input.type === 'instanceRemoved') this.workloads?.capacityChanged();
    if (input.type === 'holdsChanged' || input.type === 'rebootChanged')
      this.workloads?.holdsChanged();
  }

  /** Failures after `close` are ignored, because the next start finishes what is left. */
  readonly #failed = (error: Error): void => {
    if (this.#isClosed) return;
    this.#hasFailed = true;
    this.#components.onFailure(error);
  };

  #sleep(): void {
    const { clock, meter, parent } = this.#components;
    this.#cancelWake?.();
    const delayMs = Math.min(Math.max(this.core.nextWakeMs() - clock.nowMs(), 0), WAKE_MAX_MS);
    this.#cancelWake = clock.startTimer(delayMs, () => {
      this.#handle({
        type: 'loadMeasured',
        load: meter.load(),
        ...this.#readings.take(),
        roundTripMs: parent.roundTripMs?.(),
        position: meter.position?.(),
      });
      this.#handle({ type: 'timePassed' });
    });
  }

  #checkAddress(): string {
    const address = this.#findAddress();
    if (address === this.#address) return address;
    if (this.#address !== null) this.#components.logger.info({ address }, 'address changed');
    this.#address = address;
    this.#handle({ type: 'addressChanged', address });
    return address;
  }

  #measureDisk(): void {
    const { logger, meter } = this.#components;
    const wasFull = this.core.isDiskFull;
    const freeBytes = this.#file.failure === 'disk-full' ? 0 : meter.freeDiskBytes();
    this.#handle({ type: 'diskMeasured', freeBytes });
    if (this.core.isDiskFull && !wasFull)
      logger.warn({ condition: 'DiskFull' }, 'the disk is full');
    if (this.core.isDiskFull) this.workloads?.diskFull();
    void this.volumes.refresh();
  }

  #perform(effect: AgentEffect): void {
    switch (effect.type) {
      case 'saveAssignments':
        this.#save(effect.stored);
        return;
      case 'saveLeases':
        this.#components.leases?.write(effect.leases);
        return;
      case 'stageInstance':
        this.#handleOutcome(this.#runner.stage(effect, (input) => this.#handle(input)));
        return;
      case 'startInstance':
        this.#start(effect);
        return;
      case 'noteReady':
        this.#starts.ready(effect.id);
        return;
      case 'changeFiles':
        this.#handleOutcome(this.#runner.changeFiles(effect.assignment));
        return;
      case 'checkHealth':
        this.#handleOutcome(this.#health.check(effect));
        return;
      case 'measureUsage':
        this.#handleOutcome(this.#usage.measure(effect.assignments));
        return;
      case 'sampleLoads':
        this.#handleOutcome(
          sampleLoads({ ...this.#components, runtimes: this.#runtimes }, effect.assignments),
        );
        return;
      case 'redirectUsers': {
        const { movedUsers } = this.#components;
        this.#needs.movesChanged(effect.id, movedUsers.of(effect.id), effect.moves);
        movedUsers.set(effect.id, effect.moves);
        return;
      }
      case 'migrateInstance':
      case 'endMigration':
        this.#components.migrate?.(effect, (input) => this.#handle(input)).catch(this.#failed);
        return;
      case 'stopInstance':
        this.#handleOutcome(this.#runner.stop(effect));
        return;
      case 'removeInstance':
        this.#handleOutcome(this.#runner.remove(effect));
        return;
      case 'sendToParent':
        this.#needs.reported(effect.message);
        this.#parentLink.send(effect.message);
        return;
      case 'restartUplink':
        this.#components.logger.warn(
          { reason: effect.reason },
          'restarting the link to orchestrator',
        );
        this.#parentLink.reopen(effect.reason);
        return;
      default:
        unreachable(effect);
    }
  }

  #start(effect: Extract<AgentEffect, { type: 'startInstance' }>): void {
    const { id } = effect.assignment;
    this.#earlyExits.set(id, null);
    this.#runner
      .start(effect, (input) => this.#handle(input))
      .then((outcome) => {
        const exit = this.#earlyExits.get(id);
        this.#earlyExits.delete(id);
        this.#handle(outcome);
        if (exit && outcome.type === 'instanceStarted') this.#exited(id, exit);
      })
      .catch(this.#failed);
  }

  /**
   * Passes an instance's exit to the core. If the start is still in progress, for example setting
   * up firewall rules, the exit is held back, because the core ignores exits until it has the
   * outcome of the start.
   */
  #exited(id: string, exit: RuntimeExit): void {
    if (this.#earlyExits.has(id)) {
      this.#earlyExits.set(id, exit);
      return;
    }
    this.networks.exited(id);
    this.#handle({ type: 'instanceExited', id, ...exit });
  }

  #handleOutcome(outcome: Promise<AgentInput>): void {
    outcome.then((input) => this.#handle(input)).catch(this.#failed);
  }

  #changeLabels(changes: LabelChanges): void {
    const saved = this.#labels.change(changes).catch(this.#failed);
    this.#saving = this.#saving.then(() => saved);
    this.#contents.refresh();
  }

  /** Saves run one at a time and in order, so that the newest desired state ends up on disk. */
  #save(stored: StoredAssignments): void {
    const { epoch, version } = stored;
    this.#saving = this.#saving
      .then(() => this.#file.write(stored))
      .then(() => this.#handle({ type: 'assignmentsSaved', epoch, version }))
      .catch(this.#failed);
  }
}
