/** A backend with views that the test sets. MemoryBackend handles its writes. */
import { MemoryBackend } from '../../api/testing/memory-backend.ts';
import type { ChangeQuery } from '../../changes/core/change.ts';
import { ok } from '../../core/base/result.ts';
import type { AffectedService, ClientRequest } from '../../core/model/requests.ts';
import type {
  ChildView,
  EventView,
  InstanceView,
  ServiceView,
  TokenView,
  ViewChange,
} from '../../core/model/views/views.ts';

export class StagedBackend extends MemoryBackend {
  readonly stagedServices = new Map<string, ServiceView>();
  readonly stagedInstances = new Map<string, InstanceView>();
  readonly stagedChildren = new Map<string, ChildView>();
  readonly stagedTokens: TokenView[] = [];
  readonly stagedEvents: EventView[] = [];
  /** Called after a request is applied, before it is answered. */
  applied: () => void = () => {};
  /** The services that the response to a change names. */
  affected: readonly AffectedService[] = [];
  readonly #stagedListeners = new Set<(change: ViewChange) => void>();

  override services = () => [...this.stagedServices.values()];
  override service = (name: string) => this.stagedServices.get(name) ?? null;
  override instances = () => [...this.stagedInstances.values()];
  override instance = (id: string) => this.stagedInstances.get(id) ?? null;
  override children = () => [...this.stagedChildren.values()];
  override child = (name: string) => this.stagedChildren.get(name) ?? null;
  override tokens = () => this.stagedTokens;
  override events = (after: number) => this.stagedEvents.filter((event) => event.sequence > after);

  override get listeners(): number {
    return this.#stagedListeners.size;
  }

  override subscribe(listener: (change: ViewChange) => void): () => void {
    this.#stagedListeners.add(listener);
    return () => this.#stagedListeners.delete(listener);
  }

  override submit(
    request: ClientRequest,
    idempotencyKey?: string,
  ): ReturnType<MemoryBackend['submit']> {
    const outcome = super.submit(request, idempotencyKey);
    this.applied();
    return outcome;
  }

  override async submitChange(query: ChangeQuery, key?: string) {
    const outcome = await super.submitChange(query, key);
    return outcome.ok ? ok({ ...outcome.value, services: this.affected }) : outcome;
  }

  putService(view: ServiceView): void {
    this.stagedServices.set(view.name, view);
    this.#say({ kind: 'service', name: view.name, view });
  }

  dropService(name: string): void {
    this.stagedServices.delete(name);
    this.#say({ kind: 'service', name, view: null });
  }

  stageInstance(view: InstanceView): void {
    this.stagedInstances.set(view.id, view);
    this.#say({ kind: 'instance', name: view.id, view });
  }

  dropInstance(id: string): void {
    this.stagedInstances.delete(id);
    this.#say({ kind: 'instance', name: id, view: null });
  }

  stageChild(view: ChildView): void {
    this.stagedChildren.set(view.name, view);
    this.#say({ kind: 'child', name: view.name, view });
  }

  stageEvent(view: EventView): void {
    this.stagedEvents.push(view);
    this.#say({ kind: 'event', name: String(view.sequence), view });
  }

  #say(change: ViewChange): void {
    for (const listener of this.#stagedListeners) listener(change);
  }
}
