/**
 * Tells the parts of an orchestrator what has changed. Each cache subscribes to the changes that
 * concern it, so the code that changes something does not have to know the caches.
 */
export interface ChangeListener {
  /** A service has to be reconciled: its desired state has changed, or an instance has. */
  serviceChanged(key: string): void;
  /** A service has to be reconciled because of the time, while its views are the same. */
  serviceDue(key: string): void;
  /** There is another reason than before why an instance of the service has no place. */
  refusalsChanged(service: string, instance?: string): void;
  serviceRemoved(key: string): void;
  instanceChanged(id: string): void;
  instanceRemoved(id: string): void;
  /** The record, the session or the resources of a child have changed. */
  childChanged(name: string): void;
  /** There are others for its nodes, or a child has reported about them: see node-contents.ts. */
  nodeContentsChanged(): void;
  /** A session with a child has begun or ended. */
  sessionsChanged(): void;
  /** Any child may have changed. */
  childrenChanged(nowMs: number): void;
  /** A child may have capacity for an instance that had no place. */
  capacityFreed(): void;
  /** All observations have been dropped, and the state may be another one. */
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

  childChanged(name: string): void {
    for (const listener of this.#listeners) listener.childChanged?.(name);
  }

  nodeContentsChanged(): void {
    for (const listener of this.#listeners) listener.nodeContentsChanged?.();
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
