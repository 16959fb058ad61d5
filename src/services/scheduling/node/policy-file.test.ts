import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { limits } from '../../../core/base/limits/limits.ts';
import { ok } from '../../../core/base/result.ts';
import { buildPolicyQuery } from '../../../core/placement/policy-query.ts';
import { node } from '../../../core/placement/testing/candidates.ts';
import type { Clock } from '../../../ports/clock.ts';
import { silentLogger } from '../../../ports/logger.ts';
import { PolicyFile } from './policy-file.ts';

const directory = mkdtempSync(join(tmpdir(), 'tendril-policy-'));
const path = join(directory, 'module.mjs');
afterAll(() => rmSync(directory, { recursive: true }));

const resources = { cpuMilli: 100, memoryBytes: 1, diskBytes: 0 };
const question = buildPolicyQuery(
  { name: 'web', labels: {}, runtime: 'process', resources, policy: null },
  [node('n1'), node('n2')],
);

/** Its timers end only when a test says so, so a busy machine does not matter. */
function open(source: string) {
  writeFileSync(path, source);
  const timers = new Map<() => void, number>();
  const clock: Clock = {
    nowMs: () => 0,
    elapsedMs: () => 0,
    startTimer(delayMs, callback) {
      timers.set(callback, delayMs);
      return () => timers.delete(callback);
    },
  };
  const logger = { ...silentLogger };
  const printed = new Promise((resolve) => {
    logger.debug = resolve;
  });
  const module = new PolicyFile({ clock, logger }, path);
  onTestFinished(() => module.stop());
  return { module, timers, printed };
}

const returning = (body: string) => `export default async (service, candidates) => { ${body} }`;

test('a module may print, wait, and exclude by null; a change of the file counts at once', async () => {
  const { module } = open(
    returning(`console.log('{}'); process.stdout.write('x'); await null;
      return { n1: service.name.length + candidates.length, n2: null }`),
  );
  expect(await module.ask(question)).toEqual(ok(new Map([['n1', 5]])));
  writeFileSync(path, returning(`return new Map([['n2', -1]])`));
  expect(await module.ask(question)).toEqual(ok(new Map([['n2', -1]])));
  rmSync(path);
  expect(await module.load()).toBe('does not exist');
});

test.each([
  [`throw new Error('no\\u001b[2Jway')`, 'threw Error: no [2Jway', false],
  ['return { n1: NaN }', 'returned "NaN" for n1, which is not a finite number', false],
  ['return { n3: 1 }', 'returned a score for "n3", which is not a candidate', false],
  ['return candidates', 'did not return an object with a score for each name', false],
  [`return { ['n'.repeat(2 ** 21)]: 1 }`, 'wrote more than 1 MiB', true],
  [
    `(await import('node:fs')).writeSync(3, 'x\\n')`,
    'wrote to the file descriptor reserved for its results',
    true,
  ],
  ['process.exit(3)', 'exited with code 3', true],
  ['return {', 'cannot be loaded: SyntaxError: Unexpected end of input', true],
])('%s: the module %s', async (body, problem, isDown) => {
  const { module } = open(returning(body));
  expect(await module.ask(question)).toEqual({ ok: false, error: { problem, isDown } });
});

test.each(['new Array(1e5).fill(0.5)', 'Buffer.alloc(2 ** 24, 1)'])(
  'a module that allocates %s without end reaches its limit',
  async (value) => {
    // Without a limit it would get 1 GiB, and succeed.
    const { module } = open(
      returning(`const all = [];
        while (all.length < ${value.startsWith('Buffer') ? 64 : 1_400}) all.push(${value});
        return {}`),
    );
    const answer = await module.ask(question);
    expect(answer.ok || answer.error.problem).toMatch(
      /out of memory|allocation failed|Failed to allocate|killed/,
    );
  },
);

test('a module that loops is killed, and the next question gets a new process', async () => {
  const { module, printed, timers } = open(
    returning(`if (service.name === 'web') { console.log('loops'); for (;;); } return {}`),
  );
  const answer = module.ask(question);
  await printed;
  for (const [expire, delayMs] of timers) if (delayMs === limits.policyModuleTimeoutMs) expire();
  const problem = 'did not respond within 2 s';
  expect(await answer).toEqual({ ok: false, error: { problem, isDown: true } });
  const service = { ...question.service, name: 'other' };
  expect(await module.ask({ ...question, service })).toEqual(ok(new Map()));
});

test('a module has no files, no programs, no environment, and cannot signal tendril', async () => {
  const { module } = open(
    returning(`const fs = await import('node:fs');
      const { execSync } = await import('node:child_process');
      const attempts = [
        () => fs.readFileSync('/etc/passwd'),
        () => fs.writeFileSync('/tmp/tendril-policy-escape', ''),
        () => execSync('true'),
        () => process.kill(process.ppid, 0),
      ];
      const codes = attempts.map((attempt) => { try { attempt(); } catch ({ code }) { return code; } });
      throw [...codes, 'PATH' in process.env].join(' ')`),
  );
  expect(await module.ask(question)).toMatchObject({
    error: { problem: 'threw ERR_ACCESS_DENIED ERR_ACCESS_DENIED ERR_ACCESS_DENIED EPERM false' },
  });
});
