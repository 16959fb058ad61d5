/** The same spec has the same rights, mounts and data with Docker and without an engine. */
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { ContainerFolders } from '../../../src/adapters/oci/container-folders.ts';
import { containerFixture } from '../../conformance/container-fixture.ts';
import { chooseOciProgram, useOciRig } from '../../conformance/oci-fixture.ts';
import { RuntimeNode, until } from '../../conformance/runtime-node.ts';
import { loadImage } from '../../rig/debian-image.ts';
import { type EngineRig, startDockerRig } from '../../rig/docker.ts';
import { requireLeases } from '../../rig/leases.ts';
import { inOwnNetwork } from '../../rig/own-network.ts';
import { buildPostgresImage } from '../../rig/postgres-image.ts';

const IMAGE = 'busybox:1';
const STATUS = 'grep -E "^(Cap|Uid|Gid|Groups|NoNewPrivs|Seccomp:|Umask|SigBlk)"';
const VIEWS = [
  `${STATUS} /proc/1/status`,
  `${STATUS} /proc/self/status`,
  'cut -d" " -f5,6 /proc/1/mountinfo | sort',
  'stat -c "%n %a %t:%T" / /dev/*; ls /proc/1/fd /proc/self/fd',
  'strings /proc/1/environ | grep -v HOSTNAME | sort',
  'find / -xdev ! -path "/bin/*" | sort | xargs stat -c "%N %F %a %u:%g"',
  'sed "s/$(hostname)/SELF/" /etc/hostname /etc/hosts | grep -v "^[0-9.]*.SELF" | sort',
  'for name in localhost $(hostname); do ping -c1 -W1 $name 2>&1 | grep -c ^PING; done',
  'pwd; cat /proc/self/oom_score_adj /proc/sys/kernel/domainname',
  'cd /proc/sys/net/ipv4; cat ping_group_range ip_unprivileged_port_start',
  'cd /sys/fs/cgroup; sort devices/devices.list; cat cpu/cpu.cfs_quota_us memory/*limit_in_bytes',
];
/** Stricter than in Docker 20.10: the root is nodev, more is masked, and the console is denied. */
const STRICTER = /^\/(proc\/interrupts|sys\/devices\/\S+)? |^c 5:1 /;
/** On x86-64: obsolete calls, io_uring, which Docker has since blocked, and rare sockets. */
const ONLY_DOCKER = /^((212|214|215|425|426|427)\(0\)|41\((?!(1|2|10|16|17)\))\d+\))$/;
/** name_to_handle_at, memory protection keys, and what Linux 6.5 to 6.10 have added. */
const NEWER_THAN_DOCKER = /^(303|329|330|331|45[1-6]|462)\(0\)$/;

