/**
 * Assigns specific devices of the node to instances and tasks (ADR 0035). The cores only count
 * devices.
 *
 * Invariants:
 *  - devices/exclusive-claim: A device has at most one user. A claim is durable before its user
 *    gets the device.
 *  - devices/survive-restart: A user keeps its devices across restarts, as long as they are plugged
 *    in.
 *  - devices/restore-permissions: After a release, each file has the group and the mode that it had
 *    before.
 */

import * as z from 'zod/mini';
import { SerialQueue } from '../../async/serial-queue.ts';
import { limits } from '../../core/base/limits/limits.ts';
import { CodedError } from '../../core/model/errors.ts';
import { type Assignment, reportedReason } from '../../core/model/messages/messages.ts';
import {
  DEVICE_TEXT_LENGTH,
  type DeviceReport,
  deviceVariable,
} from '../../core/model/spec/devices.ts';
import type { ClaimedDevices, Device, DeviceFile, MachineDevices } from '../../ports/devices.ts';
import type { Logger } from '../../ports/logger.ts';
import type { Store } from '../../ports/store.ts';
import { readOrDiscardCopy } from './damaged-documents.ts';
import type { InstanceHook } from './instance-hooks.ts';

const DOCUMENT = 'devices.json';

interface DeviceClaim {
  readonly user: string;
  readonly device: Device;
  /** The device files as they were before the claim. */
  readonly files: readonly DeviceFile[];
}

export interface NodeDevicesComponents {
  readonly machine: MachineDevices;
  readonly store: Store;
  readonly logger: Logger;
  /** Called with all devices after each change. */
  readonly changed: (devices: readonly DeviceReport[]) => void;
  /** Called when a device disappears while `user` holds it. */
  readonly lost: (user: string, reason: string) => void;
}

export class NodeDevices {
  readonly #components: NodeDevicesComponents;
  readonly #saves = new SerialQueue();
  #present: readonly Device[] = [];
  #claims: readonly DeviceClaim[] = [];

  constructor(components: NodeDevicesComponents) {
    this.#components = components;
  }

  /**
   * Reads the claims from before a restart, and must be followed by `refresh`. `stopped` lists the
   * instances that have to start again. After a reboot, their devices are new files at the same
   * paths (devices/survive-restart).
   */
  async restore(stopped: readonly string[]): Promise<void> {
    const parse = (text: string) => claimsSchema().parse(JSON.parse(text));
    const stored = await readOrDiscardCopy(this.#components, DOCUMENT, parse);
    if (stored === null) return;
    this.#claims = stored;
    const earlier = this.#claims.filter(({ user }) => stopped.includes(user));
    this.#drop(earlier);
    const present = this.#components.machine.list();
    for (const { device, user } of earlier)
      this.#add(
        user,
        present.filter(({ kind, path }) => kind === device.kind && path === device.path),
      );
  }

  /** Detects the devices that were plugged in or unplugged. */
  refresh(): void {
    if (this.#components.machine.mayHaveChanged()) this.#list();
  }

  /**
   * Claims the devices that the spec requests, or resolves to undefined if it requests none.
   * Rejects with `device_missing`.
   */
  async claim({ id: user, spec }: Assignment): Promise<ClaimedDevices | undefined> {
    const wanted = Object.entries(spec.resources.devices ?? {});
    if (wanted.length === 0) return undefined;
    const { machine } = this.#components;
    this.#list(user);
    this.#add(
      user,
      wanted.flatMap(([kind, count]) => this.#choose(user, kind, count)),
    );
    await this.#save(); // devices/exclusive-claim
    const own = this.#claimsOf(user);
    return {
      list: own.map(({ device }) => device),
      allow: (gid) => {
        for (const file of own.flatMap(({ files }) => files)) machine.allow(file, gid);
      },
    };
  }

  /**
   * Returns the environment variables that tell a program where its devices are. Virtual machines
   * get none, because a guest has its own device paths.
   */
  variablesOf({ id: user, spec }: Assignment): Record<string, string> {
    if (spec.runtime === 'vm') return {};
    const variables: Record<string, string> = {};
    const add = (name: string, value: string) => {
      variables[name] = name in variables ? `${variables[name]},${value}` : value;
    };
    for (const { device } of this.#claimsOf(user)) {
      add(deviceVariable(device.kind), device.path);
      if (device.nvidiaId !== undefined) add('CUDA_VISIBLE_DEVICES', device.nvidiaId);
    }
    return variables;
  }

  /**
   * Releases the devices of the users that `isEnded` selects. Those users must have no running
   * processes left.
   */
  async release(isEnded: (user: string) => boolean): Promise<void> {
    const ended = this.#claims.filter(({ user }) => isEnded(user));
    if (ended.length === 0) return;
    this.#drop(ended);
    // A full disk must not keep an instance from stopping. The next start releases the devices
    // again.
    await this.#save().catch((error) =>
      this.#components.logger.warn({ problem: String(error) }, `cannot write ${DOCUMENT}`),
    );
  }

