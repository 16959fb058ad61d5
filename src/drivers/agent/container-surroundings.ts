/**
 * A container copies its devices and, with an engine, its name servers from the machine when it
 * starts. This records the copies, and lets running containers follow the machine (ADR 0039).
 *
 *  - machine/restart-only-if-startable: A container is restarted for a device only while all of its
 *    devices are present, so an unplugged printer never stops a till.
 */

import * as z from 'zod/mini';
import type { MachineLoop, ProbeHandle } from '../../async/machine-loop.ts';
import { SerialQueue } from '../../async/serial-queue.ts';
import type { Agent } from '../../core/agent/agent.ts';
import type { RunningInstance } from '../../core/agent/contract.ts';
import { isEqual } from '../../core/base/equal.ts';
import { splitServiceKey } from '../../core/base/parent-key.ts';
import { reportedReason } from '../../core/model/messages/messages.ts';
import { toAbsolutePath } from '../../core/model/spec/paths.ts';
import type { ServiceSpec } from '../../core/model/spec/service.ts';
import type { MachineDevices } from '../../ports/devices.ts';
import type { Meter } from '../../ports/meter.ts';
import type { Runtime, StartRequest } from '../../ports/runtime.ts';
import { planRedirects } from '../../services/conditions/core/name-servers.ts';
import { type DocumentComponents, readOrDiscardCopy } from './damaged-documents.ts';
import type { ExistingInstances, InstanceHook } from './instance-hooks.ts';

const DOCUMENT = 'container-surroundings.json';
/** After a device file appears, udev still has to set its group and create its links. */
const SETTLE_MS = 1_000;

/** The result of `MachineDevices.identify` for each path. */
type DeviceNumbers = Readonly<Record<string, readonly string[]>>;

interface StartCopies {
  readonly devices: DeviceNumbers;
  readonly nameServers?: readonly string[] | undefined;
  /** The machine's name servers when the queries were last redirected. */
  redirectedTo?: readonly string[] | undefined;
}

/** What the probes have found since the container's start. */
interface SurroundingsState {
  readonly copies: StartCopies;
  lastDevices?: DeviceNumbers;
  newDevice?: string | undefined;
  /** The machine's name servers that the container could not follow. */
  unfollowed?: readonly string[] | undefined;
  restartReason?: string | undefined;
}

type RunningContainer = readonly [RunningInstance, SurroundingsState];

export interface ContainerSurroundingsComponents extends DocumentComponents {
  readonly loop: MachineLoop;
  readonly devices: Pick<MachineDevices, 'identify'>;
  readonly meter: Pick<Meter, 'nameServers'>;
  readonly runtimes: readonly Pick<Runtime, 'name' | 'redirectNameServers'>[];
  readonly core: Pick<Agent, 'running'>;
  readonly restartNeeded: (id: string, reason: string | null) => void;
}

export class ContainerSurroundings implements InstanceHook {
  readonly #components: ContainerSurroundingsComponents;
  readonly #engine: Pick<Runtime, 'redirectNameServers'> | undefined;
  readonly #states = new Map<string, SurroundingsState>();
  readonly #saves = new SerialQueue();
  readonly #deviceProbe: ProbeHandle;
  readonly #nameServerProbe: ProbeHandle;
  #saved: Readonly<Record<string, StartCopies>> = {};

  constructor(components: ContainerSurroundingsComponents) {
    this.#components = components;
    this.#engine = components.runtimes.find((one) => one.redirectNameServers);
    const add = (subject: string, everyMs: number, run: () => Promise<void>) =>
      components.loop.add({ subject, everyMs, run, isNeeded: () => this.#states.size > 0 });
    this.#deviceProbe = add('the devices of containers', 5_000, () => this.#followDevices());
    this.#nameServerProbe = add('the name servers', 10_000, () => this.#followNameServers());
  }

  /** A container without a record is assumed to match the machine. */
  async restore({ assigned }: ExistingInstances): Promise<void> {
    const containers = assigned.filter(({ spec }) => spec?.runtime === 'container');
    if (containers.length === 0) return;
    const parse = (text: string) => storedSchema().parse(JSON.parse(text));
    this.#saved = (await readOrDiscardCopy(this.#components, DOCUMENT, parse)) ?? {};
    for (const { id, spec = {} } of containers) {
      const copies = this.#saved[id] ?? (await this.#readMachine(spec));
      if (copies) this.#states.set(id, { copies: { ...copies } });
    }
  }

  async prepare(request: StartRequest): Promise<StartRequest> {
    const { id, spec } = request.assignment;
    this.#states.delete(id);
    const copies = await this.#readMachine(spec);
    if (copies) {
      this.#states.set(id, { copies });
      this.#save();
    }
    return request;
  }

  release(id: string): void {
    this.#states.delete(id);
  }

  close(): void {
    this.#deviceProbe.remove();
    this.#nameServerProbe.remove();
  }

  /** Resolves when no write is in progress. */
  flush(): Promise<void> {
    return this.#saves.settled();
  }

  /** Returns null unless a container has none of the node's name servers, and cannot get them. */
  describeOutdatedDns(): string | null {
    const names = this.#running.flatMap(([{ assignment }, { copies, unfollowed }]) => {
      const isCutOff = unfollowed?.every((one) => !copies.nameServers?.includes(one));
      return isCutOff ? splitServiceKey(assignment.service).name : [];
    });
    if (names.length === 0) return null;
    return `the name servers have changed since the start of ${[...new Set(names)].join(', ')}`;
  }

