/**
 * Gives an instance or a task what it needs besides its runtime, and takes that back afterwards,
 * like the allocation hooks of Nomad (ADR 0002).
 *
 * Invariants:
 *  - hooks/start-order: A start prepares the network, volumes, devices, secrets and features in
 *    this order, and ends at the first hook that fails.
 *  - hooks/secrets-first: Staging, releasing and restoring use the reverse order, except that
 *    secrets come first, so that no other hook can delay the deletion of their plaintext.
 *  - hooks/released-once: The stages `stopped` and `removed` together release each hook once.
 *    `failed` releases all hooks.
 */
import { CodedError } from '../../core/model/errors.ts';
import type { Assignment } from '../../core/model/messages/messages.ts';
import type { ServiceSpec } from '../../core/model/spec/service.ts';
import type { StageRequest, StartRequest } from '../../ports/runtime.ts';

export type Downloads = Pick<StartRequest, 'artifacts' | 'image'>;
/** `isDownload` marks the progress of a download that is still running. */
export type OnProgress = (step: string, isDownload?: true) => void;

/** The instances that exist when tendril starts. */
export interface ExistingInstances {
  /** The instances that this node should run. A task keeps only part of its spec. */
  readonly assigned: readonly { readonly id: string; readonly spec?: Partial<ServiceSpec> }[];
  /** The ids that the runtimes know, whether assigned or not. */
  readonly found: readonly string[];
  readonly running: ReadonlySet<string>;
}

/**
 * Manages one kind of resource for instances. Its methods report expected failures as
 * `CodedError`s.
 */
export interface InstanceHook {
  /**
   * Fetches files that the instance needs. This can take long, so it happens before anything is
   * reserved. Returns undefined if there is nothing to fetch.
   */
  download?(assignment: Assignment, onProgress?: OnProgress): Promise<Downloads> | undefined;
  /**
   * Checks that `prepare` would succeed, but reserves nothing, because the previous version is
   * still running. `declared` is the assignment before any hook has completed it.
   */
  stage?(request: StageRequest, declared: Assignment): Promise<StageRequest> | StageRequest;
  /**
   * Reserves what the instance needs and adds it to the request. Runs again for each restart of the
   * instance, without a `release` in between. `afterStart` takes a step that must wait until the
   * program runs.
   */
  prepare?(
    request: StartRequest,
    afterStart: (step: () => Promise<void>) => void,
  ): Promise<StartRequest> | StartRequest;
  /** The variables that `prepare` gave a program, and that its commands have to be given again. */
  variablesOf?(assignment: Assignment): Readonly<Record<string, string>>;
  /**
   * Frees what `prepare` reserved. Called only once the instance has no processes, and even if it
   * was never prepared.
   */
  release?(id: string): Promise<void> | void;
  /** Restores the hook's state for the existing instances. Called once, before the first start. */
  restore?(instances: ExistingInstances): Promise<void> | void;
  /** Releases the resources of this process. The instances keep running. */
  close?(): void;
}

export interface InstanceHooksComponents {
  readonly network?: InstanceHook;
  readonly volumes?: InstanceHook;
  readonly devices: InstanceHook;
  /**
   * Unseals the secrets, and also fills in the node's values and the variables from earlier hooks.
   */
  readonly secrets: InstanceHook;
  readonly features: readonly InstanceHook[];
}

type HookName = keyof InstanceHooksComponents;

/**
 * The point at which hooks are released: the processes have exited, the runtime has deleted the
 * instance, or a start has been abandoned.
 */
type ReleaseStage = 'stopped' | 'removed' | 'failed';

const START_ORDER: readonly HookName[] = ['network', 'volumes', 'devices', 'secrets', 'features'];
const RELEASE_ORDER: readonly HookName[] = ['secrets', 'features', 'devices', 'volumes', 'network'];

