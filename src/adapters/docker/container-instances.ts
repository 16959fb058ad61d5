/**
 * The instances of this node that have a container, and what the engine reports about them.
 *
 *  - docker/inspection-proves-exit: Docker lists a container as running until it has finished
 *    cleaning up. Only an inspection waits for the cleanup, so only an inspection proves that a
 *    container has exited.
 *  - docker/confirmed-exits-only: An exit is reported once the container is known to have exited,
 *    either from an engine event or from an inspection after the event stream was interrupted. An
 *    unresponsive engine proves nothing.
 */
import { CodedError } from '../../core/model/errors.ts';
import type { Endpoint } from '../../core/model/messages/messages.ts';
import type { EngineHealth, RuntimeExit } from '../../ports/runtime.ts';
import {
  type ContainerLabels,
  endpointsOf,
  fingerprintOf,
  INSTANCE_LABEL,
  NODE_LABEL,
} from './container-config.ts';
import { CONTAINER_GONE, containerExit, KILLED_EXIT_CODE, runs } from './container-exit.ts';
import { engineHealthOf } from './container-health.ts';
import type { EngineApi, EngineEvent } from './engine/engine-api.ts';

export interface ContainerInstance {
  readonly id: string;
  readonly containerId: string;
  readonly fingerprint: string;
  readonly endpoints: readonly Endpoint[];
  phase: 'starting' | 'running' | 'stopping' | 'ended';
  /** The container exited while `starting`, and is inspected once the start call has returned. */
  diedEarly: boolean;
  outOfMemory: boolean;
  /**
   * The engine has signalled the container, as it does when it shuts down, or the container exited
   * while the event stream was closed.
   */
  isInterrupted: boolean;
  /** The result of the container's health check, cached until the engine reports a change. */
  health: Promise<EngineHealth> | null;
  /** The pid of the container's main process on the engine's machine; 0 until it is known. */
  pid: number;
  /**
   * This machine's address in the container's network, set together with `pid`; '' if there is
   * none.
   */
  gateway: string;
  /**
   * When the container last exited, in the format of the engine's log query. Following the output
   * resumes from here.
   */
  endedAt: string | undefined;
}

export interface ContainerInstancesComponents {
  readonly engine: EngineApi;
  /**
   * Called when an instance has started, or may have started while the event stream was
   * interrupted.
   */
  readonly onChanged: (id: string) => void;
  readonly onExited: (id: string, exit: RuntimeExit) => void;
}

/** SIGHUP, which tendril sends after a change of files, does not ask a program to stop. */
const RELOAD_SIGNAL = '1';

export class ContainerInstances {
  readonly #components: ContainerInstancesComponents;
  readonly #node: string;
  readonly #instances = new Map<string, ContainerInstance>();

  constructor(components: ContainerInstancesComponents, node: string) {
    this.#components = components;
    this.#node = node;
  }

