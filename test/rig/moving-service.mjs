// A service that answers with the name of its node, over HTTP/1.1, HTTP/2 and WebSocket. It hands
// moved users over in each of them, with the library. See handover.ts.
import { createHash } from 'node:crypto';
import { createServer } from 'node:http';
import { createServer as createHttp2Server } from 'node:http2';
import { Moves } from '../../library/tendril-server.mjs';

const { NODE = '', PORT } = process.env;
const moves = new Moves();

/** Calls `handOver` with the target as soon as the user of the connection has moved. */
function whenMoved(connection, address, handOver) {
  const check = () => {
    const target = moves.targetOf(address);
    if (target) handOver(target);
  };
  moves.on('change', check);
  connection.on('close', () => moves.off('change', check)).on('error', () => undefined);
}

const server = createServer({ keepAliveTimeout: 0 }, (request, response) => {
  if (moves.handle(request, response)) return;
  response.setHeader('access-control-allow-origin', '*');
  response.end(NODE);
});
server.on('upgrade', ({ headers }, socket) => {
  const key = `${headers['sec-websocket-key']}258EAFA5-E914-47DA-95CA-C5AB0DC85B11`;
  const accept = createHash('sha1').update(key).digest('base64');
  const fields = `Upgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Accept: ${accept}`;
  socket.write(`HTTP/1.1 101 Switching Protocols\r\n${fields}\r\n\r\n`);
  const send = (text) => socket.write(Buffer.from([0x81, text.length, ...Buffer.from(text)]));
  const CLOSE = 0x88;
  socket.on('data', ([kind]) => (kind === CLOSE ? socket.end(Buffer.of(CLOSE, 0)) : send(NODE)));
  whenMoved(socket, socket.remoteAddress, ({ address, port }) => send(`ws://${address}:${port}`));
});
server.listen(Number(PORT));

// GOAWAY names no address, so the client may come back while its DNS response is cached.
createHttp2Server((_, response) => response.end(NODE))
  .on('session', (session) => {
    const { remoteAddress } = session.socket;
    session.on('error', () => undefined);
    session.on('stream', () => moves.targetOf(remoteAddress) && session.close());
  })
  .listen(Number(PORT) + 1);
