/**
 * Races the addresses of a name (Happy Eyeballs, RFC 8305, sections 4 and 5). Node's own
 * `autoSelectFamily` aborts each attempt when it starts the next, so it never connects over a link
 * with a long round trip if the last address is unreachable (nodejs/node#54359).
 *
 * The winner's connection moves into the caller's socket. This relies on internals of Node, which
 * are those of Node 26.
 */
import { type LookupAddress, lookup } from 'node:dns';
import { connect, type LookupFunction, Socket, type TcpNetConnectOpts } from 'node:net';
import { limits } from '../../core/base/limits/limits.ts';
import { systemCode } from '../system-code.ts';

const ATTEMPT_DELAY_MS = 250;
/** These errors mean that this machine lacks an address family, and say nothing of the server. */
const LACKS_FAMILY = ['ENETUNREACH', 'EADDRNOTAVAIL', 'EAFNOSUPPORT'];

type RaceOptions = Pick<TcpNetConnectOpts, 'autoSelectFamily' | 'lookup'>;
type LookupCallback = Parameters<LookupFunction>[2];

/** `open` must add its argument to the options with which it connects. */
export function connectToFastest<Opened extends Socket>(
  to: TcpNetConnectOpts,
  open: (options: RaceOptions) => Opened,
): Opened {
  const resolve: LookupFunction = to.lookup ?? lookup;
  const socket = open({
    autoSelectFamily: false,
    lookup: (host, options, done) =>
      resolve(host, { ...options, all: true }, (error, found, family) => {
        if (error || typeof found === 'string') done(error, found, family);
        else if (found.length === 1 && found[0]) done(null, found[0].address, found[0].family);
        else process.nextTick(() => race(socket, interleave(found), to.port, done));
      }),
  });
  return socket;
}

/** Alternates between the families, and starts with the one that the resolver prefers. */
function interleave(found: readonly LookupAddress[]): LookupAddress[] {
  const preferred = found.filter(({ family }) => family === found[0]?.family);
  const others = found.filter(({ family }) => family !== found[0]?.family);
  return found
    .flatMap((_, at) => [preferred[at] ?? [], others[at] ?? []].flat())
    .slice(0, limits.dialledAddresses);
}

function race(socket: Socket, waiting: LookupAddress[], port: number, done: LookupCallback): void {
  const attempts = new Set<Socket>();
  let failure: Error | undefined;
  let timer: NodeJS.Timeout | undefined;
  const stop = (): void => {
    clearTimeout(timer);
    socket.off('close', stop);
    for (const attempt of attempts) attempt.destroy();
  };
  const startNext = (): void => {
    clearTimeout(timer);
    if (socket.destroyed) return;
    const next = waiting.shift();
    if (!next) {
      if (attempts.size === 0) done(failure ?? new Error('the name has no address'), '');
      return;
    }
    // Paused, so that it reads nothing that belongs to `socket`.
    const attempt = connect({ host: next.address, port }).pause();
    attempts.add(attempt);
    timer = setTimeout(startNext, ATTEMPT_DELAY_MS);
    attempt.once('error', (error) => {
      attempts.delete(attempt);
      if (!failure || LACKS_FAMILY.includes(systemCode(failure))) failure = error;
      startNext();
    });
    attempt.once('connect', () => {
      if (!socket.destroyed) moveConnection(attempt, socket);
      stop();
      done(null, next.address, next.family);
    });
  };
  socket.once('close', stop);
  startNext();
}

interface ConnectRequest {
  oncomplete(status: 0, handle: unknown, request: ConnectRequest, read: true, write: true): void;
}

interface InternalSocket extends Socket {
  _handle: Record<'connect' | 'connect6', (request: ConnectRequest) => number> | null;
  _undestroy(): void;
}

/** With this method, Node gives a TCP or TLS socket a handle for its next address. */
const REPLACE_HANDLE = Object.getOwnPropertySymbols(Socket.prototype).find(({ description }) =>
  /reinitializeHandle$/i.test(description ?? ''),
);

/** On a Node without these internals, `to` opens a second connection to the winner's address. */
function moveConnection(from: Socket, to: Socket): void {
  const [source, target] = [from as InternalSocket, to as InternalSocket];
  const handle = source._handle;
  if (!REPLACE_HANDLE || !handle) return;
  source._handle = null;
  target._undestroy = () => undefined; // it would forget an earlier call of `end`
  Reflect.get(target, REPLACE_HANDLE).call(target, handle);
  // Node connects the handle after the lookup, and then applies the options of the socket.
  handle.connect = handle.connect6 = (request) => {
    const outer = target._handle;
    process.nextTick(() => request.oncomplete(0, outer, request, true, true));
    return 0;
  };
  // A new TLS handle reports sessions only once another listener is added.
  target.once('session', () => undefined);
}
