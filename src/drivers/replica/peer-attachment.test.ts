import { expect, test } from 'vitest';
import { must } from '../../core/base/assert.ts';
import { limits } from '../../core/base/limits/limits.ts';
import { mergeSummaries } from '../../core/capacity/summaries.ts';
import { taskLimits } from '../../features/tasks/core/limits.ts';
import type { TaskReport } from '../../features/tasks/core/task-messages.ts';
import { decodeReport, encodeReport } from './peer-attachment.ts';

const result = { outcome: 'succeeded', exitCode: 0, output: `${'x'.repeat(1_000)} end` } as const;
const file = { sha256: 'ab'.repeat(32), bytes: 3 };

function sent(...reports: readonly Omit<TaskReport, 'id'>[]): readonly TaskReport[] {
  const tasks = reports.map((one, at) => ({ child: 'c1', report: { id: `a.${at}.1`, ...one } }));
  const bytes = encodeReport({ load: 0, children: [], tasks });
  expect(bytes.length).toBeLessThanOrEqual(limits.peerAttachmentBytes);
  const { tasks: received = [] } = must(decodeReport(bytes), 'a valid report');
  return received.map(({ report }) => report);
}

test('the first results go with a vote, as many as fit', () => {
  const reports = sent(...Array.from({ length: 300 }, () => result));
  expect(reports.length).toBeGreaterThan(100);
  expect(reports[0]).toEqual({ id: 'a.0.1', ...result });
});

test('the outputs of many nodes are shortened', () => {
  const places = Array.from({ length: 240 }, (_, at) => ({ ...result, node: `n${at}` }));
  const [report] = sent({ ...result, places }, result);
  expect(report?.places).toHaveLength(240);
  expect(report?.places?.[239]).toMatchObject({
    node: 'n239',
    output: expect.stringMatching(/end$/),
  });
});

test('without the results of its nodes, a run keeps its outcome but not its files', () => {
  const places = (outputs?: (typeof file)[]) =>
    Array.from({ length: taskLimits.taskParts }, (_, at) => ({
      ...result,
      node: `n${at}`,
      outputs,
    }));
  const reason = expect.stringContaining(`${taskLimits.taskParts} nodes`);
  expect(sent({ ...result, places: places() })).toMatchObject([{ outcome: 'succeeded', reason }]);
  expect(sent({ ...result, places: places([file]) })).toMatchObject([
    { outcome: 'failed', reason },
  ]);
});

const session = { session: 's', software: '0.1.0', protocol: 1, version: 0, heardAgoMs: 0 };
const child = { ...session, summary: mergeSummaries([]), instances: [], runningForMs: {} };

test('an oversized child does not push out the others', () => {
  const features = { padding: 'x'.repeat(limits.peerAttachmentBytes) };
  const children = [
    { ...child, name: 'a', features },
    { ...child, name: 'b' },
  ];
  const report = decodeReport(encodeReport({ load: 0, children }));
  expect(report).toEqual({ load: 0, children: [children[1]], omitted: ['a'] });
});

test('a report of many children fits, and names each of them once', () => {
  const children = Array.from({ length: 2_000 }, (_, at) => ({
    ...child,
    name: `n${(at * 7) % 2_000}`,
  }));
  const bytes = encodeReport({ load: 0, children });
  expect(bytes.length).toBeLessThanOrEqual(limits.peerAttachmentBytes);
  const { children: whole, omitted = [] } = must(decodeReport(bytes), 'a valid report');
  expect(Math.min(whole.length, omitted.length)).toBeGreaterThan(100);
  const names = [...whole.map(({ name }) => name), ...omitted];
  expect(names.sort()).toEqual(children.map(({ name }) => name).sort());
});
