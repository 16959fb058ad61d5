import { expect, test } from 'vitest';
import { hostOfAuthority, matchRoute } from './match-route.ts';

const routes = [{ path: '/api/admin' }, { path: '/' }, { path: '/api' }];

test.each([
  ['/', '/'],
  ['/apis', '/'],
  ['/API', '/'],
  ['/api', '/api'],
  ['/api/', '/api'],
  ['/api?next=/../admin', '/api'],
  ['/%61pi/x', '/api'],
  ['/api/files/a%2Fb//.c;d', '/api'],
  ['/api/admin/x', '/api/admin'],
])('%s belongs to %s', (target, path) => {
  expect(matchRoute(routes, target)).toEqual({ path });
});

test.each([
  '/api/../x',
  '/api/%2e%2E/x',
  '/api/..;/x',
  '/api/x%2f..%2fadmin',
  '/./api',
  '//api',
  '/api//admin',
  '/api%2fadmin',
  '/api\\admin',
  '/api/admin;x',
  '/api/;%2fx/admin',
  '/api/admin#',
  'https://other.example.org/',
  '*',
])('https/unambiguous-paths: %s is refused', (target) => {
  expect(matchRoute(routes, target)).toBe('ambiguous');
});

test('a path outside all routes has none', () => {
  expect(matchRoute([{ path: '/api' }], '/')).toBeUndefined();
});

test('a host is compared without case, port and final dot', () => {
  expect(hostOfAuthority('Shop.Example.org.:8443')).toBe('shop.example.org');
  expect(hostOfAuthority('shop.example.org:1@evil.example')).toBeNull();
});

test('a path that needs decoding has a limited number of segments', () => {
  const root = { path: '/' };
  expect(matchRoute([root], '/a;'.repeat(128))).toBe(root);
  expect(matchRoute([root], '/a;'.repeat(129))).toBe('ambiguous');
});
