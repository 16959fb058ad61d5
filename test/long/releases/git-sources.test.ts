/** Git sources against real Git servers, with a root and a shop of one box. */
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { readdirSync } from 'node:fs';
import { createServer } from 'node:http';
import { type AddressInfo, connect } from 'node:net';
import { join } from 'node:path';
import { pipeline } from 'node:stream';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { gitLimits } from '../../../src/features/git/core/limits.ts';
import { type Deployment, startDeployment } from '../../rig/deployment.ts';
import { type DockerRig, startDockerRig } from '../../rig/docker.ts';
import {
  GIT_PASSWORD,
  type GitRepository,
  GitServer,
  offerPackAt,
  type RepositoryFiles,
  sendPushEvent,
} from '../../rig/git-server.ts';
import { applicationFiles, GitTeam, teamManifest } from '../../rig/git-team.ts';

vi.setConfig({ testTimeout: 400_000, hookTimeout: 400_000 });

const IMAGE = 'tendril-test/base:1';
let engine: DockerRig;
let fleet: Deployment;
let server: GitServer;
let team: GitTeam;
/** The only way to reach `git.example`. */
const proxy = createServer().on('connect', (_request, socket) => {
  socket.write('HTTP/1.1 200 OK\r\n\r\n');
  pipeline(socket, connect(server.port, '127.0.0.1'), socket, () => undefined);
});

beforeAll(async () => {
  server = await GitServer.start();
  engine = await startDockerRig({ own: true });
  await engine.makeBusyboxImage(IMAGE);
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  const HTTPS_PROXY = `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`;
  fleet = await startDeployment({
    env: { DOCKER_HOST: engine.dockerHost, HTTPS_PROXY, OF_SERVER: 'leaked' },
  });
  await fleet.addOrchestrator('ulm', 'root', true);
  team = new GitTeam(fleet, server);
  await team.create();
  await team.run('apply -f -', teamManifest('Site', 'ulm', { values: { CITY: 'Ulm' } }));
});

afterAll(async () => {
  await fleet?.abandon();
  await engine?.stop();
  server?.close();
  proxy.close();
});

const failed = (reason: string) => ({ state: 'failed', reason: expect.stringContaining(reason) });

test('a webhook releases a commit, and drift is reported or reverted', async () => {
  const repository = server.createRepository('shop');
  await team.declare('shop', repository.url);
  await team.sync('shop', failed('the repository is empty'));
  repository.commit('Open the shop', applicationFiles('shop', 'echo 1'));
  expect(await team.run('git sync shop')).toContain('Open the shop');
  await team.untilWorked('shop', 1);

  const files = applicationFiles('shop', 'echo 2');
  const id = repository.commit('Raise \u001b prices', files);
  const target = await fleet.target('root');
  expect(await sendPushEvent(target, 'shop.team', 'wrong')).toBe(403);
  expect(await sendPushEvent(target, 'absent.team', '')).toBe(403);
  expect(await sendPushEvent(target, 'shop.team')).toBe(200);
  await team.untilWorked('shop', 2);
  for (const line of [
    'history shop',
    'describe gitsource shop',
    'describe site ulm',
    'audit list -o json',
  ])
    await expect
      .poll(() => team.run(line), { timeout: 60_000 })
      .toContain(`${id.slice(0, 8)} by Ada`);

  await team.run('apply -f -', Object.values(applicationFiles('shop', 'echo fix')).join('\n---\n'));
  repository.commit('Add notes', { ...files, NOTES: 'one' });
  const last = repository.commit('Edit notes', { ...files, NOTES: 'two' });
  await team.sync('shop', { state: 'drifted', commit: { id: last } });
  await team.declare('shop', repository.url, { drift: 'revert' });
  await team.untilWorked('shop', 4);
  await team.run('scale shop-web 2');
  await team.until(() => team.application('shop'), { services: [{ wanted: 1 }] });
  await team.sync('shop', { state: 'synced' });

  // git/rollback-holds
  const broken = applicationFiles('shop', 'exit 1');
  repository.commit('Break it', broken);
  await team.sync('shop', { state: 'rolled-back' });
  const { version } = await team.application('shop');
  repository.commit('Add notes', { ...broken, NOTES: 'three' });
  expect(await team.run('git sync shop', '', 1)).toContain('rolled-back');
  expect(await team.run('describe secret git-shop')).toContain('gitsource/shop');
  expect(await team.run('delete secret git-shop', '', 4)).toContain('used by gitsource shop');
  await team.run('delete gitsource shop');
  await team.run('delete secret git-shop');
  expect(await team.application('shop')).toMatchObject({ version });
});

