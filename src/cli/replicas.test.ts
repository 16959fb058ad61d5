/** The command line with an orchestrator of several replicas, some of which fail. */
import { appendFile, mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { PassThrough, Readable } from 'node:stream';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { TcpProxy } from '../../test/rig/tcp-proxy.ts';
import { until } from '../../test/rig/until.ts';
import { LogFile } from '../adapters/shared/supervisor/logs/log-file.ts';
import { must } from '../core/base/assert.ts';
import { MISSING_OUTPUT } from '../formats/timed-lines.ts';
import type { ApiClient } from './api/api-client.ts';
import { demote } from './child-commands.ts';
import { loadConfig, saveServers } from './context/config-file.ts';
import type { ApiReplica } from './testing/api-replica.ts';
import { CliRig, type CommandRun, type CommandRunOptions } from './testing/cli-rig.ts';
import { StagedBackend } from './testing/staged-backend.ts';
import { eventView, instanceView, serviceView } from './testing/views.ts';

const BOUND_MS = 15_000;

let rig: CliRig;
let first: ApiReplica;
let second: ApiReplica;
beforeEach(async () => {
  rig = await CliRig.open();
  first = must(rig.replicas[0], 'the first replica');
  second = await rig.addReplica();
  rig.backend.putService(serviceView());
});
afterEach(() => rig.close());

const servers = async () => (await loadConfig(rig.place)).contexts[0]?.servers;
const learn = async () =>
  expect(await rig.run('get services -o name')).toEqual({
    code: 0,
    stdout: 'service/web\n',
    stderr: '',
  });
const pathsAt = ({ asked }: ApiReplica) => asked.map(({ path }) => path);

/** A command that runs until Ctrl-C. */
function start(words: string, options: CommandRunOptions = {}) {
  const interrupt = new AbortController();
  let printed = '';
  const run = rig.run(words, {
    ...options,
    interrupted: interrupt.signal,
    onStdout: (soFar) => (printed = soFar),
  });
  return {
    run,
    printed: () => printed,
    shows: (text: string) =>
      until(
        `it shows ${text}`,
        () => printed.includes(text),
        BOUND_MS,
        () => printed,
      ),
    end(): Promise<CommandRun> {
      interrupt.abort();
      return run;
    },
  };
}

const WARNING = 'warning: connection lost; retrying\n';

describe('the addresses of the replicas', () => {
  it('come from any answer and are saved; a file with one server still works', async () => {
    expect(await servers()).toBeUndefined();
    await learn();
    expect(await servers()).toEqual([first.url, second.url]);
    const { stdout } = await rig.run('context list');
    expect(stdout).toContain(`home   ${first.url}, ${second.url}\n`);
  });

  it('begin with the one that answered last; the file changes only with it', async () => {
    await learn();
    await first.die();
    await learn();
    expect(await servers()).toEqual([second.url, first.url]);
    await first.start();
    first.asked.length = 0;
    await learn();
    expect(first.asked).toEqual([]);
    expect(await servers()).toEqual([second.url, first.url]);
  });

  it('are saved for a context, not for a server in a flag', async () => {
    const ca = join(rig.directory, 'ca.pem');
    await writeFile(ca, rig.authority.caPem);
    const { code } = await rig.run(`--server ${first.url} --ca ${ca} get services`);
    expect(code).toBe(0);
    expect(await servers()).toBeUndefined();
  });
});

describe('a request', () => {
  it('is applied once and answered by another replica, if its replica fails after applying it', async () => {
    await learn();
    const dead = new Promise<void>((resolve) => {
      rig.backend.applied = () => {
        rig.backend.applied = () => {};
        resolve(first.die());
      };
    });
    const run = await rig.run('apply -f -', { stdin: MANIFEST });
    expect(run).toEqual({ code: 0, stdout: 'service/api created\n', stderr: '' });
    await dead;
    const writes = [...first.asked, ...second.asked].filter(({ method }) => method === 'POST');
    expect(writes).toHaveLength(2);
    expect(writes[0]?.key).toBeDefined();
    expect(writes[1]?.key).toBe(writes[0]?.key);
    expect(rig.backend.submitted).toHaveLength(1);
  });

  it('is sent to the leader that a replica names', async () => {
    const third = await rig.addReplica();
    await learn();
    for (const replica of [first, second])
      replica.refuses = { code: 'not_leading', leader: third.url };
    for (const replica of rig.replicas) replica.asked.length = 0;
    await learn();
    expect([first, second, third].map(({ asked }) => asked.length)).toEqual([1, 0, 1]);
  });

  it('waits for a leader, with one message', async () => {
    await learn();
    for (const replica of rig.replicas) replica.refuses = { code: 'no_quorum' };
    let said = '';
    const run = rig.run('get services -o name', { onStderr: (soFar) => (said = soFar) });
    await until('it says so', () => said !== '', BOUND_MS);
    for (const replica of rig.replicas) replica.refuses = null;
    const { code, stdout, stderr } = await run;
    expect({ code, stdout }).toEqual({ code: 0, stdout: 'service/web\n' });
    expect(stderr).toMatch(
      /^waiting: No quorum, so nothing can be changed now; retrying for \d+ s\n$/,
    );
  });

  it('mentions a slow orchestrator once, however many requests it makes', async () => {
    first.delayMs = 1_200;
    const { stderr } = await rig.run('describe service web');
    expect(first.asked.length).toBeGreaterThan(1);
    expect(stderr.match(/has not responded yet/g)).toHaveLength(1);
  });

  it('ends after the retry time', async () => {
    await learn();
    for (const replica of rig.replicas) replica.refuses = { code: 'no_quorum' };
    const { code, stderr } = await rig.run('--request-timeout 2s scale web 3');
    expect(code).toBe(5);
    expect(stderr).toMatch(
      /^waiting: .*\nerror: No quorum, so nothing can be changed now\n {2}hint: .*tendril recover\.\n$/,
    );
    expect(
      new Set(first.asked.filter(({ method }) => method === 'POST').map(({ key }) => key)).size,
    ).toBe(1);
  });

  it('fails at once if no replica is reachable, and names their addresses', async () => {
    await learn();
    await Promise.all([first.die(), second.die()]);
    const { code, stderr } = await rig.run('status');
    expect(code).toBe(5);
    for (const { url } of [first, second])
      expect(stderr).toContain(
        `${url} (context home): connection refused: no program listens on that port`,
      );
    expect(stderr).not.toContain('waiting');
  });

  it('is not sent to other replicas after a refusal', async () => {
    await learn();
    second.asked.length = 0;
    expect((await rig.run('get service nope')).code).toBe(3);
    expect(second.asked).toEqual([]);
  });
});

describe('watches and waits', () => {
  it('a watch shows all changes, also missed ones, and none twice', async () => {
    await learn();
    rig.backend.putService(serviceView({ name: 'gone' }));
    const watch = start('get services -w -o json');
    await watch.shows('"gone"');
    await first.die();
    rig.backend.putService(serviceView({ running: 1 }));
    rig.backend.dropService('gone');
    await watch.shows('"running":1');
    rig.backend.putService(serviceView({ name: 'new' }));
    await watch.shows('"new"');
    const { code, stdout, stderr } = await watch.end();
    const told = stdout
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line) as { name: string; running: number })
      .map(({ name, running }) => `${name} ${running}`);
    expect({ code, told, stderr }).toEqual({
      code: 130,
      told: ['web 2', 'gone 2', 'web 1', 'new 2'],
      stderr: WARNING,
    });
    expect(pathsAt(second)).toContain('/v1/watch?kind=service');
  });

  it('a watch waits until a replica can continue it', async () => {
    await learn();
    const watch = start('get services -w -o name');
    await watch.shows('web');
    second.refuses = { code: 'no_quorum' };
    await first.die();
    await until('the other one is asked', () => second.asked.length > 1, BOUND_MS);
    await second.die();
    rig.backend.putService(serviceView({ name: 'new' }));
    await first.start();
    await watch.shows('new');
    expect((await watch.end()).stdout).toBe('service/web\nservice/new\n');
  });

  it('a watch notices a replica that has stopped to answer', async () => {
    const wire = await TcpProxy.open(() => Number(new URL(first.url).port));
    await saveServers('home', [`https://127.0.0.1:${wire.port}`, second.url], rig.place);
    const watch = start('get services -w -o name');
    await watch.shows('web');
    wire.stall();
    rig.backend.putService(serviceView({ name: 'new' }));
    await watch.shows('new');
    expect((await watch.end()).stdout).toBe('service/web\nservice/new\n');
    await wire.close();
  });

  it('events are recognised by their text, because each replica has its own numbers', async () => {
    const backend = new StagedBackend();
    backend.putService(serviceView());
    await second.stop();
    rig.replicas.pop();
    await rig.addReplica(backend);
    const at = eventView().atMs;
    rig.backend.stageEvent(eventView({ sequence: 1, message: 'scaled to 2' }));
    rig.backend.stageEvent(eventView({ sequence: 2, atMs: at + 10, message: 'restarted' }));
    rig.backend.stageEvent(eventView({ sequence: 3, atMs: at + 9_000, message: 'restarted' }));
    await learn();
    const watch = start('events -f -o json');
    await watch.shows('"sequence":3');
    // This replica was away, and saw the event later.
    backend.stageEvent(eventView({ sequence: 1, atMs: at + 5_000, message: 'scaled to 2' }));
    backend.stageEvent(eventView({ sequence: 2, atMs: at + 200, message: 'restarted' }));
    backend.stageEvent(eventView({ sequence: 3, atMs: at + 9_100, message: 'restarted' }));
    backend.stageEvent(eventView({ sequence: 4, atMs: at + 9_200, message: 'restarted' }));
    backend.stageEvent(eventView({ sequence: 5, atMs: at + 20_000, message: 'scaled to 2' }));
    await first.die();
    await watch.shows('"sequence":5');
    const { stdout, stderr } = await watch.end();
    const lines = stdout.trim().split('\n');
    const told = lines.map((line) => JSON.parse(line) as { sequence: number; atMs: number });
    expect(told.map(({ sequence, atMs }) => [sequence, atMs - at])).toEqual([
      [1, 0],
      [2, 10],
      [3, 9_000],
      [4, 9_200],
      [5, 20_000],
    ]);
    expect(stderr).toBe(WARNING);
  });

  it('apply --wait continues at another replica', async () => {
    await learn();
    rig.backend.applied = () =>
      rig.backend.putService(serviceView({ name: 'api', phase: 'REQUESTED', running: 0 }));
    const applied = start('apply -f - --wait', { stdin: MANIFEST });
    await until(
      'it watches',
      () => pathsAt(first).some((path) => path.startsWith('/v1/watch')),
      BOUND_MS,
    );
    await first.die();
    for (const id of ['api-1', 'api-2'])
      rig.backend.stageInstance(instanceView({ id, service: 'api' }));
    rig.backend.putService(serviceView({ name: 'api' }));
    await applied.shows('service/api is running');
    expect((await applied.run).code).toBe(0);
  });
});

