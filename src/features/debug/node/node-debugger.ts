/** Serves debug sessions and `top` on a node. Loaded at the first use (ADR 0043). */

import { cpus, totalmem } from 'node:os';
import { posix } from 'node:path';
import { addAbortSignal } from 'node:stream';
import { loadBetween, readCpuTimes, readMemoryUse } from '../../../adapters/os-meter/os-meter.ts';
import { dialTcp } from '../../../adapters/streams/dial-tcp.ts';
import type { StreamRequest } from '../../../adapters/streams/tunnel.ts';
import { sleep } from '../../../async/sleep.ts';
import { unreachable } from '../../../core/base/assert.ts';
import { CodedError } from '../../../core/model/errors.ts';
import type { Assignment } from '../../../core/model/messages/messages.ts';
import type { AgentDriver } from '../../../drivers/agent/agent-driver.ts';
import { logDefect } from '../../../drivers/log-defect.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { Logger } from '../../../ports/logger.ts';
import { DEBUG_HEADER, type DebugAction } from '../core/schema.ts';
import { type NodeTop, TOP_INTERVAL_MS } from '../core/top.ts';
import { parseOrder } from '../formats/debug-frames.ts';
import { DebugSession } from './debug-session.ts';
import { archivesOf } from './instance-archives.ts';
import { runShell, type ShellPolicy } from './node-shell.ts';

export interface NodeDebuggerComponents {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly driver: Pick<AgentDriver, 'complete' | 'core' | 'runtime'>;
}

type Action<Type extends DebugAction['type']> = Extract<DebugAction, { type: Type }>;

export class NodeDebugger {
  readonly #components: NodeDebuggerComponents;

  constructor(components: NodeDebuggerComponents) {
    this.#components = components;
  }

  async serve(request: StreamRequest, policy: ShellPolicy): Promise<void> {
    const { clock, driver, logger } = this.#components;
    const session = new DebugSession(clock, request.accept());
    try {
      const { action, actor, instance } = parseOrder(request.headers[DEBUG_HEADER]);
      if (action.type === 'shell') {
        logger.info({ actor }, 'shell requested');
        await session.end(await runShell(session, action, policy));
        return;
      }
      const [wanted, started = wanted] = driver.core.assignmentsOf(instance);
      if (!started) throw instanceEnded();
      // The runtime's assignment has the spec that runs, but predates a `tendril stop`.
      const assignment = { ...started, stop: wanted?.stop };
      this.#checkStarted(instance);
      await session.end(await this.#perform(session, assignment, action));
    } catch (error) {
      const isExpected = error instanceof CodedError;
      if (!isExpected && !session.signal.aborted) logDefect(logger, error, 'a debug session');
      await session.end(isExpected ? error : new CodedError('internal'));
    }
  }

  async top(): Promise<NodeTop> {
    const { clock, driver } = this.#components;
    const machineUse = beginMachineUse();
    const assignments = new Map(driver.core.assignments.map((one) => [one.id, one]));
    const [instances] = await Promise.all([
      Promise.all([...assignments.values()].map((assignment) => this.#useOf(assignment))),
      sleep(clock, TOP_INTERVAL_MS),
    ]);
    return { machine: machineUse(), instances: instances.flat() };
  }

  /** Measures an instance's resource usage. Returns an empty list if it is not running. */
  async #useOf({ id, spec }: Assignment): Promise<NodeTop['instances']> {
    const { clock, driver } = this.#components;
    const runtime = driver.runtime(spec.runtime);
    const measure = () => runtime.measure(id).catch(() => null);
    const before = await measure();
    const beforeMs = clock.elapsedMs();
    await sleep(clock, TOP_INTERVAL_MS);
    const after = before && (await measure());
    if (!before || !after) return [];
    const cores = Math.max(0, after.cpuMs - before.cpuMs) / (clock.elapsedMs() - beforeMs);
    return [{ id, cpuMilli: Math.round(1000 * cores), memoryBytes: after.memoryBytes }];
  }

  /** Carries out the debug action, and resolves to its exit code. */
  #perform(
    session: DebugSession,
    assignment: Assignment,
    action: Exclude<DebugAction, Action<'shell'>>,
  ): Promise<number> {
    switch (action.type) {
      case 'exec':
        return this.#execute(session, assignment, action);
      case 'download':
      case 'upload':
        return this.#copy(session, assignment, action);
      case 'forward':
        return this.#forward(session, assignment, action);
      default:
        return unreachable(action);
    }
  }

  async #execute(
    session: DebugSession,
    declared: Assignment,
    action: Action<'exec'>,
  ): Promise<number> {
    const { driver } = this.#components;
    const { assignment, secrets } = driver.complete(declared);
    const runtime = driver.runtime(assignment.spec.runtime);
    const { exitCode, reason } = await session.runCommand(action, (streams) =>
      runtime.execute(assignment, {
        command: action.command,
        secrets,
        signal: session.signal,
        streams,
      }),
    );
    // Check whether the instance was stopped. With a terminal, do so even for exit code 0, because
    // a terminated session may report success.
    if (exitCode !== 0 || action.terminal) await this.#checkRunning(assignment);
    if (exitCode === null) throw new CodedError('runtime_failed', reason);
    return exitCode;
  }

