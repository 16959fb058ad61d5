/** Which requests are traced, and who sees their spans, over three levels of the real API. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { systemClock as clock } from '../../../adapters/system-clock/clock.ts';
import { type CallOptions, call } from '../../../api/testing/api-rig.ts';
import { startTeams, type TeamRig } from '../../../api/testing/team-rig.ts';
import { refused } from '../../../core/base/result.ts';
import type { TraceView } from '../core/trace-views.ts';
import { SpanRecorder } from '../node/span-recorder.ts';

const AT_SITE = '/v1/clusters/region/api/clusters/site/api';
const SPAN = '00f067aa0ba902b7';

let teams: TeamRig;
const directory = mkdtempSync(join(tmpdir(), 'tendril-spans-'));
const recorders: SpanRecorder[] = [];
beforeAll(async () => {
  teams = await startTeams({
    telemetry() {
      const init = { directory: mkdtempSync(join(directory, 'of-')), replica: 'replica' };
      const recorder = new SpanRecorder({ clock, onSpan() {} }, init);
      recorders.push(recorder);
      return {
        spans: () => recorder.all(),
        requestEnded: (...end) => recorder.requestEnded(...end),
      };
    },
  });
  await Promise.all(recorders.map((recorder) => recorder.start()));
});
afterAll(async () => {
  await teams.close();
  await Promise.all(recorders.map((recorder) => recorder.flush()));
  rmSync(directory, { recursive: true });
});

/** Returns the id of the request's trace, if it has one. */
async function send(token: string, path: string, options: CallOptions = {}) {
  const { headers } = await call(teams.root, path, { token, ...options });
  return headers['tendril-trace'];
}

async function stepsOf(token: string, id: unknown): Promise<readonly string[] | number> {
  const { json, status } = await call(teams.root, `/v1/traces/${id}`, { token });
  const { spans } = json as TraceView;
  return spans?.map(({ depth, name, site }) => `${depth} ${site} ${name}`) ?? status;
}

const traceparent = (id: string, flags = '01') => ({ traceparent: `00-${id}-${SPAN}-${flags}` });

test('writes are traced, and reads and frequent writes only on request', async () => {
  const id = 'a'.repeat(32);
  expect(await send('admin', '/v1/services/x/stop', { method: 'POST' })).toMatch(/^\w{32}$/);
  expect(await send('admin', '/v1/status')).toBeUndefined();
  expect(await send('admin', '/v1/runs', { body: { runs: [] } })).toBeUndefined();
  expect(await send('admin', '/v1/status', { headers: traceparent(id, '00') })).toBeUndefined();
  expect(
    await send('admin', '/v1/status', { headers: traceparent('0'.repeat(32)) }),
  ).toBeUndefined();
  expect(await send('wrong', '/v1/status', { headers: traceparent(id) })).toBeUndefined();
  expect(await send('admin', '/v1/status', { headers: traceparent(id) })).toBe(id);
  const { json } = await call(teams.root, `/v1/traces/${id.slice(0, 12)}`, { token: 'admin' });
  expect(json.spans).toMatchObject([{ parent: SPAN, name: 'GET /v1/status', status: 200 }]);
});

test('traces/own-only: a forwarded request has a span at each level, for its sender alone', async () => {
  const id = await send('developer', `${AT_SITE}/services/tulip.team-a/stop`, { method: 'POST' });
  const steps = [
    '0  POST /v1/clusters/:name/api/*',
    '1 region POST /v1/clusters/:name/api/*',
    '2 region/site POST /v1/services/:name/stop',
  ];
  expect(await stepsOf('developer', id)).toEqual(steps);
  expect(await stepsOf('admin', id)).toEqual(steps);
  for (const token of ['operator', 'observer', 'provider']) {
    expect(await stepsOf(token, id)).toBe(404);
    for (const path of ['/v1/traces', `${AT_SITE}/traces`, `${AT_SITE}/traces/${id}/spans`])
      expect((await call(teams.root, path, { token })).json.items).toEqual([]);
  }
});

test("traces/own-only: joining another user's trace neither reveals nor changes it", async () => {
  const id = 'b'.repeat(32);
  await send('developer', `${AT_SITE}/services`, { headers: traceparent(id) });
  const before = await stepsOf('developer', id);
  const forged = JSON.stringify({ id, span: SPAN, user: 'developer' });
  const headers = { ...traceparent(id), 'tendril-trace-context': encodeURIComponent(forged) };
  await send('operator', `${AT_SITE}/status`, { headers });
  expect(await stepsOf('developer', id)).toEqual(before);
  expect(String(await stepsOf('operator', id))).not.toContain('services');
});

test('telemetry/no-secrets: a span has nothing of the path, query, headers or body', async () => {
  const headers = { tracestate: 'a=hunter2', 'idempotency-key': 'hunter2' };
  const body = { hunter2: 'hunter2' };
  const id = await send('admin', '/v1/services/hunter2/scale?x=hunter2', { headers, body });
  const { json, text } = await call(teams.root, `/v1/traces/${id}`, { token: 'admin' });
  expect(json.problem).toBe('invalid_request');
  expect(text).not.toContain('hunter2');
});

test('a refused resource is the problem of an apply, although the status is 200', async () => {
  const metadata = { name: 'urgent', namespace: 'team-a' };
  const spec = { runtime: 'process', command: ['x'], priority: 100 };
  const body = { resources: [{ apiVersion: 'tendril/v1', kind: 'Service', metadata, spec }] };
  const { backend } = teams.root;
  const { submit } = backend;
  const error = 'priority_not_allowed';
  backend.submit = async () => refused({ code: error, what: '', details: [] });
  const id = await send('admin', '/v1/apply', { body });
  backend.submit = submit;
  const { json } = await call(teams.root, `/v1/traces/${id}`, { token: 'admin' });
  expect(json).toMatchObject({ problem: error, spans: [{ status: 200, error }] });
});
