import { once } from 'node:events';
import { duplexPair } from 'node:stream';
import { buffer, text } from 'node:stream/consumers';
import { expect, test } from 'vitest';
import { join } from './join.ts';

function joined() {
  const [client, near] = duplexPair();
  const [far, server] = duplexPair();
  const ended = new Promise<void>((resolve) => join(near, far, resolve));
  return { client, near, far, server, ended };
}

test('the answer arrives after the client has ended its direction', async () => {
  const { client, ended, server } = joined();
  const question = Buffer.alloc(2_000_000, 'question');
  for (let at = 0; at < question.length; at += 10_000)
    client.write(question.subarray(at, at + 10_000));
  client.end();
  expect(question.equals(await buffer(server.iterator({ destroyOnReturn: false })))).toBe(true);
  server.end('answer');
  expect(await text(client)).toBe('answer');
  await ended;
});

test('a stream that fails ends the other one', async () => {
  const { ended, far, near } = joined();
  near.destroy(new Error('reset'));
  await Promise.all([ended, once(far, 'close')]);
});

test('a stream that has failed before ends the other one', async () => {
  const [[near], [far]] = [duplexPair(), duplexPair()];
  await once(near.destroy(), 'close');
  join(near, far);
  await once(far, 'close');
});
