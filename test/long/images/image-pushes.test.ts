/** Images without a registry: from Docker, from archives and in bundles (ADR 0034). */
import { execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { promisify } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { hashOf } from '../../../src/cli/file-hash.ts';
import { type TestImage, writeOciLayout } from '../../rig/distribution.ts';
import { containerService, ImageSite, succeeds } from '../../rig/image-site.ts';
import { Team } from '../../rig/two-teams.ts';

const rig = new ImageSite();
const atSite = (...words: string[]) => rig.site.cli('--context', 'ulm', ...words);

/** Lets skopeo write an archive, and returns its path. */
async function archive(image: TestImage, format = 'oci-archive'): Promise<string> {
  const layout = await mkdtemp(rig.path('layout-'));
  await writeOciLayout(layout, image);
  const all = image.architectures ? ['--all'] : [];
  await promisify(execFile)('skopeo', ['copy', ...all, `oci:${layout}`, `${format}:${layout}.tar`]);
  return `${layout}.tar`;
}

const push = async (name: string, image: TestImage) =>
  succeeds(rig.cli('image', 'push', name, '--archive', await archive(image)));

test('a team uploads only the layers that its own namespace lacks (images/own-namespace-only)', async () => {
  const secret = await rig.image('secret');
  await push('secret:1', secret);
  const team = await Team.create(rig.site, 'blog');
  const pushAsTeam = async (name: string, file: string) =>
    succeeds(team.cli('image', 'push', name, '--archive', file));
  const first = await archive(await rig.image('1'), 'docker-archive');
  expect(await pushAsTeam('web:1', first)).toMatch(/^image\/web:1 created \([\d.]+Mi new\)/);
  await rig.site.root.kill();
  await rig.site.root.start();
  expect(await pushAsTeam('web:1', first)).toBe('image/web:1 unchanged\n');
  const second = await archive({ ...(await rig.image('2')), architectures: ['arm64', 'amd64'] });
  expect(await pushAsTeam('web:2', second)).toMatch(/\([\d.]+Ki new\)/);
  // The engine's runc is too old for a developer's container.
  const web = await rig.file(containerService('web', 'docker.io/library/web:2'));
  await succeeds(rig.cli('-n', 'blog', 'apply', '--wait', '-f', web));
  await rig.runs('web.blog', '2');
  expect(await succeeds(rig.cli('image', 'list'))).not.toContain('web:2');
  expect(await succeeds(rig.cli('image', 'list', '-A'))).toMatch(/^blog +web:2/m);
  expect(JSON.stringify(rig.site.root.log)).not.toContain('MaxListeners');

  const layers = await Promise.all(secret.layers.map((path) => hashOf(path)));
  const body = { namespace: 'blog', name: 'stolen:1', platforms: [{ config: layers[0], layers }] };
  await expect(team.api.transport.json('POST', '/v1/images', { body })).rejects.toMatchObject({
    code: 'artifact_missing',
  });
  const privileged = await rig.file(containerService('agent', 'web:2', { privileged: true }));
  expect((await rig.cli('-n', 'blog', 'apply', '-f', privileged)).stderr).toContain(
    'was pushed by a user who may not',
  );
  expect((await team.cli('image', 'delete', 'web:2')).stderr).toContain('is needed');
  await succeeds(team.cli('image', 'delete', 'web:1'));
});

test('a file that is not an image is refused with its reason', async () => {
  await writeFile(rig.path('noise'), randomBytes(5_000));
  const reasons = {
    'base.tar': 'has no manifest.json',
    noise: 'cannot be used',
    absent: 'does not exist',
  };
  for (const [file, reason] of Object.entries(reasons))
    expect((await rig.cli('image', 'push', 'bad:1', '--archive', file)).stderr).toContain(reason);
});

test('an offline site applies a bundle with an image and a file, but not a damaged one', async () => {
  await push('kiosk:1', await rig.image('bundled'));
  await mkdir(rig.path('kiosk/pages'), { recursive: true });
  await writeFile(rig.path('kiosk/pages/index'), 'welcome');
  const web = {
    image: 'kiosk:1',
    command: 'sleep 1000000',
    network_mode: 'none',
    stop_grace_period: '1s',
    volumes: ['./pages:/pages:ro'],
  };
  await writeFile(rig.path('kiosk/compose.yaml'), JSON.stringify({ services: { web } }));
  await succeeds(rig.cli('bundle', 'create', 'kiosk.bundle', '-f', 'kiosk/compose.yaml'));
  rig.site.wire('ulm').refuse();
  onTestFinished(() => rig.site.wire('ulm').heal());
  await writeFile(
    rig.path('short.bundle'),
    (await readFile(rig.path('kiosk.bundle'))).subarray(0, -100_000),
  );
  expect((await atSite('bundle', 'apply', 'short.bundle')).stderr).toContain(
    'is not an intact bundle',
  );
  expect((await atSite('get', 'applications')).stdout).not.toContain('kiosk');
  await succeeds(atSite('bundle', 'apply', 'kiosk.bundle', '--wait'));
  await rig.runs('kiosk-web', 'bundled', 'ulm');
  expect(await succeeds(atSite('exec', 'kiosk-web', '--', 'cat', '/pages/index'))).toBe('welcome');
});

test("a bundle starts no second copy of a parent's service, but saves its download", async () => {
  const bytes = 2_000_000;
  const till = (tag: number) => containerService('till', `till:${tag}`, { replicas: 'per-site' });
  await push('till:1', await rig.image('1'));
  await push('till:2', await rig.image('2', randomBytes(bytes)));
  await succeeds(rig.apply(till(1)));
  await rig.runs('till', '1');
  await succeeds(rig.cli('bundle', 'create', 'till.bundle', '-f', await rig.file(till(2))));
  expect((await atSite('bundle', 'apply', 'till.bundle')).stderr).toContain('second copy');
  await succeeds(atSite('bundle', 'load', 'till.bundle'));
  rig.site.wire('ulm').bytes = 0;
  await succeeds(rig.apply(till(2)));
  await rig.runs('till', '2');
  expect(rig.site.wire('ulm').bytes).toBeLessThan(bytes / 10);
});

test('a node restarts offline without its archives, and replaces a damaged one when it needs it', async () => {
  const image = await rig.image('fragile');
  await push('fragile:1', image);
  await succeeds(rig.apply(containerService('fragile', 'fragile:1')));
  const node = rig.site.node('ulm-1');
  const layer = await hashOf(image.layers[1] ?? '');
  const path = `${node.directory}/blobs/${layer.sha256}`;
  const find = () => rig.engine.docker('ps', '--quiet', '--filter', 'name=fragile');
  await Promise.all([node.kill(), rig.site.node('ulm').kill()]);
  await rig.engine.docker('kill', await find());
  await rm(path);
  await node.start();
  const container = await rig.site.until(
    'the container runs again',
    async () => (await find()) || null,
    60_000,
  );

  await node.kill();
  const id = await rig.engine.docker('inspect', '--format', '{{.Image}}', container);
  await rig.engine.docker('rm', '--force', container);
  await rig.engine.docker('rmi', '--force', id);
  await writeFile(path, randomBytes(layer.bytes));
  await Promise.all([node.start(), rig.site.node('ulm').start()]);
  await rig.runs('fragile', 'fragile');
}, 240_000);

test('a misspelt tag of a pushed repository is refused, and a foreign architecture is named', async () => {
  await push('127.0.0.1:1/scale:1', { ...(await rig.image('1')), architectures: ['s390x'] });
  const apply = (tag: number) =>
    rig.apply(containerService('scale', `127.0.0.1:1/scale:${tag}`, { replicas: 0 }));
  expect((await apply(11)).stderr).toContain('has not been pushed, unlike 127.0.0.1:1/scale:1');
  expect((await apply(1)).stderr).toContain('is for s390x, but the nodes are');
});
