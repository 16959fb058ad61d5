/**
 * Keeps garbage out of the samples of a soak run. With little work, V8 lets the young generation
 * grow to 32 MB over hours, and the old one by 10 MB between two collections. Both would look like
 * a leak.
 */
import type { TendrilProcess } from '../rig/tendril-process.ts';

const SIGNAL = 'SIGUSR2';
const MESSAGE = 'garbage collected';
const HANDLER = `
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
setFlagsFromString('--expose-gc');
const gc = runInNewContext('gc');
process.on('${SIGNAL}', () => {
  gc();
  const { heapUsed, external } = process.memoryUsage();
  console.error(JSON.stringify({ level: 'info', msg: '${MESSAGE}', bytes: heapUsed + external }));
});
`;
const HANDLER_URL = `data:text/javascript,${encodeURIComponent(HANDLER)}`;

export const HEAP_ENV = { NODE_OPTIONS: `--max-semi-space-size=1 --import=${HANDLER_URL}` };

/** Does not wait for the collection. The process has to run with `HEAP_ENV`. */
export function collectGarbage({ pid }: TendrilProcess): void {
  process.kill(pid, SIGNAL);
}

/** The bytes of objects and buffers after the latest collection in the log, if it has one. */
export function readLiveBytes({ log }: TendrilProcess): number | undefined {
  const line = log.findLast(({ msg }) => msg === MESSAGE);
  return line && Number(line.bytes);
}
