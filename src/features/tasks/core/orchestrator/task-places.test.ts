import { expect, test } from 'vitest';
import { joinRefusals } from './task-places.ts';

test('a reason that several children give is named once', () => {
  expect(joinRefusals({ n3: 'no sort', n2: 'no user', n1: 'no sort' })).toBe(
    'n1, n3: no sort; n2: no user',
  );
});
