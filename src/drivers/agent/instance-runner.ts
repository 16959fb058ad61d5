/**
 * Carries out the effects of an agent on single instances, through their runtimes. Each method
 * resolves with the outcome, which is the agent's next input. A failure is an outcome too
 * (agent/failure-is-state in core/agent/agent.ts).
 */

import type { AgentEffect, AgentInput } from '../../core/agent/contract.ts';
import { must } from '../../core/base/assert.ts';
import { CodedError, type ErrorCode } from '../../core/model/errors.ts';
import type { Assignment, Endpoint } from '../../core/model/messages/messages.ts';
import { pathOfNul } from '../../core/model/spec/declared-spec.ts';
import type { PortSpec } from '../../core/model/spec/service.ts';
import { hasState, IMAGE_VOLUMES, keepsImageVolumes } from '../../core/model/spec/volume.ts';
import { formatPath } from '../../core/model/validation.ts';
import type { ArtifactLoader } from '../../features/artifacts/node/artifact-loader.ts';
import type { ObjectSockets } from '../../features/artifacts/node/object-sockets.ts';
import type { Clock } from '../../ports/clock.ts';
import type { HostPorts } from '../../ports/host-ports.ts';
import type { Logger } from '../../ports/logger.ts';
import type { RemovedOutputs } from '../../ports/removed-outputs.ts';
import type { StartRequest } from '../../ports/runtime.ts';
import type { VolumeFolders } from '../../ports/volume-folders.ts';
import type { InstanceNetworks } from '../../services/connections/node/instance-networks.ts';
import { logDefect } from '../log-defect.ts';
import type { Retries } from '../retries.ts';
import type { SecretOpener } from '../secrets/secret-opener.ts';
import type { CompleteAssignment, CompletedAssignment } from './complete-assignment.ts';
import type { NodeDevices } from './node-devices.ts';
import type { NodeRuntimes } from './node-runtimes.ts';
import type { OutputReader } from './output-reader.ts';
import type { StartTracker } from './start-tracker.ts';

export interface InstanceRunnerComponents {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly hostPorts: HostPorts;
  readonly runtimes: NodeRuntimes;
  readonly starts: StartTracker;
  readonly retries: Retries;
  readonly secrets: Pick<SecretOpener, 'removeFiles'>;
  readonly output: OutputReader;
  readonly removedOutputs: RemovedOutputs;
  /** Where the instances of this node can be reached. */
  readonly address: () => string;
  readonly complete: CompleteAssignment;
  readonly networks: Pick<InstanceNetworks, 'exited' | 'open' | 'remove'>;
  readonly artifacts: Pick<ArtifactLoader, 'place'>;
  readonly objects: Pick<ObjectSockets, 'prepare' | 'remove'>;
  readonly volumes: Pick<VolumeFolders, 'check' | 'place' | 'markUsed'>;
  readonly devices: Pick<NodeDevices, 'claim' | 'release'>;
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
const INTERRUPTED: readonly ErrorCode[] = [
  'artifact_unavailable',
  'image_unavailable',
  'unavailable',
];

type StartedInput = Extract<AgentInput, { type: 'instanceStarted' }>;
type Effect<Type extends AgentEffect['type']> = Extract<AgentEffect, { type: Type }>;

export class InstanceRunner {
  readonly #components: InstanceRunnerComponents;

  constructor(components: InstanceRunnerComponents) {
    this.#components = components;
  }

