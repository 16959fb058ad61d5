import { expect, onTestFinished, test } from 'vitest';
import { Changes } from '../../../core/orchestrator/state/changes.ts';
import { TestOrchestrator, web } from '../../../core/orchestrator/testing/site.ts';
import { TestTree } from '../../../services/sites/core/testing/tree.ts';
import { applyHostStep } from './hosts.ts';
import { JobQueue, listJobs } from './job-queue.ts';
import { certificateLimits } from './limits.ts';
import { DAY_MS, renewalTimeOf } from './renewal.ts';
import { RenewalAdvice, type RenewalInfo } from './renewal-advice.ts';
import type { OrderStep } from './requests.ts';
import { DEFAULT_ISSUER, ISSUER } from './schema.ts';
import { CertificateTable } from './state.ts';
import { certificateQueries, certificateViews } from './views.ts';

const HOST = 'shop.example.org';

class Root extends TestOrchestrator {
  advice = new RenewalAdvice({ next: () => 0.5 });

  /** Gives this response to the checks that are due, and returns their number. */
  check(info: RenewalInfo | null): number {
    const time = { nowMs: this.nowMs, elapsedMs: this.nowMs };
    const unchecked = this.advice.findUnchecked(this.core.state, time);
    for (const one of unchecked) this.advice.note(one, info, time);
    return unchecked.length;
  }

  publish(hosts: readonly string[], at: readonly string[] = []): void {
    this.request(web({ replicas: 0, publish: hosts.map((host) => ({ host, tls: 'auto', at })) }));
  }

  advance(step: OrderStep): void {
    this.request({ type: 'advanceCertificateOrder', host: HOST, step });
  }

  issue(serial: string): void {
    const certificate = {
      host: HOST,
      serial,
      directory: DEFAULT_ISSUER.directory,
      challenge: 'http-01',
      notBeforeMs: this.nowMs,
      notAfterMs: this.nowMs + 90 * DAY_MS,
      proof: { text: '', generation: 1 },
      sealed: { digest: serial, text: serial },
    } as const;
    this.advance({ do: 'store', certificate });
  }

  due(afterMs = 0): string[] {
    const nowMs = this.nowMs + afterMs;
    return new JobQueue()
      .findDue(listJobs(this.core.state, nowMs, this.advice), nowMs, 0)
      .map(({ id }) => id);
  }
}

test.each([42, 45, 64, 90])('certificates/month-in-reserve: a lifetime of %i days', (days) => {
  const notAfterMs = days * DAY_MS;
  const renewalMs = renewalTimeOf({ notBeforeMs: 0, notAfterMs });
  expect(notAfterMs - renewalMs).toBeGreaterThanOrEqual(35 * DAY_MS);
  expect(renewalMs).toBeGreaterThanOrEqual(7 * DAY_MS);
});

test('a rate-limited renewal honours Retry-After, keeps the certificate and raises an alert', () => {
  const root = new Root();
  root.publish([HOST]);
  root.issue('1');
  expect([root.due(29 * DAY_MS), root.due(30 * DAY_MS)]).toEqual([[], [HOST]]);
  root.nowMs += 32 * DAY_MS;
  root.advance({ do: 'begin' });
  expect(root.due()).toEqual([]); // certificates/committed-before-ordered
  const problem = { kind: 'rate-limit', reason: 'slow\u001bdown' } as const;
  root.advance({ do: 'fail', problem, retryAfterMs: DAY_MS });
  expect([root.due(DAY_MS - 1), root.due(DAY_MS)]).toEqual([[], [HOST]]);
  const { state } = root.core;
  expect(certificateQueries.automaticCertificate?.(state, HOST, 'default')).toMatchObject({
    certificate: { digest: '1' },
    problem: 'certificate not renewed: slow down',
  });
  root.pass(30_000);
  const alerts = state.queries.flatMap((one) => one.activeAlerts?.(state) ?? []);
  expect(alerts.map(({ id }) => id)).toEqual(['CertificateFailed:web']);
});

