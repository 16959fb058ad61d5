/**
 * Manages the connections from one local instance to one of the services that it uses (ADR 0040).
 */
import type { Duplex } from 'node:stream';
import { FairQueue } from '../../../async/fair-queue.ts';
import { sleep } from '../../../async/sleep.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { namespaceOf, namespaceOfId } from '../../../core/base/namespaces.ts';
import { CodedError } from '../../../core/model/errors.ts';
import {
  ABOVE,
  type ConnectionView,
  type ServiceTarget,
  type TargetChoice,
  type TargetPort,
} from '../../../core/model/messages/connections.ts';
import { NEW_TARGET, orderTargets, type TargetRecord } from '../core/target-order.ts';
import { isRefusal, listTargets } from './list-targets.ts';
import { TargetSession, type TargetSessionComponents } from './target-session.ts';

/** Connects to an instance on the same machine without a session, or returns null if it cannot. */
export type ConnectNearby = (instance: string, port: TargetPort) => Promise<Duplex> | null;

export interface ServiceConnectionsComponents extends TargetSessionComponents {
  /** Connects to an instance on this node. */
  readonly connectLocally: (instance: string, port: TargetPort) => Promise<Duplex>;
  readonly connectNearby?: ConnectNearby;
  /** See `ConnectedInstances`. */
  readonly instancesHere: (instance: string, service: string) => readonly string[];
}

/** The instance list is refreshed on use if it is older than this. */
const LIST_AGE_MS = 1_000;
/** An instance that did not respond is tried last for this long. */
const AVOIDED_MS = 10_000;
/** How long a connection waits for a fresh list if it has an older one to fall back on. */
const LIST_WAIT_MS = 500;
/** The delay before all instances are tried again. */
const RETRY_MS = 250;

export class ServiceConnections {
  readonly #components: ServiceConnectionsComponents;
  readonly #instance: string;
  readonly #service: string;
  /** Whether the service and the instance are in different namespaces. */
  readonly #isShared: boolean;
  readonly #sessions = new Map<string, TargetSession>();
  readonly #records = new Map<string, TargetRecord>();
  /** The number of open streams, by instance. */
  readonly #openStreams = new Map<string, number>();
  readonly #opening = new FairQueue({ limit: limits.openingConnections });
  #targets: readonly ServiceTarget[];
  #listedMs = Number.NEGATIVE_INFINITY;
  #listing: Promise<void> | null = null;
  #turn = 0;
  #isEnded = false;
  /** The reason why the last connection failed. */
  #problem: string | null = null;

  constructor(components: ServiceConnectionsComponents, instance: string, service: string) {
    // Start with the local instances as targets, so that a node that boots without its orchestrator
    // can still connect them.
    this.#targets = components.instancesHere(instance, service).map((id) => ({ id, isHere: true }));
    this.#components = components;
    this.#instance = instance;
    this.#service = service;
    // For users of a published port, the name of the service takes the place of the instance.
    this.#isShared = instance !== service && namespaceOfId(instance) !== namespaceOf(service);
  }

  /** Opens a connection to an instance of the service. Rejects with a `CodedError`. */
  async connect(choose: TargetChoice, port: TargetPort): Promise<Duplex> {
    try {
      const stream = await this.#connectOrWait(choose, port);
      this.#problem = null;
      return stream;
    } catch (error) {
      this.#problem = error instanceof Error ? error.message : String(error);
      throw error;
    }
  }

  /**
   * Connects, retrying while orchestrators or links are failing, because a new leader or route may
   * become available. Rejects immediately if the orchestrator reports that there is no instance, or
   * the node reports that there is no such port.
   */
  async #connectOrWait(choose: TargetChoice, port: TargetPort): Promise<Duplex> {
    const { clock } = this.#components;
    const untilMs = clock.elapsedMs() + limits.connectRetryMs;
    for (;;) {
      try {
        const stream = await this.#opening.run(() => this.#tryAll(choose, port));
        if (stream) return stream;
        break;
      } catch (error) {
        const isTransient = error instanceof CodedError && !isRefusal(error);
        if (!isTransient || this.#isEnded || clock.elapsedMs() >= untilMs) throw error;
        this.#problem = error.message;
        await sleep(clock, RETRY_MS);
      }
    }
    throw new CodedError('unavailable', `${this.#service} has no ready instance`);
  }

