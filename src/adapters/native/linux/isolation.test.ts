/**
 * Tests which files and processes of others an instance can reach when tendril runs as root. So
 * these tests need root.
 */
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { until } from '../../../../test/conformance/runtime-node.ts';
import { freePort } from '../../../../test/rig/free-port.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { serviceSpecSchema } from '../../../core/model/spec/service.ts';
import type { Runtime } from '../../../ports/runtime.ts';
import { Cgroups } from '../../shared/linux/cgroup.ts';
import { findProcesses, isEnded, readStat } from '../../shared/linux/proc.ts';
import { createProcessRuntime } from '../process.ts';
import { clock, leftovers } from '../testing.ts';
import { isInstanceId, namedUser } from './service-user.ts';

const NODE_UID = `uid-isolation-${process.pid}`;
let directory: string;
let runtime: Runtime;
let ended: string[];

async function open(
  init: { cgroups?: Cgroups | undefined; isIsolationOptional?: boolean } = {},
): Promise<void> {
  const { cgroups, isIsolationOptional = false } = init;
  runtime = createProcessRuntime(
    { clock, cgroups },
    { directory, nodeUid: NODE_UID, isIsolationOptional },
  );
  await runtime.open({ exited: (id) => ended.push(id) });
}

function specOf(script: string, more: object = {}) {
  return serviceSpecSchema.parse({
    runtime: 'process',
    command: ['sh', '-c', script],
    ...more,
  });
}

function start(id: string, script: string, more: object = {}) {
  return runtime.start({
    assignment: { id, service: 'sample', spec: specOf(script, more) },
    hostPorts: {},
    address: '127.0.0.1',
  });
}

async function output(id: string): Promise<string> {
  let text = '';
  for await (const chunk of runtime.logs(id, {
    follow: false,
    signal: new AbortController().signal,
  }))
    text += Buffer.from(chunk).toString();
  return text;
}

/** Returns the output of an instance once it has ended. */
async function outcomeOf(id: string, script: string, more: object = {}): Promise<string> {
  const before = ended.length;
  await start(id, script, more);
  await until(`${id} has ended`, () => ended.length > before);
  return output(id);
}

const runs = (pid: number) => !isEnded(readStat(pid));
const workOf = (id: string) => join(directory, id, 'work');

beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), 'tendril-isolation-'));
  ended = [];
  await open();
});

afterEach(async () => {
  for (const { id } of await runtime.list()) await runtime.remove(id);
  await runtime.close();
  await rm(directory, { recursive: true });
});

