import { once } from 'node:events';
import { createServer, type RequestListener } from 'node:http';
import { type AddressInfo, connect } from 'node:net';
import { text } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import { serveWithPipelineLimit } from './pipeline-limit.ts';

async function send(requests: string, listener: RequestListener) {
  const [server, closed] = [createServer(), [] as unknown[]];
  serveWithPipelineLimit(server, listener, { onClosed: (socket) => closed.push(socket) });
  onTestFinished(() => void server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const socket = connect((server.address() as AddressInfo).port, '127.0.0.1');
  socket.write(requests);
  return { closed, received: await text(socket).catch(() => '') };
}

test.each([
  ['ordinary requests', 'Host: a\r\n'],
  ['requests without Host', ''],
  ['requests with an unknown Expect', 'Host: a\r\nExpect: x\r\n'],
  ['requests that expect 100', 'Host: a\r\nExpect: 100-continue\r\n'],
])('%s behind an unanswered one close the connection', async (_, headers) => {
  const served: unknown[] = [];
  const flood = `GET / HTTP/1.1\r\n${headers}\r\n`.repeat(100);
  const { closed } = await send(`GET / HTTP/1.1\r\nHost: a\r\n\r\n${flood}`, (request) =>
    served.push(request),
  );
  expect(closed).toHaveLength(1);
  expect(served).toHaveLength(1);
});

test('pipelined requests get their responses in order, also with large bodies', async () => {
  const post = (bytes: number, connection = 'keep-alive') =>
    `POST / HTTP/1.1\r\nHost: a\r\nConnection: ${connection}\r\nContent-Length: ${bytes}\r\n\r\n${'x'.repeat(bytes)}`;
  const { received } = await send(
    post(1) + post(1_000_000) + post(3, 'close'),
    (request, response) => {
      void text(request).then((body) => response.end(`<${body.length}>`));
    },
  );
  expect(received.match(/<\d+>/g)).toEqual(['<1>', '<1000000>', '<3>']);
});
