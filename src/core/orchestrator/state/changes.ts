/** What one entry of the log has changed, for the parts that have to act on it. */

import type { Result } from '../../base/result.ts';
import type { RequestOutcome, RequestRefusal } from '../../model/requests.ts';
import type { TraceContext } from '../../model/trace.ts';
import type { EventView } from '../../model/views/views.ts';
import type { TraceHop } from './open-traces.ts';

export type RequestResult = Result<RequestOutcome, RequestRefusal>;
export type NewEvent = Pick<EventView, 'level' | 'subject' | 'message'> & {
  /** The subject whose trace the event belongs to, if that is not its own. */
  readonly partOf?: string | undefined;
};

export interface AppliedChanges {
  /** Null if the entry was not a request. */
  readonly answer: RequestResult | null;
  /** Services to reconcile. */
  readonly changedServices: ReadonlySet<string>;
  /** Instances whose views may have changed. */
  readonly changedInstances: ReadonlySet<string>;
  /** The parent's instances that were assigned, changed or removed. */
  readonly changedAssignments: ReadonlySet<string>;
  /** Children whose desired state has changed. */
  readonly reassignedChildren: ReadonlySet<string>;
  /** Children of which something other than the desired state has changed. */
  readonly changedChildren: ReadonlySet<string>;
  /**
   * Whether an outdated decision was skipped, which frees the resources planned for it on its
   * child.
   */
  readonly capacityFreed: boolean;
  /** Instances and services that no longer exist. */
  readonly removedInstances: readonly string[];
  readonly removedServices: readonly string[];
  /** Resources of other kinds whose views may have changed: `Config/web`. */
  readonly changedResources: ReadonlySet<string>;
  /** Whether the configs or secrets that nodes get as files have changed (node-contents.ts). */
  readonly hasNewNodeContents: boolean;
  /** Whether a response to `StateQueries.automaticCertificate` has changed. */
  readonly hasNewCertificates: boolean;
  /** Whether a replica was added, removed or moved, or has changed its role. */
  readonly groupChanged: boolean;
  /** The child whose restart lease the entry starts or renews, or null. */
  readonly restartingChild: string | null;
  readonly events: readonly NewEvent[];
  readonly hops: readonly TraceHop[];
  /** For a change: what each of its parts has changed. */
  readonly nested: readonly AppliedChanges[];
  readonly part: Changes['part'];
}

export class Changes {
  /** The sender of the request, such as `token k3x9`. Undefined if no user sent it. */
  readonly actor: string | undefined;
  answer: RequestResult | null = null;
  readonly changedServices = new Set<string>();
  readonly changedInstances = new Set<string>();
  readonly changedAssignments = new Set<string>();
  readonly reassignedChildren = new Set<string>();
  readonly changedChildren = new Set<string>();
  readonly removedInstances: string[] = [];
  readonly removedServices: string[] = [];
  readonly changedResources = new Set<string>();
  hasNewNodeContents = false;
  hasNewCertificates = false;
  capacityFreed = false;
  groupChanged = false;
  restartingChild: string | null = null;
  readonly events: NewEvent[] = [];
  readonly hops: TraceHop[] = [];
  readonly nested: AppliedChanges[] = [];
  /** The trace of the request, if it has one. */
  readonly trace: TraceContext | undefined;
  readonly #parts = new Map<new () => object, object>();

  constructor(actor?: string, trace?: TraceContext) {
    this.actor = actor;
    this.trace = trace;
  }

  /** Returns a feature's record of what the entry has changed. It is created on first use. */
  part<Part extends object>(partClass: new () => Part): Part {
    if (!this.#parts.has(partClass)) this.#parts.set(partClass, new partClass());
    return this.#parts.get(partClass) as Part;
  }

  event(
    subject: string,
    message: string,
    level: NewEvent['level'] = 'info',
    partOf?: string,
  ): void {
    this.events.push({ subject, message: withActor(message, this.actor), level, partOf });
  }
}

export function withActor(message: string, actor: string | undefined): string {
  return actor === undefined ? message : `${message} (by ${actor})`;
}
