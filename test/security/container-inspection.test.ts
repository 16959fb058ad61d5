/**
 * A node refuses paths that an engine would parse again (paths/recheck-as-root), and starts no
 * container that differs from its request (docker/inspect-before-start). With Docker and Podman.
 * The containers that start use the host's network, so that Podman leaves the firewall alone.
 */
import { once } from 'node:events';
import { mkdir, mkdtemp, rm, symlink } from 'node:fs/promises';
import { createServer, request } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { containerConfig } from '../../src/adapters/docker/container-config.ts';
import { ContainerRuntime } from '../../src/adapters/docker/container-runtime.ts';
import { EngineApi } from '../../src/adapters/docker/engine/engine-api.ts';
import { components, filesDirectory } from '../../src/adapters/docker/testing.ts';
import { containerName } from '../../src/adapters/shared/containers/container-settings.ts';
import { assert } from '../../src/core/base/assert.ts';
import { readPlainSpec } from '../../src/core/model/spec/stored-spec.ts';
import type { StartRequest } from '../../src/ports/runtime.ts';
import { type EngineRig, startDockerRig } from '../rig/docker.ts';
import { startPodmanRig } from '../rig/podman.ts';

const IMAGE = 'localhost/inspected:1';
const NODE = 'inspecting';

/** Reads the spec as a node reads an assignment: without the rules for manifests. */
function requestOf(fields: object, more: Partial<StartRequest> = {}): StartRequest {
  const program = { runtime: 'container', image: IMAGE, command: ['sleep', '600'] };
  const spec = readPlainSpec({ ...program, ...fields });
  return { assignment: { id: 'a-1', service: 'a', spec }, hostPorts: {}, address: '', ...more };
}

/** Forwards requests to the engine, and merges `changes()` into the `HostConfig` of each create. */
async function startTamperingProxy(path: string, socketPath: string, changes: () => object) {
  const server = createServer(async (incoming, outgoing) => {
    let body = await buffer(incoming);
    if (incoming.url?.includes('/containers/create')) {
      const config = JSON.parse(body.toString());
      Object.assign(config.HostConfig, changes());
      body = Buffer.from(JSON.stringify(config));
    }
    const headers = { 'content-type': incoming.headers['content-type'] ?? 'application/json' };
    const { method, url } = incoming;
    const passed = request({ socketPath, method, path: url, headers, agent: false }, (response) => {
      outgoing.writeHead(response.statusCode ?? 500, response.headers).flushHeaders();
      response.pipe(outgoing);
    });
    passed.on('error', () => outgoing.destroy()).end(body);
    outgoing.on('close', () => passed.destroy());
  });
  await once(server.listen(path), 'listening');
  return server;
}

describe.each([
  ['Docker', () => startDockerRig({ own: true })],
  ['Podman', startPodmanRig],
])('%s', (engineName, startRig) => {
  let rig: EngineRig;
  let directory: string;
  let proxy: Awaited<ReturnType<typeof startTamperingProxy>>;
  let runtime: ContainerRuntime;
  let changes: object = {};

  const containers = () => rig.docker('ps', '--all', '--quiet');

  beforeAll(async () => {
    rig = await startRig();
    await rig.makeBusyboxImage(IMAGE);
    directory = await mkdtemp(join(tmpdir(), 'tendril-inspect-'));
    const socket = join(directory, 'proxy.sock');
    proxy = await startTamperingProxy(socket, rig.socketPath, () => changes);
    runtime = new ContainerRuntime(components, {
      node: NODE,
      directory: filesDirectory,
      dockerHost: `unix://${socket}`,
    });
  });
  afterAll(async () => {
    await runtime?.close();
    proxy?.close().closeAllConnections();
    await rig?.stop();
    await rm(directory, { recursive: true, force: true });
  });

  test('starts a container with unusual but valid paths, devices and capabilities', async () => {
    await mkdir(join(directory, 'My Files:1'));
    await symlink('My Files:1', join(directory, 'link'));
    const fields = {
      mounts: [
        { source: `${directory}//My Files:1/`, target: '/données/@a/c++ x=1/' },
        { source: join(directory, 'link'), target: '/b/./c', readOnly: true },
      ],
      tmpfs: [{ path: '/scratch/' }],
      devices: [{ source: '/dev/zero', target: '/dev/more-zeros', readOnly: true }],
      capabilities: { add: ['CAP_NET_ADMIN', 'CHOWN'], drop: ['ALL'] },
      hostNetwork: true,
    };
    await runtime.start(requestOf(fields));
    expect(await runtime.list()).toMatchObject([{ running: true }]);
    await runtime.stop('a-1', 0);
    await runtime.remove('a-1');
  });

  test('refuses a bad path or image in an assignment before it creates a container', async () => {
    const path = '/host,source=/';
    for (const bad of [
      requestOf({}, { volumes: [{ path, source: directory }] }),
      requestOf({}, { artifacts: [{ path, source: directory }] }),
      requestOf({ mounts: [{ source: directory, target: path }] }),
      requestOf({ mounts: [{ source: path, target: '/a' }] }),
      requestOf({ tmpfs: [{ path: '/a:suid' }] }),
      requestOf({ devices: [{ source: '/dev/null', target: '/dev/a:rwm' }] }),
      requestOf({ image: 'docker-archive:/root/saved.tar' }),
    ])
      await expect(runtime.start(bad)).rejects.toMatchObject({ code: 'invalid_manifest' });
    expect(await containers()).toBe('');
  });

  const bind = (Source: string) => ({ Mounts: [{ Type: 'bind', Source, Target: '/a' }] });
  const device = { PathOnHost: '/dev/zero', PathInContainer: '/dev/a', CgroupPermissions: 'rw' };

  test.each([
    ['a writable bind mount of "/" at "/a"', bind('/')],
    ['a writable bind mount of "/etc" at "/a"', bind('/etc')],
    ['it lacks a read-only bind mount of "/etc"', { Mounts: [] }],
    ['a tmpfs at "/b"', { Tmpfs: { '/b': 'rw' } }],
    ['the device /dev/zero', { Devices: [device] }],
    ['the capability SYS_ADMIN', { CapAdd: ['SYS_ADMIN'] }],
    ['it is privileged', { Privileged: true }],
    ['its network mode is host', { NetworkMode: 'host' }],
  ])('removes a container that differs: %s', async (difference, tampered) => {
    changes = tampered;
    const mounts = [{ source: '/etc', target: '/a', readOnly: true }];
    await expect(runtime.start(requestOf({ mounts }))).rejects.toThrow(difference);
    changes = {};
    expect(await containers()).toBe('');
  });

  if (engineName === 'Podman')
    test('notices that Podman has parsed a mount again', async () => {
      const artifacts = [{ path: '/host', source: `${directory},source=/` }];
      await expect(runtime.start(requestOf({}, { artifacts }))).rejects.toThrow(
        'it has a read-only bind mount of "/" at "/host"',
      );
    });

  test('replaces a container that was created but not inspected before a power cut', async () => {
    const wanted = requestOf({ hostNetwork: true });
    const { spec } = wanted.assignment;
    assert(spec.runtime === 'container', 'a container');
    const engine = new EngineApi(join(directory, 'proxy.sock'));
    const name = containerName(NODE, 'a-1');
    changes = bind('/');
    await engine.createContainer(
      name,
      containerConfig(NODE, wanted, spec, await engine.info()).body,
    );
    changes = {};
    await runtime.start(wanted);
    expect(await engine.inspectContainer(name)).toMatchObject({ Mounts: [] });
    engine.close();
  });
});
