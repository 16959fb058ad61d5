import { once } from 'node:events';
import { createServer, type RequestListener } from 'node:http';
import { type AddressInfo, connect } from 'node:net';
import { text } from 'node:stream/consumers';
import { expect, onTestFinished, test, vi } from 'vitest';
import { serveWithPipelineLimit } from './pipeline-limit.ts';

async function send(requests: string, listener: RequestListener) {
  const [server, onClosed] = [createServer(), vi.fn()];
  serveWithPipelineLimit(server, listener, { onClosed });
  onTestFinished(() => void server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const socket = connect((server.address() as AddressInfo).port, '127.0.0.1');
  socket.write(requests);
  return { onClosed, received: await text(socket).catch(() => '') };
}

test.each([
  ['ordinary requests', 'Host: a\r\n'],
  ['requests without Host', ''],
  ['requests with an unknown Expect', 'Host: a\r\nExpect: x\r\n'],
  ['requests that expect 100', 'Host: a\r\nExpect: 100-continue\r\n'],
])('%s behind an unanswered one close the connection', async (_, headers) => {
  const listener = vi.fn();
  const flood = `GET / HTTP/1.1\r\n${headers}\r\n`.repeat(100);
  const { onClosed } = await send(`GET / HTTP/1.1\r\nHost: a\r\n\r\n${flood}`, listener);
  expect(onClosed).toHaveBeenCalledOnce();
  expect(listener).toHaveBeenCalledOnce();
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