describe('an instance', () => {
  const print =
    'id -u; id -G; grep -E "^(CapEff|CapPrm|NoNewPrivs)" /proc/self/status; readlink /proc/self/fd/3 || echo no namespace; pwd; echo $HOME';

  it("cannot reach anything in another instance's folder, such as its artifacts", async () => {
    const source = join(directory, 'customers.csv');
    await writeFile(source, 'private', { mode: 0o555 });
    const read = 'cat /run/tendril/instances/a-1/artifacts/0';
    const assignment = { id: 'a-1', service: 'bank', spec: specOf(read) };
    const artifacts = [{ path: 'customers.csv', source }];
    await runtime.start({ assignment, artifacts, hostPorts: {}, address: '127.0.0.1' });
    await until('a-1 has ended', () => ended.length > 0);
    expect(await output('a-1')).toBe('private');
    expect(await outcomeOf('b-1', read)).toMatch(/Permission denied/);
  });

  it('cannot make the search for its program long', async () => {
    const more = { env: { PATH: `${'loop:'.repeat(100)}/bin` } };
    const deep = 'a/'.repeat(100);
    const script = `mkdir -p ${deep}; ln -s end ${deep}end; ln -s ${deep}end loop`;
    expect(await outcomeOf('a-1', script, more)).toBe('');
    await expect(start('a-1', script, more)).rejects.toThrow('too many folders and links');
  });

  it('has its own user id, no privileges, and no access to other namespaces', async () => {
    const [uid, groups, ...rest] = (await outcomeOf('a-1', print)).trimEnd().split('\n');
    expect(isInstanceId(Number(uid))).toBe(true);
    expect(groups).toBe(uid);
    const home = '/run/tendril/instances/a-1/work';
    expect(rest).toEqual([
      'CapPrm:\t0000000000000000',
      'CapEff:\t0000000000000000',
      'NoNewPrivs:\t1',
      'no namespace',
      home,
      home,
    ]);
  });

  it('has the same rights as the commands that run in it', async () => {
    const limits = 'cat /proc/self/limits /proc/self/oom_score_adj /proc/self/cgroup';
    const spec = specOf(`${print}; ${limits}; exec sleep 1000`, { env: { LD_PRELOAD: '' } });
    const assignment = { id: 'a-1', service: 'sample', spec };
    await runtime.start({ assignment, hostPorts: {}, address: '127.0.0.1' });
    const { output: said, exit } = await runtime.execute(assignment, {
      command: ['sh', '-c', `${print}; ${limits}`],
      signal: new AbortController().signal,
    });
    let text = '';
    for await (const chunk of said) text += Buffer.from(chunk).toString();
    expect(await exit).toEqual({ exitCode: 0, reason: 'exited with code 0' });
    // It has a group inside those of the instance.
    const rights = text.replaceAll(/\/command-\d+$/gm, '');
    await until('the program has printed the same', async () => (await output('a-1')) === rights);
  });

  it("reads neither tendril's environment nor another instance's, nor its folder or record", async () => {
    await start('b-1', 'echo secret > file; chmod 644 file; exec sleep 1000', {
      env: { SECRET: 'x' },
    });
    await until('it has written', () => readdirSync(workOf('b-1')).length > 0);
    const [other] = findProcesses({ TENDRIL_NODE: NODE_UID, TENDRIL_INSTANCE: 'b-1' }, null);
    writeFileSync(join(directory, 'keys'), 'secret', { mode: 0o600 });
    const paths = [
      `/proc/${process.pid}/environ`,
      `/proc/${other?.pid}/environ`,
      `/proc/${other?.pid}/cwd/file`,
      `/proc/${process.pid}/root/etc/passwd`,
      '../../b-1/work/file',
      '../../b-1/instance.json',
      '../../keys',
      '../instance.json',
      join(directory, 'keys'),
      join(workOf('b-1'), 'file'),
    ];
    const script = `for path in ${paths.join(' ')}; do cat "$path" > /dev/null 2>&1 && echo "read $path"; done; ls ../.. .. 2>&1; echo over`;
    const said = await outcomeOf('a-1', script);
    expect(said).toMatch(/^(ls: .*Permission denied\n){2}over\n$/);
  });

  it('cannot take a lease on its output or its script, for which each open() of tendril would wait', async () => {
    const script = 'import fcntl, sys; fcntl.fcntl(1, fcntl.F_SETLEASE, fcntl.F_WRLCK)';
    expect(await outcomeOf('a-1', '', { command: ['/usr/bin/python3', '-c', script] })).toMatch(
      /PermissionError/,
    );
  });

  it('is not confused with another instance by marks in its environment', async () => {
    await start('b-1', 'exec env TENDRIL_INSTANCE=a-1 sleep 1000');
    await start('a-1', 'exec sleep 1000', { user: 'daemon' });
    await runtime.remove('a-1');
    expect((await runtime.list()).map(({ id, running }) => [id, running])).toEqual([['b-1', true]]);
    await runtime.close();
    await open();
    expect((await runtime.list()).map(({ id, running }) => [id, running])).toEqual([['b-1', true]]);
  });

  it('can have a limited number of processes, which a named user shares with others', async () => {
    const print = 'grep "^Max processes" /proc/self/limits | tr -s " "';
    expect(await outcomeOf('a-1', print)).toContain(
      ` ${limits.instanceProcesses} ${limits.instanceProcesses} `,
    );
    expect(await outcomeOf('b-1', print, { user: 'daemon' })).not.toContain(
      ` ${limits.instanceProcesses} `,
    );
  });

  it('listens on a port only when its own program does', async () => {
    const port = await freePort();
    const withPort = (command: readonly string[]) =>
      serviceSpecSchema.parse({
        runtime: 'process',
        command,
        ports: [{ name: 'http', hostPort: port }],
      });
    const startWithPort = (id: string, command: readonly string[]) => {
      const assignment = { id, service: 'sample', spec: withPort(command) };
      return runtime.start({ assignment, hostPorts: { http: port }, address: '127.0.0.1' });
    };
    const isOpen = async (id: string) =>
      (await runtime.closedPorts(id, withPort(['true']).ports)).length === 0;
    await startWithPort('a-1', ['sleep', '1000']);
    await startWithPort('b-1', ['python3', '-m', 'http.server', String(port)]);
    await until('the other instance listens', () => isOpen('b-1'));
    expect(await isOpen('a-1')).toBe(false);
    await runtime.remove('b-1');
    const server = createServer().listen(port);
    await once(server, 'listening');
    expect(await isOpen('a-1')).toBe(false);
    server.close();
  });

  it('writes to its standard error also by name', async () => {
    expect(await outcomeOf('a-1', 'echo one >> /dev/stderr; echo two')).toBe('one\ntwo\n');
  });

  it('keeps its user and its files over restarts and reboots', async () => {
    await outcomeOf('a-1', 'echo kept > file; chmod 600 file');
    const { uid } = statSync(workOf('a-1'));
    await runtime.close();
    rmSync(`/run/tendril/users/${uid}`);
    await open();
    expect(await outcomeOf('a-1', 'cat file; id -u')).toBe(`kept\n${uid}\n`);
  });

  it('can be removed if its folders are deeper than the longest path', async () => {
    const script =
      'name=$(printf "%0200d" 0); for level in {1..50}; do mkdir $name; cd -P ./$name; done; echo $level';
    expect(await outcomeOf('a-1', '', { command: ['bash', '-c', script] })).toMatch(/50\n$/);
    await runtime.remove('a-1');
    expect(readdirSync(directory)).toEqual([]);
  });

  it('ends with all processes, also those that left its session, marks and, if possible, control groups', async () => {
    for (const cgroups of [undefined, Cgroups.none()]) {
      await runtime.close();
      await open({ cgroups });
      const leave =
        'for list in /sys/fs/cgroup/*/cgroup.procs /sys/fs/cgroup/cgroup.procs; do echo $$ > $list; done 2> /dev/null';
      await start('a-1', `env -i setsid sh -c '${leave}; echo $$; exec sleep 1000' & wait`);
      let pid = 0;
      await until('it has told its id', async () => {
        pid = Number(await output('a-1'));
        return pid > 0;
      });
      expect(runs(pid)).toBe(true);
      await runtime.remove('a-1');
      expect(runs(pid)).toBe(false);
      expect(await leftovers('process', directory, NODE_UID, 'a-1')).toEqual([]);
    }
  });
});

