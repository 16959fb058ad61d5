import { expect, test } from 'vitest';
import { isAllowed } from '../../../core/model/object.ts';
import { TestOrchestrator, web } from '../../../core/orchestrator/testing/site.ts';
import { objectUsesOf } from './object-uses.ts';

const uses = [
  { keys: 'models/*', write: false },
  { keys: 'models/garching', write: true },
];

test('an instance has the objects of its service, but only on its own node', () => {
  const site = new TestOrchestrator();
  site.node('n1');
  site.request(web({ replicas: 1, objects: uses }, 'shop'));
  const usesOf = (child: string, id: string) => objectUsesOf(site.core.state, child, id);
  const objects = usesOf('n1', 'shop-1');
  expect(objects.mayAsk('models/munich', false)).toBe(true);
  expect(objects.mayAsk('models/garching', true)).toBe(true);
  expect(objects.mayAsk('models/munich', true)).toBe(false);
  expect(() => usesOf('n2', 'shop-1')).toThrow('shop-1 on n2');
  expect(() => usesOf('n1', 'shop-2')).toThrow('shop-2 on n1');
});

test('a pattern allows to read, and to write only if it says so', () => {
  expect(isAllowed(uses, 'models/munich', false)).toBe(true);
  expect(isAllowed(uses, 'models/munich', true)).toBe(false);
  expect(isAllowed(uses, 'models/garching', true)).toBe(true);
  expect(isAllowed(uses, 'passwords', false)).toBe(false);
});
