import { expect, test } from 'vitest';
import { findProxy } from './proxy-settings.ts';

const HTTPS_PROXY = 'http://proxy.lan:3128';

test.each([
  ['', 'root.example.com', false],
  ['', 'localhost', true],
  ['', '127.0.0.53', true],
  ['', '::1', true],
  ['*', 'root.example.com', true],
  ['a.lan, EXAMPLE.com', 'root.example.com', true],
  ['example.com', 'example.com.', true],
  ['example.com', 'notexample.com', false],
  ['.example.com', 'example.com', false],
  ['*.example.com', 'root.example.com', true],
  ['example.com:7443', 'example.com', true],
  ['example.com:443', 'example.com', false],
  ['192.168.0.0/16', '192.168.1.2', true],
  ['192.168.0.0/16', '192.169.1.2', false],
  ['1.2', '192.168.1.2', false],
  ['192.168.1.2:7443', '192.168.1.2', true],
  ['fd00::/8', 'fd12::1', true],
  ['fd00::1', 'fd00:0::1', true],
  ['[fd00::1]:7443', 'fd00::1', true],
  ['10.0.0.0/99,10.0.0.0/,/8,:,.', '10.0.0.1', false],
])('with NO_PROXY=%s, %s is direct: %s', (no_proxy, host, isDirect) => {
  expect(findProxy('https', { host, port: 7443 }, { HTTPS_PROXY, no_proxy }) === null).toBe(
    isDirect,
  );
});

const to = { host: 'example.com', port: 443 };

test('each scheme has its own variable, whose scheme is optional', () => {
  expect(findProxy('http', to, { HTTPS_PROXY })).toBeNull();
  expect(findProxy('http', to, { http_proxy: 'ada:p%40ß@[fd00::1]:8080' })).toEqual({
    host: 'fd00::1',
    port: 8080,
    name: '[fd00::1]:8080',
    authorization: `Basic ${Buffer.from('ada:p@ß').toString('base64')}`,
  });
});

test.each(['socks5://ada:tiger@proxy', 'http://ada:12/tiger@proxy', 'http://ada:tiger#@proxy'])(
  '%s is refused without showing the password',
  (value) => {
    const find = () => findProxy('https', to, { HTTPS_PROXY: value });
    expect(find).toThrow('HTTPS_PROXY is not of the form');
    expect(find).not.toThrow('tiger');
  },
);
