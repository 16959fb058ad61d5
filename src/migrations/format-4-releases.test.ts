/**
 * The sample has the logs of simulated roots, regions and sites of release 0.1.0, after random
 * releases, settings, restarts, pins and rollbacks, together with the state that 0.1.0 reached.
 */

import { readFileSync } from 'node:fs';
import { zstdDecompressSync } from 'node:zlib';
import { expect, test } from 'vitest';
import { must } from '../core/base/assert.ts';
import type { ClientRequest } from '../core/model/requests.ts';
import { writeSpec } from '../core/model/spec/stored-spec.ts';
import { encodeCommand } from '../core/orchestrator/state/commands.ts';
import { INIT, web } from '../core/orchestrator/testing/site.ts';
import { releaseOf } from '../releases/core/numbers.ts';
import { currentSpecOf } from '../services/applications/core/members.ts';
import { historyOf } from '../services/applications/core/records.ts';
import { convertState } from './format-4-state.ts';

const SAMPLE = new URL(
  '../../test/formats/golden/recorded/rollbacks-0.1.0.json.zst',
  import.meta.url,
);
const logs: { name: string; entries: string[]; result: object }[] = JSON.parse(
  zstdDecompressSync(readFileSync(SAMPLE)).toString(),
);

test('applying an unchanged service keeps the config that a rollback has restored', () => {
  const menu = (DISH: string): ClientRequest => ({
    type: 'applyResource',
    kind: 'Config',
    name: 'menu',
    labels: {},
    spec: { data: { DISH } },
  });
  const pos = web({ configs: [{ name: 'menu' }] }, 'pos');
  const rollback = { type: 'rollbackService', name: 'pos' } as const;
  const entries = [menu('soup'), pos, menu('pie'), rollback, pos].map((request, atMs) =>
    encodeCommand({ atMs, command: { type: 'request', request } }),
  );
  const state = convertState(null, entries, INIT.hash);
  expect(currentSpecOf(must(state.services.get('pos'), 'pos')).env).toEqual({ DISH: 'soup' });
});

test.each(logs)('$name keeps its programs and its numbers', ({ entries, result }) => {
  const state = convertState(null, entries, INIT.hash);
  const services = [...state.services.values()];
  expect({
    services: services.map(({ generation, key, specs }) => [
      key,
      generation,
      writeSpec(must(specs.get(generation), key)),
    ]),
    instances: [...state.instances.values()].map((one) => [
      one.id,
      one.generation,
      one.child,
      one.leaving,
    ]),
    applications: state.upstream ? [] : [historyOf(state, 'shop').at(-1)?.version],
  }).toEqual(result);
  for (const service of services.filter((one) => one.owner === 'user' && !one.application))
    expect(releaseOf(state, service)).toBe(service.generation);
});
