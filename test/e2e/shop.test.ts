/** One Compose file at several sites, with real orchestrators and a real Docker (ADR 0072). */
// biome-ignore-all lint/suspicious/noTemplateCurlyInString: these are variables of a Compose file
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Deployment, startDeployment } from '../rig/deployment.ts';
import { type DockerRig, startDockerRig } from '../rig/docker.ts';

const IMAGE = 'tendril-per-site:1';
const BOUND_MS = 120_000;
const PROJECT = {
  services: {
    till: {
      image: IMAGE,
      hostname: 'till-${SHOP:?}',
      command: 'sleep 100000',
      stop_signal: 'SIGKILL',
      restart: 'always',
      network_mode: 'none',
      environment: { URL: 'db://${SHOP}:${KEY:?}@${HOST}' },
      secrets: ['key'],
    },
  },
  secrets: { key: { environment: 'KEY' } },
  'x-tendril': { secret: 'payment' },
};

let engine: DockerRig;
let fleet: Deployment;

beforeAll(async () => {
  engine = await startDockerRig({ own: true });
  await engine.makeBusyboxImage(IMAGE);
  fleet = await startDeployment({ env: { DOCKER_HOST: engine.dockerHost } });
  for (const name of ['graz', 'ulm']) await fleet.addOrchestrator(name, 'root', true);
}, 300_000);

afterAll(async () => {
  await fleet?.abandon();
  await engine?.stop();
});

async function declare(kind: string, name: string, spec: object, labels = {}): Promise<void> {
  const manifest = { apiVersion: 'tendril/v1', kind, metadata: { name, labels }, spec };
  const words = ['--context', 'root', 'apply', '-f', '-'];
  expect(await fleet.cliWithInput(JSON.stringify(manifest), ...words)).toMatchObject({
    exitCode: 0,
  });
}

const declareShop = (name: string, SHOP: string, tier = 'shop') =>
  declare('Site', name, { values: { SHOP } }, { tier });
const declareKey = (site: string, KEY: string) =>
  declare('Secret', `payment-${site}`, { provides: 'payment', site, data: { KEY } });

/** Waits until the tills see exactly these host names, variables and secret files. */
async function expectTills(...expected: string[]): Promise<void> {
  const script = 'read key < /run/secrets/key; echo $HOSTNAME $URL $key';
  const check = async () => {
    const ids = await engine.docker('ps', '-q', '--filter', 'label=tendril.service=shop-till');
    const seen = ids
      .split('\n')
      .filter(Boolean)
      .map((id) => engine.docker('exec', id, 'sh', '-c', script));
    expect((await Promise.all(seen)).sort()).toEqual(expected);
    return true;
  };
  await fleet.until('the tills have their values', check, BOUND_MS);
}

test('each selected site runs the project with its own values and secret', async () => {
  await declareShop('ulm', 'u');
  await declareShop('graz', 'g', 'depot');
  await declareKey('ulm', 'key-u');
  await declareKey('graz', 'key-g');
  await mkdir(join(fleet.directory, 'shop'));
  await writeFile(join(fleet.directory, 'shop/compose.yaml'), JSON.stringify(PROJECT));
  await writeFile(join(fleet.directory, 'shop/.env'), 'HOST=db\nUNUSED=hunter2');
  await mkdir(join(fleet.directory, 'plain'));
  await writeFile(
    join(fleet.directory, 'plain/compose.yaml'),
    `services: {till: {image: '${IMAGE}'}}`,
  );
  const tendril = (...words: string[]) => fleet.cli('--context', 'root', ...words);
  const flags = ['-f', 'shop/compose.yaml', '--per-site', '-l', 'tier=shop'];
  expect(await tendril('apply', ...flags)).toMatchObject({ exitCode: 0 });
  await expectTills('till-u db://u:key-u@db key-u');
  expect(await tendril('diff', ...flags)).toMatchObject({ exitCode: 0 });

  for (const command of ['plan', 'apply']) {
    const forgotten = await tendril(command, '-f', 'plain/compose.yaml', '-p', 'shop');
    expect(forgotten.exitCode).not.toBe(0);
    expect(forgotten.stdout + forgotten.stderr).toContain('--per-site');
  }
  await writeFile(join(fleet.directory, 'typo.yaml'), 'services: {till: {environment: {A: $VTA}}}');
  for (const command of ['plan', 'diff']) {
    const { stderr, stdout } = await tendril(command, ...flags, '-f', 'typo.yaml');
    expect(stdout + stderr).toContain('VTA');
  }
  const site = {
    apiVersion: 'tendril/v1',
    kind: 'Site',
    metadata: { name: 'ulm', labels: { tier: 'shop' } },
    spec: { values: { SHOP: 'u1' } },
  };
  await writeFile(join(fleet.directory, 'ulm.json'), JSON.stringify(site));
  expect((await tendril('apply', '-f', 'ulm.json', '--wait')).stdout).toContain(
    'shop-till is running',
  );

  // The leader converts by itself, here from the source that it has read from its disk.
  await fleet.root.kill();
  await fleet.root.start();
  await declareShop('graz', 'g');
  await declareShop('ulm', 'u2');
  await expectTills('till-g db://g:key-g@db key-g', 'till-u2 db://u2:key-u@db key-u');
  await declareKey('graz', 'key-new');
  await expectTills('till-g db://g:key-new@db key-new', 'till-u2 db://u2:key-u@db key-u');

  for (const words of [
    ['get', 'app', 'shop', '-o', 'json'],
    ['audit', 'list', '-o', 'json'],
  ]) {
    const { stdout } = await tendril(...words);
    expect(stdout).toContain('shop');
    expect(stdout).not.toMatch(/hunter2|key-u|sitePatches/);
  }
}, 600_000);

test('a slip in a Site stops no shop without an answer', async () => {
  const tendril = (words: string) => fleet.cli('--context', 'root', ...words.split(' '));
  const site = { apiVersion: 'tendril/v1', kind: 'Site', metadata: { name: 'ulm' }, spec: {} };
  await writeFile(join(fleet.directory, 'bare.json'), JSON.stringify(site));
  for (const words of [
    'plan -f bare.json',
    'apply -f bare.json',
    'delete -f bare.json',
    'delete site ulm',
  ]) {
    const { exitCode, stderr, stdout } = await tendril(words);
    expect(exitCode).not.toBe(0);
    expect(stdout + stderr).toContain('shop would stop at ulm');
  }
  await expectTills('till-g db://g:key-new@db key-new', 'till-u2 db://u2:key-u@db key-u');
  expect(await tendril('delete site ulm --yes')).toMatchObject({ exitCode: 0 });
  await expectTills('till-g db://g:key-new@db key-new');
}, 600_000);