export class InstanceHooks {
  readonly #inStartOrder: readonly InstanceHook[];
  readonly #inReleaseOrder: readonly InstanceHook[];
  readonly #released: Readonly<Record<ReleaseStage, readonly InstanceHook[]>>;
  /** For each instance, a function that cancels its wait for a download. */
  readonly #cancels = new Map<string, () => void>();

  /** Hooks that are not in `releasedWhenStopped` are released when the instance is removed. */
  constructor(
    hooks: InstanceHooksComponents,
    { releasedWhenStopped }: { readonly releasedWhenStopped: readonly HookName[] },
  ) {
    const select = (names: readonly HookName[]) => names.flatMap((name) => hooks[name] ?? []);
    this.#inStartOrder = select(START_ORDER);
    this.#inReleaseOrder = select(RELEASE_ORDER);
    this.#released = {
      stopped: select(RELEASE_ORDER.filter((name) => releasedWhenStopped.includes(name))),
      removed: select(RELEASE_ORDER.filter((name) => !releasedWhenStopped.includes(name))),
      failed: this.#inReleaseOrder,
    };
  }

  /** Downloads the files that the instance needs. */
  async download(assignment: Assignment, onProgress?: OnProgress): Promise<Downloads> {
    let wasSlow = false;
    const report = (progress: string) => {
      wasSlow = true;
      if (this.#cancels.has(assignment.id)) onProgress?.(progress, true);
    };
    const downloads = this.#inStartOrder.flatMap(
      (hook) => hook.download?.(assignment, report) ?? [],
    );
    if (downloads.length === 0) return {};
    const cancelled = new Promise<never>((_, reject) => {
      const error = new CodedError('artifact_unavailable', 'the start was cancelled');
      this.#cancels.set(assignment.id, () => reject(error));
    });
    try {
      const results = await Promise.race([Promise.all(downloads), cancelled]);
      if (wasSlow) onProgress?.('download complete');
      return Object.assign({}, ...results);
    } finally {
      this.#cancels.delete(assignment.id);
    }
  }

  /**
   * Stops instances that are no longer wanted from waiting for their downloads. The transfers
   * continue, because others may need the files.
   */
  cancelDownloadsUnless(isWanted: (id: string) => boolean): void {
    for (const [id, cancel] of this.#cancels) if (!isWanted(id)) cancel();
  }

  /**
   * Checks that the instance could start, and then downloads its files. The checks come first, so
   * that nothing is downloaded in vain.
   */
  async stage(assignment: Assignment, onProgress?: OnProgress): Promise<StageRequest> {
    let request: StageRequest = { assignment };
    for (const hook of this.#inReleaseOrder)
      if (hook.stage) request = await hook.stage(request, assignment);
    return { ...request, ...(await this.download(assignment, onProgress)), onProgress };
  }

  /**
   * Calls `run` with the prepared request. A failure releases nothing, because the caller decides
   * whether the instance keeps its reservations for another attempt.
   */
  async start<Started>(
    initial: StartRequest,
    run: (request: StartRequest) => Promise<Started>,
  ): Promise<Started> {
    const laterSteps: (() => Promise<void>)[] = [];
    let request = initial;
    for (const hook of this.#inStartOrder)
      if (hook.prepare) request = await hook.prepare(request, (step) => laterSteps.push(step));
    const started = await run(request);
    for (const step of laterSteps) await step();
    return started;
  }

  async release(id: string, stage: ReleaseStage): Promise<void> {
    for (const hook of this.#released[stage]) {
      // Synchronous hooks do not yield, so a device is free before the next start can claim it.
      const releasing = hook.release?.(id);
      if (releasing) await releasing;
    }
  }

  variablesOf(assignment: Assignment): Readonly<Record<string, string>> {
    return Object.assign({}, ...this.#inStartOrder.map((hook) => hook.variablesOf?.(assignment)));
  }

  async restore(instances: ExistingInstances): Promise<void> {
    for (const hook of this.#inReleaseOrder) await hook.restore?.(instances);
  }

  close(): void {
    for (const hook of this.#inReleaseOrder) hook.close?.();
  }
}
