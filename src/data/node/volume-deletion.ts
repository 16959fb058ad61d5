/**
 * Deletes a volume in three steps: marks its record, deletes the data at the child, and deletes the
 * record. After a failure the mark stays, so no instance starts with a part of the data, and the
 * leader finishes the deletion when it can.
 */

import { CodedError } from '../../core/model/errors.ts';
import type { ClientRequest, RequestOutcome } from '../../core/model/requests.ts';
import { ownerInCluster } from '../../core/model/spec/volume.ts';
import type { Sender } from '../../core/model/views/audit.ts';
import type { OrchestratorDriver } from '../../drivers/orchestrator/orchestrator-driver.ts';
import type { CallNode } from '../../io/node-client.ts';
import type { Clock } from '../../ports/clock.ts';
import { DELETE_VOLUME } from '../core/node-calls.ts';
import { whyKept } from '../core/volume-requests.ts';
import { isBeingDeleted } from '../core/volumes.ts';

const RESUME_MS = 20_000;

export interface VolumeDeletionComponents {
  readonly clock: Clock;
  readonly driver: OrchestratorDriver;
  readonly callNode: CallNode;
}

export class VolumeDeletions {
  readonly #components: VolumeDeletionComponents;
  readonly #isReachable: (child: string) => boolean;
  /** By volume and child. */
  readonly #running = new Map<string, Promise<void>>();
  #cancelTimer = () => {};

  constructor(components: VolumeDeletionComponents, isReachable: (child: string) => boolean) {
    this.#components = components;
    this.#isReachable = isReachable;
  }

  start(): void {
    const { clock, driver } = this.#components;
    this.#cancelTimer = clock.startTimer(RESUME_MS, () => {
      this.start();
      const { leads, state } = driver.core;
      for (const { child, isDeleting, name: volume, owner } of leads ? state.volumes.all() : []) {
        if (!isDeleting || !this.#isAvailable(child)) continue;
        const name = volume.slice(owner.length + 1);
        if (whyKept(state, owner, name, child) === null)
          this.#finish(owner, name, child).catch(() => undefined);
      }
    });
  }

  stop(): void {
    this.#cancelTimer();
  }

  /**
   * Deletes the volume on all children where no instance needs it. Rejects with a CodedError if
   * there is no such child, or if one of them does not respond. For `owner`, see `volumeOwner`.
   * With `only`, the other children keep their copies.
   */
  async delete(
    owner: string,
    name: string,
    sender?: Sender,
    key?: string,
    only?: string,
  ): Promise<RequestOutcome> {
    const { state } = this.#components.driver.core;
    const records = state.volumes.of(owner).filter((one) => one.name === `${owner}/${name}`);
    const children = [...new Set(records.map(({ child }) => child))].filter(
      (child) => child === (only ?? child),
    );
    const reasons = children.flatMap((child) => whyKept(state, owner, name, child) ?? []);
    // A client repeats a request whose response it has lost, which may have deleted everything.
    const hasBegun = () => state.remembered.get(key ?? '')?.ok === true;
    if (reasons.length === children.length && !hasBegun())
      throw reasons[0] === undefined
        ? new CodedError('not_found', `volume ${owner}/${name}${only ? ` on ${only}` : ''}`)
        : new CodedError('conflict', reasons[0]);
    for (const child of children) {
      if (whyKept(state, owner, name, child) !== null) continue;
      // Check that the child is reachable before marking the volume for deletion, because the mark
      // cannot be undone.
      if (!this.#isAvailable(child))
        throw new CodedError(
          hasBegun() ? 'unreachable' : 'unavailable',
          `${child} is not connected`,
        );
      const begin = { type: 'beginVolumeDeletion', owner, name, child } as const;
      if (!hasBegun()) await this.#submit(begin, key, sender);
      else if (!isBeingDeleted(state, `${owner}/${name}`, child))
        await this.#submit(begin, undefined, sender);
      await this.#finish(owner, name, child);
    }
    return { effect: 'deleted', name: `${owner}/${name}` };
  }

  #isAvailable(child: string): boolean {
    return !this.#components.driver.core.state.children.has(child) || this.#isReachable(child);
  }

  #finish(owner: string, name: string, child: string): Promise<void> {
    const { callNode, driver } = this.#components;
    const run = async () => {
      const kind = driver.core.state.children.get(child)?.record.kind;
      const volume = `${kind === 'cluster' ? ownerInCluster(owner) : owner}/${name}`;
      // A removed machine keeps its files.
      if (kind) await callNode(child, DELETE_VOLUME, { name: volume });
      await this.#submit({ type: 'deleteVolume', owner, name, child });
    };
    const key = `${owner}/${name} ${child}`;
    const running = this.#running.get(key) ?? run().finally(() => this.#running.delete(key));
    this.#running.set(key, running);
    return running;
  }

  async #submit(request: ClientRequest, key?: string, sender?: Sender): Promise<void> {
    const answer = await this.#components.driver.submit(request, key, sender);
    if (!answer.ok) throw new CodedError(answer.error.code, answer.error.what);
  }
}
