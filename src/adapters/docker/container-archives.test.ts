import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type ArchiveContents, archiveOf } from '../../../test/rig/archives.ts';
import { type DockerRig, startDockerRig } from '../../../test/rig/docker.ts';
import { serviceSpecSchema } from '../../core/model/spec/service.ts';
import { archivesOf } from '../../features/debug/node/instance-archives.ts';
import { formatHeader, readTar, TAR_END } from '../../formats/tar.ts';
import type { InstanceArchives } from '../../ports/runtime.ts';
import { containerName } from '../shared/containers/container-settings.ts';
import { ContainerRuntime } from './container-runtime.ts';
import { components, filesDirectory } from './testing.ts';

const IMAGE = 'tendril-archives:1';
const NODE = `archives-${process.pid}`;
let rig: DockerRig;
let runtime: ContainerRuntime;

beforeAll(async () => {
  rig = await startDockerRig();
  await rig.makeBusyboxImage(IMAGE);
  runtime = new ContainerRuntime(components, {
    node: NODE,
    directory: filesDirectory,
    dockerHost: rig.dockerHost,
  });
  await runtime.open({ exited: () => undefined });
});
afterAll(async () => {
  for (const { id } of await runtime.list()) await runtime.remove(id);
  await runtime.close();
  await rig.stop();
});

/** A container that has neither `sh` nor `tar`. */
async function startBare(id: string, user?: string) {
  const command = ['sleep', '1000'];
  // With no-new-privileges, `asRoot` would get no capabilities in the container of another user.
  const fields = { image: IMAGE, command, user, allowPrivilegeEscalation: true };
  const spec = serviceSpecSchema.parse({ runtime: 'container', ...fields });
  const assignment = { id, service: 'bare', spec };
  await runtime.start({ assignment, hostPorts: {}, address: '127.0.0.1' });
  const asRoot = (...words: string[]) =>
    rig.docker('exec', '-u', '0', containerName(NODE, id), ...words);
  const setUp = `mkdir -p /own/roots /closed; echo key > /closed/key; echo key > /own/roots/key
    chmod 700 /closed; chmod 600 /own/roots/key; chown 1000 /own; ln -s /closed /own/link
    rm $(which tar sh)`;
  await asRoot('sh', '-c', setUp);
  const { signal } = new AbortController();
  return {
    asRoot,
    archives: await archivesOf(runtime, { assignment, secrets: undefined }, signal),
  };
}

async function textsIn(archives: InstanceArchives, path: string): Promise<readonly string[]> {
  const texts: string[] = [];
  for await (const { content, kind } of readTar(archives.read(path)))
    if (kind === 'file') texts.push(`${await buffer(Readable.from(content))}`);
  return texts;
}

test('runtime/archive-as-user: copies without tar in the image', async () => {
  const { archives } = await startBare('bare-1');
  await archives.write('own/link', archiveOf({ in: null, 'in/a': 'text' }));
  expect(await textsIn(archives, '/closed')).toEqual(['text', 'key\n']);
  expect([await archives.isFolder('/own/link'), await archives.isFolder('/none')]).toEqual([
    true,
    false,
  ]);
  await expect(textsIn(archives, '/none')).rejects.toThrow('/none does not exist');
});

test('runtime/archive-as-user: another user than root has only its own permissions', async () => {
  const { archives, asRoot } = await startBare('bare-2', '1000:1000');
  await archives.write('/own', archiveOf({ in: null, 'in/a': 'text' }));
  expect(await textsIn(archives, '/own/in')).toEqual(['text']);
  expect(await asRoot('stat', '-c', '%u', '/own/in', '/own/in/a')).toBe('1000\n1000');
  for (const path of ['/closed/key', '/closed', '/own/roots/key', '/own', '/own/link/key'])
    await expect(textsIn(archives, path), path).rejects.toMatchObject({ code: 'copy_failed' });
  const link = { kind: 'symlink', target: '/closed' } as const;
  const writes: [string, ArchiveContents][] = [
    ['/', { evil: 'x' }],
    ['/own/link', { evil: 'x' }],
    ['/own', { roots: null, 'roots/evil': 'x' }],
    ['/own', { 'link/evil': 'x' }],
    ['/own', { new: null, './new': link, 'new/evil': 'x' }],
    ['/own', { '../evil': 'x' }],
  ];
  for (const [folder, contents] of writes)
    await expect(archives.write(folder, archiveOf(contents))).rejects.toMatchObject({
      code: 'copy_failed',
    });
  expect(await asRoot('find', '/', '-xdev', '-name', 'evil')).toBe('');
});

test.each([undefined, '1000:1000'])('an upload creates no special file (user %s)', async (user) => {
  const { archives, asRoot } = await startBare(user ? 'bare-3' : 'bare-4', user);
  const fields = { mode: 0o777, uid: 0, gid: 0, modifiedMs: 0, target: '' };
  // A pipe stands in for a device: the engine creates both with mknod(2).
  const special = formatHeader({ ...fields, path: 'special', kind: 'other', bytes: 0 });
  await expect(archives.write('/own', Readable.from([special, TAR_END]))).rejects.toThrow(
    'special is not a file',
  );
  const cover = formatHeader({ ...fields, path: 'cover', kind: 'folder', bytes: special.length });
  await archives.write('/own', Readable.from([cover, special, TAR_END]));
  expect(await asRoot('find', '/own', '-name', 'cover', '-o', '-name', 'special')).toBe(
    '/own/cover',
  );
});
