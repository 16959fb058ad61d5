/**
 * Entries that this replica has proposed and that the log has not committed or dropped yet, with
 * the clients and the parent that wait for them.
 */

import { withKeptCertificates } from '../../../services/connections/core/port-budgets.ts';
import { areSamePorts } from '../../../services/connections/core/published-ports.ts';
import { must } from '../../base/assert.ts';
import { isEqual } from '../../base/equal.ts';
import type { ClientRequest } from '../../model/requests.ts';
import type { Sender } from '../../model/views/audit.ts';
import { type AuditFacts, senderOfJoin } from '../audit/apply-audited.ts';
import type { OrchestratorContext } from '../context.ts';
import type { OrchestratorInput } from '../contract.ts';
import type { FeatureController } from '../feature.ts';
import type { ParentSession } from '../parent/parent-session.ts';
import { sinceOfRequest } from '../requests/requests.ts';
import type { RequestResult } from '../state/changes.ts';
import { type Command, decodeCommand, encodeCommand } from '../state/commands.ts';
import { PART_LENGTH, splitEntry } from '../state/entry-parts.ts';

type ReceivedRequest = Extract<OrchestratorInput, { type: 'requestReceived' }>;

/**
 * The time after which a replica that has lost leadership responds to its waiting clients. Usually
 * a new leader tells it the outcome of their requests much sooner.
 */
const UNANSWERED_MS = 2_000;

const OUTCOME_UNKNOWN =
  'this replica lost leadership, so the outcome is unknown: retry the request with the same Idempotency-Key';

export class ProposalTracker {
  readonly #context: OrchestratorContext;
  #next = 1;
  /** Tickets of clients' requests, by proposal. */
  readonly #tickets = new Map<number, number>();
  readonly #fromParent = new Set<number>();
  #latest: { readonly proposal: number; readonly request: ClientRequest } | null = null;
  #lostLeadAtMs = 0;

  constructor(context: OrchestratorContext) {
    this.#context = context;
  }

  get hasEntriesFromParent(): boolean {
    return this.#fromParent.size > 0;
  }

