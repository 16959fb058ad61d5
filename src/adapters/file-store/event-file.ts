/** The file that keeps an orchestrator's events across restarts (ADR 0043). */
import { limits } from '../../core/base/limits/limits.ts';
import { type EventView, eventViewSchema } from '../../core/model/views/views.ts';
import { RecordFile } from './record-file.ts';

export class EventFile extends RecordFile<EventView> {
  constructor(directory: string, present: () => readonly EventView[]) {
    const maxLines = limits.storedEvents;
    super({ directory, name: 'events.jsonl', schema: eventViewSchema, maxLines }, present);
  }
}
