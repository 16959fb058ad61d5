/**
 * Keeps large requests from costing a replica its leadership (ADR 0010). Validating a thousand runs
 * blocks a small machine for most of a second, so such requests are announced to the log first, and
 * are then validated one per turn of the event loop.
 */
import { Readable } from 'node:stream';
import { FairQueue } from '../async/fair-queue.ts';
import { ANONYMOUS } from '../core/access/principal.ts';
import type { Api, ApiComponents } from './context.ts';

/** Smaller bodies take less time than the shortest election timeout allows for. */
const LARGE_BYTES = 4_096;

export function addLargeBodyTurns(api: Api, expectWork: ApiComponents['expectWork']): void {
  const turns = new FairQueue({ schedule: setImmediate });
  let waitingBytes = 0;
  api.addHook('preValidation', (request, _reply, done) => {
    const bytes = Number(request.headers['content-length'] ?? 0);
    // Bytes and streams are not validated, and unauthenticated clients must not change the timeout.
    const { body } = request;
    const isCheap = body === undefined || body instanceof Uint8Array || body instanceof Readable;
    if (bytes < LARGE_BYTES || isCheap || request.principal === ANONYMOUS) return done();
    waitingBytes += bytes;
    expectWork?.(waitingBytes);
    void turns.run(() => {
      waitingBytes -= bytes;
      done();
    }, request.principal.name);
  });
}
