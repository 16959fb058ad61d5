import { expect, test } from 'vitest';
import { providerUrlSchema } from '../model/oidc.ts';
import { isServerAddress, parseUrl } from './urls.ts';

test.each([
  ...['http://127.0.0.1:24900\\@chat.example/x', 'http://a\t.example', ' http://a', 'http://a/\n'],
  ...['http:a.example', 'http:///a.example', 'http://a:65536', 'http://', '//a.example'],
])('refuses %j', (text) => {
  expect(parseUrl(text)).toBeNull();
});

test('a server address has only a host and a port', () => {
  const good = ['https://a', 'https://a.example:7443', 'https://[::1]:443'];
  const bad = ['http://a', 'https://a/', 'https://a@b', 'https://a\\b', 'https://a#', 'https://['];
  expect([...good, ...bad].filter(isServerAddress)).toEqual(good);
});

test('an identity provider needs TLS, except on loopback', () => {
  const good = ['https://id.example/realms/a', 'http://localhost:80/a', 'http://[::1]:1'];
  const bad = [
    'http://id.example',
    'http://localhost@id.example',
    'https://a\\b',
    'ftp://localhost',
  ];
  expect([...good, ...bad].filter((url) => providerUrlSchema.safeParse(url).success)).toEqual(good);
});