  /** Whether any container is active, so that its exit could be missed. */
  get hasActive(): boolean {
    return [...this.#instances.values()].some(({ phase }) => phase !== 'ended');
  }

  get(id: string): ContainerInstance | undefined {
    return this.#instances.get(id);
  }

  /** Throws if the instance is not running. */
  runningContainerOf(id: string): string {
    const instance = this.get(id);
    if (instance === undefined) throw new CodedError('not_found', `instance ${id}`);
    if (instance.phase === 'running') return instance.containerId;
    throw new CodedError('conflict', `instance ${id} is not running`);
  }

  /** Throws if the instance is not running. */
  async healthOf(id: string): Promise<EngineHealth> {
    const instance = this.get(id);
    const notRunning = () => new CodedError('conflict', `instance ${id} is not running`);
    if (instance?.phase !== 'running') throw notRunning();
    const inspect = async () => {
      const container = await this.#components.engine.inspectContainer(instance.containerId);
      if (container === null || !runs(container.State.Status)) throw notRunning();
      return engineHealthOf(container);
    };
    instance.health ??= inspect().catch((error: unknown) => {
      instance.health = null;
      throw error;
    });
    return await instance.health;
  }

  delete(id: string): void {
    this.#instances.delete(id);
  }

  add(
    id: string,
    containerId: string,
    { fingerprint, endpoints }: Pick<ContainerInstance, 'fingerprint' | 'endpoints'>,
  ): ContainerInstance {
    const instance: ContainerInstance = {
      id,
      containerId,
      fingerprint,
      endpoints,
      phase: 'ended',
      diedEarly: false,
      outOfMemory: false,
      isInterrupted: false,
      health: null,
      pid: 0,
      gateway: '',
      endedAt: undefined,
    };
    this.#instances.set(id, instance);
    return instance;
  }

  /** Adds an existing container before inspecting it, so that an exit in between is not missed. */
  async adopt(
    id: string,
    containerId: string,
    labels: ContainerLabels,
  ): Promise<ContainerInstance> {
    const instance = this.add(id, containerId, {
      fingerprint: fingerprintOf(labels),
      endpoints: endpointsOf(labels),
    });
    instance.phase = 'starting';
    const container = await this.#components.engine.inspectContainer(containerId);
    if (container !== null && runs(container.State.Status)) this.started(instance);
    else instance.phase = 'ended';
    return instance;
  }

  started(instance: ContainerInstance): void {
    instance.phase = 'running';
    this.#components.onChanged(instance.id);
    // Deferred, so that the caller sees the start resolve before the exit is reported.
    if (instance.diedEarly) setImmediate(() => void this.#inspect(instance));
  }

  /** Stops a running container, and reports `exit` instead of the exit code of its program. */
  async interrupt(id: string, graceMs: number, exit: RuntimeExit): Promise<void> {
    const instance = this.get(id);
    if (instance?.phase !== 'running') return;
    instance.phase = 'stopping';
    try {
      await this.#components.engine.stopContainer(instance.containerId, Math.ceil(graceMs / 1000));
    } catch (error) {
      instance.phase = 'running';
      await this.#inspect(instance); // its exit may have arrived in the meantime
      throw error;
    }
    instance.phase = 'ended';
    this.#components.onExited(id, exit);
  }

  handleEvent(event: EngineEvent): void {
    const instance = this.#instances.get(event.attributes[INSTANCE_LABEL] ?? '');
    if (instance === undefined || instance.containerId !== event.containerId) return;
    if (event.action === 'oom') instance.outOfMemory = true;
    if (event.action === 'kill' && event.attributes.signal !== RELOAD_SIGNAL)
      instance.isInterrupted = true;
    if (event.action.startsWith('health_status')) instance.health = null;
    if (event.action !== 'die') return;
    instance.endedAt = toSeconds(event.timeNano / 1e6);
    if (instance.phase === 'starting') instance.diedEarly = true;
    if (instance.phase === 'stopping') instance.phase = 'ended';
    if (instance.phase !== 'running') return;
    const exitCode = Number(event.attributes.exitCode);
    if (!Number.isInteger(exitCode) || (exitCode === KILLED_EXIT_CODE && !instance.outOfMemory))
      void this.#inspect(instance);
    else this.#ended(instance, containerExit(exitCode, instance.outOfMemory));
  }

  /** Call this once the event stream has opened, to find the starts and exits that it missed. */
  async refresh(): Promise<void> {
    // Take this list before querying the engine. A container that starts meanwhile is missing from
    // the response, but its events still arrive.
    const running = [...this.#instances.values()].filter(({ phase }) => phase === 'running');
    const listed = await this.#components.engine.listContainers(`${NODE_LABEL}=${this.#node}`);
    const unknown = listed.filter(
      ({ State, Labels }) => runs(State) && !this.#instances.has(Labels?.[INSTANCE_LABEL] ?? ''),
    );
    await Promise.all(
      unknown.map(({ Id, Labels }) => this.adopt(Labels?.[INSTANCE_LABEL] ?? '', Id, Labels)),
    );
    for (const instance of running) instance.health = null;
    await Promise.all(running.map((instance) => this.#inspect(instance, true)));
    for (const { id } of running) this.#components.onChanged(id);
  }

  /**
   * Reports the exit of an instance if its container has exited. `hasGap` means that events may
   * have been missed.
   */
  async #inspect(instance: ContainerInstance, hasGap = false): Promise<void> {
    const container = await this.#components.engine
      .inspectContainer(instance.containerId)
      .catch(() => undefined);
    // No response means that the engine is down. `refresh` inspects again when it is back.
    if (container === undefined) return;
    if (container === null) return this.#ended(instance, CONTAINER_GONE);
    const { State } = container;
    if (runs(State.Status)) return;
    instance.isInterrupted ||= hasGap;
    const finishedAt = toSeconds(Date.parse(State.FinishedAt));
    if (Number(finishedAt) > Number(instance.endedAt ?? 0)) instance.endedAt = finishedAt;
    this.#ended(instance, containerExit(State.ExitCode, instance.outOfMemory || State.OOMKilled));
  }

  #ended(instance: ContainerInstance, exit: RuntimeExit): void {
    if (instance.phase !== 'running' || this.#instances.get(instance.id) !== instance) return;
    instance.phase = 'ended';
    this.#components.onExited(
      instance.id,
      instance.isInterrupted ? { ...exit, isInterrupted: true } : exit,
    );
  }
}

/** Formats a time as seconds since the epoch, as the engine's log query expects. */
export function toSeconds(epochMs: number): string {
  return (epochMs / 1000).toFixed(9);
}
