/**
 * A failure of an instance is a state of that instance: tendril and the other instances keep
 * running.
 */
import { chmod, mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import type { Assignment } from '../../src/core/model/messages/messages.ts';
import { type Deployment, type ProcessSpec, startDeployment } from '../rig/deployment.ts';
import { throughout } from '../rig/until.ts';
import { askWeb, WEB_SPEC } from '../rig/web.ts';

/** A shell line as one argument: longer than the name of a file can be. */
const SHELL_LINE = `while true; do ${'echo hello; '.repeat(30)}done`;
let site: Deployment;

async function waiting(service: string, refusals: number) {
  return await site.until(
    `${service} waits for a place, refused by ${refusals}`,
    async () =>
      (await site.api('root').instances(service)).find((one) => one.refusals.length === refusals),
    15_000,
  );
}

describe('on nodes of its own', () => {
  afterEach(() => site?.close());

  test('a command that is no file name is refused by a node that is also the orchestrator, and the node stays up', async () => {
    site = await startDeployment({ rootWorks: true });
    await site.apply('root', 'steady');
    const [before] = await site.running('root', 'steady', 1);
    await site.apply('root', 'line', { command: [SHELL_LINE] });
    const { state, reason } = await waiting('line', 1);
    expect([state, reason]).toEqual([
      'REQUESTED',
      expect.stringContaining('not found in the PATH of the node; write a shell command'),
    ]);
    await site.root.stop();
    await site.root.start();
    await waiting('line', 1);
    const [after] = await site.running('root', 'steady', 1);
    expect([after?.id, after?.restarts]).toEqual([before?.id, 0]);
  });

  test('two workers refuse a command that is no file name, and both stay up', async () => {
    site = await startDeployment({ nodes: 2 });
    const pids = ['root-1', 'root-2'].map((name) => site.node(name).pid);
    await site.apply('root', 'line', { command: [SHELL_LINE] });
    const { refusals } = await waiting('line', 2);
    expect(refusals.map(({ detail }) => detail)).toEqual([
      expect.stringContaining('not found in the PATH'),
      expect.stringContaining('not found in the PATH'),
    ]);
    // Each reason is absent while the node tries again.
    await site.until(
      'both reasons stand in `describe`',
      async () => {
        const { stdout } = await site.cli('--context', 'root', 'describe', 'service', 'line');
        return (
          /root-1 .*not found in the PATH/.test(stdout) &&
          /root-2 .*not found in the PATH/.test(stdout)
        );
      },
      15_000,
    );
    expect(['root-1', 'root-2'].map((name) => site.node(name).pid)).toEqual(pids);
    await site.remove('root', 'line');
  });

  test('a program runs on the node that has it, or that allows it, and starts as soon as one does', async () => {
    site = await startDeployment();
    const { PATH } = site.env;
    const tools = join(site.directory, 'tools');
    await site.addNode('bare', 'root');
    site.env.PATH = `${tools}:${PATH}`;
    await site.addNode('equipped', 'root', ['--isolation', 'optional']);
    site.env.PATH = PATH;
    const spec: ProcessSpec = { command: ['rare-tool'], placement: { policy: 'first-fit' } };
    await site.apply('root', 'rare', spec);
    const { refusals } = await waiting('rare', 2);
    expect(refusals.map(({ child }) => child).sort()).toEqual(['bare', 'equipped']);
    await mkdir(tools);
    await writeFile(join(tools, 'rare-tool'), '#!/bin/sh\nexec sleep 1000000\n', { mode: 0o755 });
    const [running] = await site.running('root', 'rare', 1, 30_000);
    expect(running?.node).toBe('equipped');
    await site.apply('root', 'more', { ...spec, replicas: 3 });
    const placed = await site.running('root', 'more', 3, 30_000);
    expect(new Set(placed.map(({ node }) => node))).toEqual(new Set(['equipped']));
    // `bare` refuses it.
    const open: ProcessSpec = { isolation: 'none', placement: { policy: 'first-fit' } };
    await site.apply('root', 'open', open);
    expect((await site.running('root', 'open', 1))[0]?.node).toBe('equipped');
  });
});

describe('on one node', () => {
  beforeAll(async () => {
    site = await startDeployment({ nodes: 1 });
  });
  afterEach(async () => {
    for (const { name } of await site.api('root').services()) await site.remove('root', name);
  });
  afterAll(() => site?.close());

  test('a node with such an assignment on its disk starts, and runs the rest', async () => {
    for (const name of ['steady', 'long', 'nul']) await site.apply('root', name);
    for (const name of ['steady', 'long', 'nul']) await site.running('root', name, 1);
    const node = site.node('root-1');
    await node.powerCut();
    // The API refuses both commands, so the test writes them into the stored assignments.
    const path = join(node.directory, 'documents/assignments.json');
    const { assignments, ...rest } = JSON.parse(await readFile(path, 'utf8')) as {
      readonly assignments: readonly Assignment[];
    };
    const commands: Readonly<Record<string, readonly string[]>> = {
      long: ['x'.repeat(300)],
      nul: ['sleep\0', '5'],
    };
    const hit = assignments.map((one) => ({
      ...one,
      spec: { ...one.spec, command: commands[one.service] ?? ['sleep', '1000000'] },
    }));
    await writeFile(path, JSON.stringify({ ...rest, assignments: hit }));
    await node.start();
    await site.running('root', 'steady', 1);
    const nul = async () => (await site.api('root').instances('nul'))[0];
    await site.until(
      'the one with a NUL says so',
      async () => (await nul())?.reason.includes('spec.command[0] has a NUL'),
      10_000,
    );
    expect((await nul())?.state).toMatch(/^(FAILED|STARTING)$/);
    await site.running('root', 'long', 1); // refused as it was written down, and given anew as it is declared
    expect(node.isRunning).toBe(true);
    await site.remove('root', 'nul');
  });

  test('an instance with a TCP port is STARTING until its program listens, and can be stopped meanwhile', async () => {
    const go = join(site.directory, 'go');
    const [program = '', ...args] = WEB_SPEC.command;
    const command = [
      'sh',
      '-c',
      `until [ -e ${go} ]; do sleep 0.05; done; exec "$0" "$@"`,
      program,
      ...args,
    ];
    // On a busy machine, the restart below can take long enough for the instance to count as lost.
    const spec: ProcessSpec = { ...WEB_SPEC, command, disconnect: { lostAfter: '1m' } };
    for (const name of ['web', 'gone']) await site.apply('root', name, spec);
    const stateOf = async (name: string) => (await site.api('root').instances(name))[0];
    for (const name of ['web', 'gone']) {
      const starting = await site.until(
        'it says what it waits for',
        async () => ((await stateOf(name))?.reason ? stateOf(name) : null),
        10_000,
      );
      expect(starting).toMatchObject({
        state: 'STARTING',
        reason: expect.stringMatching(/^nothing listens on port http \(tcp\/\d+\)$/),
      });
    }
    await site.remove('root', 'gone');
    expect((await stateOf('web'))?.state).toBe('STARTING');
    await writeFile(go, '');
    const [running] = await site.running('root', 'web', 1);
    if (!running) throw new Error('no instance');
    expect(await askWeb(running)).not.toBeNull(); // at the first try
    // An adopted instance does not go through STARTING.
    await site.node('root-1').stop();
    await site.node('root-1').start();
    await throughout(
      'it is not starting',
      async () => {
        expect(await stateOf('web')).toMatchObject({ state: 'RUNNING' });
        return true;
      },
      500,
    );
    expect((await stateOf('web'))?.restarts).toBe(0);
  });

  test('an instance is held back after tendril has ended twice while starting it, and the rest runs', async () => {
    const node = site.node('root-1');
    await site.apply('root', 'steady');
    const [before] = await site.running('root', 'steady', 1);
    const starts = join(site.directory, 'starts');
    await writeFile(starts, '');
    await chmod(starts, 0o666);
    await site.apply('root', 'deadly', {
      command: ['sh', '-c', `echo started >> ${starts}`],
      restart: { backoff: 100, maxBackoff: 100 },
    });
    const heldBack = async () =>
      (await site.api('root').instances('deadly')).find(({ reason }) =>
        /tendril crashed .* while starting this/.test(reason),
      );
    for (let lives = 0; lives < 10 && !(await heldBack()); lives++) {
      const { length } = await readFile(starts);
      await site.until(
        'it starts, or is held back',
        async () => (await readFile(starts)).length > length || heldBack(),
        10_000,
      );
      if (await heldBack()) break;
      await node.kill();
      await node.start();
      await site.until(
        'it is back',
        async () => (await site.api('root').child('node', 'root-1')).state === 'ready',
        10_000,
      );
    }
    expect(await heldBack()).toMatchObject({
      state: 'FAILED',
      reason: expect.stringContaining('crashed twice while starting'),
    });
    const { length } = await readFile(starts);
    await throughout(
      'it is not started',
      async () => (await readFile(starts)).length === length,
      500,
    );
    const [after] = await site.running('root', 'steady', 1);
    expect([after?.id, after?.restarts]).toEqual([before?.id, 0]);
    await site.apply('root', 'next');
    await site.running('root', 'next', 1);
  });

  test('`describe` and the events say why an instance was restarted', async () => {
    await site.apply('root', 'steady');
    const [first] = await site.running('root', 'steady', 1);
    site.node('root-1').killInstances();
    const again = await site.until(
      'it runs again',
      async () =>
        (await site.api('root').instances('steady')).find(
          ({ state, restarts }) => state === 'RUNNING' && restarts === 1,
        ),
      10_000,
    );
    expect(again).toMatchObject({
      id: first?.id,
      exitCode: 137,
      reason: 'killed by SIGKILL, restarted',
    });
    const described = await site.cli('--context', 'root', 'describe', 'instance', again.id);
    expect(described.stdout).toMatch(
      /killed by SIGKILL, restarted[\s\S]*Events:[\s\S]*running on root-1: killed by SIGKILL, restarted/,
    );
  });
});