  async #copy(
    session: DebugSession,
    declared: Assignment,
    action: Action<'download' | 'upload'>,
  ): Promise<number> {
    const { driver } = this.#components;
    const runtime = driver.runtime(declared.spec.runtime);
    const { path } = action;
    try {
      const archives = await archivesOf(runtime, driver.complete(declared), session.signal);
      if (action.type === 'download') {
        await session.send({ type: 'opened' });
        await session.writeOutput(archives.read(path));
        return 0;
      }
      const isFolder = await archives.isFolder(path);
      if (!isFolder && path.endsWith('/'))
        throw new CodedError('copy_failed', `${path} is not a folder`);
      await session.send({ type: 'opened', name: isFolder ? action.name : posix.basename(path) });
      await archives.write(isFolder ? path : posix.dirname(path), session.input);
      return 0;
    } catch (error) {
      if (!declared.stop) await this.#checkRunning(declared);
      const isFull = error instanceof Error && /no space left on device/i.test(error.message);
      throw isFull ? new CodedError('disk_full', `${path} in the instance is incomplete`) : error;
    }
  }

  async #forward(
    session: DebugSession,
    assignment: Assignment,
    { port, isDryRun }: Action<'forward'>,
  ): Promise<number> {
    const hostPort = this.#hostPortOf(assignment, port);
    if (isDryRun) return 0;
    const program = addAbortSignal(session.signal, await dialTcp('127.0.0.1', hostPort));
    await session.send({ type: 'opened' });
    session.input.pipe(program);
    await session.writeOutput(program).catch((error: unknown) => {
      throw new CodedError('unreachable', 'the program reset the connection', [], error);
    });
    return 0;
  }

  /**
   * Returns the host port to forward to. Only declared ports are allowed, because the machine's
   * other ports do not belong to the instance.
   */
  #hostPortOf({ id, spec }: Assignment, wanted: string | undefined): number {
    const endpoints = this.#components.driver.core.reports.get(id)?.endpoints ?? [];
    const ports = spec.ports.flatMap(({ containerPort, name, protocol }) => {
      const hostPort = endpoints.find((endpoint) => endpoint.name === name)?.port;
      if (protocol !== 'tcp' || hostPort === undefined) return [];
      return { name, hostPort, number: containerPort ?? hostPort };
    });
    const found = ports.find(
      ({ name, number }) => wanted === undefined || [name, `${number}`].includes(wanted),
    );
    if (found) return found.hostPort;
    const known = ports.map(({ name, number }) => `${name} (${number})`).join(', ') || 'none';
    throw new CodedError(
      'not_found',
      `the instance has no TCP port${wanted ? ` ${wanted}` : ''}; its ports: ${known}`,
    );
  }

  /** Keeps sessions out of an instance that the runtime is still setting up. */
  #checkStarted(id: string): void {
    const { reports, running } = this.#components.driver.core;
    if (reports.get(id)?.state === 'STARTING' && !running.some((one) => one.assignment.id === id))
      throw new CodedError('conflict', `the program of ${id} has not started yet; try again later`);
  }

  async #checkRunning({ id, spec }: Assignment): Promise<void> {
    if ((await this.#components.driver.runtime(spec.runtime).measure(id)) === null)
      throw instanceEnded();
  }
}

function instanceEnded(): CodedError {
  return new CodedError('instance_ended');
}

/**
 * Measures the machine's CPU and memory usage for `tendril top`. Returns a function that reports
 * the usage since this call.
 */
function beginMachineUse(): () => NodeTop['machine'] {
  const before = readCpuTimes();
  return () => {
    const totalCpuMilli = 1000 * cpus().length;
    const totalMemoryBytes = totalmem();
    return {
      cpuMilli: Math.round(totalCpuMilli * loadBetween(before, readCpuTimes())),
      memoryBytes: Math.round(totalMemoryBytes * readMemoryUse()),
      totalCpuMilli,
      totalMemoryBytes,
    };
  };
}
