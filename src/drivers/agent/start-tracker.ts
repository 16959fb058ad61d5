/**
 * Records which instances are being started, so that the next run of tendril knows whether a start
 * crashed this one (core/agent/crashed-starts.ts), and which instances have yet to become ready.
 */
import type { Clock } from '../../ports/clock.ts';
import type { StartNotes } from '../../ports/start-notes.ts';

/**
 * How long a finished start stays recorded as a possible cause of a crash, because the crash may
 * come with a delay.
 */
const KEPT_MS = 1_000;

export class StartTracker {
  readonly #clock: Clock;
  readonly #notes: StartNotes;
  /** For each instance, how many earlier runs of tendril in a row crashed while starting it. */
  readonly #crashes = new Map<string, number>();
  /** The starts in progress. */
  readonly #begun = new Set<string>();
  /** The starts that finished a moment ago, whether or not the instance is running. */
  readonly #finished = new Set<string>();
  /** The instances that have not been ready since they started. */
  readonly #unready = new Set<string>();
  #cancelRemoval: (() => void) | null = null;
  #isClosed = false;

  constructor(clock: Clock, notes: StartNotes) {
    this.#clock = clock;
    this.#notes = notes;
  }

  /**
   * Returns how many times in a row tendril has crashed while starting each stopped instance, and
   * which running instances have not been ready yet.
   */
  restore(
    stopped: Iterable<string>,
    running: Iterable<string>,
  ): { readonly startCrashes: ReadonlyMap<string, number>; readonly unready: ReadonlySet<string> } {
    const { crashes, unready } = this.#notes.read();
    for (const id of stopped) {
      const times = crashes.get(id) ?? 0;
      if (times > 0) this.#crashes.set(id, times);
    }
    for (const id of running) if (unready.has(id)) this.#unready.add(id);
    return { startCrashes: new Map(this.#crashes), unready: new Set(this.#unready) };
  }

  begin(id: string): void {
    this.#finished.delete(id);
    this.#begun.add(id);
    this.#unready.add(id);
    this.#write();
  }

  finish(id: string): void {
    if (this.#isClosed) return;
    this.#finished.add(id);
    this.#cancelRemoval ??= this.#clock.startTimer(KEPT_MS, () => {
      this.#cancelRemoval = null;
      for (const over of this.#finished) this.#endStart(over);
      this.#write();
    });
  }

  /** Records that the instance is ready. */
  ready(id: string): void {
    if (this.#unready.delete(id)) this.#write();
  }

  forget(id: string): void {
    this.#endStart(id);
    this.#unready.delete(id);
  }

  /**
   * Stops tracking, and clears the recorded starts unless `isCrash` is set. `isCrash` means that
   * tendril is exiting because of a defect, which one of the starts may have caused.
   */
  close(isCrash: boolean): void {
    this.#isClosed = true;
    this.#cancelRemoval?.();
    if (!isCrash) this.#notes.write({ crashes: new Map(), unready: this.#unready });
  }

  #endStart(id: string): void {
    for (const ids of [this.#crashes, this.#begun, this.#finished]) ids.delete(id);
  }

  /**
   * Saves the crash counts that the next run should see if tendril crashes now. Instances that have
   * yet to start keep their count from earlier runs.
   */
  #write(): void {
    const crashes = new Map(this.#crashes);
    for (const id of this.#begun) crashes.set(id, (this.#crashes.get(id) ?? 0) + 1);
    this.#notes.write({ crashes, unready: this.#unready });
  }
}
