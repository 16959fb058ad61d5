/**
 * The protocol versions of the replicas of this orchestrator. The leader proposes only entries that
 * all of them can apply. The parent learns the lowest version, because its assignments become
 * entries too.
 *
 *  - upgrade/trial-writes-compatible: A replica on trial writes no entry that its predecessor
 *    cannot apply.
 */
import { FIRST_GROUP_VERSION, PROTOCOL_VERSION } from '../../model/protocol-version.ts';
import type { OrchestratorInit } from '../contract.ts';
import type { OrchestratorState } from '../state/state.ts';

export interface GroupProtocolComponents {
  readonly init: OrchestratorInit;
  readonly state: OrchestratorState;
}

export class GroupProtocol {
  readonly #components: GroupProtocolComponents;
  #announced: number | null = null;

  constructor(components: GroupProtocolComponents) {
    this.#components = components;
  }

  /** The version of this replica, which counts even before its announcement is committed. */
  get own(): number {
    return this.#components.init.protocol ?? PROTOCOL_VERSION;
  }

  /** Returns the version for the hello to the parent. */
  announce(): number {
    this.#announced = this.#lowest();
    return this.#announced;
  }

  /**
   * Whether the parent must be notified of a new version, because a replica's version has changed.
   */
  get hasChanged(): boolean {
    return this.#announced !== null && this.#announced !== this.#lowest();
  }

  /** The names of the replicas that do not support this version. */
  replicasBelow(version: number): readonly string[] {
    return this.#replicas().flatMap(({ name, protocol }) => (protocol < version ? name : []));
  }

  #lowest(): number {
    return Math.min(...this.#replicas().map(({ protocol }) => protocol));
  }

  #replicas() {
    const { init, state } = this.#components;
    const replicas = [{ name: init.replica?.name ?? init.name, protocol: this.own }];
    // A replica that has yet to announce its version was only admitted if it can share the log.
    for (const { id, name, protocol = FIRST_GROUP_VERSION } of state.replicas.values())
      if (id !== init.replica?.id) replicas.push({ name, protocol });
    return replicas;
  }
}
