/** What a proxy does with a request for a WebSocket (RFC 9110, section 7.8). */
import type { IncomingMessage } from 'node:http';
import type { Duplex } from 'node:stream';

/** Node sets this property if it has handed the socket over. Headers alone do not show that. */
export function isUpgrade(request: IncomingMessage): boolean {
  return 'upgrade' in request && request.upgrade === true;
}

/** Those that the next server needs. None for an ordinary request. */
export function upgradeHeaders(request: IncomingMessage): Readonly<Record<string, string>> {
  if (!isUpgrade(request)) return {};
  const { 'sec-websocket-key': key = '', 'sec-websocket-version': version = '' } = request.headers;
  return {
    ...{ connection: 'Upgrade', upgrade: 'websocket' },
    ...{ 'sec-websocket-key': key, 'sec-websocket-version': version },
  };
}

/** `answer`: the next server has accepted. From now on, bytes pass in both directions. */
export function completeUpgrade(client: Duplex, answer: IncomingMessage): void {
  const { headers, socket: server } = answer;
  client.write(
    'HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n' +
      `Sec-WebSocket-Accept: ${headers['sec-websocket-accept']}\r\n\r\n`,
  );
  // `pipeline` would add more listeners than Node accepts without a warning.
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
