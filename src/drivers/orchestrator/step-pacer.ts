/**
 * Lets an orchestrator do long work in many short steps (ADR 0012). Between them the process reads
 * heartbeats and requests. During a snapshot, committed entries wait, because the core would
 * complete the snapshot in one long step before it applies an entry (snapshot/state-at-index).
 * Entries also wait once a turn of the event loop has applied others for too long, so that a
 * replica with a backlog still sends and answers heartbeats (ADR 0010). After a slow
 * step, inputs cause no decisions or reports for a while, so that a backlog of messages leads to
 * one more slow step instead of one for each message (ADR 0012).
 *
 * Invariants:
 *  - snapshot/only-entries-wait: The core receives the inputs of the log in their order. Only
 *    entries wait: a change of the leader is never delayed. So reads stay linearizable: only the
 *    leader serves them, and it has answered no request whose entry still waits.
 */
import { limits } from '../../core/base/limits/limits.ts';
import type { OrchestratorEffect, OrchestratorInput } from '../../core/orchestrator/contract.ts';
import type { Clock } from '../../ports/clock.ts';
import type { Log, LogEntry } from '../../ports/log.ts';

export interface StepPacerComponents {
  readonly clock: Pick<Clock, 'elapsedMs' | 'startTimer'>;
  readonly log: Pick<Log, 'compact'>;
  /** Gives an input to the core. */
  readonly take: (input: OrchestratorInput) => void;
  readonly onEntriesApplied?: (() => void) | undefined;
  readonly onFailure: (error: Error) => void;
}

/** The delay between two parts of a snapshot. In simulation, faults happen during this time. */
const PAUSE_MS = 1;

/** How long entries are applied without a break. Well below the shortest election timeout. */
const TURN_MS = 25;

/** After a step that takes this long, work is deferred for a share of the step's duration. */
const SLOW_STEP_MS = 50;
const DEFERRAL_SHARE = 0.25;
/** A step can seem arbitrarily slow if the process was suspended. */
const MAX_DEFERRAL_MS = 500;

const encoder = new TextEncoder();
const decoder = new TextDecoder();

export class StepPacer {
  readonly #components: StepPacerComponents;
  readonly #waiting: LogEntry[] = [];
  /**
   * Cancels the timer for the next part of a snapshot. Null unless the core has an unfinished
   * snapshot.
   */
  #cancelPart: (() => void) | null = null;
  #cancelEncoding: (() => void) | null = null;
  #cancelWork: (() => void) | null = null;
  /** Cancels the timer that ends a break. Null unless entries wait for the next turn. */
  #cancelBreak: (() => void) | null = null;

  #defersWork = false;

  constructor(components: StepPacerComponents) {
    this.#components = components;
  }

  /** Whether the core should leave its decisions and its report to a later step. */
  get defersWork(): boolean {
    return this.#defersWork;
  }

  stepTook(durationMs: number): void {
    // Slow steps during a deferral do not extend it, or the core might never decide again.
    if (durationMs < SLOW_STEP_MS || this.#defersWork) return;
    this.#defersWork = true;
    this.#cancelWork?.();
    this.#cancelWork = null;
    this.#continueWork(Math.min(durationMs * DEFERRAL_SHARE, MAX_DEFERRAL_MS));
  }

  committed(entries: readonly LogEntry[]): void {
    for (const entry of entries) this.#waiting.push(entry);
    this.#apply(limits.logEntriesPerSnapshot);
  }

  /**
   * Passes on a log input other than an entry, after the entries that are waiting
   * (snapshot/only-entries-wait).
   */
  takeAfterEntries(input: OrchestratorInput): void {
    this.#apply(0);
    if (input.type === 'snapshotRestored') this.#giveUpSnapshot();
    this.#components.take(input);
  }

  /** Carries out the effects that concern pacing, and ignores all others. */
  carryOut(effect: OrchestratorEffect): void {
    if (effect.type === 'continueWork') this.#continueWork();
    else if (effect.type === 'continueSnapshot') this.#continueSnapshot();
    else if (effect.type === 'compact') this.#compact(effect.parts, effect.index);
  }

  close(): void {
    this.#cancelWork?.();
    this.#cancelBreak?.();
    this.#giveUpSnapshot();
  }

  #continueWork(delayMs = 0): void {
    this.#cancelWork ??= this.#components.clock.startTimer(delayMs, () => {
      this.#cancelWork = null;
      this.#defersWork = false;
      this.#components.take({ type: 'workContinued' });
    });
  }

  #continueSnapshot(): void {
    this.#cancelPart?.();
    this.#cancelPart = this.#components.clock.startTimer(PAUSE_MS, () => {
      this.#cancelPart = null;
      this.#components.take({ type: 'snapshotContinued' });
      this.#apply(limits.logEntriesPerSnapshot);
    });
  }

  /**
   * Encodes the snapshot one part at a time, and then compacts the log. Any earlier snapshot that
   * is still in progress is abandoned.
   */
  #compact(parts: readonly string[], index: number): void {
    const { clock, log, onFailure } = this.#components;
    this.#giveUpSnapshot();
    const encoded: Uint8Array[] = [];
    const encodeNext = (): void => {
      encoded.push(encoder.encode(parts[encoded.length]));
      if (encoded.length < parts.length)
        this.#cancelEncoding = clock.startTimer(PAUSE_MS, encodeNext);
      else log.compact(concatenate(encoded), index).catch(onFailure);
    };
    encodeNext();
  }

  /**
   * Abandons the snapshot in progress. This is safe, because the log still has all entries since
   * the previous snapshot.
   */
  #giveUpSnapshot(): void {
    this.#cancelPart?.();
    this.#cancelEncoding?.();
    this.#cancelPart = this.#cancelEncoding = null;
  }

  /**
   * Passes the waiting entries to the core. During a snapshot or a break, up to `mayWait` entries
   * are left waiting.
   */
  #apply(mayWait: number): void {
    const { clock } = this.#components;
    const endMs = clock.elapsedMs() + TURN_MS;
    let hasApplied = false;
    while ((this.#cancelPart ?? this.#cancelBreak) === null || this.#waiting.length > mayWait) {
      const entry = this.#waiting.shift();
      if (!entry) break;
      const { index, data, proposal } = entry;
      this.#components.take({
        type: 'entryCommitted',
        index,
        data: decoder.decode(data),
        proposal,
      });
      hasApplied = true;
      if (mayWait > 0 && clock.elapsedMs() > endMs) this.#takeBreak();
    }
    if (hasApplied) this.#components.onEntriesApplied?.();
  }

  #takeBreak(): void {
    this.#cancelBreak ??= this.#components.clock.startTimer(0, () => {
      this.#cancelBreak = null;
      this.#apply(limits.logEntriesPerSnapshot);
    });
  }
}

function concatenate(parts: readonly Uint8Array[]): Uint8Array {
  const whole = new Uint8Array(parts.reduce((sum, { length }) => sum + length, 0));
  let at = 0;
  for (const part of parts) {
    whole.set(part, at);
    at += part.length;
  }
  return whole;
}
