/**
 * The session with the parent. Only one replica has it at a time
 * (orchestrator/sessions-need-serving). A leader opens it. On demand, the replica that led last
 * keeps it while the group is quiesced, and gives it up to the next leader.
 *
 * Invariants:
 *  - parent-session/release-without-leader: A replica that neither leads nor keeps the session for
 *    the quiesced group gives it up after the time of an election.
 *  - parent-session/drop-closed-updates: A desired state that came over a closed session is never
 *    proposed. The next session repeats it.
 */

import type { AccessOrders } from '../../model/access.ts';
import { hasFeatureOrders } from '../../model/messages/feature-fields.ts';
import type { Leadership } from '../../model/messages/leadership.ts';
import type { DesiredMessage, Hello, Report } from '../../model/messages/messages.ts';
import type { ContentsOrders } from '../../model/messages/node-contents.ts';
import type { PublishedPort } from '../../model/messages/publication.ts';
import {
  type ChildStatus,
  type DesiredUpdate,
  UplinkSession,
} from '../../uplink/uplink-session.ts';
import { fitMessage } from './fit-message.ts';

/** The duration of an election, including its back-off. */
const UNKEPT_MS = 2_000;

type SessionAccessOrders = AccessOrders & { readonly session: string };

export class ParentSession {
  readonly #session: UplinkSession;
  readonly #self: string | null;
  /** Whether the replica that led last keeps the session. Otherwise only a leader has it. */
  readonly #isOnDemand: boolean;
  #leadership: Leadership = { leads: false, term: 0, leader: null };
  #isOurs = false;
  /** When this replica last led, or last kept the session for the quiesced group. */
  #keptAtMs = 0;
  /** The updates received while the group had no leader. */
  #updates: DesiredUpdate[] = [];
  #featureOrders: DesiredMessage[] = [];
  #contents: ContentsOrders[] = [];
  #access: SessionAccessOrders[] = [];
  #published: readonly PublishedPort[] | null = null;
  #urls: readonly string[] | null = null;
  #imageRetentionMs: number | null | undefined;

  /** `self` is the name of this replica, or null if it has none. */
  constructor(init: {
    readonly software: string;
    readonly self: string | null;
    readonly isOnDemand: boolean;
  }) {
    this.#session = new UplinkSession('cluster', init.software);
    this.#self = init.self;
    this.#isOnDemand = init.isOnDemand;
  }

  /** Whether this replica opens and keeps the session. */
  get isOurs(): boolean {
    return this.#isOurs;
  }

  get isOpen(): boolean {
    return this.#session.open;
  }

  /** Whether the parent has responded, and has sent nothing beyond this version. */
  isUpToDate(version: number): boolean {
    return this.#session.isUpToDate(version);
  }

  /**
   * How long nodes keep unused images, as sent by the parent in this session. Null means
   * indefinitely, and undefined that the parent has not sent a value.
   */
  get imageRetentionMs(): number | null | undefined {
    return this.#imageRetentionMs;
  }

  leadershipChanged(leadership: Leadership, nowMs: number): void {
    this.#leadership = leadership;
    if (leadership.leads) {
      this.#isOurs = true;
      this.#keptAtMs = nowMs;
    } else if (leadership.leader !== null || !this.#isOnDemand) this.#end();
  }

  /**
   * Starts a new session and returns its hello, or null if another replica has taken over the link
   * to the parent.
   */
  opened(session: string, status: () => ChildStatus, nowMs: number): Hello | null {
    if (!this.#isOurs) return null;
    this.#updates = [];
    this.#featureOrders = [];
    this.#contents = [];
    this.#access = [];
    this.#published = null;
    this.#urls = null;
    this.#imageRetentionMs = undefined;
    return fitMessage(this.#session.linkOpened(session, status(), nowMs));
  }

  /**
   * Handles a closed connection to the parent. Only a leader reconnects, because in a quiesced
   * group another replica may have the session by now.
   */
  closed(): void {
    if (this.#leadership.leads) this.#session.linkClosed();
    else this.#end();
  }

  /**
   * Handles a `desired` message and queues its updates for `takeDesiredUpdates`. Returns the reason
   * if the session has to be restarted, and null otherwise.
   */
  received(message: DesiredMessage): string | null {
    if (!this.#isOurs) return null;
    const received = this.#session.desiredReceived(message);
    if (received.kind === 'desired') this.#updates.push(received.update);
    const isCurrent = this.#session.isCurrent(message);
    if (isCurrent && hasFeatureOrders(message)) this.#featureOrders.push(message);
    if (message.contents && isCurrent) this.#contents.push(message.contents);
    if (message.access && isCurrent)
      this.#access.push({ ...message.access, session: message.session });
    if (message.published && isCurrent) this.#published = message.published;
    // Sorted, because the order changes with the parent's leader, which is not worth a log entry.
    if (message.orchestrators && isCurrent) this.#urls = [...message.orchestrators].sort();
    if (message.imageRetentionMs !== undefined && isCurrent)
      this.#imageRetentionMs = message.imageRetentionMs;
    return received.kind === 'broken' ? received.reason : null;
  }

  get hasDesiredUpdates(): boolean {
    const orders = [this.#updates, this.#featureOrders, this.#contents, this.#access];
    return (this.#published ?? this.#urls) !== null || orders.some(({ length }) => length > 0);
  }

  takeDesiredUpdates(): readonly DesiredUpdate[] {
    return this.#updates.splice(0);
  }

  /** Returns the messages that have orders for features. */
  takeFeatureOrders(): readonly DesiredMessage[] {
    return this.#featureOrders.splice(0);
  }

  takeContents(): readonly ContentsOrders[] {
    return this.#contents.splice(0);
  }

  takeAccess(): readonly SessionAccessOrders[] {
    return this.#access.splice(0);
  }

  /** Whether a session other than `session` is open. */
  hasReplaced(session: string): boolean {
    return this.#session.open && !this.#session.isCurrent({ session });
  }

  /**
   * Returns and clears the published ports that the parent last sent, or returns null if there are
   * no new ones.
   */
  takePublished(): readonly PublishedPort[] | null {
    const published = this.#published;
    this.#published = null;
    return published;
  }

  /** Returns and clears the URLs of the parent's replicas. Null if there are no new ones. */
  takeUrls(): readonly string[] | null {
    const urls = this.#urls;
    this.#urls = null;
    return urls;
  }

  /** The report that is due now. Null if there is none. */
  report(status: () => ChildStatus, nowMs: number): Report | null {
    const report = this.#session.open ? this.#session.report(status(), nowMs) : null;
    return report && fitMessage(report);
  }

  /**
   * Whether the group needs a leader to open or keep the session
   * (parent-session/release-without-leader). `isKeptElsewhere` means that another replica has the
   * session.
   */
  checkLeaderNeed(nowMs: number, isKeptElsewhere: boolean): boolean {
    const { leads, leader, quiescedLeader = null } = this.#leadership;
    if (leads || quiescedLeader === this.#self) this.#keptAtMs = nowMs;
    else if (this.#isOurs && nowMs - this.#keptAtMs > UNKEPT_MS) this.#end();
    if (leads) return !this.#session.open;
    return quiescedLeader !== null && leader === null && !this.#isOurs && !isKeptElsewhere;
  }

  #end(): void {
    this.#isOurs = false;
    this.#session.linkClosed();
    this.#updates = []; // parent-session/drop-closed-updates
    this.#featureOrders = [];
    this.#contents = [];
    this.#access = [];
    this.#published = null;
    this.#urls = null;
    this.#imageRetentionMs = undefined;
  }
}
