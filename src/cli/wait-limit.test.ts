import { expect, test } from 'vitest';
import { instanceView, serviceView } from './testing/views.ts';
import { WaitLimit } from './wait-limit.ts';

const MINUTE_MS = 60_000;

function limitFor(timeoutMs: number | undefined, ...deadlines: number[]): WaitLimit {
  const limit = new WaitLimit(timeoutMs, 0);
  const { spec } = serviceView();
  for (const deadline of deadlines)
    limit.seeService(serviceView({ spec: { ...spec, update: { ...spec.update, deadline } } }));
  return limit;
}

test('without a timeout, the wait outlasts the longest deadline', () => {
  expect(limitFor(undefined, 10 * MINUTE_MS, MINUTE_MS).remainingMs(0)).toBe(11 * MINUTE_MS);
});

test('each instance that becomes ready extends the wait once, but not a given timeout', () => {
  const limits = [limitFor(undefined, 5 * MINUTE_MS), limitFor(7 * MINUTE_MS, 5 * MINUTE_MS)];
  for (const limit of limits)
    for (const minutes of [4, 5]) limit.seeInstance(instanceView(), minutes * MINUTE_MS);
  expect(limits.map(({ totalMs }) => totalMs / MINUTE_MS)).toEqual([10, 7]);
});
