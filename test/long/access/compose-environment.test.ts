/** access/private-environment, through the command line and the API of three levels. */
// biome-ignore-all lint/suspicious/noTemplateCurlyInString: these are variables of Compose files
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Deployment, startDeployment } from '../../rig/deployment.ts';
import { succeeds } from '../../rig/image-site.ts';
import { Network } from '../../rig/network.ts';
import { buildPostgresImage } from '../../rig/postgres-image.ts';

let fleet: Deployment;
let network: Network;
const tokens = new Map<string, string>();

const admin = (words: string) => succeeds(fleet.cli('--context', 'root', ...words.split(' ')));
const send = (user: string, words: string, input = '') =>
  fleet.cliWithInput(
    input,
    '--context',
    'root',
    '--token',
    tokens.get(user) ?? '',
    ...words.split(' '),
  );
const manifestOf = (kind: string, name: string, spec: object) =>
  JSON.stringify({ apiVersion: 'tendril/v1', kind, metadata: { name }, spec });
const declare = (kind: string, name: string, spec: object) =>
  succeeds(
    fleet.cliWithInput(manifestOf(kind, name, spec), '--context', 'root', 'apply', '-f', '-'),
  );

/** Every password contains `sesame`. */
async function writeProject(name: string, release: number): Promise<string> {
  const folder = join(fleet.directory, name);
  const environment = { PASSWORD: `sesame${release}`, DSN: 'sesame@${TOWN:-none}' };
  const db = {
    image: 'postgres:16',
    command: ['sleep', '1d'],
    init: true,
    env_file: 'db.env',
    environment,
  };
  await mkdir(folder, { recursive: true });
  await writeFile(join(folder, 'db.env'), `FROM_FILE=sesame-file${release}\n`);
  await writeFile(join(folder, 'compose.yaml'), JSON.stringify({ name, services: { db } }));
  return join(folder, 'compose.yaml');
}

beforeAll(async () => {
  network = await Network.open();
  let hosts = 0;
  fleet = await startDeployment({
    network: { add: () => network.add(`host${++hosts}`) },
    env: { DOCKER_HOST: 'unix:///nonexistent' },
    flags: (name) => (name === 'ulm' ? ['--containers', 'builtin'] : []),
  });
  await fleet.addOrchestrator('north', 'root', false);
  await fleet.addOrchestrator('ulm', 'north', true);
  await admin(`image push postgres:16 --archive ${(await buildPostgresImage()).archive}`);
  await declare('Site', 'north/ulm', { values: { TOWN: 'ulm' } });
  await declare('Site', 'north/bonn', { values: { TOWN: 'bonn' } });
  const permissions = [
    'services.read',
    'services.write',
    'configs.read',
    'nodes.read',
    'audit.read',
  ];
  await declare('Role', 'deployer', { permissions });
  for (const role of ['viewer', 'developer', 'deployer']) {
    const output = await admin(`user create ${role} --role ${role}`);
    tokens.set(role, /tdl1\S+/.exec(output)?.[0] ?? output);
  }
  tokens.set('screen', await fleet.token('root', 'viewer'));
  for (const release of [1, 2, 3])
    await admin(
      `apply -f ${await writeProject('shop', release)} --per-site --wait --allow-skipped`,
    );
}, 600_000);

afterAll(async () => {
  await fleet?.close();
  await network?.close();
});

const READS = ['', '--site north ', '--site north/ulm '].flatMap((site) =>
  [
    'get applications',
    'get services',
    'get application shop',
    'get service shop-db',
    'history shop',
    'history shop-db',
  ].map((words) => `${site}${words} -o json`),
);

test.each(['viewer', 'screen'])(
  'a %s sees the names, but no value',
  async (user) => {
    for (const words of [
      ...READS,
      'describe shop',
      'describe shop-db',
      'history shop',
      'events',
      'get sites -o yaml',
      'get instances -o yaml',
    ]) {
      const { exitCode, stderr, stdout } = await send(user, words);
      expect(exitCode, `${words}: ${stderr}`).toBe(0);
      expect(stdout, words).not.toContain('sesame');
      if (words.includes('get service')) expect(stdout, words).toContain('"FROM_FILE": "(hidden)"');
    }
  },
  300_000,
);

test('a developer sees the values at every level', async () => {
  for (const words of READS.filter((one) => /get service |^history|^get app/.test(one)))
    expect((await send('developer', words)).stdout, words).toContain('sesame3');
});

test('a user who may deploy but not read secrets learns no value, and loses none', async () => {
  const file = await writeProject('blog', 1);
  await succeeds(send('deployer', `apply -f ${file} --yes`));
  expect(await send('deployer', `diff -f ${file}`)).toMatchObject({ exitCode: 0 });
  const shown = (await send('deployer', 'get application blog -o yaml')).stdout;
  const refused = await send('deployer', 'apply -f -', shown);
  expect(refused.exitCode).not.toBe(0);
  expect(refused.stderr).toContain('was hidden from you');

  await writeProject('blog', 2);
  const diff = await send('deployer', `diff -f ${file}`);
  expect(diff.stdout).toContain('DSN: (hidden, may differ)');
  const outputs = [diff.stdout, await succeeds(send('deployer', `plan -f ${file}`))];
  outputs.push(await succeeds(send('deployer', `apply -f ${file}`)));
  outputs.push(await succeeds(send('deployer', 'audit list -o json')));
  expect(outputs.join()).not.toContain('sesame');
  expect(await admin('get service blog-db -o json')).toContain('sesame2');
});
