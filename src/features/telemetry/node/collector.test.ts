/** What a collector receives, decoded with OpenTelemetry's own protobuf definitions. */
import { afterEach, beforeEach, expect, test } from 'vitest';
import { OtlpCollector } from '../../../../test/rig/otlp-collector.ts';
import type { Signal } from '../core/message-fields.ts';
import type { EventRecord, OutputRecord, Span } from '../core/records.ts';
import { packRecords, postToCollector } from './collector.ts';

const [TRACE, SPAN, PARENT] = [
  '0af7651916cd43dd8448eb211c80319c',
  'b7ad6b7169203331',
  'f'.repeat(16),
];
const AT_MS = 1_767_225_600_123;
const PLACE = { 'tendril.orchestrator': 'root', 'tendril.site': 'eu/shop' };
const REQUEST: Span = {
  trace: TRACE,
  id: SPAN,
  parent: PARENT,
  kind: 'request',
  name: 'POST /v1/apply',
  startMs: AT_MS,
  endMs: AT_MS + 7,
  user: 'zoë',
  replica: 'box',
  status: 503,
  error: 'no_quorum',
};

let collector: OtlpCollector;
beforeEach(async () => {
  collector = await OtlpCollector.open();
});
afterEach(() => collector.close());

async function post(signal: Signal, lines: readonly unknown[], endpoint = collector.endpoint) {
  const text = lines.map((line) => `${JSON.stringify(line)}\n`).join('');
  const batch = { site: 'eu/shop', signal, records: await packRecords(Buffer.from(text)) };
  const target = { endpoint, headers: { authorization: 'Bearer hunter2' }, orchestrator: 'root' };
  return postToCollector(target, batch, new AbortController().signal);
}

test('a span arrives with its ids, times, kind, status and attributes', async () => {
  expect(await post('traces', [REQUEST])).toEqual({ isDeferred: false, rejected: 0, problem: '' });
  expect(collector.spans).toEqual([
    {
      resource: { 'service.name': 'tendril', 'host.name': 'box', ...PLACE },
      traceId: TRACE,
      spanId: SPAN,
      parentSpanId: PARENT,
      name: 'POST /v1/apply',
      kind: 'SPAN_KIND_SERVER',
      startTimeUnixNano: '1767225600123000000',
      endTimeUnixNano: '1767225600130000000',
      attributes: {
        'http.request.method': 'POST',
        'http.route': '/v1/apply',
        'http.response.status_code': '503',
        'error.type': 'no_quorum',
        'user.name': 'zoë',
      },
      status: { code: 'STATUS_CODE_ERROR' },
    },
  ]);
  expect(collector.requests[0]?.headers.authorization).toBe('Bearer hunter2');
});

test('events and output arrive as log records', async () => {
  const about = { subject: 'service/db.shop', message: 'stopped', trace: TRACE, span: SPAN };
  const event: EventRecord = { atMs: AT_MS, level: 'warning', replica: 'box', ...about };
  const line = 'ü'.repeat(10_000);
  const output: OutputRecord = { atMs: AT_MS, service: 'db.shop', instance: 'i', node: 'n', line };
  await post('events', [event]);
  await post('output', [output], `${collector.endpoint}/`);
  expect(collector.logs).toMatchObject([
    {
      timeUnixNano: '1767225600123000000',
      severityNumber: 'SEVERITY_NUMBER_WARN',
      severityText: 'WARN',
      body: { stringValue: 'service/db.shop stopped' },
      attributes: { 'tendril.subject': 'service/db.shop', 'tendril.namespace': 'shop' },
      traceId: TRACE,
      spanId: SPAN,
    },
    {
      resource: { 'service.name': 'db', 'service.namespace': 'shop', 'host.name': 'n', ...PLACE },
      body: { stringValue: line },
    },
  ]);
});

test('invalid records of a site, and those that the collector rejects, are counted', async () => {
  const invalid = [{ ...REQUEST, startMs: -1 }, { ...REQUEST, endMs: 1e300 }, 'torn'];
  expect(await post('traces', [REQUEST, ...invalid])).toMatchObject({ rejected: 3 });
  collector.rejected = 300;
  expect(await post('traces', [REQUEST])).toMatchObject({ isDeferred: false, rejected: 300 });
  collector.status = 400;
  expect(await post('traces', [REQUEST])).toMatchObject({ isDeferred: false, rejected: 1 });
});

test('a batch that unpacks to more than the limit is not sent', async () => {
  expect(await post('output', ['x'.repeat(10_000_000)])).toMatchObject({
    problem: 'a batch was damaged',
  });
  expect(collector.requests).toEqual([]);
});

test.each([401, 429, 503])('status %i defers the batch, and is not quoted', async (status) => {
  collector.status = status;
  expect(await post('traces', [REQUEST])).toEqual({
    isDeferred: true,
    rejected: 0,
    problem: `the collector responded with status ${status}`,
  });
});
