import { expect, test } from 'vitest';
import { systemClock } from '../../adapters/system-clock/clock.ts';
import { ok, refused } from '../../core/base/result.ts';
import { CodedError } from '../../core/model/errors.ts';
import { reasonWithOutput } from '../../core/model/messages/messages.ts';
import { serviceSpecSchema } from '../../core/model/spec/service.ts';
import type { HttpProbe } from '../../ports/http-probe.ts';
import { silentLogger } from '../../ports/logger.ts';
import type { Runtime, RuntimeExit } from '../../ports/runtime.ts';
import { testRuntime } from '../testing.ts';
import { HealthChecker } from './health-checker.ts';
import { OutputReader } from './output-reader.ts';

const noCommand = () => Promise.reject(new Error('no command runs in this test'));

/** What the program answers to an HTTP request, or what a command does in its instance. */
interface World {
  readonly get?: HttpProbe['get'];
  readonly execute?: Runtime['execute'];
  readonly closed?: readonly string[];
  readonly withOutput?: boolean;
}

function checkerOf(runtime: Runtime, get?: World['get']): HealthChecker {
  return new HealthChecker({
    clock: systemClock,
    logger: silentLogger,
    runtimes: { get: () => runtime },
    httpProbe: { get: get ?? (async () => ok(200)) },
    complete: (assignment) => ({ assignment, secrets: undefined }),
    output: new OutputReader(systemClock, () => ['tiger']),
  });
}

async function check(
  health: object,
  { get, execute = noCommand, closed = [], withOutput = false }: World,
) {
  const runtime = testRuntime({
    closedPorts: async () => closed,
    execute,
    logs: async function* () {
      yield Buffer.from('no license for tiger\n');
    },
  });
  const checker = checkerOf(runtime, get);
  const spec = { runtime: 'process', command: ['x'], ports: [{}], health: { liveness: health } };
  const outcome = await checker.check({
    type: 'checkHealth',
    assignment: { id: 'web-1', service: 'web', spec: serviceSpecSchema.parse(spec) },
    endpoints: [{ name: 'http', address: '10.0.0.1', port: 20_001 }],
    kind: 'liveness',
    request: 7,
    withOutput,
  });
  if (outcome.type !== 'healthChecked') return '';
  return reasonWithOutput(`${outcome.outcome}: ${outcome.problem}`, outcome.output ?? '');
}

test.each([
  ['none', { outcome: 'passed', hasNoCheck: true }],
  ['starting', { outcome: 'unknown' }],
  ['unhealthy', { outcome: 'failed', problem: expect.stringMatching(/^unhealthy: no (?!tiger)/) }],
] as const)('health.engine with the status %s ignores closed ports', async (status, expected) => {
  const runtime = testRuntime({
    closedPorts: async () => ['http'],
    engineHealth: async () => ({ status, output: 'no tiger\n' }),
  });
  const spec = { runtime: 'container', image: 'x', ports: [{}], health: { engine: {} } };
  const outcome = await checkerOf(runtime).check({
    type: 'checkHealth',
    assignment: { id: 'web-1', service: 'web', spec: serviceSpecSchema.parse(spec) },
    endpoints: [],
    kind: 'readiness',
    request: 7,
    withOutput: false,
  });
  expect(outcome).toMatchObject(expected);
});

/** A command that prints this and ends so. Without an exit it runs until it is aborted. */
function command(text: string, exit?: RuntimeExit): World {
  return {
    execute: async (_, { signal }) => {
      const isAborted = new Promise((resolve) => signal.addEventListener('abort', resolve));
      async function* output(): AsyncGenerator<Uint8Array> {
        yield Buffer.from(text);
        if (exit === undefined) await isAborted;
      }
      return {
        output: output(),
        exit: Promise.resolve(exit ?? { exitCode: 137, reason: 'killed' }),
      };
    },
  };
}

const http = { http: { path: '/health' }, timeout: '100ms' };
const run = { command: ['check'], timeout: '100ms' };
const code = (exitCode: number) => ({ exitCode, reason: `exited with code ${exitCode}` });

test.each<[string, object, World, string]>([
  ['a good status', http, { get: async () => ok(399) }, 'passed: '],
  ['a bad status', http, { get: async () => ok(400) }, 'failed: GET /health returned status 400'],
  [
    'no connection',
    http,
    { get: async () => refused('connection refused') },
    'failed: GET /health: connection refused',
  ],
  [
    'no answer',
    http,
    {
      get: (_port, _path, signal) =>
        new Promise((resolve) => signal.addEventListener('abort', () => resolve(refused('late')))),
    },
    'failed: GET /health: no response within 100ms',
  ],
  ['an open port', { tcp: {} }, { withOutput: true }, 'passed: '],
  [
    'what the program has said, if that is asked for',
    http,
    { get: async () => ok(500), withOutput: true },
    'failed: GET /health returned status 500: "no license for ***"',
  ],
  [
    'a closed port',
    { tcp: {} },
    { closed: ['http (tcp/20001)'] },
    'failed: nothing listens on port http (tcp/20001)',
  ],
  ['a command', run, command('fine\n', code(0)), 'passed: '],
  [
    'a command that fails, with its last line',
    run,
    command('connecting\nno database for tiger\n\n', code(2)),
    'failed: the command exited with code 2: no database for ***',
  ],
  [
    'a command that prints a very long line',
    run,
    command('x'.repeat(1_000_000), code(1)),
    `failed: the command exited with code 1: ${'x'.repeat(200)}`,
  ],
  [
    'a command that does not end',
    run,
    command('waiting'),
    'failed: the command did not exit within 100ms: waiting',
  ],
  [
    'a command that the node does not have',
    run,
    { execute: () => Promise.reject(new CodedError('command_not_found', 'check')) },
    'failed: The node cannot run the command: check',
  ],
  [
    'an engine that is away, which says nothing about the instance',
    run,
    { execute: () => Promise.reject(new CodedError('unavailable', 'no engine')) },
    'unknown: cannot be checked: Temporarily unavailable: no engine',
  ],
  [
    'an engine that has gone away meanwhile',
    run,
    command('', { exitCode: null, reason: 'no engine' }),
    'unknown: cannot be checked: no engine',
  ],
])('%s', async (_what, health, world, expected) => {
  expect(await check(health, world)).toBe(expected);
});