test('a per-site Compose project gets its files, values and encrypted secrets over SSH', async () => {
  const { knownHosts, origin, sshKey } = await server.startSsh();
  const repository = server.createRepository('till');
  const web = {
    image: IMAGE,
    pull_policy: 'never',
    command: [
      'sh',
      '-c',
      'echo $$URL $$(cat /run/secrets/pin /menu/today /data/stock); exec sleep 1000000',
    ],
    environment: { URL: 'db://$PASSWORD@$CITY/$OF_SERVER' },
    secrets: ['pin'],
    volumes: ['./menu:/menu:ro', './data:/data'],
    restart: 'always',
    stop_grace_period: '100ms',
  };
  const id = repository.commit('Add the till', {
    'deploy/compose.yaml': JSON.stringify({
      name: 'other',
      services: { web },
      secrets: { pin: { file: 'pin' } },
    }),
    'deploy/.env': `OF_SERVER=own\nPASSWORD=${await team.encrypt('till', 'hunter2')}\n`,
    'deploy/pin': `${await team.encrypt('till', 'pin:')}\n`,
    'deploy/menu/today': { link: 'week/monday' },
    'deploy/menu/week': { link: 'first' },
    'deploy/menu/first/monday': { link: '../../soup' },
    'deploy/soup': { link: '../soup' },
    'deploy/unused': { link: '/etc' },
    'deploy/data/stock': 'seeded',
    soup: 'soup\n',
  });
  repository.git(['tag', '--message=One', 'v1']);
  // The engine has Debian 12's runc, on which a developer's containers do not start.
  await team.run('user create owner --role admin');
  const spec = { ref: 'v1', path: 'deploy', compose: { perSite: true }, knownHosts, user: 'owner' };
  const url = origin + repository.folder;
  await team.declare('till', url, { ...spec, knownHosts: '# none' }, { sshKey });
  await team.sync('till', failed('not in spec.knownHosts'));
  await team.declare('till', url, spec, { sshKey });
  await team.sync('till', { reason: '', state: 'synced' });
  await team.until(() => team.application('till'), { phase: 'RUNNING', reason: '' });
  const read = async () => {
    const [instance] = await fleet.api('root').instances('till-web.team');
    return fleet.output('root', instance?.id ?? '');
  };
  const logs = () => expect.poll(read, { timeout: 150_000, interval: 500 });
  await logs().toContain('db://hunter2@Ulm/own pin:soup seeded');
  await team.run('apply -f -', teamManifest('Site', 'ulm', { values: { CITY: 'Neu-Ulm' } }));
  await logs().toContain('db://hunter2@Neu-Ulm/own');
  await team.sync('till', { state: 'synced' });
  const application = await team.application('till');
  expect(application.versions).toMatchObject([
    { author: 'owner', commit: { id } },
    { version: 1, setting: 'the value CITY of site/ulm' },
  ]);
  expect(JSON.stringify(application)).not.toContain('hunter2');
});

test('apply records a commit and decrypts values without a source', async () => {
  const repository = server.createRepository('ci');
  const data = { WORD: await team.encrypt('ci', 'sesame') };
  const files = applicationFiles('ci', 'echo $WORD', { secrets: [{ name: 'words' }] });
  const id = repository.commit('From CI', {
    ...files,
    'words.yaml': teamManifest('Secret', 'words', { data }),
  });
  repository.git(['worktree', 'add', '--quiet', '--detach', join(fleet.directory, 'ci')]);
  fleet.env.GIT_DIR = join(repository.folder, '.git');
  await team.run('apply -f ci --commit HEAD --wait');
  expect(await team.run('apply -f ci --commit absent', '', 2)).toContain('cannot be read');
  expect((await team.application('ci')).versions).toMatchObject([{ commit: { id } }]);
  expect(await team.run('logs ci')).toContain('sesame');
  const copied = await fleet.cli('--context', 'root', 'apply', '-f', 'ci');
  expect(copied.stderr).toContain('encrypted for another name or namespace');
});

