import { mkdtemp, readdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { containerFixture } from '../../../test/conformance/container-fixture.ts';
import { volumeConformance } from '../../../test/conformance/container-volumes.ts';
import { runtimeConformance } from '../../../test/conformance/runtime.ts';
import { type DockerRig, startDockerRig } from '../../../test/rig/docker.ts';
import { Network } from '../../../test/rig/network.ts';
import { serviceSpecSchema } from '../../core/model/spec/service.ts';
import { FileStore } from '../file-store/store.ts';
import { FileVolumeFolders } from '../native/volume-folders.ts';
import { ContainerRuntime } from './container-runtime.ts';
import { components, filesDirectory } from './testing.ts';

const IMAGE = 'tendril-conformance:1';
let rig: DockerRig;

beforeAll(async () => {
  rig = await startDockerRig();
  await rig.makeBusyboxImage(IMAGE);
});
afterAll(() => rig?.stop());

runtimeConformance('container', () => containerFixture(rig, IMAGE));
volumeConformance('Docker', () => rig);

test('a container whose user is not root can write to a new volume', async () => {
  const directory = await mkdtemp(join(tmpdir(), 'tendril-volumes-'));
  try {
    const volumes = [{ name: 'data', path: '/data' }];
    const spec = serviceSpecSchema.parse({ runtime: 'container', image: IMAGE, volumes });
    const folders = new FileVolumeFolders((path) => new FileStore(path), directory);
    const [volume] = await folders.place({ id: 'db-1', service: 'db', spec });
    const mount = `${volume?.source}:${volume?.path}`;
    await rig.docker('run', '--rm', '-u', '1000', '-v', mount, IMAGE, 'touch', '/data/written');
    expect(await readdir(`${volume?.source}`)).toEqual(['written']);
  } finally {
    await rm(directory, { recursive: true });
  }
});

test('finds the address of its machine in a network that the engine has just made', async () => {
  const network = await Network.open();
  const engine = await startDockerRig({ place: await network.add('new') });
  try {
    const runtime = new ContainerRuntime(components, {
      node: 'a',
      directory: filesDirectory,
      dockerHost: engine.dockerHost,
    });
    expect(await runtime.hostAddress()).toBe('172.17.0.1');
  } finally {
    await engine.stop();
    await network.close();
  }
});