inOwnNetwork('containers without an engine are like those of Docker', import.meta.filename, () => {
  const oci = useOciRig(IMAGE);
  const directory = mkdtempSync(join(tmpdir(), 'tendril-like-'));
  let engine: EngineRig;
  let docker: RuntimeNode;
  let own: RuntimeNode;

  beforeAll(async () => {
    engine = await startDockerRig({ own: true });
    await engine.makeBusyboxImage(IMAGE);
    execFileSync('gcc', ['-static', '-o', join(directory, 'probe'), 'test/rig/syscall-probe.c']);
    docker = new RuntimeNode(containerFixture(engine, IMAGE), directory, `docker-${Date.now()}`);
    own = new RuntimeNode(oci.fixture, directory, `own-${Date.now()}`);
    for (const node of [docker, own]) await node.open();
  });
  beforeAll(() => chooseOciProgram('runc')); // as Docker does
  afterAll(async () => {
    for (const node of [docker, own]) await node?.dispose();
    await engine?.stop();
    rmSync(directory, { recursive: true });
  });

  async function observe(node: RuntimeNode, fields: object) {
    const { request } = await node.start('a-1', {
      runtime: 'container',
      image: IMAGE,
      command: ['sleep', '1000'],
      mounts: [{ source: join(directory, 'probe'), target: '/probe', readOnly: true }],
      resources: { cpu: 0.9, memory: '16Mi', limits: { memory: '64Mi' } },
      ...fields,
    });
    const { lines } = await node.execute(request, `exec 2>&1; ${VIEWS.join(';')}`);
    const { lines: calls } = await node.execute(request, '/probe');
    await node.runtime.remove('a-1');
    // Under Docker, old versions of runc give a tmpfs the mode of the folder below it.
    const isCompared = (line: string) => !('tmpfs' in fields && line.startsWith('/tmp directory'));
    return { calls, view: lines.filter((line) => !STRICTER.test(line) && isCompared(line)) };
  }

  test.each([
    {},
    { user: '1000:20', groupAdd: [7], workingDir: '/new', readOnlyRoot: true, domainname: 'shop' },
    { capabilities: { drop: ['ALL'] }, tmpfs: [{ path: '/tmp' }], init: true, ipc: 'none' },
    { capabilities: { add: ['SYS_ADMIN', 'SYS_TIME'] }, deviceCgroupRules: ['c 188:* rw'] },
    { securityOptions: ['seccomp=unconfined', 'systempaths=unconfined'], tty: true },
    {
      files: [{ path: '/etc/shop/settings', text: '', uid: 7, readOnly: true }],
      extraHosts: [{ name: 'printer', address: '192.0.2.9' }],
    },
  ])('files, mounts, names, capabilities and system calls with %j', async (fields) => {
    const [expected, found] = [await observe(docker, fields), await observe(own, fields)];
    // Docker leaves the rest of /proc to AppArmor.
    const isAdded = (line: string) =>
      /^\/proc\/[^/ ]+ ro/.test(line) && !expected.view.includes(line);
    expect.soft(found.view.filter((line) => !isAdded(line))).toEqual(expected.view);
    expect(found.calls.length).toBeGreaterThan(300);
    if (!('securityOptions' in fields))
      for (const family of [21, 30, 38, 40]) expect(found.calls).not.toContain(`41(${family})`);
    const extra = (one: string[], other: string[], known: RegExp) =>
      one.filter((call) => !other.includes(call) && !known.test(call));
    expect.soft(extra(found.calls, expected.calls, NEWER_THAN_DOCKER)).toEqual([]);
    expect.soft(extra(expected.calls, found.calls, ONLY_DOCKER)).toEqual([]);
  });

  test('a device works inside a mount, and `/` keeps its mode across a reboot', async () => {
    const spec = {
      runtime: 'container' as const,
      image: IMAGE,
      command: ['sleep', '1000'],
      tmpfs: [{ path: '/ports' }],
      devices: [{ source: '/dev/zero', target: '/ports/scale' }],
    };
    for (const node of [docker, own]) {
      const { request } = await node.start('a-1', spec);
      await node.execute(request, 'chmod 751 /');
      await node.runtime.stop('a-1', 0);
      if (node === own)
        await new ContainerFolders(own.uid, join(directory, 'container/a-1')).unmount();
      await node.runtime.start(request);
      const { lines } = await node.execute(request, 'stat -c "%a %F" / /ports/scale');
      await node.runtime.remove('a-1');
      expect(lines).toEqual(['751 directory', '666 character special file']);
    }
  });

  test.each([
    [[], []],
    [['LEASE'], ['lease', 'disguised lease']],
  ])('unlike in Docker, a file lease needs its capability: %j', async (add, leases) => {
    requireLeases();
    const source = join(directory, 'lease-probe');
    execFileSync('gcc', ['-static', '-o', source, 'test/rig/lease-probe.c']);
    const mounts = [{ source, target: '/probe', readOnly: true }];
    const { calls } = await observe(own, { capabilities: { add }, mounts });
    expect(calls).toEqual(['flags', 'duplicate', ...leases]);
  });

  test('Postgres keeps its rows when the node changes its backend, in both directions', async () => {
    const cached = await buildPostgresImage();
    const image = await loadImage(engine, cached);
    execFileSync('tar', ['-xf', cached.archive, '-C', directory]);
    const { config } = JSON.parse(readFileSync(join(directory, 'config.json'), 'utf8'));
    await oci.addImage(image, [join(directory, 'layer.tar')], config);
    const volumes = join(directory, 'db/image-volumes');
    mkdirSync(volumes, { recursive: true });
    const spec = {
      runtime: 'container' as const,
      image,
      env: { POSTGRES_PASSWORD: 'tiger' },
      resources: { cpu: 1 },
      health: { engine: { test: 'pg_isready -U postgres', interval: '1s' } },
    };
    const sql =
      'create table if not exists t (a int); insert into t values (1); select sum(a) from t';
    for (const [at, node] of [own, docker, own].entries()) {
      const id = `db-${at}`;
      const { request } = await node.start(id, spec, undefined, {
        placeImageVolumes: async () => volumes,
      });
      await until(
        'it is healthy',
        async () => (await node.runtime.engineHealth?.(id))?.status === 'healthy',
        90_000,
      );
      expect((await node.execute(request, `psql -U postgres -Atc '${sql}'`)).lines).toContain(
        `${at + 1}`,
      );
      await node.runtime.stop(id, 60_000);
      expect((await node.lines(id)).join()).toMatch(/fast shutdown.*is shut down/);
      await node.runtime.remove(id);
    }
  }, 240_000);
});