  /**
   * Returns the pending request once, if no other request is pending. It will then find the
   * services as they are now.
   */
  takeSoleRequest(): ClientRequest | null {
    if (this.#latest === null || this.#tickets.size > 1) return null;
    const { proposal, request } = this.#latest;
    this.#latest = null;
    return this.#tickets.has(proposal) ? request : null;
  }

  propose(command: Command): number {
    return this.#proposeEncoded(this.#encode(command));
  }

  #encode(command: Command): string {
    return encodeCommand({ atMs: this.#context.nowMs, command });
  }

  #proposeInParts(command: Command): readonly number[] {
    const data = this.#encode(command);
    if (data.length <= PART_LENGTH) return [this.#proposeEncoded(data)];
    return splitEntry(`${this.#context.nowMs}/${this.#next}`, data).map((part) =>
      this.propose(part),
    );
  }

  #proposeEncoded(data: string): number {
    const proposal = this.#next++;
    this.#context.emit({ type: 'propose', proposal, data });
    return proposal;
  }

  /** Proposes the first entries of a new log. */
  proposeFounding(): void {
    const { init, state } = this.#context;
    if (state.epoch === '')
      this.propose({ type: 'initialise', epoch: init.epoch, name: init.name });
    const announced = { software: init.software, protocol: this.#context.protocol.own };
    if (init.replica && state.replicas.size === 0)
      this.propose({ type: 'foundGroup', replica: { ...init.replica, ...announced } });
  }

  proposeRequest({ idempotencyKey, request, rights, sender, ticket }: ReceivedRequest): void {
    const since = sinceOfRequest(request);
    const outdated = this.#context.protocol.replicasBelow(since);
    if (outdated.length > 0) {
      const what = `protocol version ${since} is not supported by ${outdated.join(' and ')}`;
      const error = { code: 'upgrade_needed', what, details: [] } as const;
      this.#context.emit({ type: 'answer', ticket, answer: { ok: false, error } });
      return;
    }
    const [actor, audit] = [sender?.name, this.#auditFactsOf(sender ?? senderOfJoin(request))];
    const command = { type: 'request', request, idempotencyKey, actor, audit, rights } as const;
    const data = this.#encode(command);
    if (isReadable(data)) {
      this.#latest = { proposal: this.#proposeEncoded(data), request };
      this.#tickets.set(this.#latest.proposal, ticket);
    } else {
      const what = 'it is not valid once its names and defaults are filled in';
      const error = { code: 'invalid_manifest', what, details: [] } as const;
      this.#context.emit({ type: 'answer', ticket, answer: { ok: false, error } });
    }
  }

  /** Proposes the desired state that the parent has sent. */
  proposeFromParent(parent: ParentSession, features: readonly FeatureController[]): void {
    const urls = parent.takeUrls();
    if (urls && !isEqual(urls, this.#context.state.parentUrls))
      this.#fromParent.add(this.propose({ type: 'parentUrls', urls }));
    for (const orders of parent.takeAccess())
      this.#fromParent.add(this.propose({ type: 'parentAccess', ...orders }));
    for (const orders of parent.takeContents())
      this.#fromParent.add(this.propose({ type: 'parentContents', ...orders }));
    const { parentPublished } = this.#context.state;
    const received = parent.takePublished();
    const ports = received && withKeptCertificates(received, parentPublished);
    if (ports && !areSamePorts(ports, parentPublished))
      this.#fromParent.add(this.propose({ type: 'parentPublished', ports }));
    for (const command of features.flatMap((one) => one.takeCommandForSettings?.() ?? []))
      this.#fromParent.add(this.propose(command));
    for (const update of parent.takeDesiredUpdates())
      for (const proposal of this.#proposeInParts({ type: 'parentDesired', ...update }))
        this.#fromParent.add(proposal);
    const messages = parent.takeFeatureOrders();
    if (messages.length === 0) return;
    for (const feature of features) {
      const command = feature.commandForOrders?.(messages);
      if (command) this.#fromParent.add(this.propose(command));
    }
  }

  committed(proposal: number, answer: RequestResult | null): void {
    this.#fromParent.delete(proposal);
    const ticket = this.#takeTicket(proposal);
    if (ticket === undefined) return;
    this.#context.emit({
      type: 'answer',
      ticket,
      answer: must(answer, 'the response to a request'),
    });
    this.#context.feed.capacityFreed(); // the request may have uncordoned or added a child
  }

  dropped(proposal: number, reason: string): void {
    // If the dropped entry came from the parent, restart the uplink, so that the parent resends its
    // desired state.
    if (this.#fromParent.delete(proposal)) this.#context.emit({ type: 'restartUplink', reason });
    const ticket = this.#takeTicket(proposal);
    if (ticket !== undefined) this.#refuse(ticket, reason);
  }

  leadLost(): void {
    this.#lostLeadAtMs = this.#context.nowMs;
  }

  /**
   * Fails the pending requests with an unknown outcome some time after leadership was lost. A
   * partitioned replica may never learn the outcome, so its clients should try another replica.
   */
  timePassed(): void {
    const { clock, leadership } = this.#context;
    if (leadership.leads || clock.ageOf(this.#lostLeadAtMs) < UNANSWERED_MS) return;
    for (const ticket of this.#tickets.values()) this.#refuse(ticket, OUTCOME_UNKNOWN);
    this.#tickets.clear();
  }

  #auditFactsOf(sender: Sender | undefined): AuditFacts | undefined {
    if (sender === undefined) return undefined;
    return { sender, tip: this.#context.state.audit.tip };
  }

  #takeTicket(proposal: number): number | undefined {
    const ticket = this.#tickets.get(proposal);
    this.#tickets.delete(proposal);
    return ticket;
  }

  #refuse(ticket: number, what: string): void {
    const error = { code: 'unavailable', what, details: [] } as const;
    this.#context.emit({ type: 'answer', ticket, answer: { ok: false, error } });
  }
}

/** A committed entry that cannot be decoded would stop every replica, again at each start. */
function isReadable(data: string): boolean {
  try {
    decodeCommand(data);
    return true;
  } catch {
    return false;
  }
}
