/** Tasks through root, cluster and node, with real processes. */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { type Deployment, startDeployment } from '../../../../../test/rig/deployment.ts';
import { must } from '../../../../core/base/assert.ts';
import { limits } from '../../../../core/base/limits/limits.ts';

let deployment: Deployment;
beforeAll(async () => {
  deployment = await startDeployment({ nodes: 1, clusters: { garching: 2 } });
});
afterAll(() => deployment?.close());

const tendril = (...words: readonly string[]) => deployment.cli('--context', 'root', ...words);
const run = (...words: readonly string[]) => tendril('run', ...words);

async function apply(...tasks: readonly object[]): Promise<void> {
  const file = join(deployment.directory, 'tasks.json');
  const manifests = tasks.map((task) => ({ apiVersion: 'tendril/v1', kind: 'Task', ...task }));
  await writeFile(file, manifests.map((one) => JSON.stringify(one)).join('\n---\n'));
  expect(await tendril('apply', '-f', file)).toMatchObject({ exitCode: 0 });
}

test('the task of examples/backup.yaml succeeds', async () => {
  const file = join(import.meta.dirname, '../../../../../examples/backup.yaml');
  await tendril('apply', '-f', file);
  const result = await tendril('task', 'submit', 'backup', '--follow');
  await tendril('delete', '-f', file);
  expect(result).toMatchObject({ exitCode: 0, stdout: expect.stringContaining('backup.tar.gz') });
});

describe('tendril run', () => {
  test('prints the output of a command, and ends with its exit code', async () => {
    expect(await run('--', 'echo', 'hello')).toMatchObject({ exitCode: 0, stdout: 'hello\n' });
    const script = 'echo no >&2; exit $CODE';
    const onNode = ['--on', 'cluster=garching', '-e', 'CODE=3'];
    expect(await run(...onNode, '--', 'sh', '-c', script)).toMatchObject({
      exitCode: 3,
      stdout: 'no\n',
    });
  });

  test.each(['root', 'garching'])('prints the output of a long command in %s', async (cluster) => {
    const script = 'seq 5000; sleep 1; echo end';
    const { exitCode, stdout } = await run('--on', `cluster=${cluster}`, '--', 'sh', '-c', script);
    expect(exitCode).toBe(0);
    const lines = stdout.trim().split('\n');
    expect(lines).toHaveLength(5_001);
    expect(lines.at(-1)).toBe('end');
  });

  test('ends a command that takes too long, and says what a node lacks', async () => {
    const late = await run('--timeout', '500ms', '--', 'sleep', '1000');
    expect(late).toMatchObject({ exitCode: 124, stdout: '' });
    expect(late.stderr).toContain('it ran for more than 0.5 s');
    const missing = await run('--', 'no-such-program');
    expect(missing).toMatchObject({ exitCode: 127 });
    expect(missing.stderr).toContain('no-such-program: not found');
  });

  test('sends the files in the command along', async () => {
    await writeFile(join(deployment.directory, 'count.sh'), 'wc -l < lines.txt');
    await writeFile(join(deployment.directory, 'lines.txt'), '1\n2\n3\n');
    const counted = await run('--with', 'lines.txt', '--', 'sh', 'count.sh');
    expect(counted).toMatchObject({ exitCode: 0, stdout: '3\n' });
    expect((await tendril('artifact', 'list')).stdout).not.toContain('sent-');
  });

  test('says why no node runs it', async () => {
    const waiting = run('--on', 'site=nowhere', '--', 'true');
    const submitted = await deployment.until(
      'it is submitted',
      async () => (await deployment.api('root').runs.list()).find(({ name }) => name === 'true'),
      10_000,
    );
    const { parts } = await deployment.api('root').runs.get(submitted.id);
    expect(parts[0]?.reason).toContain('no connected node has site=nowhere');
    await tendril('task', 'cancel', submitted.id);
    expect(await waiting).toMatchObject({ exitCode: 130 });
  });

  test('runs a command on each node, and shows the result of each', async () => {
    const { exitCode, stdout } = await run('--parallel', 'per-node', '--', 'echo', 'here');
    expect(stdout.split('\n').sort()).toEqual([
      '',
      'garching/garching-1 | here',
      'garching/garching-2 | here',
      'root-1              | here',
    ]);
    expect(exitCode).toBe(0);
    const runs = await deployment.api('root').runs.list();
    const last = must(
      runs.find(({ parts }) => parts.length === 3),
      'a run on three nodes',
    );
    for (const part of ['0', '1', '2'])
      expect(await tendril('task', 'logs', last.id, '--part', part)).toMatchObject({
        stdout: 'here\n',
      });
  });
});

describe('a declared task', () => {
  test('runs with its parameters, and starts the task after it', async () => {
    const script = 'import os; print("day", os.environ["DAY"])';
    await apply(
      {
        metadata: { name: 'collect' },
        spec: { runtime: 'python', script, parameters: { DAY: null } },
      },
      {
        metadata: { name: 'publish' },
        spec: { runtime: 'process', command: ['echo', 'published'], after: ['collect'] },
      },
    );
    const submitted = await tendril('task', 'submit', 'collect', '-p', 'DAY=monday', '-f');
    expect(submitted).toEqual({ exitCode: 0, stdout: 'day monday\n', stderr: '' });
    const published = await deployment.until(
      'publish has run',
      async () => (await deployment.api('root').runs.list()).find(({ name }) => name === 'publish'),
      10_000,
    );
    const waited = await tendril('task', 'wait', published.id);
    expect(waited).toMatchObject({ exitCode: 0, stdout: `${published.id} SUCCEEDED\n` });
    expect(await tendril('task', 'logs', published.id)).toMatchObject({ stdout: 'published\n' });
    expect((await tendril('task', 'get', '--task', 'publish', '-o', 'name')).stdout).toBe(
      `run/${published.id}\n`,
    );
    const lacking = await tendril('task', 'submit', 'collect');
    expect(lacking.stderr).toContain('task collect needs the parameter DAY');
  });
});

