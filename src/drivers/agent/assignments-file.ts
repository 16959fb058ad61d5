/** Keeps the desired state of a node on its disk, as the document `assignments.json`. */
import {
  readStoredAssignments,
  type StoredAssignments,
  writeStoredAssignments,
} from '../../core/agent/stored-assignments.ts';
import { CodedError } from '../../core/model/errors.ts';
import type { Clock } from '../../ports/clock.ts';
import type { Retries } from '../retries.ts';
import { type DocumentComponents, readCopy } from './damaged-documents.ts';

const DOCUMENT = 'assignments.json';

/** A worn SD card can take several seconds for one write, and a failed one never finishes it. */
const HUNG_MS = 20_000;

type SaveFailure = 'disk-full' | 'other' | null;

export class AssignmentsFile {
  readonly #documents: DocumentComponents;
  readonly #retries: Retries;
  readonly #failureChanged: () => void;
  readonly #clock: Pick<Clock, 'elapsedMs'>;
  #failure: SaveFailure = null;
  #writingSinceMs: number | null = null;

  /** `failureChanged` is called whenever `failure` has changed. */
  constructor(
    components: DocumentComponents & { readonly retries: Retries; readonly clock: Clock },
    failureChanged: () => void,
  ) {
    this.#documents = components;
    this.#retries = components.retries;
    this.#clock = components.clock;
    this.#failureChanged = failureChanged;
  }

  /** Why the last attempt to save has failed, or null if it has succeeded. */
  get failure(): SaveFailure {
    return this.#failure;
  }

  /** Whether a write has neither succeeded nor failed for a long time. */
  get isHung(): boolean {
    const sinceMs = this.#writingSinceMs;
    return sinceMs !== null && this.#clock.elapsedMs() - sinceMs >= HUNG_MS;
  }

  /**
   * Reads the saved desired state, or returns null if none was ever saved. A damaged document stays
   * until `fetch` has supplied its replacement, because a missing one means "run nothing".
   */
  async read(fetch: () => Promise<StoredAssignments>): Promise<StoredAssignments | null> {
    const saved = await readCopy(this.#documents, DOCUMENT, readStoredAssignments);
    if (saved !== 'damaged') return saved;
    const fetched = await fetch();
    await this.write(fetched);
    return fetched;
  }

  /**
   * Writes the desired state, and resolves once it is durable. Callers must wait for that before
   * the next write, so that the newest state wins.
   */
  write(stored: StoredAssignments): Promise<void> {
    const content = new TextEncoder().encode(writeStoredAssignments(stored));
    return this.#retries.untilDone('saving assignments', () => this.#tryWrite(content));
  }

  async #tryWrite(content: Uint8Array): Promise<void> {
    const before = this.#failure;
    this.#writingSinceMs = this.#clock.elapsedMs();
    try {
      await this.#documents.store.write(DOCUMENT, content);
      this.#failure = null;
    } catch (error) {
      const isFull = error instanceof CodedError && error.code === 'disk_full';
      this.#failure = isFull ? 'disk-full' : 'other';
      throw error;
    } finally {
      this.#writingSinceMs = null;
      if (this.#failure !== before) this.#failureChanged();
    }
  }
}
