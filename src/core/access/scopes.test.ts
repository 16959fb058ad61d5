import { expect, test } from 'vitest';
import { scopeOfEvent, scopeOfObject, scopeOfRun } from './scopes.ts';

test.each<[string, string, number]>([
  ['service/web', 'default', 0],
  ['service/web.shop', 'shop', 0],
  ['service/parent:web', 'default', 1],
  ['service/parent:web.shop.2', 'shop', 2],
  ['service/../web.shop', 'shop', 1],
  ['instance/shop_web-3', 'shop', 0],
  ['instance/shop_web-3.5', 'shop', 1],
  ['volume/db.1/data', 'default', 1],
  ['volume/db.shop.2/data', 'shop', 2],
  ['secret/db.shop', 'shop', 0],
  ['namespace/shop', 'shop', 0],
])('%s is in %s, %i levels above', (subject, namespace, level) => {
  expect(scopeOfEvent({ subject })).toEqual({ namespace, level });
});

test('runs and objects have scopes, and nodes have none', () => {
  expect(scopeOfRun('shop_backup-7')).toEqual({ namespace: 'shop', level: 0 });
  expect(scopeOfRun('shop_backup-7.0.1')).toEqual({ namespace: 'shop', level: 1 });
  expect(scopeOfObject('shop.1/a')).toEqual({ namespace: 'default', level: 0 });
  expect(scopeOfObject('shop.1:a')).toEqual({ namespace: 'shop', level: 1 });
  expect(scopeOfEvent({ subject: 'node/n1' })).toBeNull();
});