  /** `onProgress` gets the inputs that come before the outcome. */
  async start(
    { assignment, endpoints }: Effect<'startInstance'>,
    onProgress: (input: AgentInput) => void,
  ): Promise<AgentInput> {
    const { artifacts, clock, isParentConnected, logger, starts } = this.#components;
    const { id } = assignment;
    const startedMs = clock.nowMs();
    try {
      const placed = await artifacts.place(assignment);
      starts.begin(id);
      const started = await this.#start(assignment, endpoints, {
        artifacts: placed,
        onProgress: (step) => onProgress({ type: 'instanceStartProgressed', id, step }),
      });
      logger.info({ instance: id, tookMs: clock.nowMs() - startedMs }, 'started');
      return { type: 'instanceStarted', id, ...started };
    } catch (error) {
      const reason = messageOf(error);
      const code = error instanceof CodedError ? error.code : 'internal';
      // The reason can quote the spec or the program's output, so only the service's users see it.
      if (error instanceof CodedError)
        logger.warn({ instance: id, code }, 'the instance did not start');
      else logDefect(logger, error, `start of ${id}`);
      // Without a parent, no other node can take over, so this node waits for the device.
      const isNodeUnable =
        code === 'device_missing' ? isParentConnected() : NODE_UNABLE.includes(code);
      const isVolumeMissing = code === 'volume_missing';
      return { type: 'instanceStartFailed', id, reason, isNodeUnable, isVolumeMissing };
    } finally {
      starts.finish(id); // before the outcome is handled, which may start it again
    }
  }

  /** Also finds a missing label, secret, volume or mount while the old instance still runs. */
  async stage(
    { assignment }: Effect<'stageInstance'>,
    onProgress: (input: AgentInput) => void,
  ): Promise<AgentInput> {
    const { artifacts, complete, logger, runtimes } = this.#components;
    const { id, spec } = assignment;
    try {
      const completed = complete(assignment);
      if (hasState(spec)) await this.#components.volumes.check(assignment);
      const placed = await artifacts.place(assignment);
      await runtimes.get(spec.runtime).stage?.({
        ...completed,
        artifacts: placed,
        onProgress: (step) => onProgress({ type: 'instanceStartProgressed', id, step }),
        checkImageVolumes: keepsImageVolumes(spec)
          ? () => this.#components.volumes.check(addImageVolumes(assignment))
          : undefined,
      });
      return { type: 'instanceStaged', id, assignment, failure: null };
    } catch (error) {
      const code = error instanceof CodedError ? error.code : 'internal';
      if (error instanceof CodedError)
        logger.warn({ instance: id, code }, 'the instance could not be staged');
      else logDefect(logger, error, `staging of ${id}`);
      const isLink = INTERRUPTED.includes(code);
      const cause = NODE_UNABLE.includes(code) ? 'node' : isLink ? 'link' : 'version';
      return {
        type: 'instanceStaged',
        id,
        assignment,
        failure: { reason: messageOf(error), cause },
      };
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
    await retries.untilDone(`changing the files of ${id}`, () =>
      runtimes.get(spec.runtime).changeFiles(completed.assignment, completed.secrets),
    );
    return { type: 'filesChanged', id };
  }

  async stop(effect: Effect<'stopInstance'>): Promise<AgentInput> {
    await this.#stop(effect);
    this.#components.networks.exited(effect.id);
    return { type: 'instanceStopped', id: effect.id };
  }

  async remove(effect: Effect<'removeInstance'>): Promise<AgentInput> {
    const { logger, objects, output, removedOutputs, retries } = this.#components;
    const { devices, networks, runtimes, secrets, starts } = this.#components;
    const { id, runtime } = effect;
    await this.#stop(effect);
    await removedOutputs.keep(id, await output.readToKeep(runtimes.get(runtime), id));
    secrets.removeFiles(id);
    await devices.release((user) => user === id);
    await retries.untilDone(`removing ${id}`, () => runtimes.get(runtime).remove(id));
    objects.remove(id);
    starts.forget(id);
    await retries.untilDone(`forgetting ${id}`, () => networks.remove(id));
    logger.info({ instance: id }, 'stopped and removed');
    retries.retryNow(); // the instance may have filled the disk
    return { type: 'instanceRemoved', id };
  }

  async #start(
    declared: Assignment,
    before: readonly Endpoint[],
    { artifacts, onProgress }: Pick<StartRequest, 'artifacts' | 'onProgress'>,
  ): Promise<Pick<StartedInput, 'endpoints' | 'warning'>> {
    const { spec } = declared;
    const nulPath = pathOfNul(spec);
    if (nulPath)
      throw new CodedError('invalid_manifest', `spec.${formatPath(nulPath)} has a NUL character`);
    const hostPorts = await this.#chooseHostPorts(spec.ports, before);
    const { network, warning } = await this.#components.networks.open(declared, hostPorts);
    const volumes = hasState(spec) ? await this.#components.volumes.place(declared) : undefined;
    const devices = await this.#components.devices.claim(declared);
    const completed = this.#components.complete(declared);
    const request = await this.#components.objects.prepare({
      ...completed,
      artifacts,
      devices,
      hostPorts,
      network,
      volumes,
      address: this.#components.address(),
    });
    const warnings = warning === undefined ? [] : [warning];
    const onWarning = (text: string) => warnings.push(text);
    const runtime = this.#components.runtimes.get(spec.runtime);
    // Only the runtime knows whether the image has a `VOLUME`.
    let used = declared;
    const placeImageVolumes = async () => {
      used = addImageVolumes(declared);
      return must((await this.#components.volumes.place(used)).at(-1), 'a volume').source;
    };
    const endpoints = await runtime.start({
      ...request,
      onProgress,
      onWarning,
      placeImageVolumes: keepsImageVolumes(spec) ? placeImageVolumes : undefined,
    });
    if (hasState(used.spec)) await this.#components.volumes.markUsed(used);
    return { endpoints, warning: warnings.join('; ') || undefined };
  }

  /** A restarted instance keeps its ports if they are free: clients may still know them. */
  async #chooseHostPorts(
    ports: readonly PortSpec[],
    before: readonly Endpoint[],
  ): Promise<Record<string, number>> {
    const chosen: Record<string, number> = {};
    for (const { name, protocol, hostPort } of ports) {
      const previous = before.find((endpoint) => endpoint.name === name)?.port;
      chosen[name] = hostPort ?? (await this.#components.hostPorts.pick(protocol, previous));
    }
    return chosen;
  }

  async #stop({ id, runtime, graceMs }: Effect<'stopInstance' | 'removeInstance'>): Promise<void> {
    const { retries, runtimes } = this.#components;
    await retries.untilDone(`stopping ${id}`, () => runtimes.get(runtime).stop(id, graceMs));
    await runtimes.exitsReported(id);
  }
}

function addImageVolumes(assignment: Assignment): Assignment {
  const { spec } = assignment;
  const volumes = [...spec.volumes, { name: IMAGE_VOLUMES, path: '/' }];
  return { ...assignment, spec: { ...spec, volumes } };
}

function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}
