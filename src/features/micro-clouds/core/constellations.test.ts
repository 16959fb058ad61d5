import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { convertForeign } from '../../../core/kinds/convert-foreign.ts';
import { validate } from '../../../core/model/validation.ts';
import { queueSchema } from '../../tasks/core/kinds/queue/schema.ts';
import { topologySchema } from './kinds/topology/schema.ts';

const listing = (number: string) =>
  readFileSync(`examples/constellations-listing-${number}.yaml`, 'utf8');

function convert(text: string): readonly unknown[] {
  const converted = convertForeign(parse(text));
  if (!converted?.ok) throw new Error(JSON.stringify(converted));
  return converted.value;
}

test('Listing 5.4 becomes a topology, unchanged', () => {
  const topology = validate(topologySchema, convert(listing('5-4'))[0]);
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

test('the topology is in the namespace of the file', () => {
  const text = listing('5-4').replace('taskName: default', 'namespace: Shop');
  expect(convert(text)).toMatchObject([{ metadata: { namespace: 'shop' } }]);
});

test('Listing 5.5 becomes two queues, unchanged', () => {
  const queue = (name: string, namespace: string, count: number, retry: object) => ({
    metadata: { name, namespace },
    spec: { operations: { maxWorkers: count, capacity: count, fillInterval: 1_000, retry } },
  });
  expect(convert(listing('5-5')).map((one) => queueSchema.parse(one))).toMatchObject([
    queue('myqueue1', 'mynamespace', 4, { delay: 'linear', limit: 5_000 }),
    queue('myqueue2', 'default', 5, { delay: 'exponential', limit: 50_000 }),
  ]);
});

test('too many clusters are refused before the conversion', () => {
  const file = parse(listing('5-4'));
  for (let at = 0; at < 1_000; at += 1) file.constellations.payload.topology[`r${at}`] = { c: {} };
  expect(() => convert(JSON.stringify(file))).toThrow('at most 1000 clusters');
});
