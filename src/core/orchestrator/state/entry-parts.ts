/**
 * Writes a command that exceeds a log entry as several entries. A site has to apply an update from
 * its parent at once, and the update can have many specs with large configs (ADR 0021).
 *
 *  - log/parts-apply-together: The command takes effect with its last part, and only if the log has
 *    committed all of its parts.
 */
import { limits } from '../../base/limits/limits.ts';

/** In an entry, a character takes at most three bytes. */
export const PART_LENGTH = limits.logEntryBytes / 4;

/** The parts of one command that have been committed so far. */
export interface PartialEntry {
  readonly id: string;
  readonly text: string;
}

export interface EntryPart extends PartialEntry {
  readonly type: 'entryPart';
  /** The position of `text` in the encoded command, and that command's length. */
  readonly offset: number;
  readonly length: number;
}

/** `id` has to differ from that of the previous command that was split. */
export function splitEntry(id: string, entry: string): EntryPart[] {
  const parts: EntryPart[] = [];
  for (let offset = 0; offset < entry.length; offset += PART_LENGTH) {
    const text = entry.slice(offset, offset + PART_LENGTH);
    parts.push({ type: 'entryPart', id, text, offset, length: entry.length });
  }
  return parts;
}

/** Returns the encoded command if this part completes it. */
export function collectPart(
  state: { partialEntry: PartialEntry | undefined },
  { id, length, offset, text }: EntryPart,
): string | undefined {
  const before = offset > 0 && state.partialEntry?.id === id ? state.partialEntry.text : '';
  state.partialEntry = undefined;
  if (before.length !== offset) return undefined;
  if (offset + text.length === length) return before + text;
  state.partialEntry = { id, text: before + text };
  return undefined;
}
