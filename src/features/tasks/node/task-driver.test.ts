import { expect, test } from 'vitest';
import { systemClock } from '../../../adapters/system-clock/clock.ts';
import { CodedError } from '../../../core/model/errors.ts';
import type { InstanceHook } from '../../../drivers/agent/instance-hooks.ts';
import { testRuntime } from '../../../drivers/testing.ts';
import { silentLogger } from '../../../ports/logger.ts';
import type { FoundInstance, Runtime, RuntimeListener } from '../../../ports/runtime.ts';
import { noSecrets } from '../../../sim/memory/secrets.ts';
import { taskSpecSchema, workOf } from '../core/task.ts';
import type { TaskReport } from '../core/task-messages.ts';
import { TaskDriver } from './task-driver.ts';

const ID = 'a.0.1';
const used = [{ name: 'db', onChange: 'restart', isImageLogin: false, digest: 'd' } as const];
const sealed = { used, texts: [JSON.stringify([{ PASSWORD: 'tiger' }])] };
const blob = { name: 'model', path: 'm', sha256: 'ab'.repeat(32), bytes: 1, folder: false };
const file = { sha256: 'cd'.repeat(32), bytes: 3 };

/** The driver of one process. `reported` resolves when the task has a result. */
function driverOf(
  runtime: Partial<Runtime>,
  secretFiles: Partial<typeof noSecrets.files> = {},
  featureHooks: readonly InstanceHook[] = [],
) {
  let done: (report: TaskReport) => void = () => undefined;
  const reported = new Promise<TaskReport>((resolve) => {
    done = resolve;
  });
  const marked: string[] = [];
  const driver = new TaskDriver({
    clock: systemClock,
    logger: silentLogger,
    runtimes: [testRuntime(runtime)],
    featureHooks,
    artifacts: {
      keep: async (read) => {
        for await (const _ of read());
        return file;
      },
      markExpiring: async (hash) => void marked.push(hash),
      retain: () => undefined,
    },
    secrets: { ...noSecrets, files: { ...noSecrets.files, ...secretFiles } },
    host: {
      node: { name: 'n1', labels: {} },
      devices: { claim: async () => undefined, release: async () => {}, variablesOf: () => ({}) },
      free: () => ({ cpuMilli: 1_000, memoryBytes: 2 ** 30, diskBytes: 2 ** 30 }),
      networks: {
        open: async () => ({}),
        exited: () => {},
        remove: async () => {},
        restoreTasks: () => [],
        variablesOf: () => ({}),
      },
      volumes: { lend: async () => [], programEnded: async () => {} },
      instances: () => [],
      holds: () => [],
      isRebooting: () => false,
      findGuardLack: () => null,
      instanceTenants: () => null,
      changed: ({ status }) => {
        const report = status.tasks?.get(ID);
        if (report?.outcome !== undefined) done(report);
      },
      failed: (error) => {
        throw error;
      },
    },
  });
  return { driver, marked, reported };
}

/** Starts a task, and returns what the runtime lists after a restart. */
async function startTask(fields: object = {}): Promise<FoundInstance> {
  const outputs = [{ path: 'o', object: 'o' }];
  const spec = taskSpecSchema.parse({ runtime: 'process', command: ['x'], outputs, ...fields });
  const { program, rules } = workOf(spec);
  const work = { number: 1, program: { ...program, sealed, blobs: [blob] }, rules };
  const note = await new Promise<string | undefined>((resolve) => {
    const start: Runtime['start'] = async (request) => {
      resolve(request.note);
      return [];
    };
    const { driver } = driverOf({ start });
    const orders = { start: [{ id: ID, name: 'a', work: 1 }], stop: [], recorded: [] };
    void driver.start().then(() => driver.received({ works: [work], ...orders }));
  });
  return { id: ID, running: true, exitCode: null, endpoints: [], note };
}

test('a task that runs across a restart keeps its secrets and its artifacts', async () => {
  const found = await startTask();
  let listener: RuntimeListener = { exited: () => undefined };
  const { driver, reported } = driverOf({
    list: async () => [found],
    open: async (newListener) => {
      listener = newListener;
    },
    logs: async function* () {
      yield Buffer.from('no login at db:tiger@host\n');
    },
  });
  await driver.start();
  expect([...driver.assignments].map(({ spec }) => spec.blobs)).toEqual([[blob]]);
  listener.exited(ID, { exitCode: 1, reason: 'exited with code 1' });
  expect(await reported).toMatchObject({ output: 'no login at db:***@host\n' });
});

