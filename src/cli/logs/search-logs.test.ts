/** Searches in the tree root > n1, south > ulm, graz, with the real routes and node handlers. */
import { createServer } from 'node:http';
import { afterEach, beforeEach, expect, onTestFinished, test } from 'vitest';
import { type ApiRig, connectCluster, connection, startApi } from '../../api/testing/api-rig.ts';
import { limits } from '../../core/base/limits/limits.ts';
import { CodedError } from '../../core/model/errors.ts';
import { SEARCH_LOGS } from '../../core/model/views/log-search.ts';
import { MISSING_OUTPUT } from '../../formats/timed-lines.ts';
import { sendError } from '../../io/http-responses.ts';
import { CliRig } from '../testing/cli-rig.ts';
import { type StagedLines, StagedNode } from '../testing/staged-node.ts';
import { childView, decisionRecord, instanceView, serviceView } from '../testing/views.ts';

let rig: CliRig;
let south: ApiRig;
let sites: [ApiRig, ApiRig];
let ulm: StagedNode;
let graz: StagedNode;

function openSite({ backend }: ApiRig, id: string, lines: StagedLines): StagedNode {
  backend.addService(serviceView({ name: 'parent:pos.2', owner: 'parent' }));
  backend.putInstance(`${id}.2`, 'parent:pos.2', id, { child: 'box' });
  const node = new StagedNode(backend, 'box');
  node.running.set(`${id}.2`, lines);
  return node;
}

beforeEach(async () => {
  [rig, south, ...sites] = await Promise.all([CliRig.open(), startApi(), startApi(), startApi()]);
  rig.backend.putService(serviceView({ name: 'pos' }));
  rig.backend.stageInstance(instanceView({ id: 'pos-1', service: 'pos', child: 'south' }));
  rig.backend.stageChild(childView({ name: 'south', kind: 'cluster' }));
  rig.backend.dialling.set('south', async () => {
    const [near, far] = connection();
    south.api.serveConnection(far, { trustedAs: 'parent' });
    return near;
  });
  south.backend.addService(serviceView({ name: 'parent:pos', owner: 'parent' }));
  south.backend.putInstance('pos-1.1', 'parent:pos', 'pos-1', { child: 'ulm' });
  south.backend.putInstance('pos-1.2', 'parent:pos', 'pos-1', { child: 'graz' });
  connectCluster(south, 'ulm', sites[0]);
  connectCluster(south, 'graz', sites[1]);
  ulm = openSite(sites[0], 'pos-1.1', [
    [30, 'Error: v2 at ulm'],
    [50, 'sold'],
  ]);
  ulm.removed.set('pos-1.1.1', [[10, 'error: v1 at ulm']]);
  graz = openSite(sites[1], 'pos-1.2', [[40, 'open']]);
  graz.crashed.set('pos-1.2.2', [[20, 'error: crash at graz']]);
});
afterEach(() => Promise.all([rig, south, ...sites].map((one) => one.close())));

async function textsOf(words: string): Promise<string[]> {
  const { code, stderr, stdout } = await rig.run(words);
  expect(code, stderr).toBe(0);
  return stdout.match(/(?<= \| ).*/g) ?? [];
}
const at = (seconds: number) => new Date(seconds * 1_000).toISOString();

test('a search covers all sites, restarts and earlier releases, in the order of time', async () => {
  expect(await rig.run('logs pos --grep error -i')).toEqual({
    code: 0,
    stderr: '',
    stdout: [
      'south/ulm/pos-1.1.1 | error: v1 at ulm\n',
      'south/graz/pos-1.2  | error: crash at graz\n',
      'south/ulm/pos-1.1.2 | Error: v2 at ulm\n',
    ].join(''),
  });
});