describe('a named user', () => {
  it('runs the program, with its groups and home', async () => {
    const said = await outcomeOf('a-1', 'id; echo $HOME; touch file; stat -c %U file', {
      user: 'daemon',
    });
    const { home } = namedUser('daemon');
    expect(said).toBe(`${execFileSync('id', ['daemon'], { encoding: 'utf8' })}${home}\ndaemon\n`);
  });

  it('keeps its processes that do not belong to the instance', async () => {
    const unrelated = spawn(
      'setpriv',
      ['--reuid=daemon', '--regid=daemon', '--clear-groups', 'sleep', '1000'],
      {
        stdio: 'ignore',
      },
    );
    try {
      await start('a-1', 'exec sleep 1000', { user: 'daemon' });
      await runtime.remove('a-1');
      expect(runs(unrelated.pid ?? 0)).toBe(true);
    } finally {
      unrelated.kill('SIGKILL');
    }
  });
});

describe('refused, with the reason', () => {
  it.each([
    [
      'an unknown user',
      { user: 'nobody-here' },
      'node_unsuitable',
      'the node has no user nobody-here',
    ],
    [
      'no isolation',
      { isolation: 'none' },
      'node_unsuitable',
      'allow it there with `tendril up --isolation optional`',
    ],
    [
      'a working directory out of reach',
      { workingDir: '/root' },
      'command_not_found',
      'is not accessible by',
    ],
  ])('%s', async (_, more, code, reason) => {
    await expect(start('a-1', 'true', more)).rejects.toMatchObject({
      code,
      message: expect.stringContaining(reason),
    });
    expect(await runtime.list()).toEqual([]);
    expect(await leftovers('process', directory, NODE_UID, 'a-1')).toEqual([]);
  });
});

it('refuses a program that its user cannot reach, with that reason', async () => {
  const closed = await mkdtemp(join(tmpdir(), 'tendril-closed-'));
  try {
    const program = join(closed, 'program');
    writeFileSync(program, '#!/bin/sh\n', { mode: 0o755 });
    await expect(start('a-1', '', { command: [program] })).rejects.toThrow(
      `${program}: is not accessible by the instance's own user`,
    );
  } finally {
    await rm(closed, { recursive: true });
  }
});

describe('without isolation', () => {
  beforeEach(async () => {
    await runtime.close();
    await open({ isIsolationOptional: true });
  });

  it('an instance may run as tendril’s user if the node allows it', async () => {
    expect(await outcomeOf('a-1', 'id -u; pwd', { isolation: 'none' })).toBe(
      `0\n${workOf('a-1')}\n`,
    );
  });

  it('a process in another control group ends with its instance', async () => {
    const group = readdirSync('/sys/fs/cgroup').includes('cgroup.procs')
      ? '/sys/fs/cgroup'
      : '/sys/fs/cgroup/*';
    const leave = `for list in ${group}/cgroup.procs; do echo $$ > $list; done 2> /dev/null`;
    await start('a-1', `setsid sh -c '${leave}; echo $$; exec sleep 1000' & wait`, {
      isolation: 'none',
    });
    let pid = 0;
    await until('it has told its id', async () => {
      pid = Number(await output('a-1'));
      return pid > 0;
    });
    await runtime.remove('a-1');
    expect(runs(pid)).toBe(false);
  });

  it('an instance without isolation is adopted unchanged, and gets its own user at its next start', async () => {
    // The program runs as root, in a folder of root.
    await start(
      'a-1',
      'mkdir -p folder; echo old > folder/file; chmod -R go= .; echo $$; exec sleep 1000',
      {
        isolation: 'none',
      },
    );
    let pid = 0;
    await until('it has told its id', async () => {
      pid = Number(await output('a-1'));
      return pid > 0;
    });
    await runtime.close();
    await open();
    expect(await runtime.list()).toMatchObject([{ id: 'a-1', running: true }]);
    expect(runs(pid)).toBe(true);
    process.kill(pid, 'SIGKILL');
    await until('its end is told', () => ended.length === 1);
    const said = await outcomeOf(
      'a-1',
      'cat folder/file; echo new > folder/file; cat folder/file; id -u',
    );
    const [, old, renewed, uid] = said.split('\n');
    expect([old, renewed, isInstanceId(Number(uid))]).toEqual(['old', 'new', true]);
  });
});
