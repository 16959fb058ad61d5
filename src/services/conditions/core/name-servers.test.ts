import { expect, test } from 'vitest';
import { planRedirects } from './name-servers.ts';

test.each([
  ['a new router', ['192.168.1.1'], ['10.0.0.1'], { '192.168.1.1': '10.0.0.1' }],
  ['a further server', ['10.0.0.1'], ['10.0.0.2', '10.0.0.1'], {}],
  ['the loss of the first server', ['10.0.0.1', '9.9.9.9'], ['9.9.9.9'], { '10.0.0.1': '9.9.9.9' }],
  [
    'a new provider with IPv6',
    ['1.0.0.1', 'fd00::1', '1.0.0.2'],
    ['fd00::2', '2.0.0.1', '2.0.0.2'],
    { '1.0.0.1': '2.0.0.1', '1.0.0.2': '2.0.0.2' },
  ],
  ['a change to a local resolver', ['10.0.0.1'], ['127.0.0.53'], null],
  ['a change from a local resolver', ['127.0.0.53'], ['10.0.0.1'], null],
  ['a line that is no address', ['10.0.0.1'], ['10.0.0.2;flush'], null],
])('redirects after %s', (_, given, current, expected) => {
  const redirects = planRedirects(given, current);
  expect(redirects && Object.fromEntries(redirects)).toEqual(expected);
});
