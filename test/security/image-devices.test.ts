/**
 * A process without a user namespace can open the files of a container that runs under its user id,
 * outside the container's device cgroup. So no container starts with a device file from its image
 * (docker/no-image-devices). The containers use the host's network, so that Podman leaves the
 * firewall alone.
 */
import { execFile } from 'node:child_process';
import { mkdtemp } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import { containerConfig } from '../../src/adapters/docker/container-config.ts';
import { ContainerRuntime } from '../../src/adapters/docker/container-runtime.ts';
import { EngineApi } from '../../src/adapters/docker/engine/engine-api.ts';
import { components, filesDirectory } from '../../src/adapters/docker/testing.ts';
import { wordsToBecome } from '../../src/adapters/native/linux/isolation.ts';
import { probeUser } from '../../src/adapters/native/linux/service-user.ts';
import { containerName } from '../../src/adapters/shared/containers/container-settings.ts';
import { assert } from '../../src/core/base/assert.ts';
import { readPlainSpec } from '../../src/core/model/spec/stored-spec.ts';
import type { StartRequest } from '../../src/ports/runtime.ts';
import { type EngineRig, startDockerRig } from '../rig/docker.ts';
import { startPodmanRig } from '../rig/podman.ts';

const run = promisify(execFile);
const NODE = 'checking';
const USER = probeUser();
const DEBOOTSTRAP = `mkdir dev; cd dev; mknod console c 5 1; mknod full c 1 7; mknod null c 1 3
  mknod ptmx c 5 2; mknod random c 1 8; mknod tty c 5 0; mknod urandom c 1 9; mknod zero c 1 5`;

function requestOf(image: string): StartRequest {
  const spec = readPlainSpec({
    runtime: 'container',
    image,
    command: ['/busybox', 'sleep', '600'],
    user: `${USER.uid}:${USER.gid}`,
    hostNetwork: true,
  });
  return { assignment: { id: 'a-1', service: 'a', spec }, hostPorts: {}, address: '' };
}

describe.each([
  ['Docker', () => startDockerRig({ own: true })],
  ['Podman', startPodmanRig],
])('%s', (engineName, startRig) => {
  let rig: EngineRig;
  let directory: string;
  let runtime: ContainerRuntime;
  let images = 0;

  const containers = () => rig.docker('ps', '--all', '--quiet');

  /** An image with busybox and the files that `script` creates. */
  async function makeImage(script: string): Promise<string> {
    const cwd = await mkdtemp(join(directory, 'root-'));
    const build = `chmod 755 .; cp /bin/busybox .; (${script}); tar --sort=name -cf "$PWD.tar" .`;
    await run('sh', ['-ec', build], { cwd });
    images += 1;
    await rig.docker('import', `${cwd}.tar`, `localhost/devices:${images}`);
    return `localhost/devices:${images}`;
  }

  /** What a process with the container's user id reads from this file of the container. */
  async function readAsProcess(path: string): Promise<string> {
    const pid = await rig.docker('inspect', '-f', '{{.State.Pid}}', containerName(NODE, 'a-1'));
    const [program = '', ...words] = wordsToBecome(USER);
    return (await run(program, [...words, 'head', '-c', '4', `/proc/${pid}/root${path}`])).stdout;
  }

  beforeAll(async () => {
    rig = await startRig();
    directory = await mkdtemp(join(tmpdir(), 'tendril-devices-'));
    runtime = new ContainerRuntime(components, {
      node: NODE,
      directory: filesDirectory,
      dockerHost: rig.dockerHost,
    });
  });
  afterEach(async () => {
    await runtime.stop('a-1', 0);
    await runtime.remove('a-1');
  });
  afterAll(async () => {
    await runtime?.close();
    await rig?.stop();
    await run('rm', ['-rf', directory]); // fs.rm fails on paths above PATH_MAX
  });

  test('a process cannot open a device file that an image brings', async () => {
    const image = await makeImage('mknod -m 666 disk c 1 5');
    const attack = runtime.start(requestOf(image)).then(() => readAsProcess('/disk'));
    await expect(attack).rejects.toThrow('the image contains the device file "/disk"');
    expect(await containers()).toBe('');
  });

  test('an image with the standard device files is staged and runs', async () => {
    const request = requestOf(await makeImage(`echo text > file; mkfifo pipe; ${DEBOOTSTRAP}`));
    await runtime.stage(request);
    expect(await containers()).toBe('');
    await runtime.start(request);
    expect(await readAsProcess('/file')).toBe('text');
  });

  test.each([
    ['under a standard name', 'mkdir dev; mknod dev/null b 1 3', '"/dev/null"'],
    ['behind a name without ASCII characters', 'touch é; mknod ü b 8 0', '"/ü"'],
  ])('staging refuses a device file %s', async (_, script, path) => {
    await expect(runtime.stage(requestOf(await makeImage(script)))).rejects.toThrow(path);
    expect(await containers()).toBe('');
  });

  test('refuses paths that are long enough to hide a file from the export', async () => {
    const image = await makeImage(`mkdir -p ${`${'a'.repeat(250)}/`.repeat(13)}`);
    await expect(runtime.start(requestOf(image))).rejects.toThrow('a path of more than');
  });

  if (engineName === 'Docker')
    test('refuses a container that was created but not checked before a power cut', async () => {
      const request = requestOf(await makeImage('mknod disk b 8 0'));
      const { spec } = request.assignment;
      assert(spec.runtime === 'container', 'a container');
      const engine = new EngineApi(rig.socketPath);
      const { body } = containerConfig(NODE, request, spec, await engine.info());
      await engine.createContainer(containerName(NODE, 'a-1'), body);
      engine.close();
      await runtime.close();
      runtime = new ContainerRuntime(components, {
        node: NODE,
        directory: filesDirectory,
        dockerHost: rig.dockerHost,
      });
      await runtime.open({ exited: () => undefined });
      await runtime.list();
      await expect(runtime.start(request)).rejects.toThrow('the device file "/disk"');
    });
});
