/**
 * Runs the core of an orchestrator. It gives the core one input at a time, and carries out the
 * returned effects through the ports. Each step is synchronous, so simulations run the same code.
 */

import { InputQueue } from '../../async/input-queue.ts';
import { PendingReplies } from '../../async/pending-replies.ts';
import type { SenderRights } from '../../core/access/principal.ts';
import { isSystemEvent } from '../../core/access/scopes.ts';
import { unreachable } from '../../core/base/assert.ts';
import type { Result } from '../../core/base/result.ts';
import type { Leadership } from '../../core/model/messages/leadership.ts';
import type { ChildPeer } from '../../core/model/messages/membership.ts';
import type { DownMessage } from '../../core/model/messages/messages.ts';
import type { PeerReport } from '../../core/model/messages/peer-report.ts';
import type { PortFailure } from '../../core/model/messages/publication.ts';
import type { ClientRequest, RequestOutcome, RequestRefusal } from '../../core/model/requests.ts';
import type { Sender } from '../../core/model/views/audit.ts';
import type { EventView } from '../../core/model/views/views.ts';
import type {
  EventOrigin,
  OrchestratorEffect,
  OrchestratorInput,
} from '../../core/orchestrator/contract.ts';
import type { Orchestrator } from '../../core/orchestrator/orchestrator.ts';
import type { NewEvent } from '../../core/orchestrator/state/changes.ts';
import type { TraceHop } from '../../core/orchestrator/state/open-traces.ts';
import type { Verdict } from '../../core/swim/contract.ts';
import type { Clock } from '../../ports/clock.ts';
import type { Log } from '../../ports/log.ts';
import type { Logger } from '../../ports/logger.ts';
import type { PolicyModule } from '../../ports/policy-module.ts';
import type { Downlink } from '../../ports/uplink.ts';
import type { TrafficCount } from '../../services/links/core/traffic-ledger.ts';
import { closeAll } from '../close-all.ts';
import { ParentLink, type ParentLinkComponents } from '../parent-link.ts';
import type { EffectHandler } from './effect-handler.ts';
import { RequestBacklog } from './request-backlog.ts';
import { StepPacer } from './step-pacer.ts';

export interface OrchestratorDriverComponents {
  readonly clock: Clock;
  readonly log: Log;
  readonly downlink: Downlink;
  /**
   * The link to the parent. Null for a root, and for a replica that has not received the cluster's
   * identity yet (see `setParent`).
   */
  readonly parent: ParentLinkComponents | null;
  readonly logger: Logger;
  /** Called when the parent asks this orchestrator to dial back a stream with this id. */
  readonly onStreamRequest: (id: string) => void;
  /** Called after the core has processed a change of leadership. */
  readonly onLeadershipChanged?: (leadership: Leadership) => void;
  /** Access to the other replicas, for leadership on demand (ADR 0011). */
  readonly group?: {
    wantLeadership(): void;
    /**
     * Sends the report on this replica's children to the leader. With `whileQuiesced`, the report
     * goes to the last leader if there is none now.
     */
    reportToLeader(options: { readonly whileQuiesced: boolean }): void;
  };
  /**
   * Returns the features' effect handlers. They are looked up lazily, because features are created
   * after the driver that they use.
   */
  readonly effectHandlers?: () => readonly EffectHandler[];
  /** The policy module, which is required if the core's `hasPolicyModule` is set. */
  readonly policyModule?: PolicyModule | null | undefined;
  /**
   * Called in a formed cluster when the core starts or stops vouching for a member that gossip
   * cannot reach (ADR 0048).
   */
  readonly onVouched?: (member: string, isAlive: boolean) => void;
  readonly onChildConnected?: (child: string) => void;
  readonly onSendingToChild?: (child: string, message: DownMessage) => void;
  /** Called after log entries or a snapshot have been applied to the state. */
  readonly onStateChanged?: () => void;
  /** Called when the log has failed permanently and the process should exit. */
  readonly onFailure: (error: Error) => void;
}

/** The core checks its timeouts this often. */
const TICK_MS = 500;
/** Changes within this time go to the leader in one report. */
const REPORT_DELAY_MS = 30;