describe('logs -f', () => {
  let file: string;
  const write = (text: string) => appendFile(file, text);
  const logs = async (bytes = 1024 * 1024): Promise<LogFile> => {
    const directory = join(rig.directory, 'web-1');
    await mkdir(directory);
    file = join(directory, 'output.log');
    const log = new LogFile(directory, bytes);
    rig.backend.stageInstance(instanceView());
    rig.backend.logs.set('web-1', (query) => Readable.from(log.read(query)));
    return log;
  };
  const WEB_WARNING = 'warning: web-1: connection lost; retrying\n';
  const lines = (from: number, to: number) =>
    Array.from({ length: to - from + 1 }, (_, at) => `line ${from + at}\n`).join('');

  it.each(['logs web-1 -f', 'logs web-1 -f --tail 3'])(
    '%s goes on where it was, in the middle of a line too',
    async (words) => {
      const log = await logs();
      await write(`${lines(1, 5)}hal`);
      await learn();
      const followed = start(words);
      await followed.shows('hal');
      await first.die();
      await write(`f a line\n${lines(6, 7)}`);
      await followed.shows('line 7\n');
      await write(lines(8, 9));
      await followed.shows('line 9\n');
      const { stdout, stderr } = await followed.end();
      log.close();
      const from = words.includes('tail') ? 4 : 1;
      expect(stdout).toBe(`${lines(from, 5)}half a line\n${lines(6, 9)}`);
      expect(stderr).toBe(WEB_WARNING);
    },
  );

  it('continues after much output', async () => {
    const log = await logs();
    await write(lines(1, 10_000));
    await learn();
    const followed = start('logs web-1 -f --tail 20');
    await followed.shows('line 10000\n');
    await first.die();
    await write(lines(10_001, 14_000));
    await followed.shows('line 14000\n');
    await write('end\n');
    await followed.shows('end\n');
    const { stdout, stderr } = await followed.end();
    log.close();
    expect(stdout).toBe(`${lines(9_981, 14_000)}end\n`);
    expect(stderr).toBe(WEB_WARNING);
  });

  it('warns if output is missing', async () => {
    const log = await logs(10_000);
    await write(lines(1, 5));
    await learn();
    const followed = start('logs web-1 -f');
    await followed.shows('line 5\n');
    second.refuses = { code: 'no_quorum' };
    await first.die();
    for (let at = 0; at < 4; at++) {
      await write(lines(1_000 * at + 6, 1_000 * at + 1_005));
      await log.check();
    }
    second.refuses = null;
    await followed.shows('line 4005\n');
    const { stdout, stderr } = await followed.end();
    log.close();
    expect(stdout).toMatch(/^line 1\n.*line 5\nline \d{4}\n/s);
    expect(stderr).toBe(
      `${WEB_WARNING}warning: web-1: some output is missing here because the node deleted it\n`,
    );
  });

  it('warns of a gap that the node reports (logs/no-silent-gap)', async () => {
    const log = await logs(10_000);
    await write(lines(1, 5));
    await learn();
    const followed = start('logs web-1 -f');
    await followed.shows('line 5\n');
    await write(`${MISSING_OUTPUT}${lines(8, 9)}`);
    await followed.shows('line 9\n');
    const { stderr } = await followed.end();
    log.close();
    expect(stderr).toBe(
      'warning: web-1: some output is missing here because the node deleted it\n',
    );
  });

  it('follows each instance of a service separately', async () => {
    const log = await logs();
    rig.backend.stageInstance(instanceView({ id: 'web-2' }));
    rig.backend.logs.set('web-2', () => Readable.from(['only this\n']));
    await write(lines(1, 2));
    await learn();
    const followed = start('logs web -f');
    await followed.shows('line 2\n');
    await followed.shows('only this\n');
    await first.die();
    await write(lines(3, 3));
    await followed.shows('line 3\n');
    const { stdout } = await followed.end();
    log.close();
    expect(stdout.split('\n').sort()).toEqual([
      '',
      'garching/web-1 | line 1',
      'garching/web-1 | line 2',
      'garching/web-1 | line 3',
      'garching/web-2 | only this',
    ]);
  });
});

const MANIFEST = `apiVersion: tendril/v1
kind: Service
metadata: {name: api}
spec:
  runtime: process
  command: [serve]
`;

it('demote warns if only one voter is left', async () => {
  const warningsOf = async (...voters: string[]) => {
    const replicas = voters.map((name) => ({ name, role: 'voter' }));
    const client = { group: async () => ({ replicas }), setReplicaRole: async () => undefined };
    const stderr = new PassThrough();
    await demote({ stderr }, client as unknown as ApiClient, 'a');
    return String(stderr.read() ?? '');
  };
  expect(await warningsOf('a', 'b')).toContain('b is the only voter left');
  expect(await warningsOf('a', 'b', 'c')).toBe('');
});
