/**
 * Applies a commit in a child process, so that a hostile file can neither block the event loop nor
 * exhaust the memory of the leader. The process has no token: the leader relays its requests.
 */
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { execute } from '../../../adapters/shared/supervisor/run.ts';
import type { InternalRequest, InternalResponse } from '../../../api/internal-requests.ts';
import { must } from '../../../core/base/assert.ts';
import type { ApplyJob, ApplyMessage } from '../core/apply-messages.ts';
import { gitLimits } from '../core/limits.ts';
import { withLimits } from './run-git.ts';
import { SourceError } from './source-error.ts';

/** In the bundle, this module is in `chunks/`. */
const PROGRAM = fileURLToPath(new URL('../tendril.js', import.meta.url));
/** The other half is for Node itself and for buffers. */
const HEAP_FLAG = `--max-old-space-size=${gitLimits.gitMemoryBytes / 2 / 2 ** 20}`;

/** Resolves to the digest of the application. */
export async function applyInProcess(
  job: ApplyJob,
  send: (request: InternalRequest) => Promise<InternalResponse>,
  signal: AbortSignal,
): Promise<string> {
  signal.throwIfAborted();
  const words = [...withLimits(), process.execPath, HEAP_FLAG, PROGRAM, 'git', '_apply'] as const;
  const child = execute({ words, environment: {} }, ['pipe', 'pipe'], 'pipe');
  const closed = once(child, 'close').catch(() => undefined);
  const kill = () => child.kill('SIGKILL');
  const write = (message: object) => child.stdin?.write(`${JSON.stringify(message)}\n`);
  child.stdin?.on('error', kill);
  child.stderr?.resume();
  signal.addEventListener('abort', kill);
  try {
    write(job);
    for await (const line of createInterface({ input: must(child.stdout, 'a pipe') })) {
      signal.throwIfAborted();
      const message: ApplyMessage = JSON.parse(line);
      if (message.type === 'finished') return message.digest;
      if (message.type === 'failed') throw new SourceError(message.reason);
      const { body, method, path } = message;
      write(
        await send({
          method,
          path,
          body: typeof body === 'string' ? Buffer.from(body, 'base64') : body,
        }),
      );
    }
    signal.throwIfAborted();
    throw new SourceError('reading the files has failed or run out of memory; try tendril diff -f');
  } finally {
    signal.removeEventListener('abort', kill);
    kill();
    await closed;
  }
}