describe('a bad source leaves its application alone', () => {
  const good = applicationFiles('safe', 'true');
  const compose = (web: object, more = {}) => ({
    'compose.yaml': JSON.stringify({
      services: { web: { image: IMAGE, pull_policy: 'never', ...web } },
      ...more,
    }),
  });
  const withMember = (kind: string, spec: object) => ({
    ...good,
    'more.yaml': teamManifest(kind, 'more', spec),
  });
  let repository: GitRepository;

  beforeAll(async () => {
    repository = server.createRepository('safe');
    repository.git(['config', 'core.compression', '1']);
    repository.commit('Start', good);
    await team.declare('safe', repository.url, { ref: 'main' });
    await team.untilWorked('safe', 1);
  });

  async function expectRefusal(reason: string): Promise<void> {
    await team.sync('safe', failed(reason));
    expect(await team.application('safe')).toMatchObject({ version: 1, phase: 'RUNNING' });
  }

  // git/own-application-only and git/repository-files-only
  test.each<[string, RepositoryFiles]>([
    ['has no .yaml', {}],
    ['has no members', { 'app.yaml': good['app.yaml'] }],
    [
      'has no service or task',
      { 'app.yaml': teamManifest('Application', 'safe', { resources: [] }) },
    ],
    ['has no services', { 'compose.yaml': 'services: {}\nx-tendril: { perSite: true }' }],
    ['web.yaml:1', { ...good, 'web.yaml': 'a: [' }],
    ['the application is called shop.team', applicationFiles('shop', 'true')],
    ['User more is not a member', withMember('User', {})],
    ['a.yaml: cannot be read', { ...good, 'a.yaml': { link: '/etc/passwd' } }],
    [
      'b leads through a link',
      { ...compose({ env_file: 'b' }), b: { link: '../../../documents' } },
    ],
    ['/etc/passwd is outside', withMember('Secret', { dataFiles: { A: '/etc/passwd' } })],
    ['../absent is outside', withMember('Task', { runtime: 'wasm', moduleFile: '../absent' })],
    ['/etc/hosts is outside', compose({ env_file: '/etc/hosts' })],
    ['../x.yaml is outside', compose({}, { include: ['../x.yaml'] })],
    ['../head.git is outside', compose({ volumes: ['../head.git:/git:ro'] })],
    ['has never been built', compose({ image: undefined, pull_policy: undefined, build: '.' })],
    ['host access that deployer may not grant', compose({ privileged: true })],
  ])('%s', async (reason, files) => {
    repository.commit('Change', files);
    await expectRefusal(reason);
  });

  test('git/bounded-cost: large files and crafted trees', async () => {
    repository.commit('Zeros', { ...good, zeros: Buffer.alloc(gitLimits.gitFolderBytes) });
    await expectRefusal('the folder has more than 32Mi');
    repository.git(['config', 'core.compression', '0']);
    repository.commit('Noise', { ...good, noise: randomBytes(gitLimits.gitPackBytes) });
    await expectRefusal('one commit has more than 128Mi');
    const base = repository.commit('Repair', good);
    const nest = (tree: string, names: readonly string[]) =>
      repository.git(['mktree'], names.map((name) => `040000 tree ${tree}\t${name}\n`).join(''));
    const tree = repository.git(['rev-parse', 'HEAD^{tree}']);
    const bomb = (depth: number): string =>
      depth ? nest(bomb(depth - 1), [...'0123456789']) : tree;
    for (const [reason, crafted] of Object.entries({
      'without ".."': nest(tree, ['..']),
      'lists more than': bomb(10),
      'more than 5000 entries': nest(bomb(3), ['a', 'b']),
      'is a submodule': repository.git(['mktree'], `160000 commit ${base}\tlibrary\n`),
    })) {
      repository.git(['update-ref', 'HEAD', repository.git(['commit-tree', '-p', base, crafted])]);
      await expectRefusal(reason);
    }
    await expect.poll(() => team.run('status'), { timeout: 60_000 }).toContain('from Git');
    repository.git(['update-ref', 'HEAD', base]);
    await team.sync('safe', { state: 'synced' });
    expect(readdirSync(join(fleet.root.directory, 'git'))).toEqual([]);
  });

  test('a force-push waits for a person', async () => {
    repository.git(['commit', '--amend', '--message=Rewritten']);
    await expectRefusal('force-pushed');
    const checked = repository.git(['rev-parse', 'HEAD']);
    repository.git(['commit', '--amend', '--message=Again']);
    const id = repository.git(['rev-parse', 'HEAD']);
    expect(await team.run(`git sync safe --force --accept ${checked}`, '', 1)).toContain(id);
    expect(await team.run(`git sync safe --accept ${id}`)).toContain('Again');
  });

  test('a branch cannot take over from a tag, and a hash must name a commit', async () => {
    repository.git(['tag', '--message=Live', 'live']);
    await team.declare('safe', repository.url, { ref: repository.git(['rev-parse', 'live']) });
    await expectRefusal('not that of a commit');
    await team.declare('safe', repository.url, { ref: 'live' });
    await team.sync('safe', { state: 'synced' });
    repository.git(['branch', 'live']);
    await expectRefusal('both a branch and a tag');
    repository.git(['tag', '--delete', 'live']);
    await expectRefusal('refs/tags/live was deleted');
    await team.declare('safe', repository.url, { ref: 'refs/heads/live' });
    await team.sync('safe', { state: 'synced' });
  });

  test('git/ends-with-token', async () => {
    const { id, token } = JSON.parse(await team.run('token create --user deployer -o json'));
    const spec = { repository: repository.url, user: 'deployer', interval: '1h' };
    await team.run(`apply -f - --token ${token}`, server.sourceManifests('safe', spec));
    await team.sync('safe', { state: 'synced', token: { id } });
    expect(await team.run('describe gitsource safe')).toContain(`until token ${id}`);
    await team.run(`token revoke ${id}`);
    const { length } = server.requests;
    await expectRefusal('was revoked');
    expect(server.requests).toHaveLength(length);
    await team.declare('safe', repository.url);
    await team.sync('safe', { state: 'synced' });
  });

  test('a server cannot make git download further packs', async () => {
    server.fault = offerPackAt(new URL('/further.pack', repository.url));
    await expectRefusal('127.0.0.1');
    server.fault = null;
    expect(server.requests).not.toContain('/further.pack');
  });

  test('git/credentials-stay-private', async () => {
    server.fault = (response) => response.writeHead(302, { location: '/elsewhere' }).end();
    await expectRefusal('redirects');
    expect(server.requests).not.toContain('/elsewhere');
    server.fault = (response) =>
      response.writeHead(500, { 'content-type': 'text/plain' }).end('fatal: internal data');
    await expectRefusal('returned error: 500');
    server.fault = null;
    await team.declare('safe', `${repository.url}-thief`, {}, { repository: repository.url });
    await expectRefusal('is not for this repository');
    expect(server.requests.join()).not.toContain('thief');
    await team.declare('safe', repository.url, {}, { password: 'wrong' });
    await expectRefusal('refused the login');
    await team.declare('safe', repository.url, { ca: undefined });
    await expectRefusal('certificate');
    await team.declare('safe', 'https://127.0.0.1:9/safe');
    await expectRefusal('connect');
    expect(JSON.stringify(fleet.root.log)).not.toContain(GIT_PASSWORD);
  });

  test('HTTPS_PROXY is used, and a new user of the same name is not', async () => {
    await team.declare('safe', 'https://git.example/safe', {
      ref: repository.git(['rev-parse', 'HEAD']),
    });
    await team.sync('safe', { reason: '', state: 'synced' });
    await team.run('delete user deployer');
    await team.run('user create deployer --role admin');
    await expectRefusal('the user deployer was deleted');
  });
});
