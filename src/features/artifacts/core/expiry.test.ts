import { expect, test } from 'vitest';
import { type ObjectValue, ttlSchema } from '../../../core/model/object.ts';
import { TestOrchestrator } from '../../../core/orchestrator/testing/site.ts';
import { LiveObjects } from './expiry.ts';
import { ObjectTable } from './object-table.ts';

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;
const START_MS = Date.UTC(2027, 0);

function start() {
  const site = new TestOrchestrator();
  site.setClock(START_MS);
  const table = site.core.state.part(ObjectTable);
  const set = (more: Partial<ObjectValue> = {}) =>
    site.request({
      type: 'setObjects',
      objects: [{ key: 'a', sha256: '1'.repeat(64), bytes: 5, ...more }],
    });
  const pass = (ms: number) => {
    site.nowMs += ms;
    site.step({ type: 'timePassed' });
  };
  const read = () => site.core.local(LiveObjects).get('a');
  return { pass, read, set, site, table };
}

test('an object shows its remaining time, and then frees its quota with one entry', () => {
  const { pass, read, set, site, table } = start();
  set({ ttl: HOUR_MS });
  const entries = site.entries.length;
  pass(HOUR_MS - 1_000);
  expect(read()).toMatchObject({ ttlMs: HOUR_MS, expiresInMs: 1_000 });
  pass(1_000);
  pass(1_000);
  expect([table.size, table.bytesIn('default'), site.entries.length]).toEqual([0, 0, entries + 1]);
  expect(set({ ifVersion: 0 })).toMatchObject({ value: { effect: 'created' } });
  expect(read()).toMatchObject({ version: 2 });
});

test('each write states the lifetime, also of the same contents, but sharing keeps it', () => {
  const { pass, read, set } = start();
  set({ ttl: HOUR_MS });
  pass(HOUR_MS / 2);
  expect(set({ ttl: HOUR_MS })).toMatchObject({ value: { effect: 'changed' } });
  pass(HOUR_MS / 2);
  set({ sharedWith: ['sites'] });
  expect(read()).toMatchObject({ expiresInMs: HOUR_MS / 2, sharedWith: ['sites'] });
  set();
  pass(DAY_MS);
  expect(read()).toMatchObject({ version: 4, sharedWith: ['sites'] });
  expect(read()).not.toHaveProperty('expiresInMs');
});

test('an expiry that was decided before a write does not delete it', () => {
  const { pass, read, set, site } = start();
  set({ ttl: 1_000 });
  pass(1_000);
  const stale = site.entries.at(-1) ?? '';
  expect(stale).toContain('expireObjects');
  set();
  site.step({ type: 'entryCommitted', index: 1_000, data: stale, proposal: undefined });
  expect(read()).toMatchObject({ version: 2 });
});

test.each([30 * DAY_MS, -30 * DAY_MS])('a step of the clock by %d ms takes no time', (stepMs) => {
  const { pass, read, set, site, table } = start();
  set({ ttl: DAY_MS });
  site.setClock(START_MS + stepMs);
  pass(HOUR_MS);
  expect(read()).toMatchObject({ expiresInMs: 23 * HOUR_MS });
  pass(23 * HOUR_MS);
  expect(table.size).toBe(0);
});

test('artifacts/no-early-expiry: a start with a clock that is ahead only hides the object', () => {
  const before = start();
  before.set({ ttl: 7 * DAY_MS, sharedWith: ['sites'] });
  const { pass, read, set, site, table } = start();
  site.setClock(START_MS + 30 * DAY_MS);
  table.restore({
    lastVersion: 1,
    objects: [...before.table.all()].map((one) => ({ ...one, updatedAtMs: START_MS - DAY_MS })),
  });
  pass(HOUR_MS);
  expect([read(), table.size]).toEqual([undefined, 1]);
  site.setClock(START_MS + HOUR_MS);
  expect(read()).toMatchObject({ expiresInMs: 6 * DAY_MS - HOUR_MS });
  site.setClock(START_MS + 30 * DAY_MS);
  expect(set({ ifVersion: 0 })).toMatchObject({ value: { effect: 'created' } });
  expect(read()).not.toHaveProperty('sharedWith');
});

test.each(['0s', '500ms', '-1h', '3651d', 'soon', '', 0])('%j is no time to live', (ttl) => {
  expect(ttlSchema.safeParse(ttl).success).toBe(false);
});
