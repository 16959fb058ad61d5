/**
 * Persists the events of an orchestrator across restarts, as one line of JSON each. Only a new
 * event causes a write. Appends are not synced, so they survive a crash of the program, but a power
 * cut may lose the newest events.
 */
import { appendFile } from 'node:fs/promises';
import { join } from 'node:path';
import { SerialQueue } from '../../async/serial-queue.ts';
import { limits } from '../../core/base/limits/limits.ts';
import { tolerant } from '../../core/model/compatibility.ts';
import { type EventView, eventViewSchema } from '../../core/model/views/views.ts';
import { readWhole, writeWhole } from './files.ts';

const FILE = 'events.jsonl';

export class EventFile {
  readonly #directory: string;
  /** Returns all events that the orchestrator still retains, oldest first. */
  readonly #present: () => readonly EventView[];
  readonly #queue = new SerialQueue();
  #unwritten: EventView[] = [];
  #lines = 0;
  /**
   * Set if the file may end in the middle of a line or lack events. The next write replaces the
   * file.
   */
  #isDamaged = false;

  constructor(directory: string, present: () => readonly EventView[]) {
    this.#directory = directory;
    this.#present = present;
  }

  /**
   * Reads the stored events, oldest first. Skips damaged lines, because an orchestrator can start
   * without its events.
   */
  async read(): Promise<readonly EventView[]> {
    const content = await readWhole(join(this.#directory, FILE), limits.documentBytes).catch(() => {
      this.#isDamaged = true;
      return null;
    });
    const lines = new TextDecoder().decode(content ?? undefined).split('\n');
    if (lines.pop() !== '') this.#isDamaged = true;
    this.#lines = lines.length;
    return lines.flatMap(parseLine);
  }

  /**
   * Appends an event to the file. Events that arrive during a write are batched into the next one.
   */
  add(event: EventView): void {
    if (this.#unwritten.push(event) === 1) void this.#queue.run(() => this.#write());
  }

  /** Resolves when all added events are written. */
  flush(): Promise<void> {
    return this.#queue.run(async () => undefined);
  }

  async #write(): Promise<void> {
    const added = this.#unwritten;
    this.#unwritten = [];
    this.#lines += added.length;
    try {
      if (this.#isDamaged || this.#lines > limits.storedEvents) {
        const events = this.#present();
        this.#lines = events.length;
        await writeWhole(this.#directory, FILE, formatLines(events));
      } else await appendFile(join(this.#directory, FILE), formatLines(added), { mode: 0o600 });
      this.#isDamaged = false;
    } catch {
      // Probably the disk is full. The events are still in memory.
      this.#isDamaged = true;
    }
  }
}

function formatLines(events: readonly EventView[]): Uint8Array {
  return Buffer.from(events.map((event) => `${JSON.stringify(event)}\n`).join(''));
}

function parseLine(line: string): readonly EventView[] {
  try {
    return [tolerant(eventViewSchema).parse(JSON.parse(line))];
  } catch {
    return [];
  }
}
