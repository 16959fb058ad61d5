/**
 * Reads mount tables with bounded memory. A container can move a mounted folder into a tree of any
 * depth, and the kernel then prints the whole path, even hundreds of megabytes of it (ADR 0038).
 */
import { closeSync, createReadStream, openSync, readSync } from 'node:fs';

/** Holds two paths of PATH_MAX with every byte escaped. runc fails at lines of 64 KiB. */
const LINE_BYTES_MAX = 40 * 1024;
const EARLY_MOUNTS_BYTES = 1024 * 1024;

export interface MountLine {
  readonly text: string;
  /** Whether the middle of the line has been dropped from `text`. */
  readonly isOverlong: boolean;
}

/** Yields the lines of proc_pid_mountinfo(5). Node's errors are passed through. */
export async function* readMountLines(pid: number | 'self'): AsyncGenerator<MountLine> {
  let [text, isOverlong] = ['', false];
  // In latin1, the length of a string is its size in bytes.
  const chunks: AsyncIterable<string> = createReadStream(`/proc/${pid}/mountinfo`, 'latin1');
  for await (const chunk of chunks)
    for (const [index, part] of chunk.split('\n').entries()) {
      if (index > 0) {
        yield { text: Buffer.from(text, 'latin1').toString(), isOverlong };
        [text, isOverlong] = ['', false];
      }
      text += part;
      isOverlong ||= text.length > LINE_BYTES_MAX;
      if (isOverlong) text = text.slice(0, LINE_BYTES_MAX / 2) + text.slice(-LINE_BYTES_MAX / 2);
    }
}

/** Returns the first lines of this process's table, which include the mounts of the boot. */
export function readEarlyMountsSync(): string {
  const file = openSync('/proc/self/mountinfo', 'r');
  try {
    const bytes = Buffer.allocUnsafe(EARLY_MOUNTS_BYTES);
    let length = 0;
    for (let count = 1; count > 0; length += count) count = readSync(file, bytes.subarray(length));
    return bytes.toString('utf8', 0, bytes.subarray(0, length).lastIndexOf('\n') + 1);
  } finally {
    closeSync(file);
  }
}
