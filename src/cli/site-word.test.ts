/** Commands and fields that say "site" are also accepted with "cluster", with the same effect. */
import { afterEach, expect, test } from 'vitest';
import { must } from '../core/base/assert.ts';
import { CliRig } from './testing/cli-rig.ts';
import { childView, eventView, instanceView, serviceView } from './testing/views.ts';

const rigs: CliRig[] = [];
afterEach(() => Promise.all(rigs.splice(0).map((rig) => rig.close())));

const manifest = (kind: string, spec: string) =>
  `{ apiVersion: tendril/v1, kind: ${kind}, metadata: { name: pos }, spec: { ${spec} } }`;
const service = (fields: string) =>
  manifest('Service', `runtime: process, command: [x], ${fields}`);

/** Runs the command with WORD replaced, and returns the requests that reached the orchestrator. */
async function requestsOf(word: string, command: string, stdin = ''): Promise<string> {
  const rig = await CliRig.open();
  rigs.push(rig);
  rig.backend.stageChild(childView({ name: 'graz', kind: 'cluster' }));
  rig.backend.putService(serviceView());
  rig.backend.stageInstance(instanceView({ id: 'web-1' }));
  const run = await rig.run(command.replace('WORD', word), { stdin: stdin.replace('WORD', word) });
  expect(run.stderr).not.toMatch(/unknown|invalid/i);
  return JSON.stringify(rig.backend.submitted);
}

test.each([
  ['WORD cordon graz', '', '"child":"graz"'],
  ['WORD remove graz', '', '"removeChild"'],
  ['migrate web-1 --to WORD/graz', '', '"cluster":"graz"'],
  ['apply -f -', service('replicas: per-WORD'), '"replicas":"per-site"'],
  ['apply -f -', service('placement: { WORD: graz }'), '"cluster":"graz"'],
  ['apply -f -', service('uses: [{ service: web, near: WORD }]'), '"near":"cluster"'],
  [
    'apply -f -',
    manifest('Task', 'runtime: process, command: [x], parallel: per-WORD'),
    'per-site',
  ],
  ['apply -f -', manifest('RoleBinding', 'role: viewer, groups: [a], WORDs: [graz]'), '["graz"]'],
])('%s %s', async (command, stdin, expected) => {
  const requests = await requestsOf('site', command, stdin);
  expect(requests).toContain(expected);
  expect(await requestsOf('cluster', command, stdin)).toBe(requests);
});

test.each([
  ['token create --role WORD', '"role":"cluster"'],
  ['run -d --parallel per-WORD -- true', '"parallel":"per-site"'],
])('%s, whose request has a random part', async (command, expected) => {
  for (const word of ['site', 'cluster'])
    expect(await requestsOf(word, command)).toContain(expected);
});

test('events about a site call it a site', async () => {
  const rig = await CliRig.open();
  rigs.push(rig);
  rig.backend.stageEvent(eventView({ subject: 'cluster/graz', message: 'connected' }));
  expect((await rig.run('events')).stdout).toMatch(/ site\/graz +connected/);
});

test('a manifest cannot use both words, and is written back with "site"', async () => {
  const rig = await CliRig.open();
  rigs.push(rig);
  const apply = (fields: string) => rig.run('apply -f -', { stdin: service(fields) });
  expect((await apply('placement: { site: a, cluster: b }')).stderr).toContain('use only site');
  await apply('placement: { cluster: graz }, uses: [{ service: web, near: cluster }]');
  const [request] = rig.backend.submitted.filter((one) => one.type === 'applyService');
  rig.backend.putService(serviceView({ name: 'pos', spec: must(request, 'a request').spec }));
  const { stdout } = await rig.run('get service pos -o yaml');
  expect(stdout).toMatch(/site: graz/);
  expect(stdout).not.toMatch(/cluster/);
});
