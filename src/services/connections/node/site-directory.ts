/**
 * The directory that the orchestrator has last sent to this node (ADR 0040). It is stored, so the
 * site's services find each other after a reboot without their orchestrator.
 *
 *  - connections/tickets-expire: A ticket that has not been renewed for `limits.ticketLifetimeMs`
 *    opens no connection.
 */
import type { Duplex } from 'node:stream';
import * as z from 'zod/mini';
import { isClockSet } from '../../../core/base/clock-history.ts';
import { isEqual } from '../../../core/base/equal.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import type { DocumentComponents } from '../../../drivers/agent/damaged-documents.ts';
import type { Clock } from '../../../ports/clock.ts';
import { writeWithSpare } from '../../../ports/spare-copies.ts';
import {
  type Directory,
  type DirectoryEntry,
  directorySchema,
  EMPTY_DIRECTORY,
  isEmptyDirectory,
  type Ticket,
} from '../core/message-fields.ts';
import { readNetworkDocument } from './network-documents.ts';

const DOCUMENT = 'directory.json';
/** The time is that of this node, so a wrong clock of the orchestrator expires nothing. */
const storedSchema = z.object({ directory: directorySchema, receivedAtMs: z.number() });
type StoredDirectory = z.output<typeof storedSchema>;

/** What direct sessions need to know. */
export interface DirectoryView {
  /** The tickets that have not expired. */
  readonly tickets: readonly Ticket[];
  entriesOf(client: string, service: string): readonly DirectoryEntry[];
  /**
   * Closes a direct session when the other node is removed (connections/revoke-on-removal). Any
   * other change of the directory only affects new connections.
   */
  guard(session: Duplex, node: string): void;
}

/** For a replica that connects users, which it always does through the relay. */
export const NO_DIRECTORY: DirectoryView = {
  tickets: [],
  entriesOf: () => [],
  guard: (session) => session.destroy(),
};

export interface SiteDirectoryComponents extends DocumentComponents {
  readonly clock: Clock;
}

export class SiteDirectory implements DirectoryView {
  readonly #components: SiteDirectoryComponents;
  /** The node at the other end of each direct session. */
  readonly #sessions = new Map<Duplex, string>();
  #directory = EMPTY_DIRECTORY;
  /** In elapsed time, so that a step of the wall clock expires nothing. */
  #receivedMs = 0;
  #saved: StoredDirectory = { directory: EMPTY_DIRECTORY, receivedAtMs: 0 };
  #saving = Promise.resolve();

  constructor(components: SiteDirectoryComponents) {
    this.#components = components;
  }

  async restore(): Promise<void> {
    const { clock } = this.#components;
    const stored = await readNetworkDocument(this.#components, DOCUMENT, storedSchema);
    this.#saved = stored ?? this.#saved;
    const { directory, receivedAtMs } = this.#saved;
    const ageMs = isClockSet(receivedAtMs) ? Math.max(0, clock.nowMs() - receivedAtMs) : 0;
    [this.#directory, this.#receivedMs] = [directory, clock.elapsedMs() - ageMs];
  }

  get isEmpty(): boolean {
    return isEmptyDirectory(this.#directory);
  }

  get tickets(): readonly Ticket[] {
    return this.#ageMs > limits.ticketLifetimeMs ? [] : this.#directory.tickets;
  }

  /** See `PeerStatus`. */
  get unlisted(): string[] {
    const { entries, tickets } = this.#directory;
    const nodes = new Set(this.#sessions.values());
    for (const { node } of [...entries, ...tickets]) nodes.delete(node);
    return [...nodes].slice(0, limits.directoryEntries);
  }

  entriesOf(client: string, service: string): readonly DirectoryEntry[] {
    const { entries } = this.#directory;
    return entries.filter((entry) => entry.client === client && entry.service === service);
  }

  guard(session: Duplex, node: string): void {
    const { entries, tickets } = this.#directory;
    // The directory may have changed during the handshake.
    if (![...entries, ...tickets].some((one) => one.node === node)) session.destroy();
    if (session.destroyed) return;
    this.#sessions.set(session, node);
    session.once('close', () => this.#sessions.delete(session));
  }

  replace({ entries, removed = [], tickets }: Directory): void {
    // A new leader does not know the address of a node that cannot reach it.
    const known = new Map(this.#directory.entries.map((one) => [one.node, one.address]));
    const withAddress = (entry: DirectoryEntry): DirectoryEntry => {
      const address = entry.address ?? known.get(entry.node);
      return address ? { ...entry, address } : entry;
    };
    this.#directory = { entries: entries.map(withAddress), tickets };
    this.#receivedMs = this.#components.clock.elapsedMs();
    for (const [session, node] of this.#sessions) if (removed.includes(node)) session.destroy();
    this.save();
  }

  /** Forgets the directory, and closes all direct sessions. */
  clear(): void {
    this.replace({ ...EMPTY_DIRECTORY, removed: [...this.#sessions.values()] });
  }

  /** Saves what is not saved yet. Call it regularly, because a write can fail. */
  save(): void {
    if (!this.isSaved) this.#saving = this.#saving.then(() => this.#write());
  }

  get isSaved(): boolean {
    const { directory, receivedAtMs } = this.#toStored();
    if (!isEqual(directory, this.#saved.directory)) return false;
    if (directory.tickets.length === 0 || !isClockSet(receivedAtMs)) return true;
    // A link that drops often brings the same directory again, which is not worth a write.
    return Math.abs(receivedAtMs - this.#saved.receivedAtMs) < limits.ticketRenewalMs / 2;
  }

  /** Resolves when no write is in progress. */
  flush(): Promise<void> {
    return this.#saving;
  }

  get #ageMs(): number {
    return this.#components.clock.elapsedMs() - this.#receivedMs;
  }

  #toStored(): StoredDirectory {
    const receivedAtMs = this.#components.clock.nowMs() - this.#ageMs;
    return { directory: this.#directory, receivedAtMs };
  }

  async #write(): Promise<void> {
    if (this.isSaved) return;
    const { logger, store } = this.#components;
    const stored = this.#toStored();
    try {
      await writeWithSpare(store, DOCUMENT, new TextEncoder().encode(JSON.stringify(stored)));
      this.#saved = stored;
    } catch (error) {
      logger.warn({ problem: String(error) }, "cannot save the addresses of the site's services");
    }
  }
}
