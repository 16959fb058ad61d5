/**
 * Recognises repeated events when a watch continues at another replica. Each replica gives events
 * its own numbers and times, so an event is recognised by its text, unless it is newer than all
 * events before.
 */

import { RingBuffer } from '../../core/base/collections/ring-buffer.ts';
import { limits } from '../../core/base/limits/limits.ts';
import type { EventView } from '../../core/model/views/views.ts';

/**
 * How far the timestamps of the same event may differ between replicas, because of clock skew and
 * replication lag.
 */
const APART_MS = 2_000;

export class ShownEvents {
  /** The events that were shown recently. The buffer holds as many as an orchestrator stores. */
  readonly #shown = new RingBuffer<EventView>(limits.events);
  #newestMs = 0;
  /** For each event text, how many of the events already shown the new replica may still repeat. */
  readonly #expected = new Map<string, number>();

  /** Call this when the watch resumes, because the replica then sends all of its events. */
  restart(): void {
    this.#expected.clear();
    for (const event of this.#shown.all())
      this.#expected.set(textOf(event), (this.#expected.get(textOf(event)) ?? 0) + 1);
  }

  /** Whether the event was shown before. */
  isRepeated(event: EventView): boolean {
    const text = textOf(event);
    const left = this.#expected.get(text) ?? 0;
    if (left === 0 || event.atMs > this.#newestMs + APART_MS) return false;
    this.#expected.set(text, left - 1);
    return true;
  }

  add(event: EventView): void {
    this.#newestMs = Math.max(this.#newestMs, event.atMs);
    this.#shown.push(event);
  }
}

function textOf({ level, subject, message }: EventView): string {
  return `${level} ${subject} ${message}`;
}
