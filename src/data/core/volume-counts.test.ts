/** volumes/bounded-records, and what a stolen site can add to the records. */
import { expect, onTestFinished, test } from 'vitest';
import { limits } from '../../core/base/limits/limits.ts';
import type { VolumeReport } from '../../core/model/messages/volume-ids.ts';
import { TestOrchestrator, web } from '../../core/orchestrator/testing/site.ts';
import { setLimits } from '../../core/raft/testing/small-limits.ts';

const SITES = ['a', 'b', 'c', 'd'];
const ACCEPTED = { ok: true };
const refusal = (what: string) => ({
  error: { code: 'limit_reached', what: expect.stringContaining(what) },
});

function createRoot(): TestOrchestrator {
  const root = new TestOrchestrator({ entriesPerSnapshot: Infinity });
  for (const site of SITES) root.cluster(site, ['box']);
  return root;
}

function database(
  name: string,
  count: number,
  { prefix = 'v', ...more }: Record<string, unknown> = {},
) {
  const volumes = Array.from({ length: count }, (_, at) => ({
    name: `${prefix}${at}`,
    path: `p${at}`,
  }));
  return web({ replicas: 'per-site', volumes, ...more }, name);
}

function report(root: TestOrchestrator, volumes: VolumeReport[]): void {
  root.report('a', [], [], { volumes });
  root.pass(1_000, ...SITES);
}

const idOf = (number: number) => number.toString(16).padStart(16, '0');

test('a namespace gets no volumes beyond its limit, by a new service or by an update', () => {
  onTestFinished(setLimits({ namespaceVolumes: 40 }));
  const root = createRoot();
  root.request(database('db', 2));
  expect(root.request(database('db', 11))).toMatchObject(refusal('at most 40 volumes'));
  expect(root.request(database('db', 10))).toMatchObject(ACCEPTED);
  root.request(database('late', 1));
  root.request(database('stateless', 0));
  expect(['late', 'stateless'].map((key) => root.core.state.countOf(key))).toEqual([0, 4]);
});

test('a full table refuses new volumes, but no update that keeps them', () => {
  onTestFinished(setLimits({ volumeSets: 4 }));
  const root = createRoot();
  root.request(database('db', 1));
  for (const request of [database('other', 1), database('db', 2)])
    expect(root.request(request)).toMatchObject(refusal('at most 4 instances'));
  expect(root.request(database('db', 1, { command: ['new'] }))).toMatchObject(ACCEPTED);
});

test('a service cannot collect volumes without end by renaming them', () => {
  const root = createRoot();
  const responses = [...'klmno'].map((prefix) => root.request(database('db', 32, { prefix })));
  expect(responses.slice(3)).toMatchObject([ACCEPTED, refusal('at most 128 volumes')]);
});

test('volumes that a site invents do not use up the limit of the service', () => {
  const root = createRoot();
  root.request(database('db', 1));
  report(
    root,
    Array.from({ length: 200 }, (_, at) => ({ name: `db/x${at}`, id: idOf(at), state: 'found' })),
  );
  expect(root.core.state.volumes.at('db', 'a')).toHaveLength(limits.ownedVolumes / 2);
  expect(root.request(database('db', 32))).toMatchObject(ACCEPTED);
});

test('the folders of successive reports do not add up', () => {
  const root = createRoot();
  for (let at = 0; at < 20; at += 1) {
    const folders = [`/${at}`.padEnd(30_000, 'x')];
    report(root, [{ name: `o${at}/data`, id: idOf(at), state: 'present', folders }]);
  }
  const { volumes } = root.core.state;
  expect(volumes.recordsAt('a')).toHaveLength(20);
  expect(JSON.stringify(volumes).length).toBeLessThan(200_000);
});
