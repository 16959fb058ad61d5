import { expect, test } from 'vitest';
import { NO_HANDOVER } from '../../../core/model/messages/handover.ts';
import type { UserConnections } from '../../../core/model/spec/self-organising.ts';
import { HandoverWatch } from './handover-watch.ts';

const [address, network] = ['10.1.0.7', '10.1.0.0/24'];
const NONE: UserConnections = { connected: [], roundTrips: [] };
const OPEN = { ...NONE, connected: [address] };
const USED = { ...OPEN, roundTrips: [{ address, latencyMs: 50 }] };
const OPENED = { ...NONE, roundTrips: [{ address, latencyMs: 50, isNew: true as const }] };

test.each([
  ['left', NONE, NONE],
  ['silent', USED, OPEN],
  ['connected', USED, USED],
  ['connected', NONE, { ...NONE, senders: [address] }],
  ['connected', OPENED, USED], // their DNS response was still cached
  ['reconnecting', USED, OPENED],
])('users who should leave are %s (%#)', (departure, atFirst, later) => {
  const watch = new HandoverWatch();
  const reports = Array.from({ length: 30 }, (_, second) => {
    const order = { ...NO_HANDOVER, leaving: [network] };
    return watch.measured(order, second < 5 ? atFirst : later, second * 1_000);
  });
  expect(reports.at(-1)?.leaving).toEqual([{ network, departure }]);
});

test('expected users stay seen until their move has ended', () => {
  const watch = new HandoverWatch();
  const order = { ...NO_HANDOVER, expected: [network, '10.2.0.0/24'] };
  const seen = [NONE, OPENED, NONE].map((users) => watch.measured(order, users, 0)?.seen);
  expect(seen).toEqual([[], [network], [network]]);
  expect(watch.measured(NO_HANDOVER, USED, 0)).toBeUndefined();
  expect(watch.measured(order, NONE, 0)?.seen).toEqual([]);
});
