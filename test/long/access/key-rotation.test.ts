/** Rotates keys as in docs/how-to/disaster-recovery.md, and attacks with the replaced keys. */

import { execFileSync, execSync } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, rmSync, watch, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { afterEach, expect, test, vi } from 'vitest';
import { WebSocket } from 'ws';
import { Authority } from '../../../src/adapters/tls/authority.ts';
import { call } from '../../../src/adapters/tls/call.ts';
import { makeCertificateRequest, makeKey } from '../../../src/adapters/tls/certificate-request.ts';
import { type ChildIdentity, dialOptions } from '../../../src/adapters/tls/dial.ts';
import { renewAtParent } from '../../../src/adapters/tls/join-client.ts';
import { keysOf } from '../../../src/adapters/tls/key-ring.ts';
import { openSealed } from '../../../src/adapters/tls/sealing.ts';
import { TUNNEL_PATH } from '../../../src/core/model/messages/connections.ts';
import { sealedSchema } from '../../../src/core/model/messages/join.ts';
import type { AuthorityView } from '../../../src/services/authority/core/schema.ts';
import { findAccessibilityProblems, TestBrowser } from '../../rig/browser.ts';
import { type Deployment, startDeployment } from '../../rig/deployment.ts';
import { freePort } from '../../rig/free-port.ts';
import { Group, startGroup } from '../../rig/group.ts';
import { RunningCli } from '../../rig/running-cli.ts';
import { Team } from '../../rig/two-teams.ts';

vi.setConfig({ testTimeout: 600_000 });

const WAIT_MS = 90_000;
let edge: Deployment;
afterEach(() => edge?.abandon());

async function tendril(words: string, context = 'root'): Promise<string> {
  const { exitCode, stderr, stdout } = await edge.cli('--context', context, ...words.split(' '));
  if (exitCode !== 0) throw new Error(stderr);
  return (stdout || stderr).trim();
}

const untilShown = (words: string, pattern: RegExp, context?: string) =>
  edge.until(
    `${words} shows ${pattern}`,
    async () => pattern.test(await tendril(words, context)),
    WAIT_MS,
  );
const urlOf = (box: string) => `https://127.0.0.1:${edge.node(box).port}`;
const read = (box: string, name: string) =>
  readFileSync(join(edge.directory, box, 'documents', name), 'utf8');
const identityOf = (box: string): ChildIdentity => ({
  keyPem: read(box, 'member-key.pem'),
  certificatePem: read(box, 'member.pem'),
  caPem: read(box, 'parent-ca.pem'),
});

function untilPending(expected: string, context?: string) {
  const list = async () => {
    const view: AuthorityView = JSON.parse(await tendril('authority status -o json', context));
    return view.pending.map(({ name, state }) => `${name} ${state}`).join();
  };
  return edge.until(`pending: ${expected}`, async () => (await list()) === expected, WAIT_MS);
}

function setSecret(value: string, context?: string): Promise<string> {
  const head = { apiVersion: 'tendril/v1', kind: 'Secret', metadata: { name: 'pay' } };
  writeFileSync(
    join(edge.directory, 'pay.json'),
    JSON.stringify({ ...head, spec: { data: { KEY: value } } }),
  );
  return tendril('apply -f pay.json', context);
}

/** Each start of a till appends its secret to a file in its volume. */
async function startTills(spec: object): Promise<void> {
  await setSecret('one');
  await edge.apply('root', 'till', {
    command: ['sh', '-c', 'printf "$KEY " >>data/starts; exec sleep 1000000'],
    volumes: [{ name: 'data', path: 'data' }],
    secrets: [{ name: 'pay' }],
    ...spec,
  });
}

function untilStarts(box: string, pattern: RegExp) {
  const options = { cwd: join(edge.directory, box), stdio: 'pipe' } as const;
  return edge.until(
    `${box} has started with ${pattern}`,
    () => pattern.test(String(execSync('cat volumes/till*/data/starts', options))),
    WAIT_MS,
  );
}

async function startShops(): Promise<void> {
  edge = await startDeployment({ wires: true });
  for (const site of ['ulm', 'graz']) await edge.addOrchestrator(site, 'root', true);
  await startTills({ replicas: 'per-site' });
  for (const site of ['ulm', 'graz']) await untilStarts(site, /^one $/);
  await tendril('backup setup --key recovery.key --to ulm,graz');
}

