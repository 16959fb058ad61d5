/** Follows docs/how-to/enrolment.md, with boxes that differ only in serial number and port. */

import { randomBytes } from 'node:crypto';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { FileStore } from '../../../src/adapters/file-store/store.ts';
import { renewAtParent } from '../../../src/adapters/tls/join-client.ts';
import { must } from '../../../src/core/base/assert.ts';
import { createAgent, sendRequest } from '../../../src/io/http-client.ts';
import { readParentIdentity } from '../../../src/server/membership.ts';
import { findAccessibilityProblems, TestBrowser } from '../../rig/browser.ts';
import { type Deployment, startDeployment } from '../../rig/deployment.ts';
import { epoch, fakeClockVariables, writeClockOffset } from '../../rig/fake-clocks.ts';
import { addImageBox, declareSerials } from '../../rig/image-boxes.ts';
import { instanceProcesses } from '../../rig/instance-processes.ts';
import { RunningCli } from '../../rig/running-cli.ts';
import type { TendrilProcess } from '../../rig/tendril-process.ts';
import { Team } from '../../rig/two-teams.ts';

vi.setConfig({ testTimeout: 600_000, hookTimeout: 600_000 });

const WAIT_MS = 90_000;
let edge: Deployment;
let token: string;

async function tendril(words: string): Promise<string> {
  const { exitCode, stderr, stdout } = await edge.cli('--context', 'root', ...words.split(' '));
  if (exitCode !== 0) throw new Error(stderr);
  return stdout.trim();
}

const untilShown = (words: string, pattern: RegExp) =>
  edge.until(`${words} shows ${pattern}`, async () => pattern.test(await tendril(words)), WAIT_MS);
const readSales = (box: string) =>
  readFileSync(join(edge.directory, box, 'volumes/till.1/data/sales'), 'utf8');

/** Resolves with the machine's id. A waiting box is not up, so its start may be rejected. */
async function plugIn(box: TendrilProcess): Promise<string> {
  box.log.length = 0;
  box.start().catch(() => undefined);
  const findLine = () => box.log.find(({ msg }) => msg === 'waiting for approval');
  return String((await edge.until(`${box.name} waits`, findLine, WAIT_MS)).id);
}

beforeAll(async () => {
  edge = await startDeployment();
  token = await tendril('token create --role enrol');
  writeFileSync(join(edge.directory, 'image-token'), token);
  await edge.apply('root', 'till', {
    replicas: 'per-site',
    command: ['sh', '-c', 'printf x >>data/sales; exec sleep 1000000'],
    volumes: [{ name: 'data', path: 'data' }],
  });
});

afterAll(() => edge?.abandon());

test('an enrolment token opens nothing', async () => {
  await expect(tendril(`--token ${token} get sites`)).rejects.toThrow('role');
  for (const flag of ['--join', '--parent']) {
    const url = `https://127.0.0.1:${edge.root.port}`;
    const { stderr } = await edge.cli('up', '--data-dir', 'thief', flag, url, '--token', token);
    expect(stderr).toContain('needs --enrol');
  }
});

test('a box waits through an outage of the root, and its approval survives power cuts', async () => {
  await edge.root.stop();
  const box = await addImageBox(edge, 'first', 'SN-1');
  const id = await plugIn(box);
  expect(await box.stop()).toBe(0);
  expect(await plugIn(box)).toBe(id);
  await edge.root.start();
  await untilShown('get enrolments', new RegExp(`${id} +sn-1 +127.0.0.1`));
  expect(readdirSync(join(box.directory, 'documents'))).toEqual(['enrolment.json']);
  expect(await tendril('token list')).toMatch(/enrol .* ago +127.0.0.1/);
  const team = await Team.create(edge, 'team');
  expect((await team.cli('node', 'approve', id)).stderr).toContain('nodes.write');

  await box.powerCut();
  expect(await tendril('node approve SN-1 --name graz')).toContain('site/graz approved');
  await edge.root.powerCut();
  await edge.root.start();
  await box.start();
  await edge.until('the till runs', () => readSales('first') === 'x', WAIT_MS);
  expect(await tendril('audit list')).toContain(`enrolment/${id}`);
});

