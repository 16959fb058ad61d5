/**
 * Detects that a directory is a copy, for example a restored backup. The kernel sets a file's
 * change time, and no copying tool can preserve it. One marker file is therefore never modified,
 * and a second file records the marker's change time. A snapshot of the whole disk is not detected.
 */
import { rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { readWhole, writeWhole } from './files.ts';

const MARKER = 'copy-marker';
const RECORD = 'copy-marker-time';
const RECORD_BYTES = 64;

/**
 * Calls `onCopy` if the directory was copied since the last call. If `onCopy` rejects or the
 * process crashes, the next call runs it again. Rejects with a CodedError.
 */
export async function onceForEachCopy(
  directory: string,
  onCopy: () => Promise<void>,
): Promise<void> {
  const recorded = await readWhole(join(directory, RECORD), RECORD_BYTES);
  if (recorded !== null) {
    if (Buffer.from(recorded).toString() === (await changeTimeOfMarker(directory))) return;
    await onCopy();
  }
  await writeWhole(directory, MARKER, new Uint8Array());
  await writeWhole(directory, RECORD, Buffer.from(await changeTimeOfMarker(directory)));
}

/** For a copy that replaces its original at once, and has therefore lost nothing. */
export function forgetOrigin(directory: string): Promise<void> {
  return rm(join(directory, RECORD), { force: true });
}

/** Returns the marker file's change time, or '' if the file is missing. */
function changeTimeOfMarker(directory: string): Promise<string> {
  return stat(join(directory, MARKER), { bigint: true }).then(
    ({ ctimeNs }) => String(ctimeNs),
    () => '',
  );
}
