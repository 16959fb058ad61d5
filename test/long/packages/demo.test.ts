/** `npm start`, and that it leaves no process and no file behind, however it ends. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  access,
  chmod,
  mkdir,
  mkdtemp,
  readdir,
  readFile,
  realpath,
  rm,
  writeFile,
} from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { startDockerRig } from '../../rig/docker.ts';
import { until } from '../../rig/until.ts';

const CHECKOUT = join(import.meta.dirname, '../../..');
const BOUND_MS = 150_000;

let place = '';
let demo: ChildProcess;
let output = '';

beforeEach(async () => {
  place = await realpath(await mkdtemp(join(tmpdir(), 'tendril-demo-test-')));
  // Instances and the search for Python run as other users.
  await chmod(place, 0o777);
  await mkdir(join(place, 'home'));
  await mkdir(join(place, 'tmp'));
});
afterEach(async () => {
  if (demo.exitCode === null && demo.signalCode === null) demo.kill('SIGTERM');
  await until(
    'no process of the demo',
    async () => (await processesOf(place)).length === 0,
    30_000,
  );
  await rm(place, { recursive: true });
});

/** Writes to `place` only. Each process that it starts has `place` in its environment. */
function start(program: readonly string[], more: NodeJS.ProcessEnv = {}): ChildProcess {
  const { XDG_CONFIG_HOME: _, TENDRIL_CONFIG: __, ...environment } = process.env;
  output = '';
  demo = spawn(process.execPath, program, {
    cwd: place,
    // A process group: like a terminal, the test sends Ctrl-C to all of its processes.
    detached: true,
    stdio: ['ignore', 'pipe', 'pipe'],
    // With DOCKER_HOST, the demo creates no networks on this machine.
    env: {
      DOCKER_HOST: 'unix:///var/run/docker.sock',
      ...environment,
      HOME: join(place, 'home'),
      TMPDIR: join(place, 'tmp'),
      ...more,
    },
  });
  for (const stream of [demo.stdout, demo.stderr])
    stream?.setEncoding('utf8').on('data', (text: string) => {
      output += text;
    });
  return demo;
}

const npmStart = (...args: string[]) =>
  start([join(CHECKOUT, 'scripts/run-program.mjs'), 'demo', ...args]);

async function processesOf(mark: string): Promise<string[]> {
  const found: string[] = [];
  for (const pid of await readdir('/proc')) {
    if (!/^\d+$/.test(pid)) continue;
    const [environment, command] = await Promise.all(
      ['environ', 'cmdline'].map((file) =>
        readFile(`/proc/${pid}/${file}`, 'utf8').catch(() => ''),
      ),
    );
    if (`${environment}${command}`.includes(mark))
      found.push(`${pid} ${command?.replaceAll('\0', ' ')}`);
  }
  return found;
}

async function expectNothingLeft(): Promise<void> {
  expect(await processesOf(place)).toEqual([]);
  expect(await readdir(join(place, 'tmp'))).toEqual([]);
  expect(await readdir(join(place, 'home'))).toEqual([]);
}

const said = (text: string) =>
  until(
    text,
    () => output.includes(text),
    BOUND_MS,
    () => output,
  );

