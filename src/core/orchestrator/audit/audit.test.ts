import { describe, expect, it } from 'vitest';
import { must } from '../../base/assert.ts';
import { limits } from '../../base/limits/limits.ts';
import type { ClientRequest } from '../../model/requests.ts';
import type { AuditFilter } from '../../model/views/audit.ts';
import { apply } from '../state/apply.ts';
import { decodeCommand } from '../state/commands.ts';
import { OrchestratorState } from '../state/state.ts';
import { INIT, TestOrchestrator, web } from '../testing/site.ts';
import { AuditTrail } from './audit-trail.ts';
import { differenceOf, excerptOfDifference } from './difference.ts';

const scale = (replicas: number): ClientRequest => ({
  type: 'scaleService',
  name: 'web',
  replicas,
});
const resource = (kind: string, spec: unknown): ClientRequest => ({
  type: 'applyResource',
  kind,
  name: 'db',
  labels: {},
  spec,
});

function siteWithRecords(): TestOrchestrator {
  const site = new TestOrchestrator();
  site.request(web(), undefined, 'ann');
  site.request(scale(3), undefined, 'bob');
  site.request(scale(4), undefined, 'ann');
  return site;
}

function linesOf({ audit }: OrchestratorState, filter: Partial<AuditFilter> = {}): string[] {
  return audit
    .list({ limit: 100, ...filter })
    .map(({ action, sender, subject }) => `${sender.name} ${action} ${subject}`);
}

function replay(entries: readonly string[]): OrchestratorState {
  const state = new OrchestratorState(INIT.hash);
  for (const entry of entries) apply(state, decodeCommand(entry));
  return state;
}

