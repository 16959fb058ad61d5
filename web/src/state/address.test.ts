import { expect, test } from 'vitest';
import { formatAddress, parseAddress, parseQuery } from './address.ts';

test.each([
  [{ clusters: [], view: '', name: '' }, '#/'],
  [{ clusters: ['eu', 'munich'], view: '', name: '' }, '#/@eu/@munich'],
  [{ clusters: ['eu'], view: 'services', name: 'parent:web-3' }, '#/@eu/services/parent%3Aweb-3'],
  [{ clusters: [], view: 'nodes', name: '@a/b' }, '#/nodes/%40a%2Fb'],
])('%j is %s', (address, fragment) => {
  expect(formatAddress(address)).toBe(fragment);
  expect(parseAddress(fragment)).toEqual(address);
});

test('an untrusted address leads to no other path of the API', () => {
  expect(parseAddress('#/@%2e%2e/nodes/..')).toEqual({ clusters: ['-'], view: 'nodes', name: '-' });
  expect(parseAddress('#/nodes/%').name).toBe('%');
});

test('a name that is not valid Unicode has an address', () => {
  expect(formatAddress({ clusters: ['\ud800'], view: 'nodes', name: 'n\udc00' })).toBe(
    '#/@-/nodes/n-',
  );
});

test('the query is not part of the path', () => {
  const fragment = '#/@eu/sites?label=tier%3Dgold&label=a=b&q=south/@ulm?';
  expect(parseAddress(fragment)).toEqual({ clusters: ['eu'], view: 'sites', name: '' });
  expect([...parseQuery(fragment).values()]).toEqual(['tier=gold', 'a=b', 'south/@ulm?']);
  expect(parseQuery('#/sites').size).toBe(0);
});
