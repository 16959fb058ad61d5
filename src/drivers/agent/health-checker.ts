/**
 * Runs the health checks of an agent, each with a timeout. If the node itself cannot run a check,
 * that says nothing about the instance: a restart of the Docker engine must not restart its
 * containers.
 */

import { sleep } from '../../async/sleep.ts';
import type { AgentEffect, AgentInput } from '../../core/agent/contract.ts';
import { must } from '../../core/base/assert.ts';
import { formatDuration } from '../../core/base/duration.ts';
import { limits } from '../../core/base/limits/limits.ts';
import { CodedError } from '../../core/model/errors.ts';
import type { Assignment } from '../../core/model/messages/messages.ts';
import { checkedPort, type HealthCheckSpec, portKeyOf } from '../../core/model/spec/health.ts';
import type { Clock } from '../../ports/clock.ts';
import type { HttpProbe } from '../../ports/http-probe.ts';
import type { Logger } from '../../ports/logger.ts';
import type { Runtime } from '../../ports/runtime.ts';
import { logDefect } from '../log-defect.ts';
import type { CompleteAssignment } from './complete-assignment.ts';
import type { NodeRuntimes } from './node-runtimes.ts';
import type { OutputReader } from './output-reader.ts';
import { OutputTail } from './output-tail.ts';

type CheckRequest = Extract<AgentEffect, { type: 'checkHealth' }>;
type CheckResult = Pick<
  Extract<AgentInput, { type: 'healthChecked' }>,
  'outcome' | 'problem' | 'hasNoCheck' | 'openPorts'
>;

const PASSED: CheckResult = { outcome: 'passed', problem: '' };
const FIRST_OK = 200;
const LAST_OK = 399;
const SLOW_READ_MS = 10;

export interface HealthCheckerComponents {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly runtimes: Pick<NodeRuntimes, 'get'>;
  readonly httpProbe: HttpProbe;
  readonly complete: CompleteAssignment;
  readonly output: OutputReader;
}

export class HealthChecker {
  readonly #components: HealthCheckerComponents;
  readonly #running = new Set<AbortController>();

  constructor(components: HealthCheckerComponents) {
    this.#components = components;
  }

