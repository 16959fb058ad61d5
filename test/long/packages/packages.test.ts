/** The files of `npm run package`, installed and upgraded as docs/how-to/installing.md says. */
import { execFile } from 'node:child_process';
import { copyFile, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { startDockerRig } from '../../rig/docker.ts';
import { buildPackage, changePackage, PACKAGE_SCRIPT } from '../../rig/packages.ts';
import { bootDebian } from '../../rig/systemd-container.ts';
import { until } from '../../rig/until.ts';

const run = promisify(execFile);
const LIMIT_MS = 60_000;

let folder: string;
let tarball: string;
let upgrade: string;

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), 'tendril-packages-'));
  tarball = await buildPackage('npm', folder);
  upgrade = await changePackage(tarball, { version: '9.0.0' });
});
afterAll(() => rm(folder, { recursive: true, force: true }));

const SERVICE = `apiVersion: tendril/v1
kind: Service
metadata: { name: web }
spec: { runtime: process, command: [sleep, '1000000'] }
`;

/** The next release, as its .deb would be. */
const BUILD_NEWER_DEB = `dpkg-deb --raw-extract /tendril.deb /newer
old=$(dpkg-deb --field /tendril.deb Version)
sed -i 's/^Version: .*/Version: 10.0.0/' /newer/DEBIAN/control
sed -i "s/$old/10.0.0/g" /newer/usr/lib/tendril/dist/*.js
dpkg-deb -Znone --build /newer /newer.deb`;

test('the .deb runs in a bare Debian, and no change of it touches an instance', async () => {
  const root = join(folder, 'debian');
  const shell = await bootDebian(root, [
    'crun',
    'dnsmasq-base',
    'libatomic1',
    'nftables',
    'restic',
  ]);
  await copyFile(await buildPackage('deb', folder), join(root, 'tendril.deb'));
  await copyFile(upgrade, join(root, 'upgrade.tgz'));
  await writeFile(join(root, 'web.yaml'), SERVICE);
  const runs = (version: string) =>
    until(
      `${version} runs the instance`,
      async () =>
        new RegExp(`Version: +${version}.*1/1 running`, 's').test(await shell('tendril status')),
      LIMIT_MS,
    );
  const unitState = () => shell('systemctl is-active tendril || true');
  const instance = () => shell(`grep -lx sleep /proc/[0-9]*/comm`);

  expect(await shell('command -v node || true')).toBe('');
  await shell('dpkg --install /tendril.deb');
  expect(await shell('dpkg --field /tendril.deb Depends Recommends')).toMatch(
    /crun \(>= 1\.4\) \| runc \(>= 1\.1\).*restic \(>= 0\.14\)/s,
  );
  expect(await unitState()).toBe('inactive');
  const withoutHome = 'env -u HOME setpriv --reuid 4242 --regid 4242 --clear-groups';
  expect(await shell(`${withoutHome} tendril version`)).toMatch(/^tendril \d/);
  expect(await shell('stat -c %a /var/lib/tendril')).toBe('700');
  await shell('systemctl enable --now tendril');
  await until('it answers', () => shell('tendril apply -f /web.yaml --wait'), LIMIT_MS);
  const first = await instance();

  await shell('systemctl stop tendril');
  expect(await instance()).toBe(first);
  await shell('systemctl start tendril; systemctl restart tendril');
  await runs('');

  const unit = () => shell('systemctl show tendril --property MainPID,NRestarts');
  const before = await unit();
  expect(await shell('tendril upgrade --file /upgrade.tgz')).toContain('to 9.0.0\n1 upgraded');
  expect(await unit()).toBe(before);
  await shell('dpkg --install /tendril.deb'); // an older version does not take the upgrade back
  await runs('9.0.0');
  await shell(`${BUILD_NEWER_DEB}; dpkg --install /newer.deb`);
  await runs('10.0.0');

  const dropIn = '/run/systemd/system/tendril.service.d';
  await shell(`mkdir ${dropIn}; printf '[Service]\\nWatchdogSec=20\\n' >${dropIn}/short.conf`);
  await shell('systemctl daemon-reload; systemctl restart tendril');
  const property = async (name: string) =>
    Number(await shell(`systemctl show tendril --value --property ${name}`));
  const startedUs = await property('ExecMainStartTimestampMonotonic');
  const hasOutlivedTimeout = async () =>
    (await property('WatchdogTimestampMonotonic')) > startedUs + 21e6;
  await until('the watchdog is notified', hasOutlivedTimeout, LIMIT_MS);
  expect(await property('NRestarts')).toBe(0);
  await shell('systemctl kill --kill-whom=main --signal=STOP tendril');
  await until('it is restarted', async () => (await property('NRestarts')) === 1, LIMIT_MS);
  await runs('10.0.0');

  await shell('dpkg --purge tendril; test -d /var/lib/tendril/log');
  expect(await unitState()).toBe('inactive');
  expect(await instance()).toBe(first);
}, 900_000);

