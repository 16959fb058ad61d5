/** `--site`, `--all-sites` and `context add`, with the tree root > eu > munich. */

import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { type ApiRig, connectCluster, connection, startApi } from '../api/testing/api-rig.ts';
import { ADMIN, VIEWER } from '../api/testing/memory-backend.ts';
import { saveContext } from './context/config-file.ts';
import { CliRig } from './testing/cli-rig.ts';
import { assignedServiceView, childView, instanceView, serviceView } from './testing/views.ts';

let rig: CliRig;
let eu: ApiRig;
let munich: ApiRig;
beforeEach(async () => {
  [rig, eu, munich] = await Promise.all([CliRig.open(), startApi(), startApi()]);
  addCluster('eu', eu);
  connectCluster(eu, 'munich', munich);
  rig.backend.putService(serviceView());
  const { spec } = serviceView();
  await munich.backend.submit({ type: 'applyService', name: 'pos', labels: {}, spec });
  munich.backend.addService(assignedServiceView('web-1'));
});
afterEach(() => Promise.all([rig.close(), eu.close(), munich.close()]));

/** Without `below`, the cluster never answers. */
function addCluster(name: string, below?: ApiRig): void {
  rig.backend.stageChild(childView({ name, kind: 'cluster' }));
  rig.backend.dialling.set(name, () => {
    const [near, far] = connection();
    below?.api.serveConnection(far, { trustedAs: 'parent' });
    return Promise.resolve(near);
  });
}

const firstColumns = (table: string) =>
  table
    .trim()
    .split('\n')
    .map((line) => line.split(/ +/, 2).join(' '));

describe('--site', () => {
  it('can stand before or after the command, or in the environment', async () => {
    for (const run of [
      rig.run('--site eu/munich get svc pos -o name'),
      rig.run('get svc pos -o name --site eu/munich'),
      rig.run('get svc pos -o name', { env: { TENDRIL_SITE: 'eu/munich' } }),
    ])
      expect(await run).toMatchObject({ code: 0, stdout: 'service/pos\n' });
  });

  it.each(['eu/', '../tokens', 'EU', 'eu?x'])('refuses the path %s', async (path) => {
    expect(await rig.run(`get svc --site ${path}`)).toMatchObject({
      code: 2,
      stderr: expect.stringContaining('expected a site such as garching'),
    });
  });

  it.each([
    ['--site eu/munic get svc', 'munich?\n  hint: List them: tendril --site eu get sites'],
    ['--site eu/munich get svc poss', 'pos?\n  hint: List them: tendril --site eu/munich get'],
  ])('%s suggests a name', async (words, said) => {
    expect((await rig.run(words)).stderr).toContain(`did you mean ${said}`);
  });

  it.each([
    ['logs pos', 'pos'],
    ['delete svc pos', 'pos'],
    ['describe instance pos-2', 'pos-2'],
    ['logs web-1.2', 'web-1.2'],
  ])('is suggested after %s', async (words, name) => {
    munich.backend.putInstance('pos-2', 'pos');
    munich.backend.putInstance('web-1.2', 'parent:web', 'web');
    expect(await rig.run(words)).toMatchObject({
      code: 3,
      stderr: expect.stringContaining(
        `${name} exists at a site. Begin the command with: tendril --site eu/munich`,
      ),
    });
  });

  it('completes the names of the cluster', async () => {
    expect((await rig.run('__complete --site eu/munich scale po')).stdout).toBe('pos\n');
  });
});

describe('get --all-sites', () => {
  it('lists what clusters have declared, at any depth, and not the work of the parent', async () => {
    const { stdout, stderr } = await rig.run('get svc -A');
    expect(firstColumns(stdout)).toEqual(['SITE NAME', '- web', 'eu/munich pos']);
    expect(stderr).toBe('');
    expect(JSON.parse((await rig.run('get svc pos -A -o json')).stdout).items).toMatchObject([
      { cluster: 'eu/munich', name: 'pos' },
    ]);
  });

  it('names the clusters that do not answer, and lists the others', async () => {
    addCluster('mute');
    eu.backend.putChild('paris', 'cluster', 'silent');
    const { code, stdout, stderr } = await rig.run('get svc -A --request-timeout 2s');
    expect(code).toBe(0);
    expect(firstColumns(stdout)).toContain('eu/munich pos');
    expect(stderr).toContain('warning: site eu/paris is not included: it is offline\n');
    expect(stderr).toContain('warning: site mute is not included: no response within 2 s\n');
  });

  it('asks more clusters than one token may have streams', async () => {
    for (let site = 1; site <= 70; site++) addCluster(`site-${site}`, munich);
    const { stdout, stderr } = await rig.run('get svc pos -A --no-headers --request-timeout 30s');
    expect(stderr).not.toContain('warning');
    expect(firstColumns(stdout)).toHaveLength(71);
  });
});

it('describes a node with the instances of each level, and the events of its cluster', async () => {
  munich.backend.putChild('n1', 'node');
  rig.backend.stageInstance(instanceView({ child: 'eu', node: 'eu/munich/n1' }));
  munich.backend.putInstance('web-1.1.1', 'parent:web.2', 'web');
  munich.backend.putInstance('pos-2', 'pos');
  munich.backend.putEvent('connected', 'node/n1');
  const { stdout } = await rig.run('describe node eu/munich/n1');
  expect(stdout.match(/\S+(?= +RUNNING +eu.munich +n1)/g)).toEqual(['web-1', 'eu/munich/pos-2']);
  expect(stdout).toMatch(/node.eu.munich.n1 +connected/);
});

describe('context add', () => {
  const add = (name: string, token: string) =>
    rig.run(`context add ${name} --server ${rig.url} --token ${token} --ca ca.pem`);
  beforeEach(() => writeFile(join(rig.directory, 'ca.pem'), rig.authority.caPem));

  it('saves the address, the token and the CA', async () => {
    expect((await add('desk', VIEWER)).stdout).toContain(`context desk added: ${rig.url}\n`);
    expect((await rig.run('--context desk get svc -o name')).stdout).toBe('service/web\n');
    expect((await rig.run('--context desk scale web 1')).stderr).toContain(
      'permission services.write',
    );
  });

  it('saves no token that the orchestrator refuses', async () => {
    expect((await add('desk', 'wrong')).code).toBe(4);
    expect((await rig.run('context list -o name')).stdout).toBe('home\n');
  });

  it('keeps the context of another orchestrator', async () => {
    const caPem = '-----BEGIN CERTIFICATE-----';
    const other = { name: 'desk', server: rig.url, token: 'only', caPem };
    await saveContext(other, { makeCurrent: false }, rig.place);
    expect((await add('desk', ADMIN)).stderr).toContain('desk may belong to another orchestrator');
  });
});

it.each(['x$(id)', 'x\nnode/bonn'])("keeps a site's node %j away from the shell", async (name) => {
  rig.backend.stageChild(childView({ name: 'n1' }));
  eu.backend.putChild(name, 'node');
  expect((await rig.run('get nodes -o name')).stdout).toBe('node/n1\n');
  expect((await rig.run('__complete --site eu node remove x')).stdout).toBe('');
});