test('certificates/advice-only-hastens: the window of the CA, and how often it is asked', () => {
  const root = new Root();
  const HOUR_MS = DAY_MS / 24;
  const suggest = (inMs: number, retryAfterMs = 0) => {
    const window = { startMs: root.nowMs + inMs - HOUR_MS, endMs: root.nowMs + inMs + HOUR_MS };
    return { window, retryAfterMs };
  };
  const expectNextCheck = (inMs: number, info: RenewalInfo | null) => {
    root.nowMs += inMs - 1;
    expect(root.check(info)).toBe(0);
    root.nowMs += 1;
    expect(root.check(info)).toBe(1);
  };
  root.publish([HOST]);
  root.issue('1');
  expect(root.check(suggest(60 * DAY_MS))).toBe(1);
  expect([root.due(30 * DAY_MS - 1), root.due(30 * DAY_MS)]).toEqual([[], [HOST]]);
  expectNextCheck(6 * HOUR_MS, suggest(60 * DAY_MS, 7 * DAY_MS));
  expectNextCheck(12 * HOUR_MS, suggest(60 * DAY_MS, 1));
  expectNextCheck(60_000, null);
  expectNextCheck(HOUR_MS, suggest(2 * HOUR_MS));
  expect([root.due(HOUR_MS - 1), root.due(HOUR_MS)]).toEqual([[], [HOST]]);
  root.nowMs += HOUR_MS;
  root.issue('2');
  expect(root.due()).toEqual([]);
  expectNextCheck(DAY_MS, suggest(-DAY_MS));
  expect(root.due()).toEqual([HOST]);
});

test('an advised renewal that fails backs off, outlives its leader and raises an alert', () => {
  const root = new Root();
  root.publish([HOST]);
  root.issue('1');
  root.check({ window: { startMs: -2, endMs: -1 }, retryAfterMs: 0 });
  const [job] = listJobs(root.core.state, root.nowMs, root.advice);
  root.advance({ do: 'begin', advisedAtMs: job?.advisedAtMs });
  root.advance({ do: 'fail', problem: { kind: 'outage', reason: 'down' }, retryAfterMs: 0 });
  expect(root.due()).toEqual([]);
  root.advice = new RenewalAdvice({ next: () => 0 });
  expect(root.due(5_000)).toEqual([HOST]);
  const alarms = certificateQueries.failedCertificates?.(root.core.state, root.nowMs + DAY_MS);
  expect(alarms).toMatchObject([{ reason: expect.stringContaining('asked for its replacement') }]);
});

test('a host that passes to another namespace leaves its certificate behind', () => {
  const root = new Root();
  root.publish([HOST]);
  root.issue('1');
  const { state } = root.core;
  expect(certificateQueries.automaticCertificate?.(state, HOST, 'blog')).toBeUndefined();
  const usage = { services: ['web.blog'], isOpenHere: true, children: [], http: 'here' } as const;
  applyHostStep(state, { do: 'use', host: HOST, namespace: 'blog', usage }, 0, new Changes());
  const certificate = certificateQueries.automaticCertificate?.(state, HOST, 'blog');
  expect(certificate).toMatchObject({ certificate: undefined });
  expect(state.part(CertificateTable).retired).toMatchObject([{ serial: '1' }]);
});

test('certificates/hosts-per-namespace: an unused host counts until it is forgotten', () => {
  const root = new Root();
  const spec = { ...DEFAULT_ISSUER, hostsPerNamespace: 1 };
  root.request({ type: 'applyResource', kind: ISSUER, name: 'default', labels: {}, spec });
  root.publish([HOST]);
  root.issue('1');
  root.publish(['new.example.org']);
  expect(root.due()).toEqual([]);
  expect(certificateViews(root.core.state, root.nowMs)).toMatchObject([
    { state: 'failed', reason: expect.stringContaining('limit of hosts (1)') },
    { state: 'unused' },
  ]);
  root.nowMs += 7 * DAY_MS;
  root.pass(1_000);
  expect(root.due()).toEqual(['new.example.org']);
  expect(root.core.state.part(CertificateTable).records.has(HOST)).toBe(false);
});

test('certificates/bounded-records: hosts above the limits cost neither records nor scans', () => {
  const real = { ...certificateLimits };
  onTestFinished(() => void Object.assign(certificateLimits, real));
  Object.assign(certificateLimits, { hostEntryBytes: 8_000 });
  const root = new Root();
  const declare = (name: string) => {
    const hosts = Array.from({ length: 16 }, (_, index) => `h${index}.${name}.example.org`);
    return web({ replicas: 0, publish: hosts.map((host) => ({ host, tls: 'auto' })) }, name);
  };
  root.publish([HOST]);
  root.issue('1');
  const { state } = root.core;
  // These services are as old as `web`, so their hosts come before its host.
  for (let index = 0; index < 20; index += 1) root.request(declare(`s${index}`));
  root.request({ type: 'applyResource', kind: 'Namespace', name: 'blog', labels: {}, spec: {} });
  root.request(declare('web.blog'));
  const table = state.part(CertificateTable);
  expect(table.records.size).toBe(40 + certificateLimits.namespaceWaitingHosts + 16);
  expect(table.records.get(HOST)).toMatchObject({ isAdmitted: true, issued: { serial: '1' } });
  expect(root.due().filter((host) => host.includes('.blog.'))).toHaveLength(16);
  expect(table.records.has('h0.s9.example.org')).toBe(false);
  const { published } = root.core.viewContext(root.nowMs);
  expect(published.problemOf('s9')).toContain('limit of hosts (40)');

  let scans = 0;
  const values = table.records.values.bind(table.records);
  table.records.values = () => {
    scans += 1;
    return values();
  };
  certificateViews(state, root.nowMs);
  certificateQueries.failedCertificates?.(state, root.nowMs);
  expect(scans).toBe(2);

  // The counts survive a snapshot, and a higher limit admits the rest in small entries.
  table.restore(JSON.parse(JSON.stringify(table)));
  expect([table.admitted.of('default'), table.admitted.total]).toEqual([40, 56]);
  const spec = { ...DEFAULT_ISSUER, hostsPerNamespace: 400 };
  root.request({ type: 'applyResource', kind: ISSUER, name: 'default', labels: {}, spec });
  expect(root.due()).toHaveLength(21 * 16);
  const entries = root.entries.filter((entry) => entry.includes('updateCertificateHosts'));
  expect(Math.max(...entries.map(({ length }) => length))).toBeLessThan(8_200);
});

