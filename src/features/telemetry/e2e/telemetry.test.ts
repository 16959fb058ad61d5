/**
 * Traces and their export with real processes. test/long/network/telemetry.test.ts has the outages.
 */
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { API_KEY, TracedTree, WAIT_MS } from '../../../../test/rig/traced-tree.ts';
import { Team } from '../../../../test/rig/two-teams.ts';
import { traceViewSchema } from '../core/trace-views.ts';

const [PASSWORD, IN_ENV] = ['password-of-the-till', 'login-in-env'];
const resources = { cpu: 0.1, memory: '32Mi' };

let tree: TracedTree;
beforeAll(async () => {
  tree = await TracedTree.open();
});
afterAll(() => tree?.close());

test('a request is traced through all levels, for its user and for the collector', async () => {
  const { team } = tree;
  const spec = { runtime: 'process', command: ['sleep', '1000000'], resources };
  await team.apply('Service', 'till', { ...spec, placement: { site: 'eu' } });
  const [, id = ''] =
    /^(\w+) +POST apply +service\/till/m.exec((await team.cli('get', 'traces')).stdout) ?? [];
  const trace = traceViewSchema.parse(await team.api.transport.json('GET', `/v1/traces/${id}`));
  expect(await tree.exportedPath(trace.id, /^running/)).toEqual([
    'root: POST /v1/apply',
    'root: assigned to eu',
    'eu: received from the parent',
    'eu: assigned to shop',
    'eu/shop: received from the parent',
    'eu/shop: running on shop',
  ]);
  const { stdout } = await team.cli('describe', 'trace', id);
  expect(stdout).toMatch(/^ +\+\d+\.\d\d s +eu\/shop +instance\/\S+ running on shop$/m);
  const other = await Team.create(tree.site, 'other');
  expect((await other.cli('describe', 'trace', id)).stderr).toContain('Not found');
  expect((await other.cli('get', 'traces', '--no-headers')).stdout).toBe('');
});

test('a debug session and a run are traced through all levels', async () => {
  const session = await tree.traced('exec', 'till', '--', 'true');
  const run = await tree.traced('run', '--parallel', 'per-site', '--', 'true');
  expect(await tree.exportedPath(session, /^exec relayed/)).toEqual([
    'root: GET /v1/debug/:name/exec',
    'root: exec relayed to eu',
    'eu: exec relayed to shop',
    'eu/shop: exec relayed to shop',
  ]);
  expect(await tree.exportedPath(run, /^SUCCEEDED/)).toEqual([
    'root: POST /v1/runs',
    'root: assigned to eu',
    'eu: assigned to shop',
    'eu/shop: SUCCEEDED',
  ]);
  for (const id of [session, run]) {
    const trace = await tree.team.api.transport.json('GET', `/v1/traces/${id}`);
    expect(traceViewSchema.parse(trace).spans?.map(({ site }) => site)).toContain('eu/shop');
  }
});

test('telemetry/no-secrets: a secret that a program prints stays out of spans and events', async () => {
  const { collector, site, team } = tree;
  await team.apply('Secret', 'till', { data: { PASSWORD } });
  await team.apply('Service', 'leak', {
    runtime: 'process',
    command: ['sh', '-c', `echo "$PASSWORD $URL"; exit 3 # ${PASSWORD}`],
    secrets: [{ name: 'till' }],
    env: { URL: IN_ENV },
    resources,
    placement: { site: 'eu' },
  });
  const failures = () => collector.logs.filter(({ body }) => body?.stringValue.endsWith('code 3'));
  const levels = () => new Set(failures().map(({ resource }) => resource['tendril.site'])).size;
  await site.until('each level has exported the failure', () => levels() === 3, WAIT_MS);
  expect(JSON.stringify(await site.api('root').events())).toContain(IN_ENV);
  await tree.exportedPath(failures()[0]?.traceId ?? '', /^FAILED/);
  const id = await tree.traced('delete', 'service', 'leak');
  await tree.exportedPath(id, /^stops/);

  const bodies = collector.requests.map(({ body }) => body.toString()).join();
  expect(bodies).not.toMatch(new RegExp(`${PASSWORD}|${IN_ENV}|${API_KEY}|tdl1`));
  expect(collector.requests[0]?.headers['x-key']).toBe(API_KEY);
  const shown = await site.cli('--context', 'root', 'get', 'exporters', '-o', 'yaml');
  expect(shown.stdout).toContain('x-key: (hidden)');
  for (const { directory } of site.processes.values())
    for (const file of await readdir(directory, { recursive: true }))
      expect(await readFile(join(directory, file), 'latin1').catch(() => '')).not.toContain(
        API_KEY,
      );
});
