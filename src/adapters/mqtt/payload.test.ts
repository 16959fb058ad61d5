import { readFileSync } from 'node:fs';
import { deflateSync } from 'node:zlib';
import { expect, it } from 'vitest';
import { must } from '../../core/base/assert.ts';
import { limits } from '../../core/base/limits/limits.ts';
import { downMessageSchema, upMessageSchema } from '../../core/model/messages/messages.ts';
import { summary } from '../../core/orchestrator/testing/site.ts';
import { decode, encode, newCounters } from './payload.ts';

it('finds the examples of docs/reference/uplink.md valid, one of each kind', () => {
  const text = readFileSync('docs/reference/uplink.md', 'utf8');
  const kinds = [...text.matchAll(/```json\n([\s\S]*?)\n```/g)].map(([, json = '']) => {
    const { type } = JSON.parse(json);
    const schema = type === 'hello' || type === 'report' ? upMessageSchema : downMessageSchema;
    const problems: string[] = [];
    const message = decode<{ readonly type: string }>(
      schema,
      type,
      Buffer.from(json),
      newCounters(),
      (problem) => problems.push(problem),
    );
    expect(problems, json).toEqual([]);
    return message?.type;
  });
  expect(kinds).toEqual(['hello', 'report', 'report', 'desired', 'stream']);
});

const report = (changed: string) =>
  `{"type":"report","session":"s","sequence":1,"version":0,"gone":[],"changed":${changed}}`;

function summaryWithLabels(length: number) {
  const labels = Object.fromEntries(Array.from({ length }, (_, at) => [`label-${at}`, 'x']));
  return summary('n1', labels);
}

it.each([
  [
    'nested lists',
    report('['.repeat(500_000) + ']'.repeat(500_000)),
    'it has too many arrays and objects',
  ],
  [
    'a hundred thousand empty objects',
    report(`[${'{},'.repeat(99_000)}{}]`),
    'it has too many arrays and objects',
  ],
  [
    'a hundred thousand wrong entries',
    report(`[${'"",'.repeat(99_000)}""]`),
    expect.stringContaining('changed.0'),
  ],
  [
    'a summary with a hundred thousand labels',
    report(`[],"summary":${JSON.stringify(summaryWithLabels(100_000))}`),
    'summary.groups.0.labels: expected at most 64 labels',
  ],
  [
    'more wrong fields than zod can count',
    report(`[${`{"id":"${'x'.repeat(30)}"},`.repeat(80_000)}{}]`),
    expect.stringContaining('changed.0'),
  ],
])('refuses %s with one reason', (_, json, reason) => {
  const problems: string[] = [];
  const counters = newCounters();
  expect(
    decode(upMessageSchema, 'report', Buffer.from(json), counters, (problem) =>
      problems.push(problem),
    ),
  ).toBe(null);
  expect({ problems, dropped: counters.droppedInvalid }).toEqual({
    problems: [reason],
    dropped: 1,
  });
});

it('does not count the brackets inside texts', () => {
  const reason = '[{"\\'.repeat(200);
  const instance = {
    id: 'web-1',
    state: 'FAILED',
    reason,
    node: '',
    endpoints: [],
    restarts: 0,
    sinceMs: 1,
    exitCode: null,
  };
  const json = report(JSON.stringify(Array.from({ length: 500 }, () => instance)));
  const message = decode(
    upMessageSchema,
    'report',
    Buffer.from(json),
    newCounters(),
    expect.unreachable,
  );
  expect(message).toMatchObject({ changed: { length: 500 } });
});

it('compresses on a metered link, and refuses what is damaged or inflates too far', () => {
  const message = upMessageSchema.parse({
    ...JSON.parse(report('[]')),
    summary: summaryWithLabels(30),
  });
  const [plain, compressed] = [false, true].map((is) => encode(message, newCounters(), is));
  const problems: string[] = [];
  const read = (payload: Buffer) =>
    decode(upMessageSchema, 'report', payload, newCounters(), (one) => problems.push(one));
  const payload = must(compressed, 'a payload');
  expect(payload.length).toBeLessThan(must(plain, 'a payload').length / 2);
  expect(read(payload)).toEqual(message);
  expect(read(payload.subarray(0, -9))).toBeNull();
  expect(read(deflateSync(report('[]').padEnd(limits.uplinkInflatedBytes + 1)))).toBeNull();
  expect(problems).toEqual(Array(2).fill('it is compressed, and damaged or too large'));
});

it('pads a valid message that is too dense for its receiver', () => {
  const item = { id: 'a-1', service: 'a', spec: Array(20_000).fill([]), isStopped: false };
  const inventory = { items: [item], isLast: true };
  const message = upMessageSchema.parse({ ...JSON.parse(report('[]')), inventory });
  for (const isMetered of [false, true]) {
    const payload = must(encode(message, newCounters(), isMetered), 'a payload');
    expect(decode(upMessageSchema, 'report', payload, newCounters(), () => {})).toEqual(message);
  }
});