  #add(user: string, devices: readonly Device[]): void {
    const { machine } = this.#components;
    const added = devices.map((device) => {
      const files = device.files.flatMap((file) => machine.inspect(file) ?? []);
      return { user, device, files };
    });
    this.#claims = [...this.#claims, ...added];
  }

  #claimsOf(user: string): readonly DeviceClaim[] {
    return this.#claims.filter((claim) => claim.user === user);
  }

  #userOf({ path }: Device): string | undefined {
    return this.#claims.find(({ device }) => device.path === path)?.user;
  }

  /**
   * Chooses the free devices that `user` needs in addition to those that it holds
   * (devices/survive-restart).
   */
  #choose(user: string, kind: string, count: number): readonly Device[] {
    const own = this.#claimsOf(user).filter(({ device }) => device.kind === kind);
    const missing = Math.max(0, count - own.length);
    const free = this.#present.filter((one) => one.kind === kind && !this.#userOf(one));
    if (free.length >= missing) return free.slice(0, missing);
    const detail = `the instance needs ${count} of kind ${kind}, but found ${own.length + free.length}`;
    throw new CodedError('device_missing', detail);
  }

  /**
   * Rescans the devices, and drops the claims on those that have disappeared. `starting` is a user
   * that is about to get new devices, so it is not reported as having lost any.
   */
  #list(starting?: string): void {
    const { logger, lost, machine } = this.#components;
    const gone = this.#claims.filter(
      ({ device, files: [first] }) => !first || machine.inspect(device.path)?.inode !== first.inode,
    );
    this.#drop(gone);
    // A device in use is listed as it was when claimed, because its user may have detached it from
    // its driver.
    const claimed = this.#claims.map(({ device }) => device);
    const free = machine.list().filter((device) => !this.#userOf(device));
    this.#present = withinLimits([...claimed, ...free]);
    const ignored = claimed.length + free.length - this.#present.length;
    if (ignored > 0)
      logger.warn({ ignored }, 'this node has too many devices; see docs/reference/limits.md');
    this.#report();
    for (const { device, user } of gone) {
      logger.warn({ device: device.path, user }, 'a device in use has disappeared');
      if (user !== starting) lost(user, `its ${device.kind} ${device.path} has disappeared`);
    }
  }

  /**
   * Drops the claims, and restores the group and the mode of their files
   * (devices/restore-permissions).
   */
  #drop(claims: readonly DeviceClaim[]): void {
    const { logger, machine } = this.#components;
    for (const file of claims.flatMap(({ files }) => files)) {
      try {
        machine.restore(file);
      } catch (error) {
        logger.warn({ problem: String(error) }, `cannot restore the group of ${file.path}`);
      }
    }
    this.#claims = this.#claims.filter((claim) => !claims.includes(claim));
  }

  async #save(): Promise<void> {
    this.#report();
    const content = new TextEncoder().encode(JSON.stringify(this.#claims));
    await this.#saves.run(() => this.#components.store.write(DOCUMENT, content));
  }

  #report(): void {
    const shown = (text: string) => reportedReason(text).slice(0, DEVICE_TEXT_LENGTH);
    const reports = this.#present.map((device) => {
      const user = this.#userOf(device);
      const report = { kind: device.kind, path: shown(device.path), model: shown(device.model) };
      return user === undefined ? report : { ...report, user };
    });
    this.#components.changed(reports.sort((a, b) => (a.path < b.path ? -1 : 1)));
  }
}

/**
 * Creates the instance hook for devices. It has no `restore`, because instances and tasks share the
 * claims and the agent restores them itself.
 */
export function createDeviceHook(devices: Pick<NodeDevices, 'claim' | 'release'>): InstanceHook {
  return {
    prepare: async (request) => ({ ...request, devices: await devices.claim(request.assignment) }),
    release: (id) => devices.release((user) => user === id),
  };
}

/**
 * Truncates the device list to the limits, because the parent would refuse a report that exceeds
 * them.
 */
function withinLimits(devices: readonly Device[]): readonly Device[] {
  const kinds = [...new Set(devices.map(({ kind }) => kind))].slice(0, limits.deviceKinds);
  return devices.filter(({ kind }) => kinds.includes(kind)).slice(0, limits.nodeDevices);
}

/**
 * Builds the schema of the saved claims on demand, so that a node without claims does not keep it
 * in memory.
 */
function claimsSchema() {
  const [text, number] = [z.string(), z.number()];
  const device = z.object({
    kind: text,
    path: text,
    model: text,
    files: z.array(text),
    nvidiaId: z.optional(text),
  });
  const file = z.object({ path: text, inode: number, gid: number, mode: number });
  return z.array(z.object({ user: text, device, files: z.array(file) }));
}
