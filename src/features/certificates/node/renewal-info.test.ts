/** RFC 9773 against a CA of our own, because Debian's Pebble is older than it. */
import 'reflect-metadata'; // the X.509 library needs it
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import { until } from '../../../../test/rig/until.ts';
import { systemClock as clock } from '../../../adapters/system-clock/clock.ts';
import { TestOrchestrator, web } from '../../../core/orchestrator/testing/site.ts';
import { cipher } from '../../../services/values/core/testing/fleet.ts';
import { DAY_MS } from '../core/renewal.ts';
import { RenewalAdvice } from '../core/renewal-advice.ts';
import { DEFAULT_ISSUER, ISSUER } from '../core/schema.ts';
import { CertificateTable } from '../core/state.ts';
import { AcmeJobs } from './acme-jobs.ts';
import { checkAdvice } from './advice-checker.ts';
import { JobRunner } from './job-runner.ts';
import { RenewalInfoClient } from './renewal-info.ts';

const HOST = 'shop.example.org';
/** The example of section 4.1. */
const ID = 'aYhba4dGQEHhs3uEe6CuLN4ByNQ.AIdlQyE';
const [KEY_ID, SERIAL] = ['69885B6B87464041E1B37B847BA0AE2CDE01C8D4', '0x87654321'];
const PAST = { start: '2020-01-02T04:00:00Z', end: '2020-01-03T04:00:00Z' };

/** Its HTTPS certificate is also the one that it is asked about. It refuses every order. */
async function startCa(suggestedWindow: object | null) {
  const cwd = mkdtempSync(join(tmpdir(), 'tendril-ca-'));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  const words = `req -x509 -config /dev/null -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes
    -keyout key -out cert -subj /CN=ca -set_serial ${SERIAL} -addext subjectAltName=IP:127.0.0.1
    -addext subjectKeyIdentifier=${KEY_ID} -addext authorityKeyIdentifier=keyid:always`;
  execFileSync('openssl', words.split(/\s+/), { cwd, stdio: 'pipe' });
  const [cert = '', key] = ['cert', 'key'].map((name) => readFileSync(join(cwd, name), 'utf8'));
  const replaced: unknown[] = [];
  const server = createServer({ cert, key }, async (request, response) => {
    const base = `https://${request.headers.host}`;
    const send = (status: number, body: object) =>
      response
        .writeHead(status, { 'replay-nonce': 'n', 'retry-after': '7200', location: `${base}/me` })
        .end(JSON.stringify(body));
    const urls = {
      newNonce: `${base}/nonce`,
      newAccount: `${base}/new`,
      newOrder: `${base}/order`,
    };
    if (request.url === '/dir')
      return send(200, { ...urls, ...(suggestedWindow && { renewalInfo: `${base}/info/` }) });
    if (request.url === `/info/${ID}`) return send(200, { suggestedWindow });
    if (request.url !== '/order') return send(request.url === '/new' ? 201 : 200, {});
    const { replaces } = JSON.parse(atob(JSON.parse(await text(request)).payload));
    replaced.push(replaces);
    const type = `urn:ietf:params:acme:error:${replaces ? 'alreadyReplaced' : 'rejectedIdentifier'}`;
    return send(replaces ? 409 : 400, { type });
  }).listen(0, '127.0.0.1');
  onTestFinished(() => server.close().closeAllConnections());
  await once(server, 'listening');
  const directory = `https://127.0.0.1:${(server.address() as AddressInfo).port}/dir`;
  const { signal } = new AbortController();
  const connection = { allowedHosts: '127.0.0.1', ca: cert, clock, signal };
  const read = () => new RenewalInfoClient(connection, directory).read(cert);
  return { cert, directory, read, replaced };
}

test('reads the window of a certificate, and refuses an invalid one', async () => {
  expect(await (await startCa(PAST)).read()).toEqual({
    window: { startMs: Date.parse(PAST.start), endMs: Date.parse(PAST.end) },
    retryAfterMs: 7_200_000,
  });
  expect(await (await startCa(null)).read()).toMatchObject({ window: null });
  for (const window of [{}, { ...PAST, end: PAST.start }, { ...PAST, end: 'soon' }])
    await expect((await startCa(window)).read()).rejects.toThrow('invalid window');
});

test('a revoked certificate is ordered again at once, and the order names it', async () => {
  const { cert, directory, replaced } = await startCa(PAST);
  const root = new TestOrchestrator();
  const { state } = root.core;
  const spec = { ...DEFAULT_ISSUER, directory, ca: cert };
  root.request({ type: 'applyResource', kind: ISSUER, name: 'default', labels: {}, spec });
  root.request(web({ replicas: 0, publish: [{ host: HOST, tls: 'auto' }] }));
  const certificate = {
    host: HOST,
    serial: '1',
    directory,
    challenge: 'http-01',
    notBeforeMs: clock.nowMs(),
    notAfterMs: clock.nowMs() + 90 * DAY_MS,
    proof: { text: JSON.stringify({ leaf: cert }), generation: 1 },
    sealed: { digest: '', text: '' },
  } as const;
  root.request({ type: 'advanceCertificateOrder', host: HOST, step: { do: 'store', certificate } });
  const advice = new RenewalAdvice({ next: () => 0.5 });
  const components = {
    advice,
    clock,
    state,
    cipher: () => cipher,
    logger: { warn: () => undefined },
  };
  const jobs = new AcmeJobs(
    { ...components, submit: async (request) => root.request(request) ?? { ok: false } },
    { dnsZone: undefined, allowedHosts: '127.0.0.1' },
  );
  const runner = new JobRunner({
    ...components,
    claimLead: () => true,
    run: (job, signal) => jobs.run(job, signal),
    checkAdvice: (signal) => checkAdvice(components, '127.0.0.1', signal),
  });
  onTestFinished(() => runner.stop());
  runner.wake();
  const record = state.part(CertificateTable).records.get(HOST);
  await until('the order has ended', () => record?.problem, 20_000);
  expect(replaced.slice(0, 2)).toEqual([ID, undefined]);
  expect(record?.issued?.advisedAtMs).toBeLessThanOrEqual(clock.nowMs());
});
