import { expect, test } from 'vitest';
import { mergeSummaries } from '../../../core/capacity/summaries.ts';
import type { Summary } from '../../../core/model/messages/summary.ts';
import type { ChildState } from '../../../core/orchestrator/state/records.ts';
import { summary } from '../../../core/orchestrator/testing/site.ts';
import { noticeRestoredFirewall } from './firewall-events.ts';

const HOUR_MS = 3_600_000;

test('each restoration at a node of a site is one event, also if it is reported again', () => {
  const eventsAtMs: number[] = [];
  const context = {
    nowMs: 0,
    addEvent: () => void eventsAtMs.push(context.nowMs),
    hasEvent: (_: unknown, sinceMs: number) => eventsAtMs.some((atMs) => atMs >= sinceMs),
  };
  const site = { record: { kind: 'cluster', name: 'ulm' } } as ChildState;
  const report = (hour: number, before: Summary | null, restoredHour: number): Summary => {
    const restored = { ...summary('a'), firewallRestoredAtMs: restoredHour * HOUR_MS };
    const now = mergeSummaries([restored, summary('b')]);
    context.nowMs = hour * HOUR_MS;
    noticeRestoredFirewall(context, site, before, now);
    return now;
  };
  const first = report(1, null, 1);
  report(2, first, 1);
  report(3, null, 1); // after a restart of the orchestrator
  report(4, first, 4);
  expect(eventsAtMs).toEqual([HOUR_MS, 4 * HOUR_MS]);
});