describe('output files', () => {
  test('of nodes at all sites become objects, which the next task reads', async () => {
    const sites = ['root/root-1', 'garching/garching-1', 'garching/garching-2'];
    const inputs = sites.map((site) => ({ object: `sums/${site}`, path: site }));
    await apply(
      {
        metadata: { name: 'count' },
        spec: {
          runtime: 'process',
          command: ['sh', '-c', 'mkdir out; echo "$NODE" > out/sum'],
          env: { NODE: `\${node.name}` },
          parallel: 'per-node',
          outputs: [{ path: 'out/sum', object: `sums/\${cluster.name}/\${node.name}` }],
        },
      },
      {
        metadata: { name: 'join' },
        spec: { runtime: 'process', command: ['cat', ...sites], inputs, after: ['count'] },
      },
    );
    expect(await tendril('task', 'submit', 'count', '-f')).toMatchObject({ exitCode: 0 });
    const joined = await deployment.until(
      'the next task has run',
      async () => {
        const runs = await deployment.api('root').runs.list();
        return runs.find(({ endedAtMs, name }) => name === 'join' && endedAtMs);
      },
      10_000,
    );
    expect(joined.parts).toMatchObject([{ output: 'root-1\ngarching-1\ngarching-2\n' }]);
  });

  test('that are missing, or links to the files of others, fail the task', async () => {
    const outputs = [{ path: 'secret', object: 'secret' }];
    const submit = (id: string, script: string) => {
      const spec = { runtime: 'process' as const, command: ['sh', '-c', script], outputs };
      return deployment.api('root').runs.submit([{ id, name: id, spec }]);
    };
    await submit('missing', 'true');
    await submit('link', 'ln -s /etc/shadow secret');
    for (const id of ['missing', 'link']) {
      const { parts, state } = await deployment.api('root').runs.get(id, 10_000);
      expect([state, parts[0]?.reason]).toEqual([
        'FAILED',
        'output file secret could not be stored: Not found: file secret in the working directory',
      ]);
    }
    expect((await tendril('object', 'list', 'secret')).stdout).toBe('');
    const spec = { runtime: 'process', command: ['true'], outputs };
    await apply({ metadata: { name: 'void' }, spec });
    const followed = await tendril('task', 'submit', 'void', '--follow');
    expect(followed).toMatchObject({ exitCode: 1 });
    expect(followed.stderr).toContain('output file secret could not be stored');
  });
});

describe('a task', () => {
  test('keeps its result if its node restarts meanwhile', async () => {
    const file = join(deployment.directory, 'go');
    const script = `echo up; while [ ! -e ${file} ]; do sleep 0.05; done; echo done; exit 7`;
    const node = deployment.node('root-1');
    const started = await run('-d', '--on', 'node=root-1', '--', 'sh', '-c', script);
    const id = started.stdout.trim();
    const output = () => deployment.output('root', `${id}.0.1`);
    await deployment.until('it runs', async () => (await output()) === 'up\n', 10_000);
    await node.kill();
    await writeFile(file, '');
    await deployment.until('it has ended', () => node.instances().length === 0, 10_000);
    await node.start();
    await tendril('task', 'wait', id);
    const [part] = (await deployment.api('root').runs.get(id)).parts;
    expect(part).toMatchObject({ state: 'FAILED', exitCode: 7, output: 'up\ndone\n', attempt: 1 });
  });
});

describe('a hostile task', () => {
  test('that starts others in the background ends with them', async () => {
    const script = '(setsid sleep 1000 &) ; echo started';
    expect(await run('--on', 'node=root-1', '--', 'sh', '-c', script)).toMatchObject({
      exitCode: 0,
      stdout: 'started\n',
    });
    const node = deployment.node('root-1');
    await deployment.until('nothing is left', () => node.instances().length === 0, 10_000);
  });

  test('that writes without end fills no disk, and is ended', async () => {
    const flood = ['--on', 'node=root-1', '--timeout', '2s', '-d', '--', 'yes', 'a long line'];
    const id = (await run(...flood)).stdout.trim();
    expect(await tendril('task', 'wait', id)).toMatchObject({ exitCode: 1 });
    const { stdout } = await tendril('task', 'logs', id);
    expect(stdout.length).toBeLessThan(3 * limits.instanceLogBytes);
  });

  test('does not keep others from running', async () => {
    const spec = { runtime: 'process' as const, command: ['true'], resources: { cpu: 0.01 } };
    const runs = Array.from({ length: 300 }, (_, at) => ({ id: `many-${at}`, name: 'many', spec }));
    await Promise.all([
      deployment.api('root').runs.submit(runs.slice(0, 150)),
      deployment.api('root').runs.submit(runs.slice(100)),
    ]);
    expect(await run('--', 'echo', 'me too')).toMatchObject({ stdout: 'me too\n' });
    await deployment.until(
      'all have ended',
      async () => (await deployment.api('root').runs.list()).every(({ endedAtMs }) => endedAtMs),
      60_000,
    );
    const many = (await deployment.api('root').runs.list()).filter(({ name }) => name === 'many');
    expect(many).toHaveLength(300);
    expect(new Set(many.map(({ state }) => state))).toEqual(new Set(['SUCCEEDED']));
  });
});
