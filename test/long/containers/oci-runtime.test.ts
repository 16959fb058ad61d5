/** Hostile images, crashes, health checks and copies, for containers without an engine. */

import { execFileSync, spawn, spawnSync } from 'node:child_process';
import {
  closeSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  readdirSync,
  readFileSync,
  rmSync,
  statfsSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { availableParallelism, tmpdir } from 'node:os';
import { join } from 'node:path';
import { buffer, text } from 'node:stream/consumers';
import { afterEach, beforeAll, beforeEach, describe, expect, onTestFinished, test } from 'vitest';
import { ContainerCgroups } from '../../../src/adapters/oci/container-cgroups.ts';
import { ContainerFolders } from '../../../src/adapters/oci/container-folders.ts';
import { findOciProgram } from '../../../src/adapters/oci/machine-support.ts';
import { startMonitor } from '../../../src/adapters/oci/monitor.ts';
import { isEnded, readOrNull, readStat } from '../../../src/adapters/shared/linux/proc.ts';
import { LogFile } from '../../../src/adapters/shared/supervisor/logs/log-file.ts';
import { systemClock } from '../../../src/adapters/system-clock/clock.ts';
import { must } from '../../../src/core/base/assert.ts';
import { chooseOciProgram, type OciRig, useOciRig } from '../../conformance/oci-fixture.ts';
import { NO_SECRETS, RuntimeNode, until } from '../../conformance/runtime-node.ts';
import { archiveOf } from '../../rig/archives.ts';
import { inOwnNetwork } from '../../rig/own-network.ts';
import { throughout } from '../../rig/until.ts';

const BASE = {
  runtime: 'container' as const,
  image: 'busybox:1',
  command: ['sleep', '1000'],
  resources: { cpu: 1 },
};
const sh = (script: string) => ({ ...BASE, command: ['sh', '-c', script] });

let rig: OciRig;
let directory: string;
let node: RuntimeNode;

/** Returns a spec whose image has what the script creates, on top of busybox. */
async function withImage(script: string, config: object = {}) {
  const cwd = mkdtempSync(join(directory, 'layer-'));
  execFileSync('sh', ['-ec', `${script}; tar -cf - . >"$0.tar"`, cwd], { cwd });
  await rig.addImage('own:1', [rig.busyboxTar, `${cwd}.tar`], config);
  return { ...BASE, image: 'own:1' };
}

async function start(...request: Parameters<RuntimeNode['start']>) {
  const started = await node.start(...request);
  return async (script: string) => (await node.execute(started.request, script)).lines.join(' ');
}

async function processesOf(id: string) {
  const { pid } = must(await node.runtime.listeningProcess(id, []), 'a program');
  return { pid, monitor: must(readStat(pid), 'a process').parent };
}

const archivesOf = async (id: string) =>
  must(await node.runtime.archives?.(id, new AbortController().signal), 'archives');
const folderOf = (id: string) => join(directory, 'container', id);

inOwnNetwork('containers without an engine withstand faults', import.meta.filename, () => {
  rig = useOciRig(BASE.image);
  beforeAll(() => chooseOciProgram('crun'));
  beforeEach(async () => {
    directory = mkdtempSync(join(tmpdir(), 'tendril-a,b:'));
    node = new RuntimeNode(rig.fixture, directory, `uid-${Date.now()}`);
    await node.open();
  });
  afterEach(async () => {
    await node.dispose();
    rmSync(directory, { recursive: true });
  });

  test('a container survives if the agent asks for its address before it opens the runtime', async () => {
    await start('a-1', BASE);
    const { pid } = await processesOf('a-1');
    const before = await node.runtime.networkClient?.('a-1');
    await node.runtime.close();
    node.runtime = rig.fixture.create(directory, node.uid);
    const asked = node.runtime.networkClient?.('a-1');
    await throughout('the container runs', () => !isEnded(readStat(pid)), 500);
    await node.open();
    expect(await asked).toMatchObject({ address: before?.address });
  });

  test.each(['', '../'.repeat(12)])('oci/paths-stay-inside: links to %s/', async (up) => {
    const [outside, source] = [join(directory, 'outside'), join(directory, 'volume')];
    for (const folder of [outside, source]) mkdirSync(folder);
    writeFileSync(join(outside, 'passwd'), 'spy:x:7:7::/:\n');
    const spec = await withImage(
      `mkdir etc; ln -s ${up}${outside} out; ln -s /out/passwd etc/passwd; ln -s loop loop
        ln -s /gone/resolver etc/resolv.conf`,
      { WorkingDir: '/out/work' },
    );
    await expect(start('a-1', { ...spec, user: 'spy' })).rejects.toThrow('has no user spy');
    await expect(start('a-1', { ...spec, workingDir: '/loop' })).rejects.toThrow('too many links');
    const files = [{ path: '/out/file', text: 'text' }];
    await start('a-1', { ...spec, files });
    const archives = await archivesOf('a-1');
    await archives.write('/out', archiveOf({ copied: 'text', [`${up}${outside}/dots`]: '' }));
    expect(await text(node.runtime.readFile('a-1', `${outside}/copied`))).toBe('text');
    await expect(text(node.runtime.readFile('a-1', '/out/passwd'))).rejects.toMatchObject({
      code: 'not_found',
    });
    expect(await text(archives.read('/out'))).not.toContain('spy');
    await start('a-2', { ...spec, files, workingDir: '/' }, undefined, {
      volumes: [{ path: '/out', source }],
    });
    expect([readdirSync(outside), readdirSync(source)]).toEqual([['passwd'], ['file']]);
  });

  test('takes the user, groups, command and VOLUMEs of a task from its image', async () => {
    const accounts =
      'printf "1000:x:0:0::/:\\nada:x:5:6::/home:\\nbig:x:4294967296:0::/:" >etc/passwd';
    const config = { User: 'ada', Entrypoint: ['echo', 'a'], Cmd: ['b'], Volumes: { '/v': {} } };
    const spec = await withImage(
      `mkdir etc; ${accounts}; echo staff:x:9:bob,ada >etc/group`,
      config,
    );
    const id = {
      entrypoint: ['sh', '-c', 'touch /v/a && echo $(id -u; id -G) $HOME $#'],
      readOnlyRoot: true,
    };
    const cases = [
      [{}, 'a b'],
      [{ command: ['c'] }, 'a c'],
      [id, '5 6 9 /home 0'],
      [{ ...id, user: '1000:staff' }, '1000 9 / 0'],
    ];
    for (const [at, [fields, line]] of cases.entries()) {
      await start(`a-${at}`, Object.assign({ ...spec, command: undefined }, fields));
      expect(await node.linesUntil(`a-${at}`, () => true)).toEqual([line]);
    }
    await expect(start('b-1', { ...spec, user: 'big' })).rejects.toThrow('has no user big');
  });

  test('refuses what needs an engine, and an image whose user file is a pipe', async () => {
    await expect(start('a-1', { ...BASE, engineRuntime: 'kata' })).rejects.toMatchObject({
      code: 'node_unsuitable',
      message: expect.stringContaining('engineRuntime kata'),
    });
    await expect(start('a-1', await withImage('mkdir etc; mkfifo etc/passwd'))).rejects.toThrow(
      'not a regular file',
    );
  });

  test('no device file gives access, to the container or to the node', async () => {
    const spec = await withImage('mknod shipped c 1 3');
    const run = await start('a-1', { ...spec, capabilities: { add: ['MKNOD'] } });
    expect(await run('mknod /null c 1 3; cat /shipped')).toContain('No such file');
    const { root } = new ContainerFolders(node.uid, folderOf('a-1'));
    expect(() => readFileSync(join(root, 'null'))).toThrow('EACCES');
    expect(await run('mknod /dev/a c 10 237; cat /dev/a')).toContain('not permitted');
  });

  test('oci/no-host-descriptors: any user can reopen the output, which truncates nothing', async () => {
    const run = await start('a-1', {
      ...sh('echo a; echo b >/dev/stdout; echo c >/dev/stderr; exec cat'),
      user: '7',
      stdinOpen: true,
      ulimits: { cpu: { soft: -1, hard: -1 } },
    });
    expect(await node.linesUntil('a-1', (line) => line === 'c')).toEqual(['a', 'b', 'c']);
    expect(await run('for fd in /proc/1/fd/*; do readlink $fd; done >/dev/stdout')).toMatch(
      /^(pipe:\S+ ?){3}$/,
    );
    expect(await run('ulimit -t; cat /proc/self/oom_score_adj')).toBe('unlimited 500');
  });

  test("oci/no-host-descriptors: root cannot change the node's /dev/null or /proc", async () => {
    const run = await start('a-1', BASE);
    // Each file gets the mode that it has, so that a failure does not harm this machine.
    const listChangeable = (paths: string) =>
      run(`for one in ${paths}; do
        chmod $(stat -Lc %a $one) $one && stat -Lc %d:%i $one; done 2>/dev/null`);
    const { dev, ino } = statSync('/dev/null');
    const devices = await listChangeable('/proc/self/fd/0 /proc/1/fd/0 /proc/keys /dev/null');
    expect(devices).toMatch(/^\d+:\d+/);
    expect(devices.split(' ')).not.toContain(`${dev}:${ino}`);
    expect(await listChangeable('/proc/meminfo /proc/stat /proc/sysvipc/shm')).toBe('');
  });

  test('runtime/no-secrets-on-disk: the bundle is in memory, and goes with the program', async () => {
    const env = { PASSWORD: `tiger${Date.now()}` };
    const secrets = { ...NO_SECRETS, env };
    expect(await (await start('a-1', BASE, secrets))('echo $PASSWORD')).toBe(env.PASSWORD);
    const memory = join(new ContainerFolders(node.uid, folderOf('a-1')).bundle, '../..');
    const search = () =>
      `${spawnSync('grep', ['-rl', env.PASSWORD, directory, memory]).stdout}`.match(/.+/g) ?? [];
    expect(new Set(search().map((path) => statfsSync(path).type))).toEqual(
      new Set([statfsSync('/dev/shm').type]),
    );
    await node.runtime.stop('a-1', 0);
    expect(search()).toEqual([]);
  });

  test('reports a lack of memory, a killed monitor and a shutdown as such', async () => {
    await start('a-1', {
      ...BASE,
      command: ['tail', '/dev/zero'],
      resources: { cpu: 1, memory: '16Mi' },
    });
    for (const signal of ['SIGKILL', 'SIGTERM']) {
      const id = signal.toLowerCase();
      await start(id, {
        ...sh('trap "exit 0" INT; echo ready; sleep 1000 & wait'),
        stopSignal: 'INT',
      });
      await node.linesUntil(id, () => true);
      const { monitor, pid } = await processesOf(id);
      process.kill(monitor, signal);
      await until('it has exited', () => node.exitsOf(id).length > 0);
      expect(node.exitsOf(id)).toMatchObject([{ exitCode: null, isInterrupted: true }]);
      expect(isEnded(readStat(pid))).toBe(true);
    }
    await until('it has exited', () => node.exitsOf('a-1').length > 0);
    expect(node.exitsOf('a-1')).toEqual([
      { exitCode: 137, reason: 'killed by SIGKILL (out of memory)' },
    ]);
  });

  test("with the node's PID namespace, the exit of the program ends its children", async () => {
    await start('a-1', { ...sh('sleep 1000 & echo $!; exit 3'), pid: 'host' });
    await until('it has exited', () => node.exitsOf('a-1').length > 0, 20_000);
    expect(isEnded(readStat(Number(await node.lines('a-1'))))).toBe(true);
  });

  test.each([rmSync, (path: string) => writeFileSync(path, '')])(
    'oci/start-from-any-state: lost or torn records leave no second copy (%#)',
    async (damage) => {
      await start('a-1', BASE);
      const { pid } = await processesOf('a-1');
      await node.restart(async () => {
        for (const file of ['instance.json', 'container.json']) damage(join(folderOf('a-1'), file));
      });
      expect(isEnded(readStat(pid))).toBe(true);
      expect(await (await start('a-1', BASE))('echo up')).toBe('up');
    },
  );

  test('keeps the changes to an image until the image is replaced, even with many layers', async () => {
    await (await start('a-1', BASE))('touch /kept');
    await node.runtime.stop('a-1', 0);
    writeFileSync(join(folderOf('a-1'), 'container.json'), '');
    expect(await (await start('a-1', BASE))('ls /kept')).toBe('/kept');
    await node.runtime.stop('a-1', 0);
    const tars = Array.from({ length: 20 }, (_, at) => join(directory, `${at}.tar`));
    for (const [at, tar] of tars.entries())
      writeFileSync(tar, await buffer(archiveOf({ top: `${at}` })));
    await rig.addImage('deep:1', [rig.busyboxTar, ...tars]);
    expect(
      await (await start('a-1', { ...BASE, image: 'deep:1' }))('[ -e /kept ] || cat /top'),
    ).toBe('19');
  });

  test('an interrupted container is killed after its stopGrace', async () => {
    const script = 'trap "sleep 3; echo saved" TERM; echo ready; while :; do sleep 9 & wait; done';
    await start('a-1', { ...sh(script), stopGrace: '6s' });
    await node.linesUntil('a-1', () => true);
    process.kill((await processesOf('a-1')).monitor, 'SIGTERM');
    await until('it has exited', () => node.exitsOf('a-1').length > 0, 20_000);
    expect(await node.lines('a-1')).toEqual(['ready', 'saved']);
  });

  test.each([
    ['true', ['/dev']],
    ['true', ['/proc']],
    ['true', ['/sys']],
    ['ln -s /dev v', ['/v']],
    ['mkdir v; ln -s /dev/pts v/in', ['/v', '/v/in']],
    ['mkdir v; ln -s v dev', ['/v']],
  ])('oci/kernel-mounts-stay: %s, with volumes at %j', async (script, paths) => {
    const Volumes = Object.fromEntries(paths.map((path) => [path, {}]));
    await expect(start('a-1', await withImage(script, { Volumes }))).rejects.toThrow(
      /would replace|link in the image/,
    );
  });

  describe.each(['crun', 'runc'])('while %s starts a container', (name) => {
    let shared: string;
    const mountAt = (target: string, readOnly = false) => ({ source: shared, target, readOnly });
    /** A wrapper stands for another container that wins the race. */
    const aroundCreate = (before: string, after = '') => {
      const run = `${findOciProgram()} "$@"`;
      const lines = [
        '#!/bin/sh',
        `[ $3 = create ] || exec ${run}`,
        before,
        `${run} || exit`,
        after,
      ];
      writeFileSync(join(shared, name), lines.join('\n'), { mode: 0o755 });
      process.env.PATH = `${shared}:${process.env.PATH}`;
    };

    beforeEach(() => {
      shared = mkdtempSync(join(tmpdir(), 'tendril-shared-'));
      onTestFinished(() => rmSync(shared, { recursive: true }));
      onTestFinished(chooseOciProgram(name));
    });

    test.each(['/', '/dev', '/proc/sys/net'])(
      'oci/mount-by-descriptor: a link to %s',
      async (to) => {
        aroundCreate(`ln -s ${to} ${shared}/in`);
        await expect(
          start('a-1', { ...BASE, mounts: [mountAt('/v'), mountAt('/v/in')] }),
        ).rejects.toThrow('cannot mount /v/in: a link appeared');
        expect(readdirSync(shared).sort()).toEqual([name, 'in'].sort());
      },
    );

    test('oci/check-before-run: a mount point is renamed', async () => {
      aroundCreate('', `mv ${shared}/in ${shared}/out`);
      const spec = { ...sh('touch /v/ran'), mounts: [mountAt('/v'), mountAt('/v/in')] };
      await expect(start('a-1', spec)).rejects.toThrow('/v/in was replaced');
      expect(readdirSync(shared)).not.toContain('ran');
    });

    test("oci/private-top-folder: a descriptor of the last run's root cannot replace /dev", async () => {
      await start('a-1', BASE);
      const fd = openSync(`/proc/${(await processesOf('a-1')).pid}/root`, 'r');
      onTestFinished(() => closeSync(fd));
      await node.runtime.stop('a-1', 0);
      const dev = `/proc/${process.pid}/fd/${fd}/dev`;
      // A lookup of the new name would move even a folder that is open or has a mount.
      const { root } = new ContainerFolders(node.uid, folderOf('a-1'));
      aroundCreate(`mv ${dev} ${dev}2; ln -s ${shared} ${dev}; ls ${root}/dev2`);
      expect(await (await start('a-1', BASE))('stat -c %F /dev')).toBe('directory');
      expect(readdirSync(shared)).toEqual([name]);
    });

    test.each([
      ['/dev', '/dev/in'],
      ['/sys', '/sys/fs/cgroup'],
    ])("a tmpfs at %s hides the image's links from every mount", async (path, link) => {
      const spec = await withImage(`mkdir -p dev sys/fs; ln -s / .${link}; ln -s ${link} v`);
      execFileSync('ln', ['-s', shared, join(shared, 'dev')]);
      await start('a-1', { ...spec, mounts: [mountAt('/v')], tmpfs: [{ path, options: ['dev'] }] });
      expect(readdirSync(shared)).toEqual(['dev']);
    });

    test('a limit of one process leaves room for the hook', async () => {
      const script = 'cd /sys/fs/cgroup; cd pids 2>&-; read max <pids.max; echo $max';
      await start('a-1', { ...sh(script), resources: { limits: { pids: 1 } } });
      await node.linesUntil('a-1', (line) => line === '1');
    });

    test("moved mounts keep their options, and the hook ignores the container's variables", async () => {
      const run = await start('a-1', {
        ...BASE,
        env: { PERL5OPT: '-Mmissing' },
        readOnlyRoot: true,
        workingDir: '/t/rw/new',
        tmpfs: [
          { path: '/t', options: ['ro'] },
          { path: '/u', options: ['ro', 'rw'] },
        ],
        mounts: [mountAt('/t/rw'), mountAt('/ro', true)],
      });
      expect(
        await run('for d in / /t /ro /u /t/rw .; do touch $d/x 2>/dev/null && echo $d; done'),
      ).toBe('/u /t/rw .');
    });
  });

  test.each(['crun', 'runc'])('%s refuses socketcall, which hides the family', async (program) => {
    const probe = join(import.meta.dirname, '../../rig/socketcall-probe.c');
    const spec = await withImage(`PATH=/usr/bin gcc -static -o probe ${probe}`);
    onTestFinished(chooseOciProgram(program));
    expect(await (await start('a-1', spec))('/probe')).toBe('socket allowed socketcall refused');
  });

  test('a small CPU limit has a long period during the start, and the usual one afterwards', async () => {
    const run = await start('a-1', { ...BASE, resources: { cpu: 0.1 } });
    const { bundle } = new ContainerFolders(node.uid, folderOf('a-1'));
    const { linux } = JSON.parse(readFileSync(join(bundle, 'config.json'), 'utf8'));
    expect(linux.resources.cpu).toEqual({ quota: 100_000, period: 1_000_000 });
    const files = 'cpu.max cpu/cpu.cfs_quota_us cpu/cpu.cfs_period_us';
    expect(await run(`cd /sys/fs/cgroup; cat ${files} 2>/dev/null`)).toBe('10000 100000');
  });

  test('a container is adopted although its record cannot be read', async () => {
    await start('a-1', BASE);
    const before = await processesOf('a-1');
    await node.restart(async () => {
      // Reading the start of a process's memory fails with EIO.
      execFileSync('ln', ['-sf', '/proc/self/mem', join(folderOf('a-1'), 'instance.json')]);
    });
    expect(await processesOf('a-1')).toEqual(before);
  });

  test('a stop is not confirmed while processes of an exited container remain', async () => {
    await start('a-1', BASE);
    await node.runtime.stop('a-1', 0);
    const groups = new ContainerCgroups(node.uid).foldersOf('a-1');
    const group = must(
      groups.find((one) => !one.includes('cpuset')),
      'a control group',
    );
    const { pid = 0 } = spawn('sleep', ['100']);
    mkdirSync(group, { recursive: true });
    writeFileSync(join(group, 'cgroup.procs'), `${pid}`);
    await node.runtime.stop('a-1', 0);
    expect(readOrNull(join(group, 'cgroup.procs'))).toBeNull();
  });

  test('a container starts again on a full disk, after a reboot and beside a growing log', async () => {
    const host = (script: string) =>
      execFileSync('sh', ['-ec', script, directory], { stdio: 'pipe' });
    await node.restart(async () => {
      host('truncate -s 16M "$0/disk"; mkfs.ext4 -q -m 0 "$0/disk"; mount "$0/disk" "$0"');
    });
    const fill = () =>
      host('cd "$0"; for n in 1 2 3; do sync -f .; dd if=/dev/zero bs=1k >>$n || :; done');
    try {
      const spec = { ...BASE, files: [{ path: '/settings', text: 'text' }] };
      await start('a-1', spec);
      await node.runtime.stop('a-1', 0);
      await node.restart(async () => {
        await new ContainerFolders(node.uid, folderOf('a-1')).unmount();
        rmSync(join(folderOf('a-1'), 'exit'));
        fill();
      });
      const run = await start('a-1', spec);
      expect(await run('grep -o " / overlay r." /proc/mounts; cat /settings')).toContain('rw text');
      const script = 'while sleep 0.01; do printf %1024s >>log; done';
      const logger = spawn('sh', ['-c', script], { cwd: directory, stdio: 'ignore' });
      onTestFinished(() => void logger.kill());
      for (let restarts = 0; restarts < 3; restarts += 1) {
        await node.runtime.stop('a-1', 0);
        fill();
        expect(await (await start('a-1', spec))('cat /settings')).toBe('text');
      }
      fill();
      await expect(start('a-2', spec)).rejects.toMatchObject({ code: 'disk_full' });
    } finally {
      await node.runtime.remove('a-1');
      host('umount --lazy "$0"');
    }
  });

  test('the number of processes is limited by default', async () => {
    const run = await start('a-1', BASE);
    expect(await run('cd /sys/fs/cgroup; cat pids.max pids/pids.max 2>&-')).toMatch(/^\d+$/);
  });

  test('oci/no-unrecorded-container', async () => {
    await start('a-1', {
      ...BASE,
      hostNetwork: true,
      mounts: ['/etc/hosts', '/etc/resolv.conf'].map((target) => ({ source: '/dev/null', target })),
    });
    const folders = new ContainerFolders(node.uid, folderOf('a-1'));
    const { bundle } = folders;
    const config = readFileSync(join(bundle, 'config.json'));
    await node.runtime.stop('a-1', 0);
    folders.createBundle();
    writeFileSync(join(bundle, 'config.json'), config);
    await startMonitor(systemClock, {
      id: 'a-1',
      bundle,
      runtime: folders.runtimeOf(folders.requireState()),
      exitFile: join(directory, 'exit'),
      stopSignal: 15,
      graceMs: 0,
      input: 'closed',
      log: new LogFile(directory, 1_000),
      onCreated: async () => undefined,
      onStarted: (monitor) => monitor.stdio[3]?.destroy(), // as if tendril had crashed
    });
    const pid = Number(readFileSync(join(bundle, 'pid'), 'utf8'));
    await until('the container is gone', () => isEnded(readStat(pid)));
  });

  test("health.engine completes the image's check, and keeps its status over a restart", async () => {
    const Test = ['CMD-SHELL', '[ ! -e /hang ] || sleep 999; cat /ok'];
    const spec = await withImage('true', { Healthcheck: { Test, Interval: 1e8, Timeout: 3e9 } });
    const run = await start('a-1', {
      ...spec,
      health: { engine: { retries: 1, startPeriod: '1h', startInterval: '1s' } },
    });
    const health = async () =>
      Object.values((await node.runtime.engineHealth?.('a-1')) ?? {}).join();
    await until('a failure is excused', async () => /^starting.*No such file/.test(await health()));
    await run('touch /ok');
    await until('it is healthy', async () => (await health()) === 'healthy,');
    await node.restart();
    expect(await health()).toBe('healthy,');
    await run('touch /hang');
    await until('it times out', async () => /^unhealthy,no result/.test(await health()));
    expect(Number(await run('pidof sleep | wc -w'))).toBeLessThan(3);
  });

  test('blocked starts do not hold up another container until their timeout', async () => {
    onTestFinished(chooseOciProgram('runc'));
    const source = mkdtempSync(join(directory, 'etc-'));
    execFileSync('mkfifo', [join(source, 'passwd')]);
    const pipe = openSync(join(source, 'passwd'), 'r+');
    const volumes = [{ path: '/etc', source }];
    const ids = Array.from({ length: 4 * availableParallelism() }, (_, at) => `b-${at}`);
    const blocked = ids.map((id) => start(id, BASE, undefined, { volumes }).catch(() => null));
    await until(
      'all are blocked',
      () => new ContainerCgroups(node.uid).listIds().length === ids.length,
    );
    const first = await Promise.race([start('a-1', BASE).then(() => 'a-1'), ...blocked]);
    rmSync(join(source, 'passwd'));
    closeSync(pipe);
    await Promise.all(blocked);
    expect(first).toBe('a-1');
  });

  test('keeps changed and deleted files if a crash interrupts the replacement of the top folder', async () => {
    const spec = await withImage('touch deleted');
    await (await start('a-1', spec))('rm /deleted; touch /moved /left; chown 5 /; chmod 1777 /');
    await node.runtime.stop('a-1', 0);
    const folders = new ContainerFolders(node.uid, folderOf('a-1'));
    await folders.unmount();
    const script = 'mv upper retired; mkdir upper; mv retired/moved upper';
    execFileSync('sh', ['-ec', script], { cwd: folders.writable });
    expect(await (await start('a-1', spec))('ls deleted left moved 2>&-; stat -c %u:%a /')).toBe(
      'left moved 5:1777',
    );
  });

  test('fills a volume from the image, and never from what a run has written', async () => {
    const spec = await withImage('mkdir v; touch v/image');
    await (await start('a-1', spec))('touch /v/run');
    await node.runtime.stop('a-1', 0);
    const source = mkdtempSync(join(directory, 'volume-'));
    await start('a-1', spec, undefined, { volumes: [{ path: '/v', source }] });
    expect(readdirSync(source)).toEqual(['image']);
  });

  test('an upload fails if the container restarts meanwhile', async () => {
    await start('a-1', BASE);
    async function* upload() {
      await node.runtime.stop('a-1', 0);
      await start('a-1', BASE);
      yield* archiveOf({ late: '' });
    }
    await expect((await archivesOf('a-1')).write('/', upload())).rejects.toThrow('restarted');
  });

  test('a full disk fails a start instead of making the root read-only', async () => {
    const folders = new ContainerFolders(node.uid, join(directory, 'full-1'));
    mkdirSync(folders.writable, { recursive: true });
    const layers = [mkdtempSync(join(directory, 'layer-'))];
    execFileSync('mount', ['-t', 'tmpfs', '-o', 'nr_inodes=3', 'full', folders.writable]);
    try {
      await expect(folders.remount(layers)).rejects.toMatchObject({ code: 'disk_full' });
      execFileSync('mount', ['-o', 'remount,nr_inodes=99', folders.writable]);
      await folders.remount(layers);
      writeFileSync(join(folders.root, 'file'), '');
    } finally {
      await folders.unmount();
      execFileSync('umount', [folders.writable]);
    }
  });

  test('runtime/archive-as-user: copies respect the user and read-only mounts', async () => {
    const spec = await withImage('mkdir -m 777 open; echo x >closed; chmod 600 closed');
    const run = await start('a-1', { ...spec, user: '7' });
    const ofUser = await archivesOf('a-1');
    await expect(buffer(ofUser.read('/closed'))).rejects.toThrow('Permission denied');
    await expect(ofUser.write('/', archiveOf({ a: '' }))).rejects.toThrow('Permission denied');
    await ofUser.write('/open', archiveOf({ in: null, 'in/a': 'text' }));
    expect(await run('cd /open; ln -s a in/link; stat -c %u in in/a')).toBe('7 7');
    const source = mkdtempSync(join(directory, 'artifact-'));
    const restart = () =>
      start('a-2', spec, undefined, { artifacts: [{ path: '/fixed', source }] });
    await restart();
    await node.runtime.stop('a-2', 0);
    const ofRoot = await archivesOf('a-2');
    await expect(ofRoot.write('/fixed', archiveOf({ a: '' }))).rejects.toThrow('not a writable');
    await ofRoot.write('/', ofUser.read('/open/in'));
    expect(await (await restart())('cat /in/link')).toBe('text');
  });
});