  get #running(): RunningContainer[] {
    if (this.#states.size === 0) return [];
    return this.#components.core.running.flatMap((instance) => {
      const state = this.#states.get(instance.assignment.id);
      return state ? [[instance, state] as const] : [];
    });
  }

  /** Resolves to null if the instance copies nothing. */
  async #readMachine(spec: Partial<ServiceSpec>): Promise<StartCopies | null> {
    if (spec.runtime !== 'container') return null;
    const isInherited = this.#engine && !spec.dns?.length && !spec.noNetwork && !spec.networkOf;
    const nameServers = isInherited ? this.#components.meter.nameServers?.() : undefined;
    const devices = await this.#readDevices(spec);
    return nameServers || Object.keys(devices).length > 0 ? { devices, nameServers } : null;
  }

  async #readDevices(spec: Partial<ServiceSpec>): Promise<DeviceNumbers> {
    const numbers: Record<string, readonly string[]> = {};
    if (spec.runtime !== 'container') return numbers;
    // A mounted file stays the same device, whereas a mounted folder shows new ones by itself.
    for (const path of (spec.mounts ?? []).map(({ source }) => toAbsolutePath(source)))
      if (path.startsWith('/dev/'))
        numbers[path] = await this.#components.devices.identify(path, false);
    for (const path of (spec.devices ?? []).map(({ source }) => toAbsolutePath(source)))
      numbers[path] = await this.#components.devices.identify(path, true);
    return numbers;
  }

  async #followDevices(): Promise<void> {
    for (const [instance, state] of this.#running) {
      const now = await this.#readDevices(instance.assignment.spec);
      const path = findNewDevice(state.copies.devices, now);
      const isSettled = isEqual(now, state.lastDevices);
      if (path !== undefined && !isSettled) this.#deviceProbe.wake(SETTLE_MS);
      state.lastDevices = now;
      state.newDevice = isSettled ? path : undefined;
      this.#report(instance, state);
    }
  }

  async #followNameServers(): Promise<void> {
    const current = this.#components.meter.nameServers?.() ?? [];
    if (current.length === 0) return; // the former servers may still work
    const follow = async ([{ assignment }, state]: RunningContainer) => {
      const { id, spec } = assignment;
      const { nameServers: given, redirectedTo = given } = state.copies;
      if (!given?.length || isEqual(current, state.unfollowed ?? redirectedTo)) return;
      const redirects = planRedirects(given, current);
      const hasOwnNamespace = spec.runtime === 'container' && !spec.hostNetwork;
      const isFollowed =
        redirects && hasOwnNamespace && (await this.#engine?.redirectNameServers?.(id, redirects));
      state.unfollowed = isFollowed ? undefined : current;
      if (!isFollowed) return;
      state.copies.redirectedTo = current;
      this.#save();
    };
    // One container that fails must not keep the others from following.
    const results = await Promise.allSettled(this.#running.map(follow));
    for (const result of results) if (result.status === 'rejected') throw result.reason;
  }

  #report(
    { assignment: { id, spec }, isServing }: RunningInstance,
    state: SurroundingsState,
  ): void {
    const { copies, lastDevices = {}, newDevice } = state;
    if (this.#states.get(id) !== state) return; // it has started again
    // A migration or a database that is still initialising may need no name server at all.
    const lacksDns =
      copies.nameServers?.length === 0 && isServing && spec.restart.policy === 'always';
    let reason: string | undefined;
    if (newDevice !== undefined) reason = reportedReason(`${newDevice} was plugged in`);
    else if (lacksDns && this.#components.meter.nameServers?.().length)
      reason = 'it started before the node had name servers';
    // machine/restart-only-if-startable
    const isGone = (path: string) => copies.devices[path]?.length && !lastDevices[path]?.length;
    if (Object.keys(copies.devices).some(isGone)) reason = undefined;
    if (reason === state.restartReason) return;
    state.restartReason = reason;
    this.#components.restartNeeded(id, reason ?? null);
  }

  /** A start does not wait for the write. Without it, the worst case is a needless restart. */
  #save(): void {
    const write = async () => {
      const all = Object.fromEntries([...this.#states].map(([id, one]) => [id, { ...one.copies }]));
      const text = JSON.stringify(all);
      if (text === JSON.stringify(this.#saved)) return;
      await this.#components.store.write(DOCUMENT, new TextEncoder().encode(text));
      this.#saved = all;
    };
    this.#saves.run(write).catch(() => undefined); // a disk that fails has a condition of its own
  }
}

/** A device that returns with the same number needs nothing, because the container can open it. */
function findNewDevice(given: DeviceNumbers, now: DeviceNumbers): string | undefined {
  return Object.keys(given).find((path) => now[path]?.some((one) => !given[path]?.includes(one)));
}

/** Built on demand, so that a node without containers does not keep it in memory. */
function storedSchema() {
  const list = z.array(z.string());
  const copies = z.object({
    devices: z.record(z.string(), list),
    nameServers: z.optional(list),
    redirectedTo: z.optional(list),
  });
  return z.record(z.string(), copies);
}
