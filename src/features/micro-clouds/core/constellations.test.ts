import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { validate } from '../../../core/model/validation.ts';
import { constellationsFileSchema, topologyFromConstellations } from './constellations.ts';
import { topologySchema } from './kinds/topology/schema.ts';

test('Listing 5.4 becomes a topology, unchanged', () => {
  const listing = parse(readFileSync('examples/constellations-listing-5-4.yaml', 'utf8'));
  const file = constellationsFileSchema.parse(listing);
  const topology = validate(topologySchema, topologyFromConstellations(file));
  const labels = { l1: 'v1', l2: 'v2', l3: 'v3' };
  expect(topology).toMatchObject({
    ok: true,
    value: {
      metadata: { name: 'mytopology', labels },
      spec: {
        regions: {
          region1: {
            cluster1: {
              labels,
              retention: 86_400_000,
              nodes: {
                machineid1: { name: 'node1' },
                machineid3: { name: 'node3', labels: { os: 'linux', memory: '1GB' } },
              },
            },
          },
        },
      },
    },
  });
});