test.each([
  ['pos', ['error: crash at graz', 'Error: v2 at ulm', 'open', 'sold']],
  ['pos --tail 1', ['open', 'sold']],
  ['pos --grep ^E|^open$', ['Error: v2 at ulm', 'open']],
  ['pos --grep at --tail 1', ['error: v1 at ulm', 'error: crash at graz', 'Error: v2 at ulm']],
  [`pos --since ${at(20)} --until ${at(30)}`, ['error: crash at graz', 'Error: v2 at ulm']],
  [
    `pos --until ${at(25)} --tail 1 -t`,
    [`${at(10)} error: v1 at ulm`, `${at(20)} error: crash at graz`],
  ],
  ['pos --previous', ['error: v1 at ulm', 'error: crash at graz']],
  ['pos --grep error --site south', ['error: v1 at ulm', 'error: crash at graz']],
  ['pos --grep error --site south/ulm', ['error: v1 at ulm']],
  ['pos-1.2 --grep error --site south', ['error: crash at graz']],
  ['pos-1 --grep v1', ['error: v1 at ulm']],
])('logs %s', async (words, expected) => {
  expect(await textsOf(`logs ${words}`)).toEqual(expected);
});

test('JSON has the origin of each line, with the same paths from any level', async () => {
  const line = { site: 'south/ulm', node: 'south/ulm/box', service: 'pos', instance: 'pos-1.1.1' };
  for (const site of ['', '--site south', '--site south/ulm'])
    expect(JSON.parse((await rig.run(`logs pos --grep v1 -o json ${site}`)).stdout)).toEqual({
      lines: [{ atMs: 10_000, ...line, text: 'error: v1 at ulm' }],
      isTruncated: false,
      unanswered: [],
      gaps: [],
    });
});

test('a service that is stopped at a site shows its last output there', async () => {
  const site = await startApi();
  onTestFinished(() => site.close());
  connectCluster(south, 'ulm', site);
  const placed = { service: 'parent:pos.2', instance: 'pos-1.1.2', choice: 'box' };
  site.backend.records.push(decisionRecord(placed));
  const { removed } = new StagedNode(site.backend, 'box');
  removed.set('pos-1.1.1', [[1, 'earlier']]).set('pos-1.1.2', [[2, 'stopped']]);
  expect(await textsOf('logs pos --tail 1')).toEqual(['stopped', 'open']);
});

test('services of other namespaces, levels and names stay out of the result', async () => {
  for (const id of ['blog_pos-1.1.1', 'pos-4', 'pos-4.1', 'pos-1-1.1.1', 'post-1.1.1'])
    ulm.removed.set(id, [[1, 'private']]);
  expect(await rig.run('logs pos --grep private')).toMatchObject({
    code: 0,
    stdout: '',
    stderr: expect.stringContaining('No line matches'),
  });
});

test('output that is both kept and live appears once, and that of a replaced program too', async () => {
  ulm.removed.set('pos-1.1.2', [
    [25, 'before at ulm'],
    [30, 'Error: v2 at ulm'],
  ]);
  expect(await textsOf(`logs pos --grep ulm --since ${at(11)}`)).toEqual([
    'before at ulm',
    'Error: v2 at ulm',
  ]);
});

test('a node that the service has left is asked, even after its placement is forgotten', async () => {
  new StagedNode(rig.backend, 'n1').removed.set('pos-0', [[1, 'moved']]);
  expect(await textsOf('logs pos --grep moved')).toEqual([]);
  rig.backend.records.push(decisionRecord({ number: 7, service: 'other', choice: 'south' }));
  expect(await textsOf('logs pos --grep moved')).toEqual(['moved']);
  rig.backend.records[0] = decisionRecord({ service: 'pos', instance: 'pos-0', choice: 'n1' });
  rig.backend.dropService('pos');
  expect(await textsOf('logs pos --grep moved')).toEqual(['moved']);
  expect((await rig.run('logs other --grep moved')).code).toBe(3);
});

test('logs/no-silent-omission: an offline site is named, unless it never had the service', async () => {
  south.backend.putChild('graz', 'cluster', 'silent');
  south.backend.putChild('bonn', 'cluster', 'silent');
  expect(await rig.run('logs pos --grep error')).toEqual({
    code: 7,
    stdout: 'south/ulm/pos-1 | error: v1 at ulm\n',
    stderr: 'warning: south/graz did not answer: it is offline\n',
  });
});

test('a site that hangs is named, and is asked at the same time as the others', async () => {
  rig.backend.stageChild(childView({ name: 'bonn', kind: 'cluster' }));
  rig.backend.dialling.set('bonn', () => new Promise(() => {}));
  const others = [...rig.backend.stagedInstances.values()];
  rig.backend.stagedInstances.clear();
  for (const one of [instanceView({ id: 'pos-2', service: 'pos', child: 'bonn' }), ...others])
    rig.backend.stageInstance(one);
  expect(await rig.run('logs pos --grep v1 --timeout 2s')).toEqual({
    code: 7,
    stdout: 'south/ulm/pos-1 | error: v1 at ulm\n',
    stderr: expect.stringMatching(/^warning: bonn did not answer: .*\n$/),
  });
});

