/**
 * Carries out the effects of an agent on single instances, through their runtimes. Each method
 * resolves with the outcome, which is the agent's next input. A failure is an outcome too
 * (agent/failure-is-state in core/agent/agent.ts).
 */

import type { AgentEffect, AgentInput, StagingFailure } from '../../core/agent/contract.ts';
import { CodedError, type ErrorCode } from '../../core/model/errors.ts';
import type { Assignment, Endpoint } from '../../core/model/messages/messages.ts';
import { pathOfNul } from '../../core/model/spec/declared-spec.ts';
import { formatPath } from '../../core/model/validation.ts';
import type { Clock } from '../../ports/clock.ts';
import type { Logger } from '../../ports/logger.ts';
import type { RemovedOutputs } from '../../ports/removed-outputs.ts';
import type { StartRequest } from '../../ports/runtime.ts';
import type { InstanceNetworks } from '../../services/connections/node/instance-networks.ts';
import { logDefect } from '../log-defect.ts';
import type { Retries } from '../retries.ts';
import type { CompleteAssignment, CompletedAssignment } from './complete-assignment.ts';
import type { InstanceHooks, OnProgress } from './instance-hooks.ts';
import type { NodeRuntimes } from './node-runtimes.ts';
import type { OutputReader } from './output-reader.ts';
import type { PortTable } from './port-table.ts';
import type { StartTracker } from './start-tracker.ts';

export interface InstanceRunnerComponents {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly ports: PortTable;
  readonly runtimes: NodeRuntimes;
  readonly starts: StartTracker;
  readonly retries: Retries;
  readonly output: OutputReader;
  readonly removedOutputs: RemovedOutputs;
  /** Where the instances of this node can be reached. */
  readonly address: () => string;
  readonly complete: CompleteAssignment;
  readonly hooks: InstanceHooks;
  readonly networks: Pick<InstanceNetworks, 'exited' | 'withdraw'>;
  readonly isParentConnected: () => boolean;
}

/** A start that fails with one of these codes may succeed on another node. */
export const NODE_UNABLE: readonly ErrorCode[] = [
  'command_not_found',
  'device_missing',
  'node_unsuitable',
  'runtime_missing',
];

/** A download that fails with one of these codes may succeed when the link is better. */
const DOWNLOAD_FAILED: readonly ErrorCode[] = ['artifact_unavailable', 'image_unavailable'];

function causeOfStagingError(code: ErrorCode): StagingFailure['cause'] {
  if (code === 'volume_missing') return 'volume';
  if (NODE_UNABLE.includes(code)) return 'node';
  return DOWNLOAD_FAILED.includes(code) || code === 'unavailable' ? 'link' : 'version';
}

type StartedInput = Extract<AgentInput, { type: 'instanceStarted' }>;
type Effect<Type extends AgentEffect['type']> = Extract<AgentEffect, { type: Type }>;

export class InstanceRunner {
  readonly #components: InstanceRunnerComponents;

  constructor(components: InstanceRunnerComponents) {
    this.#components = components;
  }

