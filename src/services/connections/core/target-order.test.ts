import { expect, test } from 'vitest';
import type { TargetChoice } from '../../../core/model/messages/connections.ts';
import { NEW_TARGET, orderTargets, type TargetRecord } from './target-order.ts';

const targets = [
  { id: 'far', isHere: false },
  { id: 'near', isHere: false },
  { id: 'here', isHere: true },
];
const records: Record<string, TargetRecord> = {
  far: { ...NEW_TARGET, delayMs: 40 },
  near: { ...NEW_TARGET, delayMs: 5 },
};

const order = (choose: TargetChoice, turn: number, nowMs = 0) =>
  orderTargets(targets, choose, (id) => records[id] ?? NEW_TARGET, { nowMs, turn })
    .map(({ id }) => id)
    .join(' ');

test.each<[TargetChoice, string, string]>([
  ['any', 'here far near', 'here near far'],
  ['round-robin', 'far near here', 'near here far'],
  ['nearest', 'here near far', 'here near far'],
])('%s', (choose, first, second) => {
  expect([order(choose, 0), order(choose, 1)]).toEqual([first, second]);
});

test('an instance that has not answered is tried last for a while', () => {
  records.here = { delayMs: 0, avoidedUntilMs: 10 };
  expect(order('nearest', 0, 9)).toBe('near far here');
  expect(order('nearest', 0, 10)).toBe('here near far');
  expect(orderTargets([], 'any', () => NEW_TARGET, { nowMs: 0, turn: 1 })).toEqual([]);
});

test('an instance on a silent node is tried last', () => {
  const listed = [{ id: 'silent', isHere: false, isSilent: true }, ...targets];
  const ordered = orderTargets(listed, 'round-robin', () => NEW_TARGET, { nowMs: 0, turn: 0 });
  expect(ordered.map(({ id }) => id)).toEqual(['far', 'near', 'here', 'silent']);
});