  /**
   * Tries each instance once, or twice if it had a session, which may be broken or lead to a copy
   * that has exited. Returns null if there is no ready instance.
   */
  async #tryAll(choose: TargetChoice, port: TargetPort): Promise<Duplex | null> {
    const { clock } = this.#components;
    const turn = this.#turn++;
    const tried = new Set<string>();
    const withSession = new Set(this.#sessions.keys());
    let failure: unknown = null;
    let isListNew = false;
    if (clock.elapsedMs() - this.#listedMs > LIST_AGE_MS) {
      const listing = this.#list().catch(() => undefined);
      // The owner may have stopped sharing the service since the last list
      // (namespaces/owner-shares).
      if (this.#isShared) await Promise.race([listing, sleep(clock, LIST_WAIT_MS)]);
    }
    for (;;) {
      // Do not open a session after the end, because nothing would ever close it.
      if (this.#isEnded)
        throw new CodedError('unavailable', `the instance no longer uses ${this.#service}`);
      const untried = this.#targets.filter(({ id }) => !tried.has(id));
      const [target] = orderTargets(untried, choose, (id) => this.#recordOf(id), {
        nowMs: clock.elapsedMs(),
        turn,
      });
      if (target) {
        if (!withSession.delete(target.id)) tried.add(target.id);
        try {
          return await this.#open(target, port);
        } catch (error) {
          failure = error;
        }
      } else if (!isListNew) {
        isListNew = await this.#listOrRecall();
      } else if (this.#targets.length === 0) return null;
      else throw failure;
    }
  }

  /** Ends the sessions gracefully, leaving existing connections open. */
  end(): void {
    this.#isEnded = true;
    for (const session of this.#sessions.values()) session.end();
  }

  /** Makes new connections avoid the sessions that the previous orchestrator relays. */
  abandonRelays(): void {
    for (const session of this.#sessions.values()) session.abandonRelay();
  }

  /** Like `end`, but also closes existing connections. */
  close(): void {
    this.#isEnded = true;
    for (const session of this.#sessions.values()) session.close();
  }

  /** Views of the instances that have been connected to, and of the last failure. */
  views(): readonly ConnectionView[] {
    const use = { instance: this.#instance, service: this.#service };
    const isHere = new Set(this.#targets.flatMap((target) => (target.isHere ? target.id : [])));
    const reached = [...this.#records].filter(([, { avoidedUntilMs }]) => avoidedUntilMs === 0);
    const views: ConnectionView[] = reached.map(([target, { delayMs }]) => ({
      ...use,
      target,
      way: isHere.has(target) ? 'node' : (this.#sessions.get(target)?.way ?? 'relayed'),
      openedInMs: Math.round(delayMs * 10) / 10,
      open: this.#openStreams.get(target) ?? 0,
    }));
    if (this.#problem === null) return views;
    const failure = { target: '', way: 'relayed', openedInMs: 0, open: 0 } as const;
    return [...views, { ...use, ...failure, problem: this.#problem }];
  }

  async #open({ id, isHere }: ServiceTarget, port: TargetPort): Promise<Duplex> {
    const { clock, connectLocally, connectNearby } = this.#components;
    const startedMs = clock.elapsedMs();
    const local = isHere ? connectLocally(id, port) : connectNearby?.(id, port);
    const opening = local ?? this.#sessionWith(id).open(port);
    const session = this.#sessions.get(id);
    // End the session only if the open itself fails. After a timeout it is kept, so that on a slow
    // route it is ready for the next attempt.
    opening.catch(() => this.#endSession(id, session));
    try {
      const stream = await this.#inTime(opening);
      this.#records.set(id, { ...NEW_TARGET, delayMs: clock.elapsedMs() - startedMs });
      this.#count(id, 1);
      stream.once('close', () => this.#count(id, -1));
      return stream;
    } catch (error) {
      const avoidedUntilMs = clock.elapsedMs() + AVOIDED_MS;
      this.#records.set(id, { ...NEW_TARGET, avoidedUntilMs });
      throw error;
    }
  }

  #count(target: string, change: number): void {
    const count = (this.#openStreams.get(target) ?? 0) + change;
    if (count === 0) this.#openStreams.delete(target);
    else this.#openStreams.set(target, count);
  }

  #inTime(opening: Promise<Duplex>): Promise<Duplex> {
    return new Promise((resolve, reject) => {
      const cancelTimer = this.#components.clock.startTimer(limits.connectMs, () => {
        reject(new CodedError('unreachable', `an instance of ${this.#service} did not respond`));
        opening.then(
          (stream) => stream.destroy(),
          () => undefined,
        );
      });
      opening.then(resolve, reject).finally(cancelTimer);
    });
  }

  #sessionWith(target: string): TargetSession {
    const present = this.#sessions.get(target);
    if (present) return present;
    const use = { instance: this.#instance, service: this.#service, target };
    const session = new TargetSession(this.#components, use);
    this.#sessions.set(target, session);
    return session;
  }

  #recordOf(id: string): TargetRecord {
    return this.#records.get(id) ?? NEW_TARGET;
  }

  /**
   * Ends a session that may be broken. It is only removed from the map if another connection has
   * not already replaced it.
   */
  #endSession(target: string, session: TargetSession | undefined): void {
    if (this.#sessions.get(target) === session) this.#sessions.delete(target);
    session?.end();
  }

  /** Discards the target's session and history. Existing connections to it stay open. */
  #forget(target: string): void {
    this.#sessions.get(target)?.end();
    this.#sessions.delete(target);
    this.#records.delete(target);
  }

  /**
   * Refreshes the list of targets, and returns true. If the orchestrator does not respond, adds the
   * targets in the stored directory instead, and returns false.
   */
  async #listOrRecall(): Promise<boolean> {
    const { clock, directory } = this.#components;
    const listing = this.#list().then(() => true);
    const findUnlisted = () =>
      directory
        .entriesOf(this.#instance, this.#service)
        .filter(({ target }) => !this.#targets.some(({ id }) => id === target))
        .map(({ target }) => ({ id: target, isHere: false }));
    if (findUnlisted().length === 0) return listing;
    const late = sleep(clock, LIST_WAIT_MS).then(() => false);
    const isListed = await Promise.race([listing, late]).catch((error: unknown) => {
      if (isRefusal(error)) throw error;
      return false;
    });
    if (!isListed) this.#targets = [...this.#targets, ...findUnlisted()];
    return isListed;
  }

  /** Refreshes the list of targets. Concurrent callers share one request. */
  #list(): Promise<void> {
    this.#listing ??= this.#readList().finally(() => {
      this.#listing = null;
    });
    return this.#listing;
  }

  async #readList(): Promise<void> {
    const { clock, tunnel } = this.#components;
    try {
      this.#keep(await listTargets(await tunnel.get(), this.#instance, this.#service));
    } catch (error) {
      if (isRefusal(error)) {
        // Drop the targets that are no longer allowed. That includes those above this orchestrator,
        // whose owner may have stopped sharing the service with sites
        // (connections/shared-with-sites).
        const isEnded = this.#isShared || error.code === 'no_local_instance';
        this.#keep(isEnded ? [] : this.#targets.filter(({ id }) => !id.startsWith(ABOVE)));
      }
      throw error;
    }
    this.#listedMs = clock.elapsedMs();
  }

  #keep(targets: readonly ServiceTarget[]): void {
    this.#targets = targets;
    const listed = new Set(targets.map(({ id }) => id));
    // A target on this node, or a target that has failed, has a record but no session.
    for (const target of [...this.#sessions.keys(), ...this.#records.keys()])
      if (!listed.has(target)) this.#forget(target);
  }
}
