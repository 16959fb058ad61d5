/**
 * The part of the suite in runtime.ts that `exec`, `cp` and `top` rely on: runtime/command-streams
 * and runtime/measure-all-processes.
 */
import { randomBytes } from 'node:crypto';
import { PassThrough, Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { expect, it } from 'vitest';
import { must } from '../../src/core/base/assert.ts';
import { archivesOf } from '../../src/features/debug/node/instance-archives.ts';
import { readTar } from '../../src/formats/tar.ts';
import type { TerminalSpec } from '../../src/ports/runtime.ts';
import { archiveOf } from '../rig/archives.ts';
import { GRACE_MS, type Programs, type RuntimeNode, until } from './runtime-node.ts';

export function debuggingCases(present: () => { node: RuntimeNode; programs: Programs }): void {
  const { signal } = new AbortController();

  async function startInstance() {
    const { node, programs } = present();
    const { request } = await node.start('tick-1', programs.tick());
    const attach = async (script: string, input: Readable, terminal?: TerminalSpec) => {
      const errors: Uint8Array[] = [];
      const streams = {
        input,
        terminal,
        writeErrors: async (b: Uint8Array) => void errors.push(b),
      };
      const command = ['sh', '-c', script];
      const running = await node.runtime.execute(request.assignment, { command, signal, streams });
      return { ...running, errors: () => Buffer.concat(errors).toString() };
    };
    return { node, request, attach };
  }

  it('runtime/command-streams: passes the input to its end, and keeps the standard error apart', async () => {
    const { attach } = await startInstance();
    const bytes = randomBytes(2_000_000);
    const { errors, exit, output } = await attach(
      'cat; echo no >&2; exit 3',
      Readable.from([bytes]),
    );
    expect((await buffer(output)).equals(bytes)).toBe(true);
    expect([(await exit).exitCode, errors()]).toEqual([3, 'no\n']);
  });

  it('runtime/command-streams: a command can end before it has read its input', async () => {
    const { attach } = await startInstance();
    const input = new PassThrough().on('error', () => undefined);
    input.write(randomBytes(2_000_000));
    const { errors, exit, output } = await attach('echo done', input);
    const printed = `${await buffer(output)}`;
    expect((await exit).exitCode).toBe(0);
    // Podman 4.3 sometimes loses the output on its own socket to conmon, and reports that instead.
    if (printed === '') expect(errors()).toMatch(/^Error: \w+ unixpacket \S+\/attach: /);
    else expect(printed).toBe('done\n');
  });

  it('runtime/command-streams: a terminal has a type and a size that can change, and knows Ctrl-C', async () => {
    const { attach } = await startInstance();
    const input = new PassThrough().on('error', () => undefined);
    const script = `trap 'exit 7' INT; while :; do echo "$TERM '$(stty size)'"; sleep 0.05; done`;
    const running = await attach(script, input, { type: 'vt100', rows: 30, columns: 100 });
    let shown = '';
    Readable.from(running.output).on('data', (bytes) => {
      shown += Buffer.from(bytes).toString();
    });
    await until('it shows the first size', () => shown.includes("vt100 '30 100'\r\n"));
    running.resize?.({ rows: 50, columns: 90 });
    await until('it shows the new size', () => shown.includes("vt100 '50 90'\r\n"));
    input.write('\x03');
    expect([(await running.exit).exitCode, running.errors()]).toEqual([7, '']);
  });

  it('runtime/measure-all-processes: measures the CPU time and the memory of all processes', async () => {
    const { node, request } = await startInstance();
    const measure = async () => must(await node.runtime.measure('tick-1'), 'a measurement');
    const before = await measure();
    const abort = new AbortController();
    const script = 'a=$(head -c 8000000 /dev/zero | tr "\\0" x); echo ready; while :; do :; done';
    const { exit } = await node.executeUntilReady(request, script, abort.signal);
    const ready = await measure();
    expect(ready.memoryBytes).toBeGreaterThan(7_000_000);
    expect(ready.memoryBytes).toBeLessThan(before.memoryBytes + 50_000_000);
    const startMs = performance.now();
    await until('it has used 200 ms', async () => (await measure()).cpuMs > ready.cpuMs + 200);
    expect(performance.now() - startMs).toBeGreaterThan(100);
    abort.abort();
    await exit;
    await node.runtime.stop('tick-1', GRACE_MS);
    expect(await node.runtime.measure('tick-1')).toBeNull();
    expect(await node.runtime.measure('none-1')).toBeNull();
  });

  it('copies files in both directions', async () => {
    const { node, request } = await startInstance();
    const archives = await archivesOf(node.runtime, { ...request, secrets: undefined }, signal);
    await archives.write('.', archiveOf({ in: null, 'in/a b': 'text' }));
    expect([await archives.isFolder('in'), await archives.isFolder('in/a b')]).toEqual([
      true,
      false,
    ]);
    await node.execute(request, 'ln -s "in/a b" link');
    const texts: string[] = [];
    for await (const { content } of readTar(archives.read('link')))
      texts.push(`${await buffer(Readable.from(content))}`);
    expect(texts).toEqual(['text']);
    await expect(buffer(archives.read('none'))).rejects.toThrow(/none.*No such file/);
  });
}
