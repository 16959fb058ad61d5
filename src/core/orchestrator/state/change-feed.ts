/**
 * Notifies the parts of an orchestrator of changes. Each cache subscribes to the changes that
 * concern it, so the code that makes a change does not have to know the caches.
 */
export interface ChangeListener {
  /** A service has to be reconciled: its desired state has changed, or an instance has. */
  serviceChanged(key: string): void;
  /** A service has to be reconciled because time has passed. Its views are unchanged. */
  serviceDue(key: string): void;
  /** The reason why an instance of the service cannot be placed has changed. */
  refusalsChanged(service: string, instance?: string): void;
  serviceRemoved(key: string): void;
  instanceChanged(id: string): void;
  instanceRemoved(id: string): void;
  /** One of the parent's instances was assigned, changed or removed. */
  assignmentChanged(id: string): void;
  /** The record, the session or the resources of a child have changed. */
  childChanged(name: string): void;
  /**
   * The configs or secrets for nodes have changed, or a child has reported on them
   * (node-contents.ts).
   */
  nodeContentsChanged(): void;
  /** A child has become faulty, or has recovered. */
  faultsChanged(): void;
  /** A session with a child has begun or ended. */
  sessionsChanged(): void;
  /** Any child may have changed. */
  childrenChanged(nowMs: number): void;
  /** A child may now have capacity for an instance that could not be placed. */
  capacityFreed(): void;
  /** All observations have been dropped, and the state may have been replaced. */
  observationsReset(): void;
}

export class ChangeFeed implements ChangeListener {
  readonly #listeners: Partial<ChangeListener>[] = [];

  /** Listeners are called in the order in which they subscribed. */
  subscribe(listener: Partial<ChangeListener>): void {
    this.#listeners.push(listener);
  }

  serviceChanged(key: string): void {
    for (const listener of this.#listeners) listener.serviceChanged?.(key);
  }

  serviceDue(key: string): void {
    for (const listener of this.#listeners) listener.serviceDue?.(key);
  }

  refusalsChanged(service: string, instance?: string): void {
    for (const listener of this.#listeners) listener.refusalsChanged?.(service, instance);
  }

  serviceRemoved(key: string): void {
    for (const listener of this.#listeners) listener.serviceRemoved?.(key);
  }

  instanceChanged(id: string): void {
    for (const listener of this.#listeners) listener.instanceChanged?.(id);
  }

  instanceRemoved(id: string): void {
    for (const listener of this.#listeners) listener.instanceRemoved?.(id);
  }

  assignmentChanged(id: string): void {
    for (const listener of this.#listeners) listener.assignmentChanged?.(id);
  }

  childChanged(name: string): void {
    for (const listener of this.#listeners) listener.childChanged?.(name);
  }

  nodeContentsChanged(): void {
    for (const listener of this.#listeners) listener.nodeContentsChanged?.();
  }

  faultsChanged(): void {
    for (const listener of this.#listeners) listener.faultsChanged?.();
  }

  sessionsChanged(): void {
    for (const listener of this.#listeners) listener.sessionsChanged?.();
  }

  childrenChanged(nowMs: number): void {
    for (const listener of this.#listeners) listener.childrenChanged?.(nowMs);
  }

  capacityFreed(): void {
    for (const listener of this.#listeners) listener.capacityFreed?.();
  }

  observationsReset(): void {
    for (const listener of this.#listeners) listener.observationsReset?.();
  }
}
