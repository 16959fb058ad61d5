/**
 * Decides when the log is replaced by a snapshot of the state, and serialises the state in parts,
 * one in each step (ADR 0012).
 *
 * Invariants:
 *  - snapshot/state-at-index: A snapshot is the state at its index. Only an entry changes the
 *    state, and the snapshot is completed before the next entry is applied.
 *  - snapshot/stays-readable: The log is never replaced by a snapshot that is too large to read.
 */
import { jsonTexts } from '../../base/json-texts.ts';
import { limits } from '../../base/limits/limits.ts';
import { textSizeOf } from '../../model/messages/json-size.ts';
import type { OrchestratorContext } from '../context.ts';

const TOO_LARGE =
  'the state is too large for a snapshot, so the log keeps growing; delete unused services and runs';

export class Snapshots {
  readonly #context: OrchestratorContext;
  #index = 0;
  #snapshotIndex = 0;
  #snapshotLength = 0;
  #lengthSinceSnapshot = 0;
  #unfinished: {
    readonly texts: Iterator<string, void>;
    readonly parts: string[];
    bytes: number;
  } | null = null;

  constructor(context: OrchestratorContext) {
    this.#context = context;
  }

  get logPosition(): { readonly index: number; readonly snapshotIndex: number } {
    return { index: this.#index, snapshotIndex: this.#snapshotIndex };
  }

  restored(snapshot: string, index: number): void {
    this.#unfinished = null;
    this.#context.state.restore(JSON.parse(snapshot));
    this.#index = index;
    this.#snapshotTaken(snapshot.length);
  }

  /**
   * Accounts for an applied entry, and starts a snapshot once the entries since the last one, which
   * replicas keep in memory, are too many or are larger than that snapshot. More frequent snapshots
   * would account for most of the data written.
   */
  entryApplied(index: number, data: string): void {
    this.#index = index;
    this.#lengthSinceSnapshot += data.length;
    const isLarge =
      this.#lengthSinceSnapshot >= Math.max(limits.logBytesPerSnapshot, this.#snapshotLength);
    if (index - this.#snapshotIndex < this.#context.init.entriesPerSnapshot && !isLarge) return;
    this.#unfinished = { texts: jsonTexts(this.#context.state), parts: [], bytes: 0 };
    this.#context.emit({ type: 'continueSnapshot' });
  }

  continue(): void {
    this.#addPart();
    if (this.#unfinished) this.#context.emit({ type: 'continueSnapshot' });
  }

  /**
   * Completes any unfinished snapshot in one go. Must be called before the state changes
   * (snapshot/state-at-index).
   */
  finish(): void {
    while (this.#unfinished) this.#addPart();
  }

  #addPart(): void {
    if (!this.#unfinished) return;
    const { texts, parts } = this.#unfinished;
    const { snapshotPartLength = limits.snapshotPartLength } = this.#context.init;
    const part: string[] = [];
    let length = 0;
    while (length < snapshotPartLength) {
      const { done, value } = texts.next();
      if (done) break;
      part.push(value);
      length += value.length;
    }
    const text = part.join('');
    parts.push(text);
    this.#unfinished.bytes += textSizeOf(text);
    const { bytes } = this.#unfinished;
    if (length >= snapshotPartLength) return;
    this.#unfinished = null;
    this.#snapshotTaken(parts.reduce((sum, one) => sum + one.length, 0));
    if (bytes <= (this.#context.init.snapshotBytes ?? limits.snapshotBytes))
      this.#context.emit({ type: 'compact', parts, index: this.#index });
    else this.#context.addEvent({ level: 'warning', subject: 'orchestrator', message: TOO_LARGE });
  }

  #snapshotTaken(length: number): void {
    this.#snapshotIndex = this.#index;
    this.#snapshotLength = length;
    this.#lengthSinceSnapshot = 0;
  }
}