  /**
   * Starts an instance and resolves with the outcome. Intermediate progress is reported through
   * `onProgress`.
   */
  async start(
    { assignment, endpoints }: Effect<'startInstance'>,
    onProgress: (input: AgentInput) => void,
  ): Promise<AgentInput> {
    const { clock, hooks, isParentConnected, logger, starts } = this.#components;
    const { id } = assignment;
    const startedMs = clock.nowMs();
    try {
      const report: OnProgress = (step, isDownload) =>
        onProgress({ type: 'instanceStartProgressed', id, step, isDownload });
      const downloads = await hooks.download(assignment, report);
      starts.begin(id);
      const started = await this.#start(assignment, endpoints, {
        ...downloads,
        onProgress: report,
      });
      logger.info({ instance: id, tookMs: clock.nowMs() - startedMs }, 'started');
      return { type: 'instanceStarted', id, ...started };
    } catch (error) {
      const reason = messageOf(error);
      const code = error instanceof CodedError ? error.code : 'internal';
      // Log only the error code. The reason may quote the spec or the program's output, which only
      // the service's users may see.
      if (error instanceof CodedError)
        logger.warn({ instance: id, code }, 'the instance did not start');
      else logDefect(logger, error, `start of ${id}`);
      // While the parent is unreachable, no other node can take over, so this node keeps waiting
      // for a missing device.
      const isNodeUnable =
        code === 'device_missing' ? isParentConnected() : NODE_UNABLE.includes(code);
      const isVolumeMissing = code === 'volume_missing';
      const causes = {
        isNodeUnable,
        isVolumeMissing,
        isDownloadInterrupted: DOWNLOAD_FAILED.includes(code),
      };
      return { type: 'instanceStartFailed', id, reason, ...causes };
    } finally {
      starts.finish(id); // before the outcome is handled, which may start it again
    }
  }

  /**
   * Prepares a new version while the old instance is still running. This also detects a missing
   * label, secret, volume or mount before the old instance is stopped.
   */
  async stage(
    { assignment }: Effect<'stageInstance'>,
    onProgress: (input: AgentInput) => void,
  ): Promise<AgentInput> {
    const { hooks, logger, runtimes } = this.#components;
    const { id, spec } = assignment;
    try {
      const request = await hooks.stage(assignment, (step, isDownload) =>
        onProgress({ type: 'instanceStartProgressed', id, step, isDownload }),
      );
      await runtimes.get(spec.runtime).stage?.(request);
      return { type: 'instanceStaged', id, assignment, failure: null };
    } catch (error) {
      const code = error instanceof CodedError ? error.code : 'internal';
      if (error instanceof CodedError)
        logger.warn({ instance: id, code }, 'the instance could not be staged');
      else logDefect(logger, error, `staging of ${id}`);
      const failure = { reason: messageOf(error), cause: causeOfStagingError(code) };
      return { type: 'instanceStaged', id, assignment, failure };
    }
  }

  async changeFiles(declared: Assignment): Promise<AgentInput> {
    const { complete, logger, retries, runtimes } = this.#components;
    const { id, spec } = declared;
    let completed: CompletedAssignment;
    try {
      completed = complete(declared);
    } catch (error) {
      if (!(error instanceof CodedError)) throw error;
      // Only a new assignment can fix this. Until then the instance keeps running with the old
      // files.
      logger.warn(
        { instance: id, problem: error.message },
        "cannot update the instance's files; keeping the old ones",
      );
      return { type: 'filesChanged', id };
    }
    let needsRestart = false;
    await retries.untilDone(`changing the files of ${id}`, async () => {
      const { assignment, secrets } = completed;
      needsRestart = !(await runtimes.get(spec.runtime).changeFiles(assignment, secrets));
    });
    return { type: 'filesChanged', id, needsRestart };
  }

  async stop(effect: Effect<'stopInstance'>): Promise<AgentInput> {
    await this.#stop(effect);
    this.#components.networks.exited(effect.id);
    return { type: 'instanceStopped', id: effect.id };
  }

  async remove(effect: Effect<'removeInstance'>): Promise<AgentInput> {
    const { hooks, logger, output, removedOutputs, retries, runtimes, starts } = this.#components;
    const { id, runtime } = effect;
    await this.#stop(effect);
    await output.keep(runtimes.get(runtime), id, removedOutputs);
    await hooks.release(id, 'stopped');
    await retries.untilDone(`removing ${id}`, () => runtimes.get(runtime).remove(id));
    starts.forget(id);
    await hooks.release(id, 'removed');
    this.#components.ports.release(id);
    logger.info({ instance: id }, 'stopped and removed');
    retries.retryNow(); // the instance may have filled the disk
    return { type: 'instanceRemoved', id };
  }

  /**
   * Runs the hooks and starts the instance. If the start fails, the instance keeps its reservations
   * for the retry.
   */
  async #start(
    declared: Assignment,
    before: readonly Endpoint[],
    { artifacts, image, onProgress }: Pick<StartRequest, 'artifacts' | 'image' | 'onProgress'>,
  ): Promise<Pick<StartedInput, 'endpoints' | 'warning'>> {
    const { spec } = declared;
    const nulPath = pathOfNul(spec);
    if (nulPath)
      throw new CodedError('invalid_manifest', `spec.${formatPath(nulPath)} has a NUL character`);
    const { address, hooks, ports, runtimes } = this.#components;
    const hostPorts = await ports.claim(declared, before);
    const warnings: string[] = [];
    const onWarning = (text: string) => warnings.push(text);
    const endpoints = await hooks.start(
      {
        assignment: declared,
        artifacts,
        image,
        hostPorts,
        address: address(),
        onProgress,
        onWarning,
      },
      (request) => runtimes.get(spec.runtime).start(request),
    );
    return { endpoints, warning: warnings.join('; ') || undefined };
  }

  async #stop({ id, runtime, graceMs }: Effect<'stopInstance' | 'removeInstance'>): Promise<void> {
    const { networks, retries, runtimes } = this.#components;
    const withdrawal = networks.withdraw(id);
    if (withdrawal !== undefined) await withdrawal;
    await retries.untilDone(`stopping ${id}`, () => runtimes.get(runtime).stop(id, graceMs));
    await runtimes.exitsReported(id);
  }
}

function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}
