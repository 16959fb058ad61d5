/**
 * The record of an instance, `<directory>/instance.json`, which identifies the instance's process
 * so that tendril can find it after a restart.
 *
 * The file is renamed into place but not synced, which keeps starts fast and reduces wear on flash
 * cards. The page cache preserves the record if tendril crashes, and a power cut kills the process
 * as well, which makes the record worthless anyway.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import * as z from 'zod/mini';
import { endpointSchema } from '../../../core/model/messages/messages.ts';
import { replaceFileSync } from '../../../io/replace-file.ts';
import { ioErrorCode } from '../linux/io-errors.ts';

const recordSchema = z.object({
  version: z.literal(1),
  pid: z.int(),
  startTicks: z.int(),
  bootId: z.string(),
  /** The directories of the instance's control groups; empty if it has none. */
  cgroups: z.array(z.string()),
  endpoints: z.array(endpointSchema),
  /** The note that the instance was started with (see `StartRequest.note`). */
  note: z.optional(z.string()),
  /** Null while the instance is running, as far as tendril knows. */
  exit: z.nullable(z.object({ exitCode: z.nullable(z.int()), reason: z.string() })),
});
export type RunRecord = z.output<typeof recordSchema>;

const FILE = 'instance.json';

export function writeRecord(directory: string, record: RunRecord): void {
  replaceFileSync(join(directory, FILE), JSON.stringify(record));
}

/** Returns `none` if the record was never written, and `torn` if it cannot be read. */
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
