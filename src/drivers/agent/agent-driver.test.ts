import { expect, test } from 'vitest';
import { until } from '../../../test/rig/until.ts';
import { serviceSpecSchema } from '../../core/model/spec/service.ts';
import type { RuntimeListener } from '../../ports/runtime.ts';
import type { Uplink } from '../../ports/uplink.ts';
import { testDriver, testRuntime } from '../testing.ts';

test('an instance that exits at once does not count as a crash of tendril', async () => {
  const spec = serviceSpecSchema.parse({ runtime: 'process', command: ['true'] });
  let listener: RuntimeListener = { exited: () => undefined };
  let starts = 0;
  let done = () => {};
  const hasStartedTwice = new Promise<void>((resolve) => {
    done = resolve;
  });
  const runtime = testRuntime({
    open: async (newListener) => {
      listener = newListener;
    },
    start: async ({ assignment }) => {
      starts += 1;
      if (starts === 2) done();
      setImmediate(
        () =>
          starts === 1 &&
          listener.exited(assignment.id, { exitCode: 0, reason: 'exited with code 0' }),
      );
      return [];
    },
  });
  const notes: number[] = [];
  const driver = testDriver([{ id: 'web-1', service: 'web', spec }], {
    runtimes: [runtime],
    startNotes: {
      read: () => ({ crashes: new Map(), unready: new Set() }),
      write: ({ crashes }) => notes.push(crashes.get('web-1') ?? 0),
    },
  });
  await driver.start();
  await hasStartedTwice;
  await driver.close();
  expect(Math.max(...notes)).toBe(1);
});

test('learns from its parent how long unused images stay', async () => {
  const told: (number | null)[] = [];
  const desired = { type: 'desired', session: 's', epoch: 'e', from: 1, to: 1 } as const;
  const message = { ...desired, more: false, set: [], unset: [], heartbeatMs: 1_000 };
  const uplink: Uplink = {
    open: (listener) => {
      listener.opened();
      for (const news of [{}, { imageRetentionMs: 60_000 }, { imageRetentionMs: null }])
        listener.received({ ...message, ...news });
    },
    send: () => undefined,
    reopen: () => undefined,
    close: async () => undefined,
  };
  const driver = testDriver([], {
    parent: { uplink, newSessionId: () => 's' },
    onImageRetention: (retentionMs) => told.push(retentionMs),
  });
  await driver.start();
  await driver.close();
  expect(told).toEqual([60_000, null]);
});

test('agent/damage-stops-nothing: a node fetches damaged assignments before it acts', async () => {
  const spec = serviceSpecSchema.parse({ runtime: 'process', command: ['true'] });
  const documents = new Map([['assignments.json', new Uint8Array()]]);
  const steps: string[] = [];
  const desired = { type: 'desired', session: 's', epoch: 'e', from: 0, to: 1 } as const;
  const set = [{ id: 'web-1', service: 'web', spec }];
  const uplink: Uplink = {
    open: (listener) => {
      listener.closed('offline');
      listener.opened();
      listener.received({ ...desired, more: false, set, unset: [], heartbeatMs: 1_000 });
    },
    send: (message) => steps.push('isRecovering' in message ? 'recovering hello' : message.type),
    reopen: () => steps.push('reopen'),
    close: async () => undefined,
  };
  const driver = testDriver([], {
    parent: { uplink, newSessionId: () => 's' },
    runtimes: [testRuntime({})],
    store: {
      read: async (name) => documents.get(name) ?? null,
      write: async (name, content) => void documents.set(name, content as Uint8Array<ArrayBuffer>),
      remove: async (name) => void documents.delete(name),
    },
  });
  await driver.start();
  await driver.close();
  expect(steps).toEqual(['recovering hello', 'reopen']);
  expect(driver.core.assignments).toMatchObject([{ id: 'web-1' }]);
  expect(new TextDecoder().decode(documents.get('assignments.json'))).toContain('web-1');
});

test('the reason of a failure has no secret of the instance', async () => {
  const used = [{ name: 'db', onChange: 'restart', isImageLogin: false, digest: 'd' } as const];
  const sealed = { used, texts: [JSON.stringify([{ PASSWORD: 'tiger' }])] };
  const spec = { ...serviceSpecSchema.parse({ runtime: 'process', command: ['x'] }), sealed };
  let listener: RuntimeListener = { exited: () => undefined };
  const runtime = testRuntime({
    open: async (newListener) => {
      listener = newListener;
    },
    start: async ({ assignment }) => {
      setImmediate(() => listener.exited(assignment.id, { exitCode: 1, reason: 'exited' }));
      return [];
    },
    logs: async function* () {
      yield Buffer.from('no login at db:tiger@host\n');
    },
  });
  const driver = testDriver([{ id: 'web-1', service: 'web', spec }], { runtimes: [runtime] });
  await driver.start();
  const reason = () => driver.core.reports.get('web-1')?.reason;
  await expect.poll(reason).toContain('exited: "no login at db:***@host"');
  await driver.close();
});

test('without a parent, an instance waits for its device instead of being refused', async () => {
  const resources = { devices: { camera: 1 } };
  const spec = serviceSpecSchema.parse({ runtime: 'process', command: ['film'], resources });
  const driver = testDriver([{ id: 'web-1', service: 'web', spec }], {
    runtimes: [testRuntime({})],
  });
  await driver.start();
  try {
    await until('it is tried again', () => !!driver.core.reports.get('web-1')?.restarts, 10_000);
    expect(driver.core.reports.get('web-1')?.lastFailure?.reason).toContain('has no free device');
  } finally {
    await driver.close();
  }
});
