/**
 * The program behind routes in tests. It responds with what it has received, and like many real
 * programs exits at once on SIGTERM. Run with `node -e`, so it uses only modules of Node.
 */
const { createHash } = process.getBuiltinModule('node:crypto');
const { createServer } = process.getBuiltinModule('node:http');
const { NAME, PORT, SITE, VERSION } = process.env;

const server = createServer(async (request, response) => {
  const hash = createHash('sha256');
  for await (const bytes of request) hash.update(bytes);
  const { headers, url } = request;
  const seen = {
    name: NAME,
    site: SITE,
    version: VERSION,
    url,
    headers,
    sha256: hash.digest('hex'),
  };
  // A request that takes a while is in progress at any moment of an update.
  setTimeout(() => response.end(JSON.stringify(seen)), url.startsWith('/slow') ? 200 : 0);
});
server.on('upgrade', ({ headers }, socket) => {
  const key = `${headers['sec-websocket-key']}258EAFA5-E914-47DA-95CA-C5AB0DC85B11`;
  const accept = createHash('sha1').update(key).digest('base64');
  socket.on('error', () => socket.destroy());
  socket.write(
    `HTTP/1.1 101 OK\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Accept: ${accept}\r\n\r\n`,
  );
  socket.write(Buffer.concat([Buffer.of(0x81, SITE.length), Buffer.from(SITE)]));
});
server.listen(PORT);
