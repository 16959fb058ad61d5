/**
 * Starts an instance's main process (its leader): prepares the folders, user and control groups,
 * then spawns it.
 */

import type { ChildProcess } from 'node:child_process';
import { closeSync, fchmodSync, fchownSync, mkdirSync } from 'node:fs';
import { dirname } from 'node:path';
import { SerialQueue } from '../../async/serial-queue.ts';
import { must } from '../../core/base/assert.ts';
import { type Endpoint, endpointOf } from '../../core/model/messages/messages.ts';
import type { StartRequest } from '../../ports/runtime.ts';
import type { PlacedVolume } from '../../ports/volume-folders.ts';
import type { Cgroups } from '../shared/linux/cgroup.ts';
import { fileFailure } from '../shared/linux/io-errors.ts';
import type { InstanceFolders, NativeInstance } from '../shared/supervisor/instance.ts';
import { execute, type ProcessScope, startFailure } from '../shared/supervisor/run.ts';
import { instanceEnvironment } from './environment.ts';
import { createExitFile } from './exit-file.ts';
import { hostsFileOf, writeHostsFile } from './hosts-file.ts';
import { provideArtifacts } from './instance-artifacts.ts';
import { linkInWorkFolder, writeInstanceFiles } from './instance-files.ts';
import type { Launcher, RunAs } from './launcher.ts';
import { chainTo } from './linux/exec-chain.ts';
import { changeOwner, type Isolation, openFolderTo } from './linux/isolation.ts';
import type { ProcessKiller } from './linux/process-killer.ts';

/** Binding a lower port requires a capability: ip(7), ip_unprivileged_port_start. */
const LOW_PORTS = 1024;

export interface InstanceStarterComponents {
  readonly launcher: Launcher;
  readonly isolation: Isolation;
  readonly killer: ProcessKiller;
  readonly cgroups: () => Cgroups;
  /** Called synchronously after the leader was spawned. */
  readonly onSpawned: (
    instance: NativeInstance,
    child: ChildProcess,
    scope: ProcessScope,
    endpoints: readonly Endpoint[],
  ) => void;
}

export class InstanceStarter {
  readonly #components: InstanceStarterComponents;
  readonly #nodeUid: string;
  readonly #turns = new SerialQueue();

  constructor(components: InstanceStarterComponents, nodeUid: string) {
    this.#components = components;
    this.#nodeUid = nodeUid;
  }

  /** Starts the instance. If the start fails, none of its processes are left running. */
  async start(instance: NativeInstance, request: StartRequest): Promise<void> {
    const { assignment, hostPorts, address, note } = request;
    const { launcher, isolation, killer, cgroups, onSpawned } = this.#components;
    const { id, folders } = instance;
    instance.note = note;
    await this.#takeTurn();
    const runAs = await this.#prepareFolders(instance, request);
    if (runAs.user) request.devices?.allow(runAs.user.gid);
    await instance.log.beginRun();
    const exitFile = note === undefined ? undefined : createExitFile(folders, runAs);
    await request.network?.admit({ uid: runAs.user?.uid ?? process.getuid?.() ?? 0 });
    const launch = await launcher.prepare(assignment, runAs, request);
    const endpoints = assignment.spec.ports.map((port) =>
      endpointOf(port, { address, port: must(hostPorts[port.name], `host port ${port.name}`) }),
    );
    const bindsLowPort = endpoints.some(({ port }) => port < LOW_PORTS);
    const hostsFile = hostsFileOf(folders, runAs);
    const user = runAs.user && {
      ...runAs.user,
      groups: [...runAs.user.groups, ...(launch.groups ?? [])],
    };
    const userSwitch = user && (await isolation.entranceOf(user, bindsLowPort, hostsFile));
    const environment = instanceEnvironment(request, this.#nodeUid, runAs, launch.environment);
    const { cpu, memory } = assignment.spec.resources;
    await this.#takeTurn();
    let scope: ProcessScope = { cgroups: [], uid: isolation.idOf(folders) };
    try {
      scope = {
        ...scope,
        cgroups: cgroups().create(id, { cpu, memory: launch.memoryBytes ?? memory }),
      };
      const output = instance.log.openForAppend();
      let child: ChildProcess;
      try {
        if (runAs.user) shareOutput(output, runAs.user.gid);
        const files = userSwitch ? [output, output, userSwitch.namespace] : [output, output];
        child = execute(chainTo(launch, scope.cgroups, environment, userSwitch, exitFile), files);
      } finally {
        closeSync(output);
      }
      if (child.pid === undefined) throw await startFailure(child);
      onSpawned(instance, child, scope, endpoints);
    } catch (error) {
      await killer.killAll(id, null, scope);
      throw fileFailure(error, `cannot start ${id}`);
    }
  }

  /**
   * Waits for a separate event loop iteration for this start. Creating folders and control groups
   * and calling `spawn` all block, so many starts in one iteration would delay a busy node's
   * heartbeats.
   */
  #takeTurn(): Promise<void> {
    return this.#turns.run(() => new Promise((resolve) => setImmediate(resolve)));
  }

  /**
   * Creates and fills the instance's folders, and returns the user to run it as. That user owns
   * only `work`, because the parent folder holds the instance's record, which the instance must not
   * change.
   */
  async #prepareFolders(
    { id, folders }: NativeInstance,
    { artifacts, assignment: { spec }, network, secrets, socket, volumes = [] }: StartRequest,
  ): Promise<RunAs> {
    try {
      mkdirSync(folders.work, { recursive: true, mode: 0o750 });
      const runAs = await this.#components.isolation.runAs(id, spec, folders);
      if (runAs.user) openFolderTo(folders.own, runAs.user);
      await changeOwner(folders.work, runAs.user);
      writeInstanceFiles(folders.work, spec.files, runAs.user, secrets);
      if (runAs.user) socket?.allow(runAs.user);
      writeHostsFile(folders, network?.hosts);
      if (artifacts) await provideArtifacts(artifacts, folders, runAs);
      await provideVolumes(volumes, folders, runAs);
      return runAs;
    } catch (error) {
      throw fileFailure(error, folders.own);
    }
  }
}

/**
 * Lets the instance open /dev/stderr through its group's permissions. Root remains the owner,
 * because an owner could take a lease on the file (fcntl(2), F_SETLEASE), which would block each
 * open() by tendril.
 */
export function shareOutput(output: number, gid: number): void {
  fchownSync(output, process.getuid?.() ?? 0, gid);
  fchmodSync(output, 0o620);
}

/** Gives an instance its volumes: its user owns them, and its working folder has links to them. */
async function provideVolumes(
  volumes: readonly PlacedVolume[],
  { work }: InstanceFolders,
  { user, volumePath }: RunAs,
): Promise<void> {
  for (const { path, source } of volumes) {
    await changeOwner(source, user);
    if (user !== null) openFolderTo(dirname(source), user);
    linkInWorkFolder(work, path, volumePath(source), user);
  }
}
