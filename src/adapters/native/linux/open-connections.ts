/** Counts a program's TCP connections in /proc, which needs no privileges and no helper. */
import { readFile } from 'node:fs/promises';
import type { ListeningProcess } from '../../../ports/runtime.ts';

/** Matches an established socket (state 01), and captures its local port (proc(5)). */
const ESTABLISHED = /^ *\d+: [0-9A-F]+:([0-9A-F]{4}) [0-9A-F]+:[0-9A-F]{4} 01 /gm;

/** Counts the established connections to `ports` in the network namespace of the process. */
export async function countConnections({ pid, ports }: ListeningProcess): Promise<number> {
  const read = (name: string) => readFile(`/proc/${pid}/net/${name}`, 'latin1');
  // Without IPv6 there is no tcp6.
  const tables = await Promise.all([read('tcp'), read('tcp6').catch(() => '')]);
  let count = 0;
  for (const [, port = ''] of tables.join('').matchAll(ESTABLISHED))
    if (ports.includes(Number.parseInt(port, 16))) count += 1;
  return count;
}