  async check(effect: CheckRequest): Promise<AgentInput> {
    const { assignment, kind, request, withOutput } = effect;
    const { id, spec } = assignment;
    const runtime = this.#components.runtimes.get(spec.runtime);
    const result = await this.#guarded(id, async () => {
      if (kind === 'ports')
        return { ...PASSED, openPorts: await readOpenPorts(runtime, assignment) };
      const check = spec.health[kind];
      if (check) return this.#check(check, runtime, effect);
      if (spec.health.engine) return this.#readEngineHealth(runtime, assignment);
      const ports = spec.ports.filter(({ protocol }) => protocol === 'tcp');
      return listens(runtime, id, ports);
    });
    const output =
      withOutput && result.outcome === 'failed'
        ? await this.#components.output.readMessage(runtime, id)
        : undefined;
    return { type: 'healthChecked', id, request, ...result, output };
  }

  /** Cancels all checks. */
  close(): void {
    for (const abort of this.#running) abort.abort();
  }

  async #guarded(id: string, check: () => Promise<CheckResult>): Promise<CheckResult> {
    try {
      return await check();
    } catch (error) {
      if (!(error instanceof CodedError))
        logDefect(this.#components.logger, error, `check of ${id}`);
      const isFailure = error instanceof CodedError && error.code === 'command_not_found';
      const problem = error instanceof Error ? error.message : String(error);
      return isFailure
        ? { outcome: 'failed', problem }
        : { outcome: 'unknown', problem: `cannot be checked: ${problem}` };
    }
  }

  async #check(
    check: HealthCheckSpec,
    runtime: Runtime,
    effect: CheckRequest,
  ): Promise<CheckResult> {
    const abort = new AbortController();
    const { signal } = abort;
    const cancelTimer = this.#components.clock.startTimer(check.timeout, () => abort.abort());
    this.#running.add(abort);
    try {
      const { http, command } = check;
      if (command) return await this.#run(command, check.timeout, runtime, effect, signal);
      const port = must(checkedPort(check, effect.assignment.spec.ports), 'port of a check');
      if (!http) return await listens(runtime, effect.assignment.id, [port]);
      const endpoint = effect.endpoints.find(({ name }) => name === port.name);
      return await this.#get(
        must(endpoint, `endpoint ${port.name}`).port,
        http.path,
        check,
        signal,
      );
    } finally {
      cancelTimer();
      this.#running.delete(abort);
    }
  }

  async #readEngineHealth(runtime: Runtime, assignment: Assignment): Promise<CheckResult> {
    const { id } = assignment;
    const health = await runtime.engineHealth?.(id);
    if (health === undefined || health.status === 'none')
      return { ...(await checkRequiredPorts(runtime, assignment)), hasNoCheck: true };
    if (health.status === 'healthy') return PASSED;
    if (health.status === 'starting')
      return { outcome: 'unknown', problem: 'its health check has not passed yet' };
    const tail = new OutputTail();
    tail.add(Buffer.from(health.output));
    const line = this.#components.output.messageOf(id, tail);
    return failed(line === '' ? 'unhealthy' : `unhealthy: ${line}`);
  }

  async #get(
    port: number,
    path: string,
    { timeout }: HealthCheckSpec,
    signal: AbortSignal,
  ): Promise<CheckResult> {
    const answer = await this.#components.httpProbe.get(port, path, signal);
    if (answer.ok && answer.value >= FIRST_OK && answer.value <= LAST_OK) return PASSED;
    if (answer.ok) return failed(`GET ${path} returned status ${answer.value}`);
    const problem = signal.aborted ? `no response within ${formatDuration(timeout)}` : answer.error;
    return failed(`GET ${path}: ${problem}`);
  }

  async #run(
    command: readonly string[],
    timeoutMs: number,
    runtime: Runtime,
    effect: CheckRequest,
    signal: AbortSignal,
  ): Promise<CheckResult> {
    const { complete, output } = this.#components;
    const { assignment, secrets } = complete(effect.assignment);
    const running = await runtime.execute(assignment, { command, secrets, signal });
    const line = output.messageOf(assignment.id, await this.#endOf(running.output, signal));
    const { exitCode, reason } = await running.exit;
    if (exitCode === 0) return PASSED;
    const said = line === '' ? '' : `: ${line}`;
    if (signal.aborted)
      return failed(`the command did not exit within ${formatDuration(timeoutMs)}${said}`);
    if (exitCode === null) return { outcome: 'unknown', problem: `cannot be checked: ${reason}` };
    return failed(`the command ${reason}${said}`);
  }

  /**
   * Reads the output of a check and returns its tail. Long output is throttled, so that it takes
   * little of tendril's CPU time.
   */
  async #endOf(output: AsyncIterable<Uint8Array>, signal: AbortSignal): Promise<OutputTail> {
    const tail = new OutputTail();
    let readBytes = 0;
    for await (const chunk of output) {
      tail.add(chunk);
      readBytes += chunk.length;
      if (readBytes > limits.healthOutputBytes)
        await sleep(this.#components.clock, SLOW_READ_MS, signal);
    }
    return tail;
  }
}

async function listens(
  runtime: Runtime,
  id: string,
  ports: Parameters<Runtime['closedPorts']>[1],
): Promise<CheckResult> {
  const closed = await runtime.closedPorts(id, ports);
  return closed.length === 0 ? PASSED : failed(`nothing listens on port ${closed.join(', ')}`);
}

async function readOpenPorts(runtime: Runtime, { id, spec }: Assignment) {
  const ports = spec.ports.filter(({ protocol }) => protocol === 'tcp');
  const open = await runtime.openPorts?.(id, ports);
  return open ? [...new Set(open.map(portKeyOf))] : undefined;
}

async function checkRequiredPorts(runtime: Runtime, assignment: Assignment): Promise<CheckResult> {
  if (!assignment.requiredPorts) return PASSED;
  const openPorts = await readOpenPorts(runtime, assignment);
  if (!openPorts) return { outcome: 'unknown', problem: 'its ports cannot be checked' };
  const closed = assignment.requiredPorts.filter((port) => !openPorts.includes(port));
  if (closed.length === 0) return { ...PASSED, openPorts };
  const problem = `port ${closed.join(', ')} refuses connections, but accepted them under the last good release`;
  return { ...failed(problem), openPorts };
}

function failed(problem: string): CheckResult {
  return { outcome: 'failed', problem };
}