test('a box becomes a worker of a site, and reports why it cannot reach the site', async () => {
  const box = await addImageBox(edge, 'second', 'SN-2');
  const id = await plugIn(box);
  await untilShown('get enrolments', /sn-2/);
  for (const [words, hint] of [
    ['node approve sn-2 --site bonn', 'approve sn-2 --name bonn'],
    ['node approve sn-2 --name graz/till', 'approve sn-2 --site graz --name till'],
    ['site approve sn-2', 'tendril node approve'],
  ] as const)
    await expect(tendril(words)).rejects.toThrow(hint);
  box.freeze();
  await tendril('node approve sn-2 --site graz');
  await edge.node('first').stop();
  box.thaw();
  await untilShown('get enrolments', /cannot join as box-/);
  await edge.node('first').start();
  await untilShown('--site graz get nodes', new RegExp(`box-${id} +ready`));
  expect(await tendril('get enrolments -o name')).toBe('');
});

test('the dashboard approves a box', async ({ onTestFinished }) => {
  const browser = await TestBrowser.start();
  const proxy = RunningCli.start(edge, 'dashboard');
  onTestFinished(async () => {
    await browser.close();
    proxy.child.kill();
  });
  await plugIn(await addImageBox(edge, 'fourth', 'SN-4'));
  const page = await browser.newPage();
  await page.goto((await proxy.shows(/http:\S+#code=\S+(?=\n)/))[0]);
  await page.getByRole('row', { name: /sn-4/ }).getByRole('button', { name: 'Approve' }).click();
  await page.getByLabel('Name of the site').fill('aalen');
  expect(await findAccessibilityProblems(page)).toEqual([]);
  await page.keyboard.press('Enter');
  await untilShown('get sites', /aalen +healthy/);
});

test('enrolment/refusal-changes-nothing: a removed box returns to the list, and keeps its files', async () => {
  const { uid } = JSON.parse(
    readFileSync(join(edge.directory, 'fourth/documents/node.json'), 'utf8'),
  );
  const listTills = () => instanceProcesses(new Set([uid])).map(({ pid }) => pid);
  const isRunning = (pid: number) => listTills().includes(pid);
  await edge.until('the till runs', () => readSales('fourth') === 'x', WAIT_MS);
  const first = listTills();
  await declareSerials(edge, { essen: 'SN-4' });
  await tendril('backup setup --key recovery.key --to aalen');
  await tendril('authority rotate');
  await untilShown('authority status', /^(?!.*aalen)/s);
  const copied = must(
    await readParentIdentity(new FileStore(join(edge.directory, 'fourth/documents'))),
    'an identity',
  );
  await tendril('site revoke aalen');
  await untilShown('get enrolments', /sn-4 .*was aalen/);
  await tendril('node approve sn-4 --name aalen');
  await untilShown('get sites', /aalen +healthy/);
  await expect(renewAtParent(copied.url, copied)).rejects.toMatchObject({ code: 'not_a_member' });

  await tendril('site revoke aalen');
  await untilShown('get enrolments', /sn-4 .*was aalen/);
  await edge.node('fourth').stop();
  await edge.node('fourth').start();
  expect([first.some(isRunning), readSales('fourth')]).toEqual([true, 'x']);
  await tendril('node approve sn-4 --role worker --name spare');
  await untilShown('get nodes', /spare +ready/);
  await edge.until('the former till stops', () => !first.some(isRunning), WAIT_MS);

  const volumes = join(edge.directory, 'fourth/volumes');
  const readFormerSales = () =>
    readdirSync(volumes, { recursive: true, encoding: 'utf8' })
      .filter((path) => /^\.former-.*\/sales$/.test(path))
      .map((path) => readFileSync(join(volumes, path), 'utf8'));
  for (const [removed, name, former] of [
    ['node remove spare', 'celle', 2],
    ['site remove celle --accept-loss', 'dachau', 3],
    ['site revoke dachau', 'essen', 4],
  ] as const) {
    const before = listTills();
    await tendril(removed);
    await untilShown('get enrolments', /sn-4 .*was /);
    await tendril(`node approve sn-4 --name ${name}`);
    const hasOwnData = () => readFormerSales().length === former && readSales('fourth') === 'x';
    await edge.until(`${name} has its own data`, hasOwnData, WAIT_MS);
    expect(readFormerSales()).toEqual(Array(former).fill('x'));
    expect(before.some(isRunning)).toBe(false);
  }
});

test('a box in 1970 is listed, and joins once its clock is set', async () => {
  // The revocations above have disarmed the first token.
  token = await tendril('token create --role enrol');
  writeFileSync(join(edge.directory, 'image-token'), token);
  const clock = join(edge.directory, 'clock');
  await writeClockOffset(clock, epoch());
  await declareSerials(edge, { fulda: 'SN-5' });
  await plugIn(
    await addImageBox(edge, 'fifth', 'SN-5', { ...edge.env, ...fakeClockVariables(clock) }),
  );
  await untilShown('get enrolments', /sn-5 .*its clock is behind/);
  expect(await tendril('describe site fulda')).toContain('sn-5, until');
  await expect(tendril('node approve sn-5 --site fulda')).rejects.toThrow('sn-5 --name fulda');
  await writeClockOffset(clock, 0);
  await untilShown('get sites', /fulda +healthy/);
  expect(await tendril('describe site fulda')).toContain('sn-5, already used');
});

test('enrolment/waiting-writes-nothing: 10,000 machines do not keep a declared box out', async () => {
  await declareSerials(edge, { ulm: 'SN-3' });
  const rival = await addImageBox(edge, 'rival', 'SN-3');
  const before = await tendril('audit list -o json');
  const agent = createAgent('https:', { keepAlive: true });
  const ca = readFileSync(join(edge.directory, 'first/documents/parent-ca.pem'), 'utf8');
  for (let index = 0; index < 10_000; index++) {
    const facts = { hostname: 'box', serial: `guess-${index}`, macAddresses: [] };
    const response = await sendRequest({
      to: new URL(`https://127.0.0.1:${edge.root.port}`),
      method: 'POST',
      path: '/v1/enrol',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ token, facts, secret: randomBytes(32).toString('base64url') }),
      tls: { ca },
      agent,
    });
    expect(String(await response.toArray())).toBe('{"approval":null}');
  }
  agent.destroy();
  expect(await tendril('audit list -o json')).toBe(before);
  expect(await tendril('status')).toMatch(/listed.*\n.*The list is full/);
  await expect(tendril('node approve guess-1 --name bonn')).rejects.toThrow('impostor');

  await (await addImageBox(edge, 'third', 'SN-3')).start();
  await untilShown('get sites', /graz +healthy.*\nulm +healthy +1\/1/);
  const id = await plugIn(rival);
  await untilShown('status', /ulm is claimed by a second machine/);
  expect(await tendril(`describe enrolment ${id}`)).toContain('another machine is already ulm');
  await expect(tendril(`node approve ${id} --name ulm`)).rejects.toThrow('site replace');
});

test('a member restarts with the flags of its image, a revoked token and no uplink', async () => {
  await tendril(`token revoke ${token.split('.')[2]}`);
  expect(await tendril('get enrolments -o name')).toBe('');
  await edge.root.stop();
  await edge.node('third').powerCut();
  await edge.node('third').start();
  await edge.until('the till runs again', () => readSales('third') === 'xx', WAIT_MS);
});