const SHUTTING_DOWN = {
  ok: false,
  error: { code: 'unavailable', what: 'the orchestrator is shutting down', details: [] },
} as const;

export interface ChangedView {
  readonly kind: 'service' | 'instance' | 'child' | 'resource' | 'run';
  readonly name: string;
}

export interface OrchestratorWatcher {
  changed(changes: readonly ChangedView[]): void;
  happened(event: EventView, origin: EventOrigin): void;
  hopped?(hop: TraceHop): void;
}

export class OrchestratorDriver {
  readonly core: Orchestrator;
  readonly #components: OrchestratorDriverComponents;
  #parentLink: ParentLink | null;
  readonly #inputs = new InputQueue<OrchestratorInput>((input) => {
    const { clock } = this.#components;
    const startMs = clock.elapsedMs();
    const effects = this.core.step(clock.nowMs(), input, startMs, this.#pacer.defersWork);
    this.#pacer.stepTook(clock.elapsedMs() - startMs);
    this.#drain(effects);
  });
  readonly #pacer: StepPacer;
  readonly #backlog: RequestBacklog;
  readonly #answers = new PendingReplies<Result<RequestOutcome, RequestRefusal>>();
  readonly #watchers = new Set<OrchestratorWatcher>();
  #nextTicket = 1;
  #cancelTick: (() => void) | null = null;
  #cancelReport: (() => void) | null = null;
  #isClosed = false;
  #isStarted = false;
  /** Whether the links with children are open. */
  #isServing = false;
  /** Whether the link with the parent is open. */
  #isSpeakingToParent = false;
  #isUpdatingLinks = false;
  #linksUpdated: Promise<void> = Promise.resolve();
  parentConnected = false;
  parentProblem = '';
  parentSinceMs = 0;

  constructor(components: OrchestratorDriverComponents, core: Orchestrator) {
    this.#components = components;
    this.core = core;
    const { clock, log, onFailure, onStateChanged: onEntriesApplied } = components;
    const take = (input: OrchestratorInput) => this.#take(input);
    this.#pacer = new StepPacer({ clock, log, take, onEntriesApplied, onFailure });
    this.#backlog = new RequestBacklog(clock);
    this.#parentLink =
      components.parent && new ParentLink(components.parent, this.#parentListener());
  }

  /** False on a replica that leaves the session to another one, because it cannot tell. */
  get isParentOffline(): boolean {
    return this.core.ownsParentSession && !this.parentConnected;
  }

  /** Resolves when the log has been read and, if this replica leads, children can connect. */
  async start(): Promise<void> {
    const take = (input: OrchestratorInput) => this.#pacer.takeAfterEntries(input);
    await this.#components.log.open({
      restored: (snapshot, index) => {
        take({ type: 'snapshotRestored', snapshot: decode(snapshot), index });
        this.#components.onStateChanged?.();
      },
      committed: (entries) => this.#pacer.committed(entries),
      ready: (leadership) => {
        take({ type: 'leadershipChanged', leadership });
        this.#components.onLeadershipChanged?.(leadership);
      },
      dropped: (proposal, reason) => take({ type: 'proposalDropped', proposal, reason }),
      failed: (error) => this.#components.onFailure(error),
    });
    this.#isStarted = true;
    await this.#updateLinks();
    this.#tick();
  }

  /**
   * Opens or closes the links to match what the core requests (orchestrator/sessions-need-serving).
   * Updates run one at a time.
   */
  #updateLinks(): Promise<void> {
    if (!this.#isUpdatingLinks) this.#linksUpdated = this.#openAndCloseLinks();
    return this.#linksUpdated;
  }

  async #openAndCloseLinks(): Promise<void> {
    const { downlink } = this.#components;
    this.#isUpdatingLinks = true;
    while (!this.#isClosed) {
      const { isServing, ownsParentSession } = this.core;
      if (isServing && !this.#isServing) {
        this.#isServing = true;
        await downlink.open({
          received: (child, message) => {
            this.#take({ type: 'childMessageReceived', child, message });
            if (message.type === 'hello') this.#components.onChildConnected?.(child);
          },
          closed: (child) => this.#take({ type: 'childLinkClosed', child }),
        });
      } else if (ownsParentSession && !this.#isSpeakingToParent) {
        this.#isSpeakingToParent = true;
        this.#parentLink?.open();
      } else if (!ownsParentSession && this.#isSpeakingToParent) {
        this.#isSpeakingToParent = false;
        this.#setParentState(false, 'another replica holds the link');
        await this.#parentLink?.close();
      } else if (!isServing && this.#isServing) {
        this.#isServing = false;
        await downlink.close();
      } else break;
    }
    this.#isUpdatingLinks = false; // no await since the last check, so no change is missed
  }

  /** Resolves when the request is committed or refused. */
  submit(
    request: ClientRequest,
    idempotencyKey?: string,
    sender?: Sender,
    rights?: SenderRights,
  ): Promise<Result<RequestOutcome, RequestRefusal>> {
    if (this.#isClosed) return Promise.resolve(SHUTTING_DOWN);
    const error = sender && this.#backlog.refusalFor(sender.name);
    if (error) return Promise.resolve({ ok: false, error });
    const ticket = this.#nextTicket++;
    const answer = this.#answers.wait(ticket);
    if (sender) this.#backlog.add(sender.name, answer);
    this.#take({ type: 'requestReceived', ticket, request, idempotencyKey, sender, rights });
    return answer;
  }

  /** With leadership on demand: passes on another replica's report on its children. */
  peerReported(peer: string, report: PeerReport): void {
    this.#take({ type: 'peerReported', peer, report });
  }

  /**
   * With leadership on demand: tells the core the names of the replicas that this one is connected
   * to.
   */
  peersConnected(peers: readonly string[]): void {
    this.#take({ type: 'peersConnected', peers });
  }

  /** Tells the core the names of the current voting replicas. */
  votersChanged(voters: readonly string[]): void {
    this.#take({ type: 'votersChanged', voters });
  }

  /** Reports all published ports that this replica could not open. */
  portsClosed(ports: readonly PortFailure[]): void {
    this.#take({ type: 'portsClosed', ports });
  }

  trafficCounted(counts: readonly TrafficCount[]): void {
    this.#take({ type: 'trafficCounted', counts });
  }

  /** Passes on a verdict that this replica's node has heard by gossip. */
  gossipHeard(verdict: Verdict): void {
    this.#take({ type: 'gossipHeard', verdict });
  }

  childRefused(peer: ChildPeer): void {
    this.#take({ type: 'childRefused', peer });
  }

  recordEvent(event: NewEvent): void {
    this.#take({ type: 'operatorActed', event });
  }

  recordHop(hop: TraceHop): void {
    for (const watcher of this.#watchers) watcher.hopped?.(hop);
  }

  watch(watcher: OrchestratorWatcher): () => void {
    this.#watchers.add(watcher);
    return () => this.#watchers.delete(watcher);
  }

  /** Called once this replica has received its identity for the parent. */
  setParent(parent: ParentLinkComponents): void {
    if (this.#parentLink !== null || this.#isClosed) return;
    this.#parentLink = new ParentLink(parent, this.#parentListener());
    if (this.#isSpeakingToParent) this.#parentLink.open();
  }

  /** Asks a child to dial a stream back. */
  requestStream(child: string, id: string): void {
    this.#components.downlink.send(child, { type: 'stream', id });
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#cancelTick?.();
    this.#cancelReport?.();
    this.#pacer.close();
    const { downlink, effectHandlers, log } = this.#components;
    await closeAll([
      ...(effectHandlers?.() ?? []).map((handler) => () => handler.close()),
      () => this.#parentLink?.close(),
      () => downlink.close(),
      // Close the downlink once more after any pending link update, which may have reopened it.
      () => (this.#isUpdatingLinks ? this.#linksUpdated.then(() => downlink.close()) : undefined),
      () => log.close(),
      () => this.#answers.resolveAll(SHUTTING_DOWN),
    ]);
  }

  #parentListener() {
    return {
      opened: (session: string) => {
        this.#setParentState(true, '');
        this.#take({ type: 'uplinkOpened', session });
      },
      desiredReceived: (message: Extract<DownMessage, { type: 'desired' }>) =>
        this.#take({ type: 'uplinkMessageReceived', message }),
      streamRequested: (id: string) => this.#components.onStreamRequest(id),
      closed: (reason: string) => {
        this.#setParentState(false, reason);
        this.#take({ type: 'uplinkClosed' });
      },
    };
  }

  #setParentState(connected: boolean, problem: string): void {
    // A failed attempt to reconnect is not a new outage, but its reason may be new.
    if (connected !== this.parentConnected || this.parentSinceMs === 0)
      this.parentSinceMs = this.#components.clock.nowMs();
    if (connected !== this.parentConnected || problem !== this.parentProblem)
      this.#components.logger.info({ connected, problem }, 'link to parent');
    this.parentConnected = connected;
    this.parentProblem = problem;
  }

  #take(input: OrchestratorInput): void {
    if (this.#isClosed || !this.#inputs.take(input)) return;
    const { isServing, ownsParentSession } = this.core;
    if (
      this.#isStarted &&
      (isServing !== this.#isServing || ownsParentSession !== this.#isSpeakingToParent)
    )
      void this.#updateLinks();
  }

  #drain(effects: readonly OrchestratorEffect[]): void {
    const { log, downlink, logger } = this.#components;
    const changes = new Map<string, ChangedView>();
    for (const effect of effects) {
      switch (effect.type) {
        case 'propose':
          log.propose(effect.proposal, encode(effect.data));
          break;
        case 'answer':
          this.#answers.resolve(effect.ticket, effect.answer);
          break;
        case 'sendToChild':
          this.#components.onSendingToChild?.(effect.child, effect.message);
          downlink.send(effect.child, effect.message);
          break;
        case 'disconnectChild':
          downlink.disconnect(effect.child);
          break;
        case 'sendToParent':
          this.#parentLink?.send(effect.message);
          break;
        case 'restartUplink':
          logger.warn({ reason: effect.reason }, 'restarting the link to parent');
          this.#parentLink?.reopen(effect.reason);
          break;
        case 'continueWork':
        case 'continueSnapshot':
        case 'compact':
          this.#pacer.carryOut(effect);
          break;
        case 'wantLeadership':
          this.#components.group?.wantLeadership();
          break;
        case 'reportToLeader':
          this.#reportSoon();
          break;
        case 'featureEffect':
          for (const handler of this.#components.effectHandlers?.() ?? [])
            handler.carryOut(effect.effect, (input) => this.#take(input));
          break;
        case 'askPolicyModule':
          void this.#components.policyModule
            ?.ask(effect.question)
            .then((answer) => this.#take({ type: 'policyModuleAnswered', answer }));
          break;
        case 'vouch':
          this.#components.onVouched?.(effect.member, effect.isAlive);
          break;
        case 'changed':
          changes.set(`${effect.kind}/${effect.name}`, effect);
          break;
        case 'happened':
          // Log only system events, because user events can quote the output of users' programs.
          if (isSystemEvent(effect.event))
            logger[effect.event.level === 'warning' ? 'warn' : 'info'](
              { subject: effect.event.subject },
              effect.event.message,
            );
          for (const watcher of this.#watchers) watcher.happened(effect.event, effect);
          break;
        case 'hopped':
          this.recordHop(effect.hop);
          break;
        default:
          unreachable(effect);
      }
    }
    if (changes.size > 0)
      for (const watcher of this.#watchers) watcher.changed([...changes.values()]);
  }

  #reportSoon(): void {
    const { group, clock } = this.#components;
    if (!group || this.core.leads || this.#cancelReport !== null) return;
    this.#cancelReport = clock.startTimer(REPORT_DELAY_MS, () => {
      this.#cancelReport = null;
      group.reportToLeader({ whileQuiesced: this.core.reportsWhileQuiesced });
    });
  }

  #tick(lateMs = 0): void {
    if (this.#isClosed) return;
    const { clock } = this.#components;
    const dueMs = clock.elapsedMs() + TICK_MS;
    this.#take({ type: 'timePassed', lateMs });
    this.#cancelTick = clock.startTimer(TICK_MS, () => this.#tick(clock.elapsedMs() - dueMs));
  }
}

const encoder = new TextEncoder();
const decoder = new TextDecoder();

function encode(text: string): Uint8Array {
  return encoder.encode(text);
}

function decode(bytes: Uint8Array): string {
  return decoder.decode(bytes);
}
