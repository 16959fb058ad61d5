import { expect, test } from 'vitest';
import { sharePort } from './share-port.ts';

const port = (service: string, host?: string) => ({
  at: '',
  port: 443,
  service,
  proxyProtocol: false,
  ...(host && { host }),
});
const [shop, blog] = [port('shop', 'shop.example.org'), port('blog', 'blog.example.org')];

test.each([
  ['hosts share a port', [shop, blog], [shop, blog]],
  ['one service has each host', [shop, port('blog', 'shop.example.org')], [shop]],
  ['a service without a host has the port alone', [port('db'), shop, port('mail')], [port('db')]],
])('%s', (_, published, open) => {
  const shared = sharePort(published);
  expect(shared.open).toEqual(open);
  expect(shared.closed).toHaveLength(published.length - open.length);
});

test('a service that publishes a port twice has it once', () => {
  expect(sharePort([shop, shop])).toEqual({ open: [shop], closed: [] });
});