test('certificates/lost-key-replaced: a shared certificate is revoked after it is replaced', () => {
  const root = new Root();
  for (const name of ['ulm', 'graz']) root.cluster(name, [`${name}-1`]);
  root.publish([HOST], ['ulm', 'graz']);
  root.issue('1');
  root.issue('2');
  expect(root.due()).toEqual([]);
  root.request({ type: 'revokeSite', child: 'ulm' });
  expect(root.due()).toEqual([`${HOST}/1`, HOST]);
  root.issue('3');
  expect(root.due()).toEqual([`${HOST}/1`, `${HOST}/2`]);
  const failure = { problem: { kind: 'refused', reason: 'no' }, retryAfterMs: 0 } as const;
  root.request({ type: 'recordCertificateRevocation', host: HOST, serial: '1', failure });
  expect(certificateQueries.failedCertificates?.(root.core.state, root.nowMs)).toMatchObject([
    { service: 'web', reason: expect.stringContaining('certificate 1 not revoked') },
  ]);
});

test.each(['revokeSite', 'removeChild', 'replaced'] as const)(
  'sites/end-reaches-root: %s at an offline region ends the certificate once it reports',
  (end) => {
    const root = new Root({ name: 'root' });
    const tree = new TestTree(root);
    const south = tree.add('south', 'region');
    for (const site of ['south/ulm', 'south/graz']) tree.add(site);
    root.publish([HOST], ['south/ulm']);
    root.issue('1');
    south.request({ type: 'revokeSite', child: 'graz' });
    tree.pass(5_000);
    expect(root.due()).toEqual([]);
    for (const path of ['south', 'south/ulm']) tree.cut(path);
    south.request({ type: end === 'replaced' ? 'revokeSite' : end, child: 'ulm' });
    if (end === 'replaced') {
      const common = { name: 'ulm', secretHash: 'h' };
      const terms = { role: 'cluster', expiresAtMs: null, uses: 1 } as const;
      south.request({ type: 'createToken', id: 'spare', ...common, ...terms });
      const spare = { kind: 'cluster', publicKeyFingerprint: 'new', tokenId: 'spare' } as const;
      expect(south.request({ type: 'registerChild', ...common, ...spare })?.ok).toBe(true);
    }
    tree.pass(5_000);
    expect(root.due()).toEqual([]);
    tree.connect('south');
    tree.pass(5_000);
    tree.restart(root);
    expect(root.due()).toEqual([`${HOST}/1`, HOST]);
    root.issue('2');
    tree.connect('south');
    tree.pass(5_000);
    expect(root.due()).toEqual([`${HOST}/1`]);
  },
);

test("a private issuer that is in use cannot be deleted, which would select Let's Encrypt", () => {
  const root = new Root();
  const issuer = { kind: ISSUER, name: 'default' } as const;
  const spec = { ...DEFAULT_ISSUER, directory: 'https://ca.internal/directory' };
  root.request({ type: 'applyResource', ...issuer, labels: {}, spec });
  root.publish([HOST]);
  expect(root.request({ type: 'deleteResource', ...issuer })).toMatchObject({ ok: false });
  root.publish([]);
  expect(root.request({ type: 'deleteResource', ...issuer })).toMatchObject({ ok: true });
});

test('certificates/teams-take-turns: one namespace leaves capacity for another', () => {
  const jobs = ['a', 'a', 'a', 'a', 'b'].map((namespace, index) => ({
    id: String(index),
    host: HOST,
    namespace,
    dueAtMs: 0,
  }));
  expect(new JobQueue().start(jobs).map(({ namespace }) => namespace)).toEqual(['a', 'a', 'b']);
});
