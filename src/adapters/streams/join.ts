import { Socket } from 'node:net';
import { type Duplex, finished } from 'node:stream';
import { noteForwarded } from '../../io/internals/v8-flags.ts';
import { TunnelStream } from './tunnel-stream.ts';

/**
 * How much data may be buffered before back-pressure applies. With Node's default of 16 KiB, each
 * frame of a tunnel would be written separately.
 */
const WAITING_BYTES = 256 * 1024;
/** TLS delivers records of 16 KiB. Chunks of this size or more are batched into one write. */
const BULK_BYTES = 8 * 1024;

/** Passes data in both directions until both have ended, or one of the streams fails. */
export function join(one: Duplex, other: Duplex, ended: () => void = () => undefined): void {
  let open = 2;
  const finish = (error?: Error | null): void => {
    if (open === 0) return;
    open = error ? 0 : open - 1;
    if (open > 0) return;
    if (error) for (const stream of [one, other]) abort(stream, error);
    ended();
  };
  for (const [from, to] of [
    [one, other],
    [other, one],
  ] as const) {
    finished(from, finish);
    if (isPlainTcp(to)) void loadLinger().then(() => linger?.resetOnCrash(to));
    from.on('data', (bytes: Uint8Array) => {
      noteForwarded(bytes.length);
      if (bytes.length >= BULK_BYTES && to.writableCorked === 0 && to instanceof Socket) {
        to.cork();
        setImmediate(() => to.uncork());
      }
      if (!to.write(bytes) && to.writableLength > WAITING_BYTES) from.pause();
    });
    to.on('drain', () => from.resume());
    if (from.readableEnded) to.end();
    else from.once('end', () => to.end());
    from.resume();
  }
}

/**
 * Closes the stream with a reset where possible, so that the program at the other end learns that
 * its data may be incomplete.
 */
export function abort(stream: Duplex, error?: Error): void {
  const isComplete = stream.writableEnded && stream.writableLength === 0;
  if (isComplete && isPlainTcp(stream)) linger?.closeNormally(stream);
  // Node.js cannot reset a socket that it is shutting down.
  if (isPlainTcp(stream) && stream.writable) stream.resetAndDestroy();
  else stream.destroy(stream instanceof TunnelStream ? error : undefined);
}

function isPlainTcp(stream: Duplex): stream is Socket {
  return stream instanceof Socket && !('encrypted' in stream) && stream.remotePort !== undefined;
}

let linger: typeof import('./linger.ts') | undefined;
let loading: Promise<void> | undefined;

/** Leaves `linger` undefined where the native module is missing. An idle node does not load it. */
async function loadLinger(): Promise<void> {
  if (process.platform !== 'linux') return;
  loading ??= import('./linger.ts').then(
    (loaded) => {
      linger = loaded;
    },
    () => undefined,
  );
  await loading;
}
