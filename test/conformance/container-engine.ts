/**
 * What docs/how-to/containers.md promises of images and of the access to the node, for any engine.
 * It has to be a private engine.
 */

import { mkdir, mkdtemp, readdir, readFile, readlink, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type * as z from 'zod/mini';
import { ContainerRuntime } from '../../src/adapters/docker/container-runtime.ts';
import { diagnoseEngine } from '../../src/adapters/docker/engine/diagnose-engine.ts';
import { components, filesDirectory } from '../../src/adapters/docker/testing.ts';
import { must } from '../../src/core/base/assert.ts';
import { limits } from '../../src/core/base/limits/limits.ts';
import { serviceSpecSchema } from '../../src/core/model/spec/service.ts';
import { type Client, NO_ADDRESS } from '../../src/ports/network-rules.ts';
import type { StartRequest } from '../../src/ports/runtime.ts';
import { VirtualClock } from '../../src/sim/memory/clock.ts';
import { archiveOf } from '../rig/archives.ts';
import type { EngineRig } from '../rig/docker.ts';
import { freePort } from '../rig/free-port.ts';
import { type RegistryRig, startRegistryRig } from '../rig/registry.ts';
import { containerFixture } from './container-fixture.ts';
import type { OciRig } from './oci-fixture.ts';
import { answers, NO_SECRETS, RuntimeNode, until } from './runtime-node.ts';

type Fields = Partial<Extract<z.input<typeof serviceSpecSchema>, { runtime: 'container' }>>;

let image: string;
let directory: string;
let node: RuntimeNode;
let warnings: string[];

function requestOf(id: string, fields: Fields, more: Partial<StartRequest> = {}): StartRequest {
  const spec = serviceSpecSchema.parse({
    runtime: 'container',
    image,
    command: ['sleep', '1000000'],
    directPull: fields.image?.startsWith('127.0.0.1:'),
    ...fields,
  });
  node.started.add(id);
  return {
    assignment: { id, service: 'sample', spec },
    hostPorts: {},
    address: '127.0.0.1',
    onWarning: (warning) => warnings.push(warning),
    ...more,
  };
}

/** Starts the instance, and returns the output of the script in it. */
async function run(request: StartRequest, script = 'cat /etc/release'): Promise<string> {
  await node.runtime.start(request);
  return (await node.execute(request, script)).lines.join('\n');
}

const failure = (code: string, message: RegExp) => ({
  code,
  message: expect.stringMatching(message),
});

/** Gives each test of the current suite a node. `busybox` names an image that the rig has. */
function useNode(rigOf: () => EngineRig | OciRig, busybox: string): void {
  beforeEach(async () => {
    image = busybox;
    directory = await mkdtemp(join(tmpdir(), 'tendril-engine-'));
    node = new RuntimeNode(containerFixture(rigOf(), image), directory, `uid-${performance.now()}`);
    warnings = [];
    await node.open();
  });
  afterEach(async () => {
    await node.dispose();
    await rm(directory, { recursive: true });
  });
}

/** `image`: one with busybox, which the engine has. */
export function engineConformance(name: string, rigOf: () => EngineRig, image: string): void {
  let rig: EngineRig;
  let registry: RegistryRig;

  optionConformance(name, rigOf, image);
  describe(`engine ${name}`, () => {
    useNode(rigOf, image);
    beforeEach(async () => {
      rig = rigOf();
      registry = await startRegistryRig();
      // An engine does not fetch a layer that it has from another test.
      await registry.push(directory);
    });
    afterEach(() => registry.stop());

    it('is found by doctor', async () => {
      expect(await diagnoseEngine({ DOCKER_HOST: rig.dockerHost })).toEqual({
        advice: expect.toBeOneOf([undefined, expect.stringMatching(/^runc 1/)]),
        finding: expect.stringMatching(`^${name} \\d.* at ${rig.socketPath}`),
      });
    });

    it('pulls with a login, and says what to check if the registry refuses', async () => {
      registry.requireLogin('ada:tiger');
      const fields = { image: `${registry.repository}:1` };
      const withLogin = (password: string) => {
        const imageLogin = { username: 'ada', password, registry: undefined };
        return requestOf('a-1', fields, { secrets: { ...NO_SECRETS, imageLogin } });
      };
      await expect(run(requestOf('a-1', fields))).rejects.toMatchObject(
        failure('image_refused', /or set imageLogin/),
      );
      await expect(run(withLogin('lion'))).rejects.toMatchObject(
        failure('image_refused', /^(?!.*lion).*check its imageLogin/),
      );
      expect(await run(withLogin('tiger'))).toBe(directory);
    });

    if (name === 'Podman')
      it.each([
        [{ Env: ['*'] }, /variable "\*" has no value/],
        [{ Entrypoint: ['/sbin/init'] }, /write access to control groups/],
      ])('refuses an image with %j, which Podman treats specially', async (settings, message) => {
        await registry.push(directory, settings);
        await expect(
          run(requestOf('a-1', { image: `${registry.repository}:1` })),
        ).rejects.toMatchObject(failure('runtime_failed', message));
      });

    it('tells an unknown tag from half an image, and pulls again later', async () => {
      const { repository } = registry;
      await expect(run(requestOf('a-1', { image: `${repository}:2` }))).rejects.toMatchObject({
        code: 'image_not_found',
      });
      registry.cutLayers(true);
      const request = requestOf('a-1', { image: `${repository}:1` });
      await expect(run(request)).rejects.toMatchObject({ code: 'image_unavailable' });
      registry.cutLayers(false);
      expect(await run(request)).toBe(directory);
    });

    it('gives up a pull that hangs, and starts other containers meanwhile', async () => {
      const clock = new VirtualClock();
      const init = { node: node.uid, directory: filesDirectory, dockerHost: rig.dockerHost };
      const hurried = new ContainerRuntime({ ...components, clock }, init);
      registry.holdLayers(true);
      let error: unknown;
      hurried.start(requestOf('a-1', { image: `${registry.repository}:1` })).catch((thrown) => {
        error = thrown;
      });
      await until('the layer is asked for', () => registry.layerRequests() > 0);
      await hurried.start(requestOf('b-1', {}));
      expect(error).toBeUndefined();
      clock.advance(limits.imagePullIdleMs);
      await until('it gives up', () => error !== undefined);
      expect(error).toMatchObject(failure('image_unavailable', /no progress for 3m/));
      await hurried.close();
    });

    it('renews `latest` and `always` for new instances, and other images never', async () => {
      const [latest, one] = [registry.repository, `${registry.repository}:1`];
      await run(requestOf('a-1', { image: latest }));
      await run(requestOf('b-1', { image: one }));
      await registry.push('newer');
      for (const imagePullPolicy of ['if-missing', 'never'] as const)
        expect(await run(requestOf(imagePullPolicy, { image: latest, imagePullPolicy }))).toBe(
          directory,
        );
      expect(await run(requestOf('b-2', { image: one }))).toBe(directory);
      expect(await run(requestOf('a-2', { image: latest }))).toBe('newer');
      expect(await run(requestOf('b-3', { image: one, imagePullPolicy: 'always' }))).toBe('newer');
    });

    it('keeps a `latest` that a user has put on the node', async () => {
      await rig.makeBusyboxImage(registry.repository, 'built here');
      expect(await run(requestOf('a-1', { image: registry.repository }))).toBe('built here');
    });

    it('never pulls with `never`', async () => {
      const request = requestOf('a-1', { image: registry.repository, imagePullPolicy: 'never' });
      await expect(run(request)).rejects.toMatchObject(
        failure('node_unsuitable', /is not on the node/),
      );
      expect(registry.layerRequests()).toBe(0);
    });

    it('docker/restart-without-registry: restarts without a registry, and starts with the old image if it is away', async () => {
      const fields: Fields = { image: `${registry.repository}:1`, imagePullPolicy: 'always' };
      await run(requestOf('a-1', fields));
      await node.runtime.stop('a-1', 0);
      await node.restart();
      registry.requireLogin('ada:tiger');
      expect(await run(requestOf('a-1', fields))).toBe(directory);
      await expect(run(requestOf('a-2', fields))).rejects.toMatchObject({ code: 'image_refused' });
      expect(warnings).toEqual([]);
      await registry.stop();
      expect(await run(requestOf('a-2', fields))).toBe(directory);
      expect(warnings).toEqual([expect.stringMatching(/^using the image.*connection refused/)]);
    });
  });
}

/** The options of a container, with or without an engine. */
export function optionConformance(
  name: string,
  rigOf: () => EngineRig | OciRig,
  image: string,
): void {
  describe(`containers with ${name}`, () => {
    useNode(rigOf, image);

    it('runtime/archive-as-user: a stopped container keeps its mounts read-only', async () => {
      const source = join(directory, 'tool');
      await mkdir(source);
      await run(
        requestOf('a-1', {}, { artifacts: [{ path: '/tool', source }] }),
        'ln -s /tool /link',
      );
      await node.runtime.stop('a-1', 0);
      const { signal } = new AbortController();
      const archives = must(await node.runtime.archives?.('a-1', signal), 'archives');
      for (const folder of ['/tool', '/link'])
        await expect(archives.write(folder, archiveOf({ file: 'text' }))).rejects.toThrow();
      for (const path of ['tool/file', 'link/file'])
        await archives.write('/', archiveOf({ [path]: 'text' })).catch(() => undefined);
      expect(await readdir(source)).toEqual([]);
    });

    it.each(['/', '//', '/.'])('writes no file through a read-only mount at %s', async (path) => {
      const source = join(directory, 'tool');
      await mkdir(source);
      const files = [{ path: '/file', text: 'text' }];
      await expect(
        run(requestOf('a-1', { files }, { artifacts: [{ path, source }] })),
      ).rejects.toThrow('a path below /');
      expect(await readdir(source)).toEqual([]);
    });

    it('passes devices, and names a missing device', async () => {
      // Containers may not open this device by default.
      const source = '/dev/loop-control';
      const open =
        'for way in "<" ">"; do sh -c "true $way /dev/a" 2>/dev/null && echo "$way"; done';
      const device = { source, target: '/dev/a' };
      expect(await run(requestOf('a-1', { devices: [device] }), open)).toBe('<\n>');
      const readOnly = { devices: [{ ...device, readOnly: true }] };
      expect(await run(requestOf('a-2', readOnly), open)).toBe('<');
      const missing = requestOf('a-3', { devices: [{ source: '/dev/ttyUSB77' }] });
      await expect(run(missing)).rejects.toMatchObject(
        failure('node_unsuitable', /device \/dev\/ttyUSB77: no such file/),
      );
      expect(await node.found('a-3')).toBeUndefined();
    });

    it('adds and drops capabilities, and names an unknown capability', async () => {
      const capabilities = { drop: ['ALL'], add: ['NET_ADMIN'] };
      const shown = await run(requestOf('a-1', { capabilities }), 'grep CapEff /proc/1/status');
      expect(shown).toMatch(/\s0+1000$/);
      const unknown = requestOf('a-2', { capabilities: { add: ['NET_ADMN'] } });
      await expect(run(unknown)).rejects.toThrow(/NET_ADMN/);
    });

    it('creates device files only with the capability MKNOD', async () => {
      const command = 'mknod /disk b 8 0 2> /dev/null && echo made || echo refused';
      expect(await run(requestOf('a-1', {}), command)).toBe('refused');
      const capabilities = { add: ['MKNOD'] };
      expect(await run(requestOf('a-2', { capabilities }), command)).toBe('made');
    });

    it('opens raw sockets only with the capability NET_RAW', async () => {
      const command = 'arping -c 1 -w 1 -I lo 127.0.0.1 2>&1 | grep -c "not permitted"; true';
      expect(await run(requestOf('a-1', {}), command)).toBe('1');
      const capabilities = { add: ['NET_RAW'] };
      expect(await run(requestOf('a-2', { capabilities }), command)).toBe('0');
    });

    it('gains privileges only with allowPrivilegeEscalation', async () => {
      const command = 'grep NoNewPrivs /proc/self/status | cut -f2';
      expect(await run(requestOf('a-1', {}), command)).toBe('1');
      expect(await run(requestOf('a-2', { allowPrivilegeEscalation: true }), command)).toBe('0');
    });

    it('has folders in memory, with a limit, for any user', async () => {
      const fields = { user: '1000', tmpfs: [{ path: '/new', size: '1Mi' }] };
      const fill = 'head -c 2000000 /dev/zero > /new/a 2>/dev/null; wc -c < /new/a';
      expect(await run(requestOf('a-1', fields), fill)).toBe(String(2 ** 20));
    });

    it('engine options: the program sees them, and no variable of Tendril', async () => {
      const fields: Fields = {
        hostname: 'till',
        shmSize: '8Mi',
        readOnlyRoot: true,
        dns: ['192.0.2.53'],
        dnsSearch: ['shop.example'],
        dnsOptions: ['ndots:3'],
        extraHosts: [{ name: 'printer', address: '192.0.2.9' }],
        securityOptions: ['no-new-privileges:true'],
        sysctls: { 'net.core.somaxconn': 77 },
        // With any ulimit, Podman raises nproc by default, which not every machine allows.
        ulimits: { nofile: { soft: 100, hard: 200 }, nproc: { soft: 4096, hard: 4096 } },
        groupAdd: [4242],
        oomScoreAdjust: 700,
        macAddress: '02:00:00:00:00:42',
        containerLabels: { 'router.domains[0]': 'a' },
        tmpfs: [{ path: '/new', options: ['exec', 'mode=700'] }],
        resources: { limits: { memory: '32Mi', pids: 50 } },
        plainEnvironment: true,
        env: { 'discovery.type': 'single' },
      };
      const request = requestOf('a-1', fields);
      const cgroup = (...files: string[]) => `cd /sys/fs/cgroup; cat ${files.join(' ')}`;
      for (const [script, expected] of [
        ['hostname', /^till$/],
        ['grep /dev/shm /proc/mounts', /size=8192k/],
        ['touch /a 2>&1', /Read-only/],
        ['sort /etc/resolv.conf', /ndots:3.*shop\.example/s],
        // Without an engine, the node's own resolver forwards to `dns` (oci-networks.test.ts).
        ['grep nameserver /etc/resolv.conf', 'docker' in rigOf() ? /192\.0\.2\.53/ : /198\.19\./],
        ['grep printer /etc/hosts', /^192\.0\.2\.9\s/],
        ['cat /proc/1/status', /Groups:[^\n]*4242.*NoNewPrivs:\s1/s],
        ['cat /proc/sys/net/core/somaxconn /proc/1/oom_score_adj', /^77\n700$/],
        ['grep files /proc/1/limits', /100 +200/],
        ['grep /new /proc/mounts', /^(?!.*noexec).*mode=700/],
        [cgroup('pids.max', 'pids/pids.max'), /^50$/m],
        [cgroup('memory.max', 'memory/memory.limit_in_bytes'), /^33554432$/m],
        ['tr "\\0" " " < /proc/1/environ', /^(?!.*TENDRIL).*discovery\.type=single/],
      ] as const)
        expect.soft(await run(request, script), script).toMatch(expected);
      // The Docker API of Podman 4 drops the address.
      if (name === 'Podman') expect(warnings).toContain('Podman may ignore macAddress');
      else expect(await run(request, 'cat /sys/class/net/eth0/address')).toBe(fields.macAddress);
      const rig = rigOf();
      if ('docker' in rig)
        expect(await rig.docker('ps', '-q', '--filter', 'label=router.domains[0]=a')).not.toBe('');
    });

    it('engine options: has a terminal, a stop signal and a port on one address', async () => {
      const port = await freePort();
      const script = 'trap "echo bye; exit" USR1; httpd -p 80; tty; while :; do sleep 0.05; done';
      const fields = {
        command: ['sh', '-c', script],
        tty: true,
        stdinOpen: true,
        stopSignal: 'SIGUSR1',
        ports: [{ containerPort: 80, hostAddress: '127.0.0.9' }],
      };
      await node.runtime.start(requestOf('a-1', fields, { hostPorts: { http: port } }));
      await node.linesUntil('a-1', (line) => line.includes('pts'));
      const statusAt = (host: string) =>
        fetch(`http://${host}:${port}/`).then(
          ({ status }) => status,
          () => null,
        );
      const hosts = ['127.0.0.9', '127.0.0.1', '127.0.0.8'];
      expect(await Promise.all(hosts.map(statusAt))).toEqual([404, 404, null]);
      await node.runtime.stop('a-1', 20_000);
      expect((await node.lines('a-1')).map((line) => line.trim())).toEqual(['/dev/pts/0', 'bye']);
      expect((await node.lines('a-1', { timestamps: true }))[1]).toMatch(/^\S{23}Z bye/);
    });

    it('engine options: shares the namespaces of its node', async () => {
      const shared = { pid: 'host', ipc: 'host', uts: 'host', cgroupns: 'host' } as const;
      const links = ['pid', 'ipc', 'uts'].map((kind) => `/proc/self/ns/${kind}`);
      const script = links.map((link) => `readlink ${link}`).join(';');
      expect((await run(requestOf('a-1', shared), script)).split('\n')).toEqual(
        await Promise.all(links.map((link) => readlink(link))),
      );
    });

    it("engine options: is as privileged as with the engine's own command", async () => {
      const open = 'true < /dev/loop-control && echo opened';
      // Docker 20.10 starts no privileged container on a machine whose root lacks a capability.
      const causeOf = (error: unknown) => /unable to apply caps/.exec(String(error))?.[0] ?? error;
      const rig = rigOf();
      const plain =
        'fixture' in rig
          ? 'opened'
          : await rig.docker('run', '--rm', '--privileged', image, 'sh', '-c', open).catch(causeOf);
      expect(['opened', 'unable to apply caps']).toContain(plain);
      expect(await run(requestOf('a-1', { privileged: true }), open).catch(causeOf)).toBe(plain);
    });

    it('sets the rules of a container when a start that failed at them is retried', async () => {
      const addresses: string[] = [];
      const admit = async (client: Client) => {
        if (!('address' in client) || !client.address || client.address === NO_ADDRESS)
          return undefined;
        if (addresses.push(client.address) === 1) throw new Error('nft did not finish');
        return undefined;
      };
      const request = requestOf(
        'a-1',
        { command: ['sleep', '600'] },
        { network: { hosts: {}, admit } },
      );
      await expect(node.runtime.start(request)).rejects.toThrow('nft did not finish');
      await node.runtime.start(request);
      expect(addresses).toHaveLength(2);
    });

    it('listens in the network of its node, and finds used services by name', async () => {
      const port = await freePort();
      const clients: Client[] = [];
      const network = {
        hosts: { db: '127.77.0.1' },
        admit: async (client: Client) => void clients.push(client),
      };
      const command = ['sh', '-c', 'until [ -e /go ]; do sleep 0.05; done; httpd -f -p $PORT -h /'];
      const fields = { hostNetwork: true, ports: [{}], command };
      const request = requestOf('a-1', fields, { hostPorts: { http: port }, network });
      const { ports } = request.assignment.spec;
      expect(await run(request, 'readlink /proc/1/ns/net')).toBe(
        await readlink('/proc/self/ns/net'),
      );
      expect(await run(request, 'grep db /etc/hosts')).toMatch(/^127\.77\.0\.1\s+db$/m);
      expect(await readFile('/etc/hosts', 'utf8')).not.toContain('127.77.0.1');
      expect(clients).toEqual([{ uid: null }]);
      expect(await node.runtime.closedPorts('a-1', ports)).toHaveLength(1);
      await run(request, 'touch /index.html /go');
      await until('it answers', () => answers(port));
      await until(
        'it is open',
        async () => (await node.runtime.closedPorts('a-1', ports)).length < 1,
      );
      const listening = await node.runtime.listeningProcess('a-1', ports);
      expect(listening).toEqual({ pid: expect.any(Number), ports: [port], proxy: undefined });
    });
  });
}