async function disconnect(site: string): Promise<void> {
  edge.wire(site).refuse();
  await untilShown('events', new RegExp(`${site} +disconnected`));
}

async function approveInDashboard(site: string): Promise<void> {
  const [browser, proxy] = [await TestBrowser.start(), RunningCli.start(edge, 'dashboard')];
  try {
    const page = await browser.newPage();
    await page.goto((await proxy.shows(/http:\S+#code=\S+(?=\n)/))[0]);
    await page.getByRole('link', { name: 'Overview' }).click();
    await page.getByRole('row', { name: site }).getByRole('button', { name: 'Approve' }).click();
    expect(await findAccessibilityProblems(page)).toEqual([]);
    await page.getByRole('dialog').getByRole('button', { name: 'Approve' }).click();
    await page.getByRole('dialog').waitFor({ state: 'hidden' });
  } finally {
    await browser.close();
    proxy.child.kill();
  }
}

/** Resolves to the open tunnel, or to null if the orchestrator refuses it. */
function openTunnel(box: string, identity: ChildIdentity): Promise<WebSocket | null> {
  const socket = new WebSocket(urlOf(box) + TUNNEL_PATH, dialOptions(identity) as object);
  return new Promise((resolve) =>
    socket.on('open', () => resolve(socket)).on('error', () => resolve(null)),
  );
}

test('rotation/no-restart: one-box sites follow two rotations, one of them after being offline', async () => {
  await startShops();
  const team = await Team.create(edge, 'team');
  expect((await team.cli('authority', 'rotate')).stderr).toContain('system.write');
  const [old, processes] = [identityOf('ulm'), edge.instanceProcesses()];
  const [joinToken, userToken] = [
    await edge.token('root', 'worker'),
    await tendril('token create --user team-team'),
  ];
  writeFileSync(join(edge.directory, 'old-ca.pem'), old.caPem);
  await disconnect('graz');
  for (const generation of [2, 3]) {
    expect(await tendril('authority rotate')).toContain(`generation ${generation}`);
    await untilPending('graz offline');
  }
  // A member reconnects after it has confirmed its key, so the site may be briefly unavailable.
  await untilShown('--site ulm authority rotate', /generation/);
  await untilPending('', 'ulm');
  await expect(renewAtParent(urlOf('root'), old)).rejects.toMatchObject({ code: 'not_a_member' });
  edge.wire('graz').heal();
  await untilPending('');
  for (const site of ['ulm', 'graz']) expect(identityOf(site).caPem).toBe(read('root', 'ca.pem'));
  expect((await edge.target('root')).caPem).toBe(read('root', 'ca.pem'));
  expect(await setSecret('one')).toContain('unchanged');
  expect(edge.instanceProcesses()).toEqual(processes);

  execFileSync('curl', ['-fsS', '--cacert', 'old-ca.pem', `${urlOf('root')}/v1/health`], {
    cwd: edge.directory,
  });
  await tendril(`--token ${userToken} -n team get services`);
  await tendril(
    `--token ${userToken} --server ${urlOf('ulm')} --server-site ulm -n team get services`,
  );
  await edge.addNode('late', 'root', ['--token', joinToken]);
  await untilPending('');

  // The stored assignment is sealed to the key before the site's rotation.
  edge.wire('ulm').refuse();
  await edge.node('ulm').powerCut();
  await edge.node('ulm').start();
  await untilStarts('ulm', /^one one $/);
  edge.wire('ulm').heal();
  await setSecret('two');
  for (const site of ['ulm', 'graz']) await untilStarts(site, /two $/);

  const first = read('root', 'admin-token').trim();
  await tendril('token rotate');
  await edge.root.stop();
  await edge.root.start();
  await tendril('get sites');
  await expect(tendril(`--token ${first} get sites`)).rejects.toThrow(/token/);
});

test('rotation/never-locked-out: power cuts during rotations, and a restore of the next backup', async () => {
  await startShops();
  // The power fails as soon as the box begins to write one of these documents.
  const steps = [
    'root journal',
    'root authority',
    'root ca.pem',
    'ulm journal',
    'ulm parent-ca',
    'ulm spare',
  ];
  for (const [round, step] of steps.entries()) {
    const [name = '', document = ''] = step.split(' ');
    const box = edge.node(name);
    const watcher = watch(join(edge.directory, name, 'documents'));
    const written = new Promise((resolve) =>
      watcher.on('change', (_, file) => String(file).includes(document) && resolve(box.freeze())),
    );
    const [token, trust] = [read('root', 'admin-token').trim(), { caPem: read('root', 'ca.pem') }];
    const order = { path: '/v1/authority/rotate', body: { generation: round + 1 }, token, trust };
    void call({ ...order, url: urlOf('root'), method: 'POST' }).catch(() => undefined);
    await written;
    watcher.close();
    await box.powerCut();
    await box.start();
    await untilPending('');
  }
  await disconnect('graz');
  await tendril('authority rotate');
  await tendril('backup hq.age');
  edge.wire('graz').heal();
  await untilPending('');

  await edge.root.stop();
  rmSync(join(edge.directory, 'root'), { recursive: true });
  await tendril('restore hq.age --key recovery.key --data-dir root');
  await edge.root.start();
  for (const site of ['ulm', 'graz'])
    await untilShown('events', new RegExp(`${site} +connected, but held`));
  await tendril(`restore accept ${JSON.parse(await tendril('restore diff -o json')).code}`);
  await untilPending('');
  await setSecret('two');
  await untilStarts('graz', /^one two $/);
  await untilStarts('ulm', /two $/);
});

test("rotation/old-keys-open-nothing: --now locks out a thief who has the root's disk", async () => {
  await startShops();
  const [caPem, token, copied] = [
    read('root', 'ca.pem'),
    read('root', 'admin-token').trim(),
    identityOf('ulm'),
  ];
  const stolen = new Authority({ caPem, caKeyPem: await tendril('authority key --data-dir root') });
  const [keyPem, { uid: id }] = [await makeKey(), JSON.parse(read('root', 'node.json'))];
  const request = { csrPem: makeCertificateRequest(keyPem, 'x'), nowMs: Date.now() };
  const replica = {
    caPem,
    keyPem,
    certificatePem: await stolen.signReplica({ ...request, id, name: 'root', serverNames: [] }),
  };
  const site = {
    caPem,
    keyPem,
    certificatePem: await stolen.signChild({ ...request, name: 'graz', kind: 'cluster' }),
  };
  const voter = {
    caPem,
    keyPem: read('root', 'replica-key.pem'),
    certificatePem: read('root', 'replica.pem'),
  };
  const minted = await edge.token('root', 'admin');
  await disconnect('graz');
  const tunnels = await Promise.all([replica, voter, copied].map((one) => openTunnel('root', one)));
  expect(tunnels).not.toContain(null);
  const processes = edge.instanceProcesses();

  // The thief asks for the new key throughout the rotation.
  let [isRotating, mostKeys] = [true, 0];
  const asking = (async () => {
    const request = { url: urlOf('root'), path: '/v1/replicas/secrets', trust: voter, body: {} };
    while (isRotating) {
      const sealed = sealedSchema.safeParse(
        await call({ ...request, method: 'POST' }).catch(() => null),
      ).data;
      if (sealed)
        mostKeys = Math.max(
          mostKeys,
          keysOf(JSON.parse(openSealed(voter.keyPem, sealed)).caKeyPem).length,
        );
    }
  })();
  const output = await tendril('authority rotate --now').finally(() => {
    isRotating = false;
  });
  await asking;
  expect(mostKeys).toBe(1);
  expect(output).toMatch(/distrusted:\s+graz/);
  edge.wire('graz').heal();
  await untilPending('graz needs approval');
  await edge.until(
    'the tunnels close',
    () => tunnels.every((one) => one?.readyState === WebSocket.CLOSED),
    WAIT_MS,
  );
  for (const one of [token, minted])
    await expect(tendril(`--token ${one} get sites`)).rejects.toThrow(/token/);
  await untilShown('events', /authority approve graz/);
  await expect(renewAtParent(urlOf('root'), identityOf('graz'))).rejects.toThrow('member');
  edge.wire('graz').refuse();
  await approveInDashboard('graz');
  await untilPending('graz offline');
  for (const trust of [replica, voter, copied, site]) {
    expect(await openTunnel('root', trust)).toBeNull();
    for (const path of ['/v1/replicas/secrets', '/v1/renew/confirm'])
      await expect(
        call({ url: urlOf('root'), method: 'POST', path, trust, body: {} }),
      ).rejects.toThrow(/member|ertificate/);
  }
  edge.wire('graz').heal();
  await untilPending('');
  expect(edge.instanceProcesses()).toEqual(processes);
});

test.for(['standing', 'on-demand'])(
  'replicas with %s leadership catch up, and can lead',
  async (mode) => {
    const flags = (name: string) => (name === 'root' ? ['--leadership', mode] : []);
    const group = await startGroup({ voters: 3, learners: 1, nodes: 1, flags });
    edge = group.site;
    await edge.addNode('spare', 'root', [], 'free');
    await startTills({ placement: { node: 'root-1' } });
    await untilStarts('root-1', /^one $/);
    await edge.node('n3').stop();
    await expect(tendril('authority rotate --now')).rejects.toThrow('cannot reach n3');
    for (const at of ['root', 'n2']) {
      await tendril('authority rotate', at);
      await untilPending('n3 offline');
    }
    await edge.node('n3').start();
    await untilPending('');
    await edge.node('root').kill();
    await setSecret('two', 'n3');
    await untilStarts('root-1', /^one two $/);
    await tendril('node remove root', 'n3');
    await tendril('authority rotate --now', 'n3');
    await tendril('authority approve --all', 'n3');
    await untilPending('', 'n3');
    expect(keysOf(read('n4', 'replica-key.pem'))).toHaveLength(4);
    expect(() => read('n4', 'authority.sealed')).toThrow('ENOENT');
    await edge.enter(edge.node('n3'), 'n3');
    await edge.addReplica('n5', 'n3', 'voter');
    await untilPending('', 'n5');
    await setSecret('three', 'n5');
    await untilStarts('root-1', /^one two three $/);
  },
);

test.for(['standing', 'on-demand'])(
  "a site's voters share its new key, with %s leadership",
  async (mode) => {
    const flags = (name: string) => (name === 'ulm' ? ['--leadership', mode] : []);
    edge = await startDeployment({ clusters: { ulm: 0 }, flags });
    const group = new Group(edge, 'ulm');
    await group.open();
    for (const name of ['u2', 'u3']) await group.join(name, 'voter');
    await edge.until('u3 has the key', () => identityOf('u3'), WAIT_MS);
    await tendril('backup setup --key recovery.key --to ulm');
    await edge.node('u3').stop();
    await tendril('authority rotate');
    await untilPending('');
    await edge.node('ulm').kill();
    await edge.node('u3').start();
    // The rotation is refused until the site is back to keep its backup.
    await untilShown('authority rotate', /generation 3/);
    await untilPending('');
    await edge.until(
      'both have the third key',
      () => ['u2', 'u3'].every((name) => keysOf(identityOf(name).keyPem).length === 3),
      WAIT_MS,
    );
    await untilShown('--site ulm get nodes', /u3 +.*ready/);
  },
);

test('a published port keeps its connections, and reaches new nodes with the new keys', async () => {
  edge = await startDeployment({ nodes: 2 });
  const port = await freePort();
  const script =
    "require('net').createServer((s) => s.on('error', () => {}).pipe(s)).listen(process.env.PORT)";
  const runOn = async (node: string) => {
    const ports = [{ name: 'echo' }];
    await edge.apply('root', 'echo', {
      command: [process.execPath, '-e', script],
      ports,
      publish: [{ port }],
      placement: { node },
    });
    const isOnlyThere = () =>
      edge.node(node).instances().length === 1 && edge.instanceProcesses().length === 1;
    await edge.until(`only ${node} runs it`, isOnlyThere, WAIT_MS);
    return edge.until('the port echoes', () => ping(connect(port, '127.0.0.1')), WAIT_MS);
  };
  const ping = async (socket: ReturnType<typeof connect>) => {
    socket.on('error', () => undefined).write('x');
    await once(socket, 'data', { signal: AbortSignal.timeout(10_000) });
    return socket;
  };
  const open = await runOn('root-1');
  for (let rotations = 0; rotations < 2; rotations++) {
    await tendril('authority rotate');
    await untilPending('');
  }
  (await ping(open)).destroy();
  (await runOn('root-2')).destroy();
});
