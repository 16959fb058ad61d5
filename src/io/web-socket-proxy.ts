/**
 * Helpers for servers and proxies that handle WebSocket upgrade requests (RFC 9110, section 7.8).
 */
import {
  type IncomingHttpHeaders,
  type IncomingMessage,
  type RequestListener,
  type Server,
  ServerResponse,
} from 'node:http';
import type { Duplex } from 'node:stream';

/**
 * The WebSocket subprotocol that the browser offers. The browser fails the handshake unless the
 * server selects it.
 */
const SUBPROTOCOL = 'tendril';
const CREDENTIAL_SUBPROTOCOL = /(?:^|,) *bearer\.([\w-]+) *(?:,|$)/;

type UpgradeListener = (request: IncomingMessage, socket: Duplex, head: Buffer) => void;

/** What a client sends after the body of its request. Node hands it over as a stream of its own. */
const upgradedStreams = new WeakMap<IncomingMessage, Duplex>();

/**
 * Listens for the upgrades of a server whose protocols have no request body. For a request with an
 * incomplete one, Node passes a wrapper instead of the socket, so that connection is closed.
 */
export function onBodylessUpgrade(server: Server, listener: UpgradeListener): void {
  server.on('upgrade', (request, socket, head) => {
    if (socket === request.socket) listener(request, socket, head);
    else socket.on('error', () => undefined).destroy();
  });
}

/** Like `respondToUpgrade`, for the API, where a browser's credential is in a subprotocol. */
export function asRequest(listener: RequestListener): UpgradeListener {
  return respondToUpgrade((request, response) => {
    moveCredential(request);
    listener(request, response);
  });
}

/**
 * Creates a listener for a server's `upgrade` event that handles the upgrade like any other
 * request.
 */
export function respondToUpgrade(listener: RequestListener): UpgradeListener {
  return (request, socket, head) => {
    if (head.length > 0) socket.unshift(head);
    socket.on('error', () => undefined); // `close` follows
    upgradedStreams.set(request, socket);
    const response = new ServerResponse(request);
    response.shouldKeepAlive = false;
    try {
      response.assignSocket(request.socket);
    } catch {
      socket.destroy(); // the client has not waited for the answer to its previous request
      return;
    }
    request.socket.on('drain', () => response.emit('drain')); // the server no longer does that
    response.once('finish', () => socket.end(() => socket.destroy()));
    listener(request, response);
  };
}

/**
 * Moves a credential from the subprotocol list into the `Authorization` header. Browsers cannot set
 * that header on a WebSocket, so they send the credential as a base64url subprotocol, as with
 * Kubernetes. That subprotocol must not be echoed in a response or forwarded to a cluster.
 */
function moveCredential({ headers }: IncomingMessage): void {
  const [, encoded] = CREDENTIAL_SUBPROTOCOL.exec(headers['sec-websocket-protocol'] ?? '') ?? [];
  if (encoded === undefined) return;
  const credential = Buffer.from(encoded, 'base64url').toString('latin1');
  if (/^[!-~]+$/.test(credential)) headers.authorization = `Bearer ${credential}`;
  headers['sec-websocket-protocol'] = SUBPROTOCOL;
}

/**
 * Whether Node has handed over the request's socket for an upgrade. The headers alone do not prove
 * this, so it checks the property that Node sets.
 */
export function isUpgrade(request: IncomingMessage): boolean {
  return 'upgrade' in request && request.upgrade === true;
}

/** The connection of a request that `respondToUpgrade` has accepted, without the request's body. */
export function upgradedStreamOf(request: IncomingMessage): Duplex {
  return upgradedStreams.get(request) ?? request.socket;
}

/** The upgrade headers that the next server needs. Empty for an ordinary request. */
export function upgradeHeaders(request: IncomingMessage): Readonly<Record<string, string>> {
  if (!isUpgrade(request)) return {};
  const { 'sec-websocket-key': key = '', 'sec-websocket-version': version = '' } = request.headers;
  return {
    connection: 'Upgrade',
    upgrade: 'websocket',
    'sec-websocket-key': key,
    'sec-websocket-version': version,
  };
}

/**
 * Call this once the next server has accepted the upgrade with `answer`. From then on, bytes are
 * piped in both directions.
 */
export function completeUpgrade(request: IncomingMessage, answer: IncomingMessage): void {
  const client = request.socket;
  const isBrowser = request.headers['sec-websocket-protocol'] === SUBPROTOCOL;
  const { headers, socket: server } = answer;
  client.write(
    'HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n' +
      (isBrowser ? `Sec-WebSocket-Protocol: ${SUBPROTOCOL}\r\n` : '') +
      `Sec-WebSocket-Accept: ${headers['sec-websocket-accept']}\r\n\r\n`,
  );
  // Clean up manually, because `pipeline` would add enough listeners to trigger Node's leak
  // warning.
  const end = (): void => {
    client.destroy();
    server.destroy();
  };
  client
    .on('error', end)
    .on('close', end)
    .pipe(server)
    .on('error', end)
    .on('close', end)
    .pipe(client);
  if (client.destroyed) end();
}

/** The headers that a proxy passes on. */
export function pickHeaders(
  headers: IncomingHttpHeaders,
  names: readonly string[],
): Record<string, string> {
  const picked: Record<string, string> = {};
  for (const name of names) {
    const value = headers[name];
    if (typeof value === 'string') picked[name] = value;
  }
  return picked;
}