test('a node of an older version is named, and sends no unfiltered line', async () => {
  graz.handlers = graz.handlers.filter(({ call }) => call !== SEARCH_LOGS);
  expect(await rig.run('logs pos --grep crash')).toEqual({
    code: 7,
    stdout: '',
    stderr: expect.stringMatching(/^warning: south\/graz\/box did not answer: its version/),
  });
});

test('a site of an older version is not mistaken for a missing service', async () => {
  const older = createServer((_, response) =>
    sendError(response, new CodedError('not_found', 'there is no route GET /v1/logs')),
  );
  south.backend.dialling.set('graz', async () => {
    const [near, far] = connection();
    older.emit('connection', far);
    return near;
  });
  expect(await rig.run('logs service/pos --site south/graz')).toMatchObject({
    code: 4,
    stderr: expect.stringContaining('cannot search logs'),
  });
});

test('only matches leave the node', async () => {
  const noise = Array.from({ length: 5_000 }, () => [60, 'x'.repeat(200)] as const);
  ulm.running.set('pos-1.1.2', [[30, 'needle'], ...noise]);
  expect(await textsOf('logs pos --grep needle')).toEqual(['needle']);
  expect(ulm.sentBytes).toBeGreaterThan(100);
  expect(ulm.sentBytes).toBeLessThan(500);
});

test.each([
  ['lines', limits.logSearchLines + 1, 1],
  ['length', 100, 60_000],
])(
  'a result above the limit of its %s has the newest lines, and says so',
  async (_, count, size) => {
    const lines = Array.from({ length: count }, (_, n) => [100 + n, 'x'.repeat(size)] as const);
    ulm.running.set('pos-1.1.2', lines);
    const { code, stderr, stdout } = await rig.run('logs pos --grep x -o json --site south/ulm');
    const result = JSON.parse(stdout);
    expect([code, result.isTruncated, result.lines.at(-1).atMs]).toEqual([
      0,
      true,
      (99 + count) * 1e3,
    ]);
    expect(stderr).toContain(`truncated to the newest ${result.lines.length} lines`);
    expect(stderr).toContain(`--until ${at(100 + count - result.lines.length)}`);
  },
);

test('discarded output is reported if the search would have covered it', async () => {
  ulm.removed.set('pos-1.1.1', [
    [10, MISSING_OUTPUT.trim()],
    [10, 'rest'],
  ]);
  const warning = 'warning: south/ulm/pos-1: its node has discarded part of its output\n';
  expect((await rig.run(`logs pos --grep early --until ${at(5)}`)).stderr).toContain(warning);
  expect((await rig.run(`logs pos --since ${at(11)}`)).stderr).toBe('');
  expect((await rig.run('logs pos --grep rest --tail 1')).stderr).toBe('');
});

test('a pattern that backtracks elsewhere gets its result, also at the end of a long line', async () => {
  const long = `${'a'.repeat(limits.logLineBytes - 100)}!needle`;
  ulm.running.set('pos-1.1.2', [[30, long]]);
  expect(await textsOf('logs pos --grep (a+)+[#$]')).toEqual([]);
  expect(await textsOf('logs pos --grep a!needle$')).toEqual([long]);
});

test.each([
  ['--grep a(', 'missing closing )'],
  ['--grep a( -f', 'missing closing )'],
  ['--grep (a)\\1', 'RE2'],
  [`--grep a{${limits.logPatternSize}}`, 'too complex'],
  [`--grep ${'a'.repeat(limits.logPatternLength + 1)}`, 'characters'],
  ['--grep a --grep b', 'one pattern'],
  ['-i', 'needs --grep'],
  ['--since 1h --until 2h', 'earlier than --since'],
  ['--until 1h -f', 'cannot be used with'],
  ['-o json -f', 'cannot be combined'],
  ['--timeout 5m', '30s'],
])('logs pos %s is refused', async (words, message) => {
  expect(await rig.run(`logs pos ${words}`)).toMatchObject({
    code: 2,
    stderr: expect.stringContaining(message),
  });
});