test(
  '--once deploys, kills a node, sees the replacement answer, and ends with 0',
  async () => {
    const [exitCode] = await once(npmStart('--once'), 'close');
    expect(exitCode, output).toBe(0);
    expect(output).toMatch(/✓ response: "Hello from web-/);
    expect(output).toMatch(/✓ replaced on \S+: "Hello from web-/);
    expect(output).toContain('All steps succeeded');
    await expectNothingLeft();
  },
  BOUND_MS,
);

test(
  '--example federated: each round makes a better model than any site alone',
  async () => {
    const [exitCode] = await once(npmStart('--example', 'federated', '--once'), 'close');
    expect(exitCode, output).toBe(0);
    const rounds = output.split('\n').filter((line) => /^ +\d+ +\d+( +\d+\.\d+){4}$/.test(line));
    const columns = [0, 1, 2, 3, 4, 5].map((column) =>
      rounds.map((line) => Number(line.trim().split(/ +/)[column])),
    );
    const [numbers = [], versions = [], errors = [], ...alone] = columns;
    expect(numbers, output).toEqual([1, 2, 3, 4, 5, 6, 7, 8]);
    expect(versions).toEqual([...new Set(versions)].sort((a, b) => a - b));
    expect(errors).toEqual([...new Set(errors)].sort((a, b) => b - a));
    expect(2 * (errors.at(-1) ?? 0)).toBeLessThan(Math.min(...alone.flat()));
    await expectNothingLeft();
  },
  BOUND_MS,
);

test(
  '--example ambulance: an emergency preempts one instance, and has a cluster to itself',
  async () => {
    const [exitCode] = await once(npmStart('--example', 'ambulance', '--once'), 'close');
    expect(exitCode, output).toBe(0);
    expect(output).toMatch(/statistics waits: preempted by city_triage-\d+ \(priority 100\)/);
    expect(output).toMatch(/The ambulance responds: pulse \d+/);
    expect(output).toMatch(/adverts waits:\n.* is dedicated to namespace city/);
    await expectNothingLeft();
  },
  BOUND_MS,
);

test(
  'SIGTERM while the nodes start leaves nothing behind',
  async () => {
    // A node that is stopped during its search for Python has to end that search.
    const bin = join(place, 'bin');
    const looking = join(place, 'looking');
    await mkdir(bin);
    await writeFile(join(bin, 'python3'), `#!/bin/sh\n: > '${looking}'\nsleep 60\n`, {
      mode: 0o755,
    });
    start([join(CHECKOUT, 'scripts/run-program.mjs'), 'demo'], {
      PATH: `${bin}:${process.env.PATH}`,
    });
    const closed = once(demo, 'close');
    await said('sites garching and potsdam: joined');
    await until('a node looks for Python', () => access(looking).then(() => true), BOUND_MS);
    demo.kill('SIGTERM');
    expect((await closed)[0], output).toBe(0);
    await expectNothingLeft();
  },
  BOUND_MS,
);

test(
  'nor does a demo that is killed',
  async () => {
    npmStart('--help');
    await once(demo, 'close');
    expect(output).toMatch(/vehicle .*\n +from VineIO/);
    start([join(CHECKOUT, 'dist/demo.js')]);
    await said('web-1 RUNNING');
    const [link = ''] = /http:\S+#code=\S+/.exec(output) ?? [];
    expect(await (await fetch(link)).text()).toContain('<title>');
    demo.kill('SIGKILL');
    await until('no process is left', async () => (await processesOf(place)).length === 0, 30_000);
    await expectNothingLeft();
  },
  BOUND_MS,
);

test(
  'with Docker it runs a container too; Ctrl-C removes all of it',
  async () => {
    const engine = await startDockerRig({ own: true });
    try {
      await engine.makeBusyboxImage('busybox:1.36');
      start([join(CHECKOUT, 'scripts/run-program.mjs'), 'demo'], {
        DOCKER_HOST: engine.dockerHost,
      });
      const { pid = 0 } = demo;
      const closed = once(demo, 'close');
      const address = await until(
        'the container runs',
        () => /hello-container-\d+ RUNNING on garching\/\S+ at (\S+)/.exec(output)?.[1],
        BOUND_MS,
        () => output,
      );
      expect(
        await until('it answers', async () => (await fetch(`http://${address}/`)).text(), 30_000),
      ).toContain('Hello from a container');
      expect(await engine.docker('ps', '--quiet')).not.toBe('');
      process.kill(-pid, 'SIGINT');
      expect((await closed)[0], output).toBe(0);
      expect(await engine.docker('ps', '--all', '--quiet')).toBe('');
      await expectNothingLeft();
    } finally {
      await engine.stop();
    }
  },
  BOUND_MS,
);
