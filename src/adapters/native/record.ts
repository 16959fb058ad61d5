/**
 * The record of an instance, `<directory>/instance.json`. It says which process belongs to the
 * instance, so that tendril finds it after a restart.
 *
 * It is renamed into place but not synced. The page cache keeps it when tendril crashes. A power
 * cut ends the process as well, so the record is then worthless. Without the sync, starts are fast
 * and flash cards last longer.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import * as z from 'zod/mini';
import { endpointSchema } from '../../core/model/messages/messages.ts';
import { replaceFileSync } from '../../io/replace-file.ts';
import { ioErrorCode } from './io-errors.ts';

const recordSchema = z.object({
  version: z.literal(1),
  pid: z.int(),
  startTicks: z.int(),
  bootId: z.string(),
  /** Directories of its control groups; empty if it has none. */
  cgroups: z.array(z.string()),
  endpoints: z.array(endpointSchema),
  /** See `StartRequest`. */
  note: z.optional(z.string()),
  /** null while it runs, as far as tendril knows. */
  exit: z.nullable(z.object({ exitCode: z.nullable(z.int()), reason: z.string() })),
});
export type RunRecord = z.output<typeof recordSchema>;

const FILE = 'instance.json';

export function writeRecord(directory: string, record: RunRecord): void {
  replaceFileSync(join(directory, FILE), JSON.stringify(record));
}

/** Returns `none` if it was never written, and `torn` if it cannot be read. */
export function readRecord(directory: string): RunRecord | 'none' | 'torn' {
  let text: string;
  try {
    text = readFileSync(join(directory, FILE), 'utf8');
  } catch (error) {
    return ioErrorCode(error) === 'ENOENT' ? 'none' : 'torn';
  }
  try {
    return recordSchema.parse(JSON.parse(text));
  } catch {
    return 'torn';
  }
}