test('the image runs containers, and keeps an upgrade in its volume', async () => {
  const engine = await startDockerRig({ own: true });
  onTestFinished(() => engine.stop());
  await engine.makeBusyboxImage('busybox:test');
  const loaded = await engine.docker('load', '--input', await buildPackage('image', folder));
  const manifest = join(folder, 'box.yaml');
  const fields = 'container, image: "busybox:test", files: [{ path: /menu, text: soup }]';
  await writeFile(manifest, SERVICE.replace('process', fields));
  const mounts = [
    ...['tendril:/var/lib/tendril', `${engine.socketPath}:/var/run/docker.sock`],
    ...[`${upgrade}:/upgrade.tgz`, `${manifest}:/box.yaml`],
  ].flatMap((mount) => ['--volume', mount]);
  const image = loaded.replace('Loaded image: ', '');
  const start = () => engine.docker('run', '--detach', '--name', 'tendril', ...mounts, image);
  const tendril = (...words: string[]) => engine.docker('exec', 'tendril', 'tendril', ...words);
  const containers = () => engine.docker('ps', '--quiet', '--filter', 'ancestor=busybox:test');

  await start();
  await until('it answers', () => tendril('apply', '-f', '/box.yaml', '--wait'), LIMIT_MS);
  const first = await containers();
  expect(await engine.docker('exec', first.trim(), 'cat', '/menu')).toBe('soup');
  expect(await tendril('upgrade', '--file', '/upgrade.tgz')).toContain('to 9.0.0\n1 upgraded');

  await engine.docker('rm', '--force', 'tendril');
  await start();
  await until(
    '9.0.0 runs',
    async () => /9\.0\.0.*1\/1 running/s.test(await tendril('status')),
    LIMIT_MS,
  );
  expect(await containers()).toBe(first);
}, 300_000);

test('npm installs the tarball without a registry', async () => {
  const prefix = join(folder, 'npm');
  const offline = ['--offline', '--cache', join(folder, 'empty-cache')];
  await run('npm', ['install', '--global', '--prefix', prefix, ...offline, tarball]);
  const { stdout } = await run(join(prefix, 'bin/tendril'), ['version']);
  expect(stdout).toMatch(/^tendril \d/);
  const page = join(prefix, 'lib/node_modules/tendril/docs/reference/limits.md');
  expect(await readFile(page, 'utf8')).toMatch(/^# Limits/);
});

test('a download of Node is used only if it has the published hash', async () => {
  const source = await readFile(join(PACKAGE_SCRIPT, '../packages/node.mjs'), 'utf8');
  const version = /NODE_VERSION = '(.*)'/.exec(source)?.[1];
  const name = `node-v${version}-linux-${process.arch}.tar.gz`;
  const sh = (script: string) => run('sh', ['-ec', script], { cwd: folder });
  // The build never runs Node, so any small program can take its place in the mirror.
  await sh(`mkdir -p v${version} node/bin node/include/node; cp /bin/true node/bin/node
printf '#define NODE_%s_VERSION 77\\n' MAJOR MINOR PATCH >node/include/node/node_version.h
cd v${version}; tar -czf ${name} -C .. node; sha256sum ${name} >SHASUMS256.txt; echo >>${name}`);
  const build = () =>
    sh(`export NODEJS_ORG_MIRROR=file://$PWD TENDRIL_PACKAGE_CACHE=$PWD/cache
${process.execPath} ${PACKAGE_SCRIPT} --out mirrored --arch ${process.arch} tarball`);
  await expect(build()).rejects.toThrow('does not have its published hash');
  await sh(`truncate -s -1 v${version}/${name}`);
  await build();

  const { components } = JSON.parse((await sh('cat mirrored/*.cdx.json')).stdout);
  const names = components.map((one: { name: string }) => one.name);
  expect(names).toEqual(expect.arrayContaining(['fastify', 'koffi', 'preact']));
  expect(names).not.toContain('vitest');
  expect(components.at(-1)).toMatchObject({ name: 'node', version: '77.77.77' });
});