describe('the audit trail', () => {
  it('has a record for each change, and none for a request that changes nothing', () => {
    const site = siteWithRecords();
    site.request(scale(4), undefined, 'ann');
    site.request({ type: 'deleteService', name: 'none' }, undefined, 'ann');
    site.node('n1');
    for (const _ of [1, 2]) site.request({ type: 'restartService', name: 'web' }, 'key', 'bob');
    expect(linesOf(site.core.state)).toEqual([
      'ann create service/web',
      'bob scale service/web',
      'ann scale service/web',
      'token t join node/n1',
      'bob restart service/web',
    ]);
    expect(site.core.state.audit.list({ limit: 1, after: 1 })).toMatchObject([
      { number: 2, changes: [{ field: 'spec.replicas', before: '2', after: '3' }] },
    ]);
  });

  it.each<[Partial<AuditFilter>, number]>([
    [{ user: 'ann' }, 2],
    [{ action: 'scale', user: 'ann' }, 1],
    [{ subject: 'service' }, 3],
    [{ subject: 'service/we' }, 0],
    [{ namespace: 'default' }, 3],
    [{ namespace: 'shop' }, 0],
    [{ sinceMs: 2_000_000 }, 0],
    [{ untilMs: 1 }, 0],
    [{ untilMs: 2_000_000, namespace: 'default' }, 3],
    [{ before: 1 }, 0],
  ])('finds the records with %j', (filter, count) => {
    expect(linesOf(siteWithRecords().core.state, filter)).toHaveLength(count);
  });

  it('is the same after a replay, and after a snapshot with further entries (audit/same-on-replicas)', () => {
    const site = siteWithRecords();
    const restored = OrchestratorState.fromJSON(
      JSON.parse(JSON.stringify(site.core.state)),
      INIT.hash,
    );
    const known = site.entries.length;
    site.request(web({ env: { B: '1', A: '2' }, stopGrace: '3s' }), undefined, 'ann');
    for (const entry of site.entries.slice(known)) apply(restored, decodeCommand(entry));
    expect(restored.audit.toJSON()).toEqual(site.core.state.audit.toJSON());
    expect(replay(site.entries).audit.toJSON()).toEqual(restored.audit.toJSON());
    expect(restored.audit.verify('e1')).toMatchObject({ ok: true, problem: null });
  });

  it('shows a changed record, a missing chain and an altered entry of the log', () => {
    const site = siteWithRecords();
    const stored = site.core.state.audit.toJSON();
    const problemOf = (changed: typeof stored) => {
      const trail = new AuditTrail(INIT.hash);
      trail.restore(changed);
      return trail.verify('e1').problem;
    };
    expect(problemOf(JSON.parse(JSON.stringify(stored).replace('create', 'delete')))).toBe(
      'record 1 in the chain of ann does not match its hash: it was changed',
    );
    expect(problemOf({ ...stored, chains: stored.chains.slice(0, 1) })).toBe(
      'the chains account for 2 of 3 records',
    );
    const altered = site.entries.map((entry) => entry.replace('{"name":"bob"}', '{"name":"eve"}'));
    expect(replay(altered).audit.verify('e1').problem).toMatch(/bob .* the log was altered/);
  });

  it('keeps the records of others during the flood of one user (audit/fair-retention)', () => {
    const trail = new AuditTrail((text) => String(text.length));
    const subject = 'x'.repeat(limits.auditLength / 20);
    const append = (name: string) =>
      trail.append(
        name,
        { atMs: 0, sender: { name }, action: '', subject, ...differenceOf(0, 0) },
        '',
      );
    for (const name of ['ann', 'ann', 'eve', 'bob', ...Array(100).fill('eve')]) append(name);
    expect(trail.verify('')).toMatchObject({
      ok: true,
      chains: [
        { name: 'ann', records: 2, dropped: 0 },
        { name: 'eve', records: 16, dropped: 85 },
        { name: 'bob', records: 1, dropped: 0 },
      ],
    });
  });

  it('keeps 90 days of 200 records each, beside programs that send runs without end', () => {
    const state = new OrchestratorState((text) => String(text.length).padStart(64, '0'));
    const sender = { name: 'alexandra', token: '3d2c7e3401', address: '198.51.100.123' };
    const image = (tag: number) => ({ spec: { image: `registry.example.org/shop/till:1.${tag}` } });
    for (let at = 0; at < 90 * 200; at++) {
      const atMs = 1.8e12 + at * 432_000;
      const change = at % 4 === 0 && differenceOf(image(at), image(at + 1));
      const fields = change || differenceOf(undefined, { program: 'psql', site: 'heidelberg' });
      const content = { atMs, sender, action: 'change', subject: 'service/shop-till', ...fields };
      state.audit.append('alexandra', content, '');
      state.audit.append('runs', content, '', limits.frequentAuditLength);
    }
    const [own, runs] = state.audit.verify('').chains;
    expect(own).toMatchObject({ records: 18_000, dropped: 0 });
    expect(runs?.dropped).toBeGreaterThan(10_000);
    expect(state.audit.list({ limit: 2 }).map(({ number }) => number)).toEqual([35_999, 36_000]);
  });

  it('adds a late record with its own date, also for a revoked token (audit/recorded-once)', () => {
    let { state } = new TestOrchestrator().core;
    state.revocations = ['stolen'];
    const send = (number: number) => {
      const origin = { process: 'p', number, atMs: number };
      const action = { action: 'shell', subject: 'node/n1', details: {} };
      const request = { type: 'recordAction', ...action, origin } as const;
      const audit = { sender: { name: 'ann', token: 'stolen' } };
      apply(state, { atMs: 1_000, command: { type: 'request', request, audit } });
    };
    for (const number of [1, 1, 2]) send(number);
    state = OrchestratorState.fromJSON(JSON.parse(JSON.stringify(state)), INIT.hash);
    for (const number of [1, 2, 3]) send(number);
    expect(state.audit.list({ limit: 9 }).map(({ atMs }) => atMs)).toEqual([1, 2, 3]);
  });

  it('lets users beyond the limit share a chain', () => {
    const trail = new AuditTrail((text) => String(text.length));
    const content = {
      atMs: 0,
      sender: { name: '' },
      action: '',
      subject: '',
      ...differenceOf(0, 0),
    };
    for (let user = 0; user < limits.auditChains + 5; user++) trail.append(`${user}`, content, '');
    expect(trail.verify('').chains.at(-1)).toMatchObject({ name: 'other users', records: 5 });
  });

  it('says which secret values have changed, but not how (audit/no-secrets)', () => {
    const site = new TestOrchestrator();
    const sealed = (digest: string) => ({
      digests: { a: 'SECRET', b: digest },
      digest,
      text: digest,
    });
    for (const request of [
      web({
        env: { KEY: 'SECRET' },
        command: ['web', 'SECRET'],
        files: [{ path: 'a', text: 'SECRET' }],
      }),
      resource('Config', { data: { url: 'SECRET' } }),
      {
        type: 'createToken',
        id: 'k',
        secretHash: 'SECRET',
        role: 'admin',
        expiresAtMs: null,
        uses: 1,
      },
      resource('Secret', sealed('SECRET1')),
      resource('Secret', sealed('SECRET2')),
    ] as const)
      apply(site.core.state, {
        atMs: 0,
        command: { type: 'request', request, audit: { sender: { name: 'ann' } } },
      });
    const records = site.core.state.audit.list({ limit: 100 });
    expect(records).toHaveLength(5);
    expect(JSON.stringify(site.core.state.audit)).not.toContain('SECRET');
    expect(must(records.at(-1), 'a record').changes).toEqual([
      { field: 'spec.data.b', before: '(hidden)', after: '(hidden)' },
    ]);
  });

  it('limits the size of a record', () => {
    const many = Object.fromEntries(
      Array.from({ length: 30 }, (_, at) => [`k${at}`, 'v'.repeat(999)]),
    );
    const { changes, unlisted } = differenceOf(undefined, many);
    expect([changes.length, unlisted]).toEqual([limits.auditFields, 30 - limits.auditFields]);
    expect(changes[0]?.after).toHaveLength(limits.auditTextLength);
  });
});

it('refuses a request that follows the revocation of its token in the log', () => {
  const site = siteWithRecords();
  site.core.state.revocations = ['stolen'];
  const send = (name: string, replicas: number) =>
    site.step({
      type: 'requestReceived',
      ticket: 0,
      request: scale(replicas),
      sender: { name, token: name },
    });
  send('stolen', 5);
  send('valid', 6);
  expect(linesOf(site.core.state).filter((line) => /^(stolen|valid)/.test(line))).toEqual([
    'valid scale service/web',
  ]);
});

describe('the excerpt of a difference', () => {
  const lines = 'same line\n'.repeat(100);
  const line = 'x'.repeat(1_000);
  const near = 'x'.repeat(40);
  it.each([
    ['a\nb', 'a\nc', 'a\nb', 'a\nc'],
    [
      `${lines}vat = 7;\n${lines}`,
      `${lines}vat = 19;\n${lines}`,
      '...vat = 7;...',
      '...vat = 19;...',
    ],
    [`${line}a${line}`, `${line}b${line}`, `...${near}a${near}...`, `...${near}b${near}...`],
    [lines, `${lines}added`, '...', '...added'],
  ])('shows what has changed (%#)', (before, after, ...expected) => {
    const excerpts = [excerptOfDifference(before, after), excerptOfDifference(after, before)];
    expect(excerpts).toEqual(expected);
  });
});
