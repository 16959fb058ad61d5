/** How Docker and Podman get the images that the orchestrator has delivered (ADR 0037). */
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { ContainerRuntime } from '../../../src/adapters/docker/container-runtime.ts';
import { deliveredNameOf } from '../../../src/adapters/docker/images/delivered-names.ts';
import { PulledImages } from '../../../src/adapters/docker/images/pulled-images.ts';
import { components, filesDirectory } from '../../../src/adapters/docker/testing.ts';
import { hashOf } from '../../../src/cli/file-hash.ts';
import { serviceSpecSchema } from '../../../src/core/model/spec/service.ts';
import type { LocalImage } from '../../../src/ports/local-image.ts';
import { MemoryDisk } from '../../../src/sim/memory/disk.ts';
import { MemoryStore } from '../../../src/sim/memory/store.ts';
import { type EngineRig, startDockerRig, writeBusyboxTar } from '../../rig/docker.ts';
import { writeImage } from '../../rig/layers.ts';
import { startPodmanRig } from '../../rig/podman.ts';

const ISOLATED = ['unshare', '--net', 'sh', '-c', 'ip link set lo up && exec "$@"', 'sh'];

describe.each<[string, 'pull' | 'load', () => Promise<EngineRig>]>([
  ['Docker', 'pull', () => startDockerRig({ own: true })],
  ['Docker', 'load', () => startDockerRig({ place: { command: ISOLATED } })],
  // The containers have no network, so Podman leaves the firewall alone.
  ['Podman', 'pull', () => startPodmanRig([], '')],
  ['Podman', 'load', () => startPodmanRig(ISOLATED, '')],
])('%s by %s', (_engine, method, startRig) => {
  let rig: EngineRig;
  let runtime: ContainerRuntime;
  let folder: string;
  let base: Buffer;

  beforeAll(async () => {
    rig = await startRig();
    folder = await mkdtemp(join(tmpdir(), 'tendril-delivery-'));
    await writeBusyboxTar(folder, join(folder, 'base.tar'));
    base = await readFile(join(folder, 'base.tar'));
    runtime = new ContainerRuntime(components, {
      node: 'n1',
      directory: filesDirectory,
      dockerHost: rig.dockerHost,
    });
    await runtime.open({ exited: () => undefined });
  });

  afterAll(async () => {
    await runtime?.close();
    await rig?.stop();
    await rm(folder, { recursive: true });
  });

  const build = (text: string) => writeImage(folder, base, [], [{ path: 'etc/release', text }], []);

  function requestOf(id: string, image: LocalImage | string) {
    const source = typeof image === 'string' ? { image } : { image: 'till:1' };
    const spec = serviceSpecSchema.parse({
      runtime: 'container',
      command: ['/bin/sleep', '1000'],
      noNetwork: true,
      ...source,
    });
    const assignment = { id, service: 'till', spec };
    return {
      assignment,
      hostPorts: {},
      address: '',
      image: typeof image === 'string' ? undefined : image,
    };
  }

  async function run(id: string, image: LocalImage | string): Promise<string> {
    await runtime.start(requestOf(id, image));
    await runtime.stop(id, 0);
    let release = '';
    for await (const chunk of runtime.readFile(id, '/etc/release')) release += Buffer.from(chunk);
    return release.trim();
  }

  test('docker/exact-image: runs the delivered image, whatever the names in the engine say', async () => {
    const [first, second] = [await build('first'), await build('second')];
    await rig.makeBusyboxImage('till:1', 'local');
    await rig.docker('tag', 'till:1', deliveredNameOf(first.config.sha256));
    expect(await Promise.all([run('a-1', first), run('a-2', first)])).toEqual(['first', 'first']);
    // A pull skips the layer that the engine has.
    if (method === 'pull') await rm(second.layers[0]?.path ?? '');
    await runtime.stage(requestOf('a-1', second));
    await rm(second.config.path);
    expect(await run('a-1', second)).toBe('second');
    expect(await run('a-3', 'till:1')).toBe('local');
    expect(await rig.docker('images', '--digests')).not.toContain('127.0.0.1');
  });

  test('docker/delivered-images-hidden: another spec cannot name a delivered image', async () => {
    const image = await build('private');
    await runtime.stage(requestOf('b-1', image));
    const id = image.config.sha256;
    for (const name of [
      deliveredNameOf(id),
      `tendril-delivered:${id}`,
      id,
      id.slice(0, 5),
      `sha256:${id}`,
      `any@sha256:${id}`,
    ]) {
      await expect(run('b-2', name), name).rejects.toThrow('is not on the node');
      await expect(runtime.stage(requestOf('b-2', name))).rejects.toThrow('is not on the node');
    }
    const forged = { ...(await build('forged')), config: image.config };
    await expect(run('b-3', forged)).rejects.toThrow('does not match its layers');
  });

  test('docker/pull-needs-permission: a registry that knows only the hashes of an image is not asked', async () => {
    const image = await build('coveted');
    await runtime.stage(requestOf('d-1', image));
    const describeBlob = (type: string, { bytes, sha256 }: LocalImage['config']) => ({
      mediaType: `application/vnd.oci.image.${type}`,
      size: bytes,
      digest: `sha256:${sha256}`,
    });
    const manifest = JSON.stringify({
      schemaVersion: 2,
      config: describeBlob('config.v1+json', image.config),
      layers: image.layers.map((one) => describeBlob('layer.v1.tar', one)),
    });
    const registry = createServer((_, response) =>
      response
        .setHeader('content-type', 'application/vnd.oci.image.manifest.v1+json')
        .end(manifest),
    ).listen(0, '127.0.0.1');
    onTestFinished(() => void registry.close());
    await once(registry, 'listening');
    const name = `127.0.0.1:${Object(registry.address()).port}/thief:1`;
    await expect(run('d-2', name)).rejects.toThrow('is not on the node');
    await expect(runtime.stage(requestOf('d-2', name))).rejects.toThrow('is not on the node');
  });

  test('docker/durable-images: two images that share a layer are repaired after a power cut', async () => {
    const shared = [
      { path: 'etc/release', text: 'whole' },
      { path: 'cut', text: 'whole' },
    ];
    const sibling = (path: string) => writeImage(folder, base, shared, [{ path }]);
    const [first, second] = [await sibling('first'), await sibling('second')];
    const intact = await build('spared');
    for (const tag of ['1', '2']) await rig.makeBusyboxImage(`own:${tag}`, tag);
    await rig.docker('tag', 'own:2', 'own:1');
    const listUntagged = () => rig.docker('images', '--quiet', '--filter', 'dangling=true');
    const untagged = await listUntagged();
    expect(untagged).not.toBe('');
    /** Starts a runtime that finds the transfers of these images unfinished. */
    const restart = async (...images: LocalImage[]) => {
      const store = new MemoryStore(new MemoryDisk(components.clock));
      const { unsynced } = new PulledImages(store);
      for (const image of images) {
        await runtime.stage(requestOf('e-0', image));
        await unsynced.begin(deliveredNameOf(image.config.sha256), null);
      }
      await runtime.close();
      const init = { node: 'n1', directory: filesDirectory, dockerHost: rig.dockerHost };
      runtime = new ContainerRuntime({ ...components, images: new PulledImages(store) }, init);
      await runtime.open({ exited: () => undefined });
    };

    await restart(first, second);
    const empty = [
      '-name',
      'cut',
      '-type',
      'f',
      '-print',
      '-execdir',
      'truncate',
      '-s0',
      'etc/release',
      ';',
    ];
    expect(
      execFileSync('find', [join(dirname(rig.socketPath), 'data'), ...empty]),
    ).not.toHaveLength(0);
    expect(await Promise.all([run('e-1', first), run('e-2', second)])).toEqual(['whole', 'whole']);
    expect(await listUntagged()).toBe(untagged);

    await restart(intact);
    await rm(intact.config.path); // so it cannot be sent again
    expect(await run('e-3', intact)).toBe('spared');
    expect(await rig.docker('ps', '--all')).not.toContain('verify');
  });

  test('refuses a damaged layer and another architecture', async () => {
    const damaged = await build('intact');
    const layer = damaged.layers[2]?.path ?? '';
    await writeFile(layer, (await readFile(layer, 'utf8')).replace('intact', 'broken'));
    await expect(run('c-1', damaged)).rejects.toThrow('cannot store the image');
    const {
      config: { path },
      layers,
    } = await build('foreign');
    await writeFile(
      path,
      JSON.stringify({ ...JSON.parse(await readFile(path, 'utf8')), architecture: 's390x' }),
    );
    await expect(run('c-2', { config: { ...(await hashOf(path)), path }, layers })).rejects.toThrow(
      's390x',
    );
  });
});
