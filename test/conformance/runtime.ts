/**
 * Tests of the invariants of src/ports/runtime.ts for every adapter, with real programs.
 *
 * The port leaves a few things open; this suite fixes them for all adapters:
 *  - `exited` never comes before the `start` that it belongs to has resolved;
 *  - starting an instance that has ended starts it anew;
 *  - what ended while the program was down is found by `list` as not running, with its exit code
 *    where the system still knows it (null otherwise), and is not told as `exited`;
 *  - aborting `logs` ends the iteration without an error; logs of an unknown id reject with
 *    `not_found`.
 */
import { chmod, mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { FileStore } from '../../src/adapters/file-store/store.ts';
import { Listeners } from '../../src/adapters/native/linux/listeners.ts';
import { FileVolumeFolders } from '../../src/adapters/native/volume-folders.ts';
import { systemClock } from '../../src/adapters/system-clock/clock.ts';
import { limits } from '../../src/core/base/limits/limits.ts';
import { CodedError } from '../../src/core/model/errors.ts';
import { type Ability, isAble } from '../../src/core/model/spec/runtime-abilities.ts';
import { type RuntimeName, serviceSpecSchema } from '../../src/core/model/spec/service.ts';
import type { Client } from '../../src/ports/network-rules.ts';
import { debuggingCases } from './runtime-debugging.ts';
import {
  answers,
  expectGapless,
  GRACE_MS,
  NO_SECRETS,
  type RuntimeFixture,
  RuntimeNode,
  until,
} from './runtime-node.ts';
import { refusalCases } from './runtime-refusals.ts';

export function runtimeConformance(
  name: RuntimeName,
  makeFixture: () => RuntimeFixture | Promise<RuntimeFixture>,
  variant = '',
  /** For an adapter that only tasks use: what they never ask for. */
  unused: readonly Ability[] = [],
): void {
  const can = (...abilities: Ability[]) =>
    abilities.every((ability) => isAble(name, ability) && !unused.includes(ability));
  /** Defines the case only for a runtime with these abilities. */
  const itCan = (...abilities: Ability[]) => (can(...abilities) ? it : () => undefined);

  describe(`runtime ${name}${variant}`, () => {
    let fixture: RuntimeFixture;
    let base: string;
    let node: RuntimeNode;
    const nodes: RuntimeNode[] = [];

    async function newNode(): Promise<RuntimeNode> {
      const made = new RuntimeNode(
        fixture,
        join(base, `node-${nodes.length}`),
        `uid-${process.pid}-${Date.now()}-${nodes.length}`,
      );
      nodes.push(made);
      await made.open();
      return made;
    }

    beforeEach(async () => {
      fixture = await makeFixture();
      base = await mkdtemp(join(tmpdir(), 'tendril-runtime-'));
      // Instances have users of their own, and read files here.
      await chmod(base, 0o755);
      node = await newNode();
    });

    afterEach(async () => {
      for (const each of nodes.splice(0)) await each.dispose();
      await rm(base, { recursive: true, force: true });
    });

    it('is detected, with a version or a reason for a person', async () => {
      const detection = await node.runtime.detect();
      expect(detection.available, detection.detail).toBe(true);
      expect(detection.detail).not.toBe('');
    });

    itCan('listen')('runs a program that can be reached at its endpoint', async () => {
      const { request, endpoints } = await node.start('web-1', fixture.programs.serve());
      expect(endpoints).toEqual([
        { name: 'http', address: '127.0.0.1', port: request.hostPorts.http },
      ]);
      await until('it answers', () => answers(endpoints[0]?.port));
      expect(await node.runtime.list()).toEqual([
        { id: 'web-1', running: true, exitCode: null, endpoints },
      ]);
      await node.runtime.stop('web-1', GRACE_MS);
      expect(await answers(endpoints[0]?.port)).toBe(false);
    });

    it('gives it its environment, and nothing of ours', async () => {
      process.env.TENDRIL_TEST_SECRET = 'ours alone';
      try {
        await node.start('env-1', fixture.programs.environment({ GREETING: 'a "b" $c\nd' }));
      } finally {
        delete process.env.TENDRIL_TEST_SECRET;
      }
      const text = (await node.linesUntil('env-1', (line) => line === 'end')).join('\n');
      expect(text).toContain('GREETING=a "b" $c\nd');
      expect(text).toMatch(/^TENDRIL_INSTANCE=env-1$/m);
      expect(text).toMatch(/^TENDRIL_SERVICE=sample$/m);
      for (const port of [/^PORT=\d+$/m, /^PORT_SECOND_ONE=\d+$/m])
        expect(port.test(text)).toBe(can('listen'));
      expect(text).not.toContain('ours alone');
    });

    it('runtime/idempotent-start: starts an instance once, however often it is asked to, also at the same time', async () => {
      const { request, endpoints } = await node.start('tick-1', fixture.programs.tick());
      await node.linesUntil('tick-1', (line) => line === 'tick 3');
      const again = await Promise.all([node.runtime.start(request), node.runtime.start(request)]);
      expect(again).toEqual([endpoints, endpoints]);
      expectGapless(await node.linesUntil('tick-1', (line) => line === 'tick 8'));
      expect(await node.runtime.list()).toHaveLength(1);
    });

    it('runtime/idempotent-start: starts anew what has ended', async () => {
      const { request } = await node.start('once-1', fixture.programs.exit(0));
      await until('the first exit', () => node.exitsOf('once-1').length === 1);
      await node.runtime.start(request);
      await until('the second exit', () => node.exitsOf('once-1').length === 2);
      expect((await node.found('once-1'))?.running).toBe(false);
    });

    it('runtime/survive-restart: adopts what still runs after a restart, with its output', async () => {
      const { request, endpoints } = await node.start('tick-1', fixture.programs.tick());
      await node.linesUntil('tick-1', (line) => line === 'tick 3');
      await node.restart();
      expect(await node.runtime.list()).toEqual([
        { id: 'tick-1', running: true, exitCode: null, endpoints },
      ]);
      expect(await node.runtime.start(request)).toEqual(endpoints);
      expectGapless(await node.linesUntil('tick-1', (line) => line === 'tick 20'));
      expect(node.exits).toEqual([]);
      await node.runtime.stop('tick-1', GRACE_MS);
      expect((await node.found('tick-1'))?.running ?? false).toBe(false);
    });

    it('runtime/survive-restart: finds what ended meanwhile', async () => {
      const file = join(base, 'now');
      const { request } = await node.start('gone-1', fixture.programs.exitWhen(file, 3));
      await node.restart(() => writeFile(file, ''));
      // The program may end after the restart. Then it was adopted, and the test restarts again.
      await until('it was found ended', async () => {
        const found = await node.found('gone-1');
        if (found?.running === false) return true;
        await node.restart();
        return false;
      });
      const found = await node.found('gone-1');
      expect(found).toMatchObject({ id: 'gone-1', running: false });
      expect([null, 3]).toContain(found?.exitCode);
      await node.runtime.start(request);
      await until('it exits again', () => node.exitsOf('gone-1').length > 0);
    });

    it('runtime/report-exit-once: tells an exit once, after its start has resolved, with code and reason', async () => {
      for (const code of [0, 1]) {
        const id = `exit-${code}`;
        let resolved = false;
        const starting = node.start(id, fixture.programs.exit(code)).then(() => {
          resolved = true;
        });
        await until('the exit is told', () => {
          expect(node.exitsOf(id).length === 0 || resolved).toBe(true);
          return node.exitsOf(id).length > 0;
        });
        await starting;
        expect(node.exitsOf(id)).toEqual([{ exitCode: code, reason: `exited with code ${code}` }]);
        expect(await node.found(id)).toMatchObject({ running: false, exitCode: code });
        expect(await node.lines(id)).toEqual(['bye']);
      }
      await node.restart();
      await node.runtime.list();
      expect(node.exits).toHaveLength(2);
    });

    it('runtime/report-exit-once: tells the exit of an adopted instance', async () => {
      const file = join(base, 'now');
      await node.start('later-1', fixture.programs.exitWhen(file, 4));
      await node.restart();
      await writeFile(file, '');
      await until('the exit is told', () => node.exitsOf('later-1').length > 0);
      expect([null, 4]).toContain(node.exitsOf('later-1')[0]?.exitCode);
      expect(node.exitsOf('later-1')[0]?.reason).not.toBe('');
      expect(await node.found('later-1')).toMatchObject({ running: false });
      expect(node.exits).toHaveLength(1);
    });

    itCan('stopPolitely')('runtime/graceful-stop: asks first, and tells no exit', async () => {
      await node.start('polite-1', fixture.programs.polite());
      await node.linesUntil('polite-1', (line) => line === 'ready');
      await node.runtime.stop('polite-1', 20_000);
      expect(await node.lines('polite-1')).toEqual(['ready', 'asked']);
      expect((await node.found('polite-1'))?.running ?? false).toBe(false);
      await node.restart();
      expect(node.exits).toEqual([]);
    });

    it('runtime/graceful-stop: forces what does not listen, started or adopted', async () => {
      for (const adopted of [false, true]) {
        const id = `stubborn-${adopted ? 2 : 1}`;
        await node.start(id, fixture.programs.stubborn());
        await node.linesUntil(id, (line) => line === 'ready');
        if (adopted) await node.restart();
        await node.runtime.stop(id, GRACE_MS);
        expect((await node.found(id))?.running ?? false).toBe(false);
      }
      expect(node.exits).toEqual([]);
    });

    it('runtime/graceful-stop: stops at once what has only just started, and what is unknown', async () => {
      await node.start('brief-1', fixture.programs.tick());
      await Promise.all([
        node.runtime.stop('brief-1', GRACE_MS),
        node.runtime.stop('brief-1', GRACE_MS),
      ]);
      expect((await node.found('brief-1'))?.running ?? false).toBe(false);
      await node.runtime.stop('unknown-1', 2_000);
      await node.runtime.remove('unknown-1');
      expect(node.exits).toEqual([]);
    });

    it('runtime/keep-output: keeps stdout and stderr, all or the last lines', async () => {
      await node.start('print-1', fixture.programs.print(300));
      await node.linesUntil('print-1', (line) => line === 'end');
      await until('stderr is there too', async () =>
        (await node.lines('print-1')).includes('err 300'),
      );
      const lines = await node.lines('print-1');
      const numbered = (word: string) =>
        Array.from({ length: 300 }, (_, index) => `${word} ${index + 1}`);
      expect(lines.filter((line) => line.startsWith('out'))).toEqual(numbered('out'));
      expect(lines.filter((line) => line.startsWith('err'))).toEqual(numbered('err'));
      expect(await node.lines('print-1', { tailLines: 7 })).toEqual(lines.slice(-7));
      expect(await node.lines('print-1', { tailLines: 0 })).toEqual([]);
      expect(await node.lines('print-1', { tailLines: 100_000 })).toEqual(lines);
    });

    it('runtime/keep-output: follows from the last lines on, until aborted or removed', async () => {
      await node.start('tick-1', fixture.programs.tick());
      await node.linesUntil('tick-1', (line) => line === 'tick 5');
      const lines = await node.linesUntil('tick-1', (line) => line === 'tick 12', { tailLines: 2 });
      const first = Number(lines[0]?.slice('tick '.length));
      expect(lines).toEqual(
        Array.from({ length: 12 - first + 1 }, (_, index) => `tick ${first + index}`),
      );

      const abort = new AbortController();
      for await (const _ of node.runtime.logs('tick-1', { follow: true, signal: abort.signal }))
        abort.abort();

      const followed = node.lines('tick-1', { follow: true });
      await node.runtime.remove('tick-1');
      expect((await followed).length).toBeGreaterThanOrEqual(0);
    });

    it('runtime/keep-output: knows the times of lines, and the end of the previous run', async () => {
      await node.start('tick-1', fixture.programs.tick());
      await node.linesUntil('tick-1', (line) => line === 'tick 3');
      expect(await node.lines('tick-1', { previous: true })).toEqual([]);
      await node.runtime.stop('tick-1', 0);
      const sinceMs = Date.now();
      const first = await node.lines('tick-1', { previous: true });
      expect(first.slice(0, 2)).toEqual(['tick 1', 'tick 2']);
      await node.start('tick-1', fixture.programs.tick());
      const query = { sinceMs, timestamps: true };
      const timed = await node.linesUntil('tick-1', (line) => line.endsWith('Z tick 4'), query);
      expect(timed.map((line) => line.slice(25))).toEqual([1, 2, 3, 4].map((n) => `tick ${n}`));
      // Podman names whole seconds.
      const earliestMs = sinceMs - (sinceMs % 1_000);
      for (const atMs of timed.map((line) => Date.parse(line.slice(0, 24))))
        expect([atMs >= earliestMs, atMs <= Date.now()]).toEqual([true, true]);
      expect(await node.lines('tick-1', { previous: true })).toEqual(first);
      expect(await node.lines('tick-1', { previous: true, tailLines: 1 })).toEqual(first.slice(-1));
    });

    it('runtime/keep-output: keeps a bounded amount, the newest', async () => {
      await node.start('flood-1', fixture.programs.flood(3 * limits.instanceLogBytes));
      await until(
        'the flood is over',
        async () => (await node.lines('flood-1', { tailLines: 1 }))[0] === 'end',
        90_000, // an emulated guest writes about 2 MB a second
      );
      const slackBytes = 64 * 1024;
      await until('the log has shrunk', async () => {
        const keptBytes = (await node.lines('flood-1')).reduce(
          (sum, line) => sum + line.length + 1,
          0,
        );
        return keptBytes > slackBytes && keptBytes <= 2 * limits.instanceLogBytes + slackBytes;
      });
      expect(await node.lines('flood-1', { tailLines: 1 })).toEqual(['end']);
    });

    it('runtime/clean-failure: refuses what the node does not have, and leaves nothing', async () => {
      const spec = fixture.programs.missing();
      if (spec === null) return;
      const error = await node.start('none-1', spec).catch((thrown: unknown) => thrown);
      expect(error).toBeInstanceOf(CodedError);
      expect(error).toMatchObject({ code: 'command_not_found' });
      expect(await node.runtime.list()).toEqual([]);
      expect(await fixture.leftovers(node.directory, node.uid, 'none-1')).toEqual([]);
      expect(node.exits).toEqual([]);
    });

    itCan('listen')(
      'runtime/passive-port-check: tells on which ports a program does not listen yet, also of an adopted one',
      async () => {
        const file = join(base, 'now');
        const { request } = await node.start('web-1', fixture.programs.serveWhen(file));
        const { ports } = request.assignment.spec;
        const number = ports[0]?.containerPort ?? request.hostPorts.http;
        expect(await node.runtime.closedPorts('web-1', ports)).toEqual([
          expect.stringMatching(`^http \\(tcp/${number}\\b.*\\)$`),
        ]);
        await node.restart();
        expect(await node.runtime.closedPorts('web-1', ports)).toHaveLength(1);
        await writeFile(file, '');
        await until(
          'it listens',
          async () => (await node.runtime.closedPorts('web-1', ports)).length === 0,
        );
        expect(await answers(request.hostPorts.http)).toBe(true);
      },
    );

    itCan('receiveSignals')(
      'runtime/provide-files: changes the files of a running instance, and sends it SIGHUP',
      async () => {
        const { request } = await node.start('web-1', fixture.programs.printFile());
        await node.linesUntil('web-1', (line) => line === 'one');
        const { assignment } = request;
        const files = assignment.spec.files.map((file) => ({ ...file, text: 'two' }));
        await node.runtime.changeFiles({ ...assignment, spec: { ...assignment.spec, files } });
        expect(await node.linesUntil('web-1', (line) => line === 'two')).toEqual(['one', 'two']);
        expect(node.exits).toEqual([]);
      },
    );

    itCan('useFiles')(
      'runtime/provide-files: gives a program files and folders, whose sources it cannot change',
      async () => {
        const { files = [], ...program } = fixture.programs.printFile();
        const [{ path } = { path: '' }] = files;
        const source = join(base, 'artifact');
        await mkdir(join(base, 'folder/inner'), { recursive: true });
        await writeFile(join(base, 'folder/inner/file'), 'inside');
        await writeFile(source, 'one\n');
        for (const file of [source, join(base, 'folder/inner/file')]) await chmod(file, 0o555);
        const artifacts = [
          { path, source },
          { path: `${path}.folder`, source: join(base, 'folder') },
        ];
        const { request } = await node.start('web-1', program, undefined, { artifacts });
        await node.linesUntil('web-1', (line) => line === 'one');
        const script = `echo two > ${path}; cat ${path}.folder/inner/file`;
        if (can('execute'))
          expect((await node.execute(request, script)).lines.at(-1)).toContain('inside');
        expect(await readFile(source, 'utf8')).toBe('one\n');
      },
    );

    it('runtime/no-secrets-on-disk: gives a program secrets as variables', async () => {
      const secrets = { ...NO_SECRETS, env: { PASSWORD: 'x', OWN: 'x' } };
      await node.start('env-1', fixture.programs.environment({ OWN: '1' }), secrets);
      const lines = await node.linesUntil('env-1', (line) => line === 'end');
      expect(lines).toEqual(expect.arrayContaining(['PASSWORD=x', 'OWN=1']));
    });

    itCan('useFiles')(
      'runtime/no-secrets-on-disk: gives a program secrets as files, and changes the files',
      async () => {
        const { files = [], ...program } = fixture.programs.printFile();
        const secretsOf = (id: string, text: string) =>
          node.secretsOf(
            id,
            files.map(({ path }) => ({ path, onChange: 'signal', text })),
          );
        const { request } = await node.start('web-1', program, secretsOf('web-1', 'one'));
        await node.linesUntil('web-1', (line) => line === 'one');
        if (can('receiveSignals')) {
          await node.runtime.changeFiles(request.assignment, secretsOf('web-1', 'two'));
          expect(await node.linesUntil('web-1', (line) => line === 'two')).toEqual(['one', 'two']);
        }
      },
    );

    itCan('execute')(
      'runtime/execute-as-program: runs a command as the program runs, also in an adopted instance',
      async () => {
        const program = fixture.programs.environment({ GREETING: 'a "b" $c' });
        const { request } = await node.start('env-1', program);
        await node.linesUntil('env-1', (line) => line === 'end');
        await node.restart();
        const { lines, exit } = await node.execute(request, 'env; echo err >&2; exit 3');
        expect(exit).toEqual({ exitCode: 3, reason: 'exited with code 3' });
        expect(lines).toEqual(expect.arrayContaining(['GREETING=a "b" $c', 'err']));
        expect(lines.filter((line) => /^(TENDRIL_|PORT)/.test(line)).toSorted()).toEqual(
          (await node.lines('env-1')).filter((line) => /^(TENDRIL_|PORT)/.test(line)).toSorted(),
        );
        expect(node.exits).toEqual([]);
      },
    );

    itCan('execute')(
      'runtime/execute-as-program: kills all processes of an aborted command, and not the program',
      async () => {
        const { request } = await node.start('tick-1', fixture.programs.tick());
        const seconds = 1_000_000 + Math.floor(Math.random() * 1_000_000);
        const script = `setsid sleep ${seconds} & sleep ${seconds} & echo ready; yes`;
        const abort = new AbortController();
        const { exit } = await node.executeUntilReady(request, script, abort.signal);
        abort.abort();
        expect((await exit).exitCode).not.toBe(0);
        const left = `cat /proc/[0-9]*/cmdline 2>/dev/null | tr "\\0" " " | grep -c "[s]leep ${seconds}"`;
        expect((await node.execute(request, left)).lines).toEqual(['0']);
        const ticks = (await node.lines('tick-1')).length;
        expectGapless(await node.linesUntil('tick-1', (line) => line === `tick ${ticks + 3}`));
      },
    );

    itCan('execute')(
      'runtime/execute-as-program: ends a command with its instance, and refuses others',
      async () => {
        const { request } = await node.start('tick-1', fixture.programs.tick());
        const { signal } = new AbortController();
        const { exit } = await node.executeUntilReady(request, 'echo ready; sleep 1000', signal);
        await node.runtime.stop('tick-1', GRACE_MS);
        expect((await exit).exitCode).not.toBe(0);
        await expect(node.execute(request, 'true')).rejects.toMatchObject({ code: 'conflict' });
        const assignment = { ...request.assignment, id: 'none-1' };
        await expect(node.execute({ ...request, assignment }, 'true')).rejects.toMatchObject({
          code: 'not_found',
        });
      },
    );

    if (can('execute')) debuggingCases(() => ({ node, programs: fixture.programs }));
    refusalCases(name, () => fixture.programs);

    itCan('listen')(
      'runtime/find-listener: tells a process and its ports, also of an adopted instance',
      async () => {
        const { request } = await node.start('web-1', fixture.programs.serve());
        const { ports } = request.assignment.spec;
        const { runtime } = node;
        await until(
          'it listens',
          async () => (await runtime.closedPorts('web-1', ports)).length === 0,
        );
        const found = await runtime.listeningProcess('web-1', ports);
        const listening = await new Listeners(systemClock).portsOf(found?.pid ?? 0);
        expect(found?.ports).toHaveLength(ports.length);
        expect([...(listening?.keys() ?? [])]).toEqual(
          expect.arrayContaining([...(found?.ports ?? [])]),
        );
        await node.restart();
        expect(await node.runtime.listeningProcess('web-1', ports)).toEqual(found);
        await node.runtime.stop('web-1', GRACE_MS);
        expect(await node.runtime.listeningProcess('web-1', ports)).toBeNull();
        expect(await node.runtime.listeningProcess('none-1', ports)).toBeNull();
      },
    );

    itCan('connect', 'execute')(
      'runtime/resolve-hosts: gives the program and its commands the names of used services',
      async () => {
        const clients: Client[] = [];
        const network = {
          hosts: { 'order-db': '127.77.1.2' },
          admit: async (client: Client) => void clients.push(client),
        };
        const program = fixture.programs.tick();
        const { request } = await node.start('tick-1', program, undefined, { network });
        expect(clients.length).toBeGreaterThan(0);
        await node.linesUntil('tick-1', (line) => line === 'tick 1');
        await node.restart();
        const found = await node.runtime.listeningProcess('tick-1', []);
        const ofProgram = await readFile(`/proc/${found?.pid}/root/etc/hosts`, 'utf8');
        const { lines } = await node.execute(request, 'cat /etc/hosts');
        for (const hosts of [ofProgram, lines.join('\n')]) {
          expect(/^127\.77\.1\.2\s+order-db$/m.test(hosts)).toBe(!fixture.sharesHosts);
          expect(hosts).toMatch(/^127\.0\.0\.1\s+localhost/m);
        }
      },
    );

    it('runtime/keep-note: knows the exit code of what has a note, also if it ended meanwhile', async () => {
      const file = join(base, 'now');
      await node.start('task-1', fixture.programs.exitWhen(file, 3), undefined, {
        note: 'a note',
      });
      await node.restart();
      expect(await node.found('task-1')).toMatchObject({ running: true, note: 'a note' });
      await node.restart(() => writeFile(file, ''));
      await until('it was found ended', async () => {
        const found = await node.found('task-1');
        if (found?.running === false) return true;
        await node.restart();
        return false;
      });
      expect(await node.found('task-1')).toMatchObject({ exitCode: 3, note: 'a note' });
      expect(await node.lines('task-1', { follow: true, ended: AbortSignal.abort() })).toEqual([]);
    });

    itCan('useFiles')(
      'runtime/read-as-program: reads a file that the program has written, but no link',
      async () => {
        const folder = name === 'container' ? '/out' : 'out';
        await node.start('write-1', fixture.programs.write(folder));
        await until('it has ended', () => node.exitsOf('write-1').length === 1);
        await node.restart();
        const read = async (path: string): Promise<number> => {
          let bytes = 0;
          for await (const chunk of node.runtime.readFile('write-1', path)) bytes += chunk.length;
          return bytes;
        };
        expect(await read(`${folder}/a`)).toBe(100_000);
        for (const path of [`${folder}/link`, folder, `${folder}/none`])
          await expect(read(path)).rejects.toMatchObject({ code: 'not_found' });
      },
    );

    itCan('useVolumes', 'execute')(
      'runtime/mount-volumes: keeps a volume for the next instance, also while it runs on after a restart',
      async () => {
        const folders = new FileVolumeFolders(
          (path) => new FileStore(path),
          `${node.directory}.data`,
        );
        const path = name === 'container' ? '/var/data' : 'var/data';
        const program = { ...fixture.programs.tick(), volumes: [{ name: 'data', path }] };
        const spec = serviceSpecSchema.parse(program);
        for (const id of ['db-1', 'db-2']) {
          const volumes = await folders.place({ id, service: 'sample', spec });
          const { request } = await node.start(id, program, undefined, { volumes });
          await node.linesUntil(id, (line) => line === 'tick 1');
          await node.restart();
          const script = `echo ${id} >> ${path}/log; mkdir -p ${path}/inner; cat ${path}/log`;
          expect((await node.execute(request, script)).lines.at(-1)).toBe(id);
          await node.runtime.remove(id);
        }
        const log = join(`${node.directory}.data`, 'volumes/sample/data/log');
        expect(await readFile(log, 'utf8')).toBe('db-1\ndb-2\n');
        await folders.remove('sample', 'data');
        await expect(readFile(log)).rejects.toMatchObject({ code: 'ENOENT' });
      },
    );

    it('removes a running instance without a trace', async () => {
      await node.start('web-1', fixture.programs.tick());
      await node.linesUntil('web-1', (line) => line === 'tick 1');
      expect(await fixture.leftovers(node.directory, node.uid, 'web-1')).not.toEqual([]);
      await node.runtime.remove('web-1');
      expect(await node.runtime.list()).toEqual([]);
      expect(await fixture.leftovers(node.directory, node.uid, 'web-1')).toEqual([]);
      await expect(node.lines('web-1')).rejects.toMatchObject({ code: 'not_found' });
      await node.restart();
      expect(await node.runtime.list()).toEqual([]);
      expect(node.exits).toEqual([]);
    });

    it('keeps two nodes on one machine apart', async () => {
      const other = await newNode();
      await node.start('tick-1', fixture.programs.tick());
      await other.start('tick-1', fixture.programs.tick());
      await other.start('tick-2', fixture.programs.tick());
      await Promise.all([node.restart(), other.restart()]);
      expect((await node.runtime.list()).map(({ id }) => id)).toEqual(['tick-1']);
      expect((await other.runtime.list()).map(({ id }) => id).sort()).toEqual(['tick-1', 'tick-2']);
      await node.runtime.stop('tick-2', GRACE_MS);
      await node.runtime.remove('tick-1');
      expectGapless(await other.linesUntil('tick-1', (line) => line === 'tick 10'));
      expect((await other.runtime.list()).filter(({ running }) => running)).toHaveLength(2);
      expect(other.exits).toEqual([]);
    });
  });
}
