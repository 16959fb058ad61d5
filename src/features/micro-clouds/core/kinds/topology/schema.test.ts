import { expect, test } from 'vitest';
import { topologySchema } from './schema.ts';

test('a topology with a wrong selector is refused', () => {
  const { error } = topologySchema.safeParse({
    apiVersion: 'tendril/v1',
    kind: 'Topology',
    metadata: { name: 'milan' },
    spec: { regions: { north: { m1: { select: 'memory=>1GB', count: 2 } } } },
  });
  expect(error?.issues).toMatchObject([
    {
      path: ['spec', 'regions', 'north', 'm1', 'select'],
      message: expect.stringContaining('"memory=>1GB" at character 1'),
    },
  ]);
});
