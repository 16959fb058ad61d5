/** What docs/how-to/volumes.md promises of volumes and the images of containers, for any engine. */
import { execFileSync } from 'node:child_process';
import { mkdir, mkdtemp, readdir, readFile, rename, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { serviceSpecSchema } from '../../src/core/model/spec/service.ts';
import type { InstanceSecrets, StartRequest } from '../../src/ports/runtime.ts';
import { type EngineRig, writeBusyboxTar } from '../rig/docker.ts';
import { containerFixture } from './container-fixture.ts';
import type { OciRig } from './oci-fixture.ts';
import { RuntimeNode } from './runtime-node.ts';

const IMAGE = 'localhost/tendril-volumes:1';

/** `/state` is a `VOLUME`. `/app` belongs to user 999, and has a file, links and a device. */
async function importImage(rig: EngineRig | OciRig): Promise<() => Promise<void>> {
  const scratch = await mkdtemp(join(tmpdir(), 'tendril-image-'));
  const tar = join(scratch, 'image.tar');
  await writeBusyboxTar(scratch, tar);
  const script = `mkdir -m 700 app; mkdir state; echo hello >app/page; echo seed >state/log
    ln app/page app/same; ln -s page app/link; mkdir app/dev; mknod app/dev/null c 1 3
    chown -hR 999:999 app
    ln -s /dev to-dev; ln -s / to-root; ln -s app to-app
    tar --numeric-owner -rf ${tar} ./app ./state ./to-*`;
  execFileSync('sh', ['-ec', script], { cwd: scratch });
  if ('addImage' in rig) await rig.addImage(IMAGE, [tar], { Volumes: { '/state': {} } });
  else await rig.docker('import', '--change', 'VOLUME /state', tar, IMAGE);
  return async () => {
    if ('docker' in rig) await rig.docker('rmi', IMAGE);
    await rm(scratch, { recursive: true });
  };
}

export function volumeConformance(engine: string, rigOf: () => EngineRig | OciRig): void {
  let directory: string;
  let node: RuntimeNode;

  /** Starts an instance, and returns the output of a script in it. */
  async function run(
    id: string,
    script: string,
    fields: object = {},
    secrets?: InstanceSecrets,
  ): Promise<string> {
    const spec = serviceSpecSchema.parse({
      runtime: 'container',
      image: IMAGE,
      command: ['sleep', '1000000'],
      ...fields,
    });
    const request: StartRequest = {
      assignment: { id, service: 'db', spec },
      secrets,
      hostPorts: {},
      address: '127.0.0.1',
      volumes: spec.volumes.map(({ name, path }) => ({ path, source: join(directory, name) })),
      placeImageVolumes: async () => join(directory, 'image-volumes'),
    };
    node.started.add(id);
    await node.runtime.start(request);
    return (await node.execute(request, script)).lines.join(' ');
  }

  describe(`volumes with ${engine}`, () => {
    beforeAll(() => importImage(rigOf()));

    beforeEach(async () => {
      directory = await mkdtemp(join(tmpdir(), 'tendril-volumes-'));
      for (const name of ['data', 'image-volumes']) await mkdir(join(directory, name));
      const fixture = containerFixture(rigOf(), IMAGE);
      node = new RuntimeNode(fixture, directory, `uid-${performance.now()}`);
      await node.open();
    });

    afterEach(async () => {
      await node.dispose();
      await rm(directory, { recursive: true });
    });

    const volumes = [{ name: 'data', path: '/app' }];

    it('containers/files-are-mounts: a file covers its own path, and nothing else', async () => {
      await writeFile(join(directory, 'data/page'), 'below');
      await writeFile(join(directory, 'data/other'), 'beside');
      const files = [
        { path: '/app/page', text: 'own', mode: '0600', uid: 7, gid: 8 },
        { path: '/etc/hosts', text: 'printer', readOnly: true },
        { path: '/scratch/deep/file', text: 'memory' },
      ];
      const secrets = node.secretsOf('db-1', [
        { path: '/app/key', text: 'secret', onChange: 'restart', mode: 0o400, uid: 7 },
      ]);
      const script = `exec 2>/dev/null; cd /app; grep . page key other /etc/hosts /scratch/deep/file
        stat -c %u:%g:%a page key; for f in page key new /etc/hosts; do (echo >>$f) && echo $f; done`;
      const fields = { files, volumes, tmpfs: [{ path: '/scratch' }], readOnlyRoot: true };
      expect((await run('db-1', script, fields, secrets)).split(' ')).toEqual([
        ...['page:own', 'key:secret', 'other:beside', '/etc/hosts:printer'],
        ...['/scratch/deep/file:memory', '7:8:600', '7:0:400', 'page', 'new'],
      ]);
      expect(await readFile(join(directory, 'data/page'), 'utf8')).toBe('below');
      expect(await readFile(join(directory, 'data/key'), 'utf8')).toBe('');
    });

    it('a running container gets new contents, but needs a restart for other files', async () => {
      const fileAt = (path: string, text = 'the first') => ({ path, text, onChange: 'none' });
      const specOf = (files: object[]) =>
        serviceSpecSchema.parse({ runtime: 'container', image: IMAGE, files });
      const change = (...files: object[]) =>
        node.runtime.changeFiles({ id: 'db-1', service: 'db', spec: specOf(files) });
      expect(await run('db-1', 'cat /a', { files: [fileAt('/a')] })).toBe('the first');
      expect(await change(fileAt('/a', 'next'))).toBe(true);
      expect(await change(fileAt('/a'), fileAt('/b'))).toBe(false);
      expect(await change()).toBe(false);
      expect(await run('db-1', 'cat /a', { files: [fileAt('/a', 'next')] })).toBe('next');
      await node.runtime.stop('db-1', 0);
      expect(await run('db-1', 'cat /b', { files: [fileAt('/b')] })).toBe('the first');
      expect(await change(fileAt('/b'))).toBe(true);
    });

    it('staging finds a missing host path, device or VOLUME, and creates nothing', async () => {
      const stage = async (fields: object) => {
        const spec = serviceSpecSchema.parse({ runtime: 'container', image: IMAGE, ...fields });
        await node.runtime.stage?.({
          assignment: { id: 'db-2', service: 'db', spec },
          checkImageVolumes: () => Promise.reject(new Error('the VOLUME is missing')),
        });
      };
      await expect(stage({})).rejects.toThrow('the VOLUME is missing');
      const mounts = [{ source: directory, target: '/state' }];
      await stage({ mounts, devices: [{ source: '/dev/zero' }] });
      const source = join(directory, 'typo');
      await expect(stage({ mounts: [{ source, target: '/state' }] })).rejects.toThrow(source);
      await expect(stage({ mounts, devices: [{ source: '/dev/ttyUSB77' }] })).rejects.toMatchObject(
        {
          code: 'node_unsuitable',
        },
      );
      expect(await readdir(directory)).not.toContain('typo');
      const rig = rigOf();
      if ('docker' in rig)
        expect(await rig.docker('ps', '-aq', '--filter', 'name=db-2-check')).toBe('');
    });

    it.each(['/dev', '/to-dev', '/to-dev/pts', '/to-root', '/to-root/proc/sys'])(
      'refuses a volume or a host folder at %s (docker/kernel-mounts-stay)',
      async (path) => {
        const volumes = [{ name: 'data', path, noCopy: true }];
        await expect(run('db-1', 'true', { volumes })).rejects.toThrow('would replace');
        const mounts = [{ source: join(directory, 'data'), target: path }];
        await expect(run('db-2', 'true', { mounts })).rejects.toThrow('would replace');
      },
    );

    it.each(['/new', '/state/new'])(
      'finds a link that the last run has left in %s',
      async (folder) => {
        const volumes = [{ name: 'data', path: `${folder}/in`, noCopy: true }];
        const script = `mv ${folder} ${folder}2 && mkdir ${folder} && ln -s /dev ${folder}/in`;
        expect(await run('db-1', script, { volumes })).toBe('');
        await node.runtime.stop('db-1', 0);
        await expect(run('db-1', 'true', { volumes })).rejects.toThrow('would replace');
      },
    );

    it('mounts through a harmless link, and host paths over kernel files', async () => {
      const volumes = [{ name: 'data', path: '/to-app', noCopy: true }];
      const mounts = [
        { source: '/dev/urandom', target: '/dev/random' },
        { source: directory, target: '/sys/class', readOnly: true },
      ];
      await run('db-1', 'touch /app/new', { mounts, volumes });
      expect(await readdir(join(directory, 'data'))).toEqual(['new']);
    });

    it('a start refuses a missing host path, and does not create it', async () => {
      for (const name of ['typo', 'ty:po']) {
        const mounts = [{ source: join(directory, name), target: '/state' }];
        await expect(run('db-1', 'true', { mounts })).rejects.toThrow('does not exist on the node');
        expect(await readdir(directory)).not.toContain(name);
      }
    });

    it('fills an empty volume with the files and the owner from the image, once (docker/fill-once)', async () => {
      const script = 'cat /app/link /app/same; echo changed >/app/page';
      expect(await run('db-1', script, { user: '999', volumes })).toBe('hello hello');
      expect(await stat(join(directory, 'data'))).toMatchObject({ uid: 999, mode: 0o40700 });
      expect(await readdir(join(directory, 'data'))).toEqual(['dev', 'link', 'page', 'same']);
      expect(await readdir(join(directory, 'data/dev'))).toEqual([]);
      await node.runtime.remove('db-1');
      expect(await run('db-2', 'cat /app/page', { volumes })).toBe('changed');
    });

    it("warns if a new file system cannot get the image's files", async () => {
      await mkdir(join(directory, 'data/lost+found'));
      const spec = serviceSpecSchema.parse({
        runtime: 'container',
        image: IMAGE,
        command: ['true'],
        volumes,
      });
      const warnings: string[] = [];
      node.started.add('db-1');
      await node.runtime.start({
        assignment: { id: 'db-1', service: 'db', spec },
        hostPorts: {},
        address: '127.0.0.1',
        volumes: [{ path: '/app', source: join(directory, 'data') }],
        onWarning: (warning) => warnings.push(warning),
      });
      expect(warnings).toEqual([
        expect.stringContaining("the image's files were not copied to /app"),
      ]);
    });

    it('completes a copy that a crash has interrupted (docker/fill-once)', async () => {
      await mkdir(join(directory, 'data.filling'));
      await writeFile(join(directory, 'data.filling/page'), 'he');
      expect(await run('db-1', 'cat /app/page', { volumes })).toBe('hello');
    });

    it('mounts a volume read-only, also where the image has no folder', async () => {
      const readOnly = [{ name: 'data', path: '/new', readOnly: true }];
      expect(await run('db-1', 'touch /new/a 2>&1', { volumes: readOnly })).toContain('Read-only');
    });

    it('moves the data when a volume at the path of a VOLUME is declared or dropped (docker/move-before-start)', async () => {
      const declared = { volumes: [{ name: 'data', path: '/state' }] };
      const script = (id: string) =>
        `echo ${id} >>/state/log; cat /state/log; stat -c %u.%a /state`;
      await run('db-1', `chown 999 /state; chmod 750 /state; ${script('db-1')}`);
      await node.runtime.remove('db-1');
      expect(await run('db-2', script('db-2'), declared)).toBe('seed db-1 db-2 999.750');
      expect(await readdir(join(directory, 'data'))).toEqual(['log']);
      await expect(run('db-3', 'true')).rejects.toThrow('volume data, which db-2 still uses');
      await node.runtime.remove('db-2');
      expect(await run('db-3', script('db-3'))).toBe('seed db-1 db-2 db-3 999.750');
      expect(await readdir(join(directory, 'data'))).toEqual([]);
    });

    it('recovers from a move that a power cut has interrupted (docker/move-before-start)', async () => {
      await run('db-1', 'echo more >/state/second');
      await node.runtime.remove('db-1');
      const [name] = await readdir(join(directory, 'image-volumes/db-1'));
      const from = `image-volumes/db-1/${name}`;
      await writeFile(join(directory, 'move.json'), JSON.stringify({ from, to: 'data' }));
      await rename(join(directory, from, 'log'), join(directory, 'data/log'));
      expect(await run('db-2', 'cat /state/log /state/second')).toBe('seed more');
    });

    it('passes the VOLUME of an image from an instance to its successor (docker/inherit-released-folder)', async () => {
      const append = (id: string, fields = {}) =>
        run(id, `echo ${id} >>/state/log; cat /state/log`, fields);
      expect(await append('db-1')).toBe('seed db-1');
      expect(await append('db-2')).toBe('seed db-2');
      expect(await node.runtime.writablePlaces?.('db-2')).toContainEqual({
        path: join(directory, 'image-volumes/db-2'),
      });
      await node.restart();
      await node.runtime.list();
      // The service is scaled down, and its remaining instance is then updated.
      await node.runtime.remove('db-2');
      await node.runtime.remove('db-1');
      expect(await append('db-3', { tmpfs: [{ path: '/state' }] })).not.toContain('db-1');
      expect(await append('db-4')).toBe('seed db-1 db-4');
    });
  });
}