test('a node does not wait for the output files of tasks that have ended meanwhile', async () => {
  const found = { ...(await startTask()), running: false, exitCode: 0 };
  let arrive = () => {};
  const arrival = new Promise<void>((resolve) => {
    arrive = resolve;
  });
  const { driver, reported } = driverOf({
    list: async () => [found],
    readFile: async function* () {
      await arrival;
      yield Buffer.from('sum');
    },
  });
  await driver.start();
  arrive();
  expect(await reported).toMatchObject({ outcome: 'succeeded', outputs: [file] });
});

test.each([
  [41, true, { outcome: 'succeeded', outputs: [file] }],
  [41, false, { outcome: 'succeeded', outputs: [file] }],
  [0, true, { outcome: 'failed', outputs: undefined }],
  [0, false, { outcome: 'failed', outputs: undefined }],
])('successExitCodes decide about exit code %i (node is up: %s)', async (exitCode, isUp, end) => {
  const found = await startTask({ successExitCodes: [2, 41] });
  let listener: RuntimeListener = { exited: () => undefined };
  const { driver, reported } = driverOf({
    list: async () => [isUp ? found : { ...found, running: false, exitCode }],
    open: async (newListener) => {
      listener = newListener;
    },
    readFile: async function* () {
      yield Buffer.from('sum');
    },
  });
  await driver.start();
  if (isUp) listener.exited(ID, { exitCode, reason: `exited with code ${exitCode}` });
  expect(await reported).toMatchObject({ ...end, exitCode });
  expect(JSON.stringify(await reported).includes('0 is not in successExitCodes')).toBe(
    exitCode === 0,
  );
});

test('a failed start leaves no secret files', async () => {
  const removed: string[] = [];
  const { driver, reported } = driverOf(
    { start: () => Promise.reject(new CodedError('runtime_failed', 'no memory')) },
    { remove: (id) => void removed.push(id) },
  );
  await driver.start();
  const { program, rules } = workOf(taskSpecSchema.parse({ runtime: 'process', command: ['x'] }));
  const works = [{ number: 1, program, rules }];
  driver.received({ works, start: [{ id: ID, name: 'a', work: 1 }], stop: [], recorded: [] });
  expect(await reported).toMatchObject({ outcome: 'failed' });
  expect(removed).toEqual([ID]);
});

test('a task times out while its artifacts are still downloading', async () => {
  const { driver, reported } = driverOf({}, {}, [{ download: () => new Promise(() => {}) }]);
  await driver.start();
  const spec = taskSpecSchema.parse({ runtime: 'process', command: ['x'], timeout: '1s' });
  const works = [{ ...workOf(spec), number: 1 }];
  driver.received({ works, start: [{ id: ID, name: 'a', work: 1 }], stop: [], recorded: [] });
  expect(await reported).toMatchObject({
    outcome: 'timedOut',
    reason: 'it did not start within 1 s',
  });
});

test("a task's secret files are deleted once the parent has recorded its result", async () => {
  const removed: string[] = [];
  const found = { ...(await startTask()), running: false, exitCode: 1 };
  const { driver, reported } = driverOf(
    { list: async () => [found] },
    { remove: (id) => void removed.push(id) },
  );
  await driver.start();
  await reported;
  driver.received({ works: [], start: [], stop: [], recorded: [ID] });
  expect(removed).toEqual([ID]);
});

test('a task is adopted, not started again, if its runtime responds late after a restart', async () => {
  const found = { ...(await startTask()), running: false, exitCode: 3 };
  let isUp = false;
  const { driver, reported } = driverOf({
    detect: async () => ({ available: isUp, detail: '' }),
    list: async () => {
      if (!isUp) throw new CodedError('runtime_failed', 'no engine');
      return [found];
    },
    start: () => Promise.reject(new CodedError('runtime_failed', 'started again')),
  });
  await driver.start();
  const work = workOf(taskSpecSchema.parse({ runtime: 'process', command: ['x'] }));
  const works = [{ ...work, number: 1 }];
  driver.received({ works, start: [{ id: ID, name: 'a', work: 1 }], stop: [], recorded: [] });
  isUp = true;
  expect(await reported).toMatchObject({ outcome: 'failed', exitCode: 3 });
});

test.each([
  [undefined, []],
  ['1h', [file.sha256]],
])('artifacts/expired-bytes-go: an output with the ttl %s', async (ttl, hashes) => {
  const found = await startTask({ outputs: [{ path: 'o', object: 'o', ttl }] });
  const { driver, marked, reported } = driverOf({
    list: async () => [{ ...found, running: false, exitCode: 0 }],
    readFile: async function* () {},
  });
  await driver.start();
  await reported;
  await driver.close();
  expect(marked).toEqual(hashes);
});
