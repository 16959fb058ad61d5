// biome-ignore-all lint/suspicious/noTemplateCurlyInString: these are templates of services

import { describe, expect, it } from 'vitest';
import { must } from '../../../core/base/assert.ts';
import type { TokenRecord } from '../../../core/model/messages/membership.ts';
import { TestOrchestrator } from '../../../core/orchestrator/testing/site.ts';
import { visibleSite } from '../../sites/core/site-views.ts';
import { specForChild } from './child-specs.ts';
import { listNamesReservedFrom } from './reserved-names.ts';
import { SiteResolver } from './resolver.ts';
import { Fleet, PAYMENT, shops, specOn, VAT } from './testing/fleet.ts';

describe('values/names-need-tokens', () => {
  let tokens = 0;
  /** Joins with a new token, and returns the effect or the error code. */
  function join(parent: TestOrchestrator, name: string, token: Partial<TokenRecord> = {}) {
    const { id = `token-${++tokens}`, role = 'cluster' } = token;
    const terms = { secretHash: 'h', expiresAtMs: null, uses: 1 };
    parent.request({ type: 'createToken', id, role, name: token.name, ...terms });
    const kind = role === 'cluster' ? 'cluster' : 'node';
    const child = { name, kind, publicKeyFingerprint: name, tokenId: id, secretHash: 'h' } as const;
    const result = must(parent.request({ type: 'registerChild', ...child }), 'a response');
    return result.ok ? result.value.effect : result.error.code;
  }

  it('keeps other tokens from declared sites, their regions, and names with a secret', () => {
    const fleet = new Fleet();
    fleet.apply('Site', 'ulm', {});
    fleet.apply('Site', 'bern', { region: 'south' });
    fleet.key('graz', 'key-graz');
    for (const name of ['ulm', 'south', 'graz']) {
      for (const role of ['cluster', 'worker', 'free'] as const)
        expect(join(fleet.root, name, { role })).toBe('name_reserved');
      expect(join(fleet.root, name, { name: 'jena' })).toBe('wrong_name');
      expect(join(fleet.root, name, { name })).toBe('created');
    }
    for (const name of ['bern', 'sou']) expect(join(fleet.root, name)).toBe('created');
  });

  it('lets a member join again, but not after its removal', () => {
    const fleet = new Fleet();
    expect(join(fleet.root, 'ulm')).toBe('created');
    fleet.apply('Site', 'ulm', {});
    expect(join(fleet.root, 'ulm')).toBe('unchanged');
    fleet.root.request({ type: 'removeChild', child: 'ulm' });
    expect(join(fleet.root, 'ulm')).toBe('name_reserved');
  });

  it('protects the backups of an undeclared site after its removal', () => {
    const { root } = new Fleet();
    join(root, 'ulm');
    root.request({ type: 'removeChild', child: 'ulm' });
    root.core.state.restore(JSON.parse(JSON.stringify(root.core.state)));
    expect(listNamesReservedFrom(root.core.state, 'default')).toEqual(['ulm']);
    expect(join(root, 'ulm')).toBe('name_reserved');
    expect(join(root, 'ulm', { name: 'ulm' })).toBe('created');
  });

  it('protects the certificate of a host that is published at a future site', () => {
    const fleet = new Fleet();
    const route = { host: 'shop.example.com', tls: 'auto', at: ['south/ulm'] };
    fleet.pos({ ports: [{}], publish: [route] });
    expect(listNamesReservedFrom(fleet.root.core.state, 'default')).toEqual([]);
    expect(listNamesReservedFrom(fleet.root.core.state, 'other')).toEqual(['south']);
    expect(join(fleet.root, 'south')).toBe('name_reserved');
    expect(join(fleet.root, 'ulm')).toBe('created');
  });

  it('holds for every site of a region, which does not know the declarations above it', () => {
    const region = new TestOrchestrator();
    const token = { role: 'cluster', secretHash: 'h', expiresAtMs: null, uses: 1 } as const;
    region.request({ type: 'createToken', id: 'early', ...token });
    region.fromParent();
    expect(region.request({ type: 'createToken', id: 'late', ...token })).toMatchObject({
      error: { what: expect.stringContaining('add --name') },
    });
    expect(join(region, 'bern', { id: 'early' })).toBe('name_reserved');
    expect(join(region, 'bern', { name: 'bern' })).toBe('created');
    expect(join(region, 'till', { role: 'worker' })).toBe('created');
  });
});

describe('a value', () => {
  it('comes from the most specific declaration', () => {
    const fleet = new Fleet('bern', 'graz', 'linz', 'ulm', 'wien');
    fleet.apply('ValueSet', 'defaults', { values: { VAT: 'default' } });
    fleet.apply('ValueSet', 'big', { sites: 'country=at,size=big', values: { VAT: 'two' } });
    fleet.apply('ValueSet', 'austria', { sites: 'country=at', values: { VAT: 'one' } });
    fleet.apply('Site', 'ulm', {}, { country: 'de' });
    fleet.apply('Site', 'graz', {}, { country: 'at' });
    fleet.apply('Site', 'linz', {}, { country: 'at', size: 'big' });
    fleet.apply('Site', 'wien', { values: { VAT: 'own' } }, { country: 'at', size: 'big' });
    fleet.pos(VAT);
    expect(fleet.env('VAT')).toEqual({
      bern: 'default',
      ulm: 'default',
      graz: 'one',
      linz: 'two',
      wien: 'own',
    });
  });

  it('fills configs and files, and is never expanded again', () => {
    const fleet = new Fleet('ulm');
    const text = '${node.name} $${site.name} ${site.values.VAT}';
    fleet.apply('Site', 'ulm', { values: { VAT: text } }, { country: 'de' });
    fleet.apply('Config', 'pos', { data: { VAT: '${site.values.VAT}' } });
    const files = [{ path: 'where', text: '${site.labels.country}' }];
    fleet.pos({ configs: [{ name: 'pos' }], files });
    expect(fleet.env('VAT')).toEqual({ ulm: text });
    expect(specOn(fleet.root, 'ulm')?.files).toMatchObject([{ text: 'de' }]);
  });

  it('cannot be declared twice with the same rank (values/one-winner)', () => {
    const fleet = shops();
    fleet.apply('ValueSet', 'germany', { sites: 'country=de', values: { VAT: '19' } });
    expect(fleet.apply('ValueSet', 'same', { sites: 'country', values: { VAT: '19' } })).toBe(
      'created',
    );
    fleet.delete('ValueSet', 'same');
    fleet.apply('ValueSet', 'duty-free', { sites: 'airport', values: { VAT: '0' } });
    const labels = { country: 'de', airport: 'yes' };
    const conflict =
      'valueset/germany and valueset/duty-free disagree on the value VAT for site ulm';
    expect(fleet.apply('Site', 'ulm', {}, labels)).toContain(conflict);
    expect(fleet.apply('Site', 'ulm', { values: { VAT: '7' } }, labels)).toBe('changed');
    expect(fleet.apply('ValueSet', 'more', { values: { VAT: '1' } })).toContain(
      'different defaults',
    );
    expect(
      fleet.apply('Secret', 'second', { provides: 'payment', site: 'ulm', data: { KEY: 'x' } }),
    ).toContain('secret/payment-ulm and secret/second disagree on the secret payment for site ulm');
  });
});

describe('a secret (values/own-rows-only)', () => {
  it('reaches only its site, which does not get the default', () => {
    const fleet = shops();
    expect(fleet.env('KEY')).toEqual({ graz: 'key-default', ulm: 'key-ulm' });
    expect(JSON.stringify(specOn(fleet.root, 'ulm'))).not.toContain('key-default');
    expect(JSON.stringify(specOn(fleet.root, 'graz'))).not.toContain('key-ulm');
    expect(JSON.stringify(fleet.service)).not.toContain('key-');
  });

  it('is not drawn by claimed labels or a name (values/declared-sites-only)', () => {
    const fleet = new Fleet('ulm');
    fleet.root.node('thief', { zone: 'hq' });
    fleet.apply('Secret', 'payment', { sites: 'zone=hq', data: { KEY: 'key-hq' } });
    fleet.key('ulm', 'key-ulm');
    fleet.pos({ ...PAYMENT, replicas: 'per-node' });
    fleet.pos({ ...PAYMENT, replicas: 2 }, 'counted');
    fleet.run();
    expect(JSON.stringify(fleet.root.saidToChildren)).not.toContain('key-');
    fleet.apply('Site', 'ulm', {});
    fleet.run();
    expect(fleet.root.on('ulm')).toHaveLength(3);
    expect(fleet.root.on('thief')).toEqual([]);
  });

  it('passes through a region, which gets only the secrets of its own sites', () => {
    const fleet = shops();
    fleet.key('south/bern', 'key-bern');
    fleet.key('south/chur', 'key-chur');
    for (const name of ['bern', 'chur']) fleet.apply('Site', name, { region: 'south' });
    fleet.join('south');
    fleet.run(1_000);
    const [assignment] = fleet.root.told.get('south')?.values() ?? [];
    const spec = must(specOn(fleet.root, 'south'), 'a spec');
    expect(JSON.stringify(spec)).not.toContain('key-ulm');
    const region = new TestOrchestrator();
    for (const name of ['bern', 'chur', 'sion']) region.cluster(name, ['box']);
    region.fromParent({ ...must(assignment, 'an assignment'), spec });
    region.pass(1_000, 'bern', 'chur', 'sion');
    const keysOf = (site: string) => JSON.stringify(specOn(region, site)).match(/key-\w+/g);
    expect(['bern', 'chur', 'sion'].map(keysOf)).toEqual([
      ['key-bern'],
      ['key-chur'],
      ['key-default'],
    ]);
  });

  /** Returns the specs of an old and a late site, once their region has returned to `first`. */
  function rollBackAtRegion(
    first: object,
    change = (root: Fleet) => root.key('south/chur', 'key-chur'),
  ): string[] {
    const root = new Fleet('south');
    const region = new Fleet('bern');
    const forward = (to: number) => {
      root.run();
      const set = [...(root.root.told.get('south')?.values() ?? [])];
      const header = { session: 'up', epoch: 'p', from: 0, to, more: false, heartbeatMs: 1_000 };
      const message = { type: 'desired', ...header, set } as const;
      region.root.step({ type: 'uplinkMessageReceived', message: { ...message, unset: [] } });
      region.run();
    };
    region.root.step({ type: 'uplinkOpened', session: 'up' });
    root.apply('Secret', 'payment', { data: { KEY: 'key-default' } });
    root.pos(first);
    forward(1);
    root.apply('Site', 'chur', { region: 'south' });
    change(root);
    root.pos({ ...PAYMENT, command: ['pos', '2'] });
    forward(2);
    region.join('chur');
    region.run();
    region.root.request({ type: 'rollbackService', name: 'parent:pos' });
    region.run();
    return ['bern', 'chur'].map((site) => JSON.stringify(specOn(region.root, site)));
  }

  it('is not revealed to a late site by a rollback at its region', () => {
    const sent = rollBackAtRegion(PAYMENT);
    expect(sent[1]).toContain('"command":["pos"]');
    expect(sent.map((spec) => spec.match(/key-\w+/g))).toEqual([['key-default'], ['key-chur']]);
  });

  it('host-access/live-versions: is not given to a more privileged version by a region', () => {
    const [bern, chur] = rollBackAtRegion({ ...PAYMENT, user: 'pi' });
    expect(bern).toContain('"user":"pi"');
    expect(chur).toContain('"command":["pos","2"]');
    expect(rollBackAtRegion({ ...PAYMENT, runtime: 'container', image: 'pos' })[1]).toBe(chur);
  });

  it('has its earlier contents when a region returns to a more privileged version', () => {
    const rotate = (root: Fleet) => root.apply('Secret', 'payment', { data: { KEY: 'key-new' } });
    for (const spec of rollBackAtRegion({ ...PAYMENT, user: 'pi' }, rotate)) {
      expect(spec).toContain('"user":"pi"');
      expect(spec.match(/key-\w+/g)).toEqual(['key-default']);
    }
  });

  it('of another namespace is not an override', () => {
    const fleet = shops();
    fleet.apply('Namespace', 'team', {});
    const spec = { provides: 'payment', site: 'graz', data: { KEY: 'key-team' } };
    expect(fleet.apply('Secret', 'mine.team', spec)).toBe('created');
    fleet.run();
    expect(fleet.env('KEY').graz).toBe('key-default');
    expect(() =>
      fleet.apply('Secret', 'other.team', { ...spec, provides: 'payment.default' }),
    ).toThrow('another namespace');
  });

  it('cannot differ by site while nodes get it as files', () => {
    const fleet = shops();
    const spec = { nodes: { select: 'os' }, data: { KEY: 'key-default' } };
    expect(fleet.apply('Secret', 'payment', spec)).toContain('cannot differ by site');
    expect(() => fleet.apply('Secret', 'other', { ...spec, site: 'ulm' })).toThrow(
      'cannot be combined',
    );
  });

  it('can be deleted while it is in use, unless it is the last with its name', () => {
    const fleet = shops();
    expect(fleet.delete('Secret', 'payment')).toBe('deleted');
    expect(fleet.delete('Secret', 'payment-ulm')).toBe('secret payment-ulm is used by pos');
  });
});

describe('a change (values/affected-sites-only)', () => {
  it.each<[string, object, (fleet: Fleet) => unknown]>([
    ['a secret', PAYMENT, (fleet) => fleet.key('ulm', 'key-new')],
    ['a value', VAT, (fleet) => fleet.apply('Site', 'ulm', { values: { VAT: '7' } })],
    [
      'a secret that needs no restart',
      { secrets: [{ name: 'payment', folder: 'keys', onChange: 'signal' }] },
      (fleet) => fleet.key('ulm', 'key-new'),
    ],
  ])('of %s is sent only to its site', (_, fields, change) => {
    const fleet = shops(fields);
    const { sent } = fleet;
    change(fleet);
    fleet.run();
    expect(fleet.sent).toEqual({ graz: sent.graz, ulm: (sent.ulm ?? 0) + 1 });
    expect(fleet.service).toMatchObject({ generation: 1, phase: 'RUNNING' });
  });

  it('that makes a secret differ by site for the first time leaves the others alone', () => {
    const fleet = shops(PAYMENT);
    fleet.apply('Secret', 'db', { data: { KEY: 'db-default' } });
    fleet.pos({ secrets: [{ name: 'db' }] });
    fleet.run();
    const { graz } = fleet.sent;
    fleet.apply('Secret', 'db-ulm', { provides: 'db', site: 'ulm', data: { KEY: 'db-ulm' } });
    fleet.run();
    expect(fleet.env('KEY')).toEqual({ graz: 'db-default', ulm: 'db-ulm' });
    expect(fleet.sent.graz).toBe(graz);
  });

  it('adds no version for a site without instances, which a rollback still respects', () => {
    const fleet = shops();
    fleet.pos({ ...VAT, ...PAYMENT, command: ['pos2'] });
    fleet.run();
    fleet.key('jena', 'key-jena');
    fleet.apply('Site', 'jena', {});
    fleet.join('jena');
    expect(fleet.root.core.state.services.get('pos')?.generation).toBe(2);
    fleet.root.request({ type: 'rollbackService', name: 'pos' });
    fleet.run();
    expect(specOn(fleet.root, 'jena')).toMatchObject({ command: ['pos'] });
    expect(fleet.env('KEY').jena).toBe('key-jena');
  });

  it('of several sites in a row makes one version, which reaches one site at a time', () => {
    const fleet = shops();
    fleet.key('ulm', 'key-ulm-2');
    fleet.key('graz', 'key-graz-2');
    expect(fleet.env('KEY')).toEqual({ graz: 'key-default', ulm: 'key-ulm-2' });
    fleet.run(5_000); // the new key has not proven itself yet
    expect(fleet.env('KEY').graz).toBe('key-default');
    fleet.run();
    expect(fleet.env('KEY')).toEqual({ graz: 'key-graz-2', ulm: 'key-ulm-2' });
    expect(fleet.root.core.state.services.get('pos')?.generation).toBe(2);
  });

  it('makes another version for a site that has the first (values/sent-specs-are-final)', () => {
    const fleet = shops();
    fleet.key('ulm', 'key-2');
    fleet.key('ulm', 'key-3');
    fleet.run();
    expect(fleet.env('KEY').ulm).toBe('key-3');
    expect(fleet.root.core.state.services.get('pos')?.generation).toBe(3);
  });

  it('is rolled back if it fails, and does not return with the change of another site', () => {
    const fleet = shops();
    fleet.key('ulm', 'crash');
    fleet.run();
    expect(fleet.service.failedUpdate).toMatchObject({
      generation: 1,
      reason: expect.stringContaining('after the change of secret/payment-ulm'),
    });
    fleet.key('graz', 'key-graz');
    fleet.run();
    expect(fleet.env('KEY')).toEqual({ graz: 'key-graz', ulm: 'key-ulm' });
  });

  it('that was rolled back is shown, and returns when it is applied again', () => {
    const fleet = shops();
    fleet.key('ulm', 'crash');
    fleet.key('graz', 'key-graz');
    fleet.run();
    expect(fleet.service.reason).toContain('contents of secret/payment-graz, secret/payment-ulm');
    expect([fleet.key('ulm', 'key-new'), fleet.key('graz', 'key-graz')]).toEqual([
      'changed',
      'changed',
    ]);
    fleet.run(40_000);
    expect(fleet.env('KEY')).toEqual({ graz: 'key-graz', ulm: 'key-new' });
    expect(fleet.service.reason).toBe('');
    expect(fleet.key('graz', 'key-graz')).toBe('unchanged');
  });

  it('is not undone by a rollback to a release from the time of a shared secret', () => {
    const fleet = new Fleet('ulm');
    fleet.apply('Secret', 'payment', { data: { KEY: 'key-shared' } });
    fleet.pos(PAYMENT);
    fleet.run();
    for (const site of ['ulm', 'jena']) {
      fleet.apply('Site', site, {});
      fleet.key(site, `key-${site}`);
    }
    fleet.delete('Secret', 'payment');
    fleet.run(1_000);
    for (const site of ['jena', 'thief']) fleet.join(site);
    fleet.pos({ ...PAYMENT, command: ['pos2'] });
    fleet.run(40_000);
    expect(fleet.root.request({ type: 'rollbackService', name: 'pos', to: 1 })).toMatchObject({
      value: { effect: 'changed' },
    });
    fleet.run();
    expect(fleet.env('KEY')).toEqual({ ulm: 'key-ulm', jena: 'key-jena', thief: undefined });
  });

  it.each([
    ['no key', undefined],
    ['the default', 'key-default'],
  ])('gives a revoked site %s, not the rotated key, when it is rolled back', (_, fallback) => {
    const fleet = new Fleet('graz', 'ulm');
    const rotate = (KEY: string) =>
      fleet.apply('Secret', 'paying', { provides: 'payment', sites: 'pay=yes', data: { KEY } });
    if (fallback) fleet.apply('Secret', 'payment', { data: { KEY: fallback } });
    for (const site of fleet.children) fleet.apply('Site', site, {}, { pay: 'yes' });
    rotate('key-stolen');
    fleet.pos(PAYMENT);
    fleet.run();
    fleet.offline = ['graz'];
    fleet.run(60_000);
    rotate('key-rotated');
    fleet.run();
    fleet.pos({ ...PAYMENT, command: ['pos2'] });
    fleet.apply('Site', 'graz', {}, { pay: 'no' });
    fleet.reconnect();
    fleet.run(40_000);
    fleet.root.request({ type: 'rollbackService', name: 'pos', to: 1 });
    fleet.run(40_000);
    expect(fleet.service.generation).toBe(1);
    expect(fleet.env('KEY')).toEqual({ graz: fallback ?? 'key-stolen', ulm: 'key-rotated' });
  });

  it('is not undone below a region by a rollback', () => {
    const fleet = new Fleet('south');
    const rotate = (KEY: string) =>
      fleet.apply('Secret', 'paying', { provides: 'payment', sites: 'pay=yes', data: { KEY } });
    const declare = (name: string, pay: string) =>
      fleet.apply('Site', name, { region: 'south' }, { pay });
    fleet.apply('Secret', 'payment', { data: { KEY: 'key-default' } });
    for (const name of ['bern', 'chur']) declare(name, 'yes');
    rotate('key-old');
    fleet.pos(PAYMENT);
    fleet.run();
    declare('chur', 'no');
    rotate('key-new');
    fleet.pos({ ...PAYMENT, command: ['pos2'] });
    fleet.run();
    fleet.root.request({ type: 'rollbackService', name: 'pos', to: 1 });
    fleet.run();
    const spec = must(specOn(fleet.root, 'south'), 'a spec');
    const keysOf = (site: string) => JSON.stringify(specForChild(spec, site)).match(/key-\w+/g);
    expect(['bern', 'chur'].map(keysOf)).toEqual([['key-new'], ['key-default']]);
  });

  it('does not let sites that missed an earlier version update all at once', () => {
    const fleet = shops();
    for (const site of ['bonn', 'jena']) fleet.join(site);
    fleet.run();
    fleet.offline = ['bonn', 'jena'];
    fleet.run(60_000);
    fleet.pos({ ...PAYMENT, env: { RELEASE: '2' } });
    fleet.run(40_000);
    fleet.key('ulm', 'key-new');
    fleet.run();
    fleet.reconnect();
    fleet.run(500);
    const { bonn, jena } = fleet.env('RELEASE');
    expect([bonn, jena].filter(Boolean)).toEqual(['2']);
  });

  it('neither ends the rollback of another site nor waits for it (halts/outlast-the-site)', () => {
    const fleet = shops();
    fleet.join('jena');
    fleet.run();
    fleet.offline = ['jena'];
    fleet.run(60_000);
    fleet.pos({ ...PAYMENT, env: { RELEASE: '2' } });
    fleet.run(40_000);
    fleet.rolledBack.set('graz', 2);
    fleet.run(1_000);
    fleet.key('ulm', 'key-new');
    fleet.reconnect();
    fleet.run();
    expect(fleet.env('KEY').ulm).toBe('key-new');
    expect(fleet.env('RELEASE').jena).toBeUndefined();
    fleet.root.request({ type: 'stopService', name: 'pos' });
    expect([...must(fleet.root.told.get('graz'), 'graz').values()]).toMatchObject([{ version: 2 }]);
  });

  it('is neither delayed nor failed by another site that is down', () => {
    const fleet = shops();
    fleet.broken.add('graz');
    fleet.run(1_000);
    fleet.key('ulm', 'key-new');
    fleet.run();
    expect(fleet.env('KEY').ulm).toBe('key-new');
    expect(fleet.service.failedUpdate).toBeNull();
  });
});

describe('a site that lacks a value (values/skip-if-missing)', () => {
  const TILLS = { env: { TILLS: '${site.values.TILLS}' }, update: { deadline: '5s' } };

  it('keeps its version while the others go on, and follows once it has the value', () => {
    const fleet = shops();
    fleet.apply('Site', 'ulm', { values: { TILLS: '3' } });
    const { graz } = fleet.sent;
    fleet.pos(TILLS);
    expect(fleet.warning).toBe('skips a site: graz lacks the value TILLS');
    fleet.run();
    expect(fleet.env('TILLS').ulm).toBe('3');
    expect(fleet.sent.graz).toBe(graz);
    expect(fleet.service.failedUpdate).toBeNull();
    expect(fleet.service.reason).toContain('graz lacks the value TILLS');
    expect(fleet.site('graz').skippedServices).toEqual([
      { name: 'pos', reason: 'lacks the value TILLS' },
    ]);
    fleet.apply('Site', 'graz', { values: { TILLS: '2' } });
    fleet.run();
    expect(fleet.env('TILLS')).toEqual({ graz: '2', ulm: '3' });
    expect(fleet.service.phase).toBe('RUNNING');
  });

  it('gets no first instance', () => {
    const fleet = new Fleet('graz', 'ulm');
    fleet.apply('Site', 'ulm', { values: { TILLS: '3' } });
    fleet.pos(TILLS);
    expect(fleet.warning).toBe('skips a site: graz lacks the value TILLS');
    fleet.run();
    expect(fleet.env('TILLS')).toEqual({ graz: undefined, ulm: '3' });
    expect(fleet.service.reason).toContain('lacks the value TILLS');
  });

  it('keeps running when its Site is deleted', () => {
    const fleet = shops({ env: { COUNTRY: '${site.labels.country}' } });
    const { sent } = fleet;
    expect(fleet.delete('Site', 'ulm')).toBe('deleted');
    fleet.run();
    expect(fleet.sent).toEqual(sent);
    expect(fleet.service.reason).toContain('ulm lacks the label country');
  });

  it('includes every site if the service uses too many values', () => {
    const fleet = shops();
    const text = Array.from({ length: 4_000 }, (_, at) => `\${site.values.V${at}}`).join('');
    fleet.apply('Config', 'many', { data: { all: text } });
    fleet.pos({ configs: [{ name: 'many', folder: 'etc' }] });
    expect(fleet.warning).toContain('ulm would need more than 100 values, labels and secrets');
    const { generation, specs } = must(fleet.root.core.state.services.get('pos'), 'pos');
    expect(specs.get(generation)?.siteTable?.inputs).toHaveLength(101);
  });

  it.each([60, 1_000])(
    'includes one whose values would add too much to its files (%i)',
    (count) => {
      const fleet = new Fleet('ulm');
      fleet.apply('Site', 'ulm', { values: { VAT: 'x'.repeat(4_000) } });
      fleet.apply('Config', 'many', { data: { all: '${site.values.VAT}'.repeat(count) } });
      fleet.pos({ configs: ['a', 'b', 'c'].map((folder) => ({ name: 'many', folder })) });
      expect(fleet.warning).toContain('/all too long');
      expect(fleet.root.on('ulm')).toEqual([]);
    },
  );

  it('includes one whose values would exceed the size of a variable', () => {
    const fleet = new Fleet('ulm');
    fleet.apply('Site', 'ulm', { values: { VAT: 'x'.repeat(4_000) } });
    fleet.pos({ env: { VAT: '${site.values.VAT}'.repeat(9) } });
    expect(fleet.warning).toContain('ulm has values that make VAT too long');
    expect(fleet.root.on('ulm')).toEqual([]);
  });
});

describe('the view of a site', () => {
  it('shows where each value and secret comes from, and never a secret', () => {
    const site = shops().site('ulm');
    expect(site.inputs).toEqual({
      values: [{ name: 'VAT', value: '19', source: 'valueset/defaults', sites: 'default' }],
      secrets: [{ name: 'payment', source: 'secret/payment-ulm', sites: 'site ulm' }],
    });
    expect(JSON.stringify(site)).not.toContain('key-');
  });

  it('shows a user of one namespace only the secrets of that namespace', () => {
    const fleet = shops();
    fleet.apply('Namespace', 'team', {});
    fleet.apply('Secret', 'db.team', { data: { KEY: 'key-team' } });
    const permissions = ['nodes.read', 'configs.read', 'secrets.read'] as const;
    const ann = { name: 'ann', grants: [{ permissions, namespaces: ['team'], level: 0 }] };
    expect(visibleSite(fleet.site('ulm'), ann).inputs).toEqual({
      values: [],
      secrets: [{ name: 'db.team', source: 'secret/db.team', sites: 'default' }],
    });
  });
});

describe('long selectors', () => {
  const sites = (last: string) => `${'!a,'.repeat(680)}${last}`;

  it('are limited for the secrets of a namespace', () => {
    const fleet = new Fleet();
    const apply = (at: number) =>
      fleet.apply('Secret', `s${at}`, { sites: sites('b'), data: { KEY: 'a' } });
    for (let at = 0; at < 8; at += 1) expect(apply(at)).toBe('created');
    expect(apply(8)).toMatch(/at most 16384 characters/);
    expect(apply(7)).toBe('unchanged');
  });

  it('have cached winners that follow each change of a site or a declaration', () => {
    const fleet = new Fleet();
    const read = () => new SiteResolver(fleet.root.core.state).sourceOf('ulm', 'values.VAT')?.item;
    const declare = (name: string, last: string, VAT: string) =>
      fleet.apply('ValueSet', name, { sites: sites(last), values: { VAT } });
    declare('a', 'de', '19');
    fleet.apply('Site', 'ulm', {}, { de: 'yes' });
    declare('b', 'at', '20');
    expect(read()).toBe('19');
    fleet.apply('Site', 'ulm', {}, { at: 'yes' });
    expect(read()).toBe('20');
    declare('b', 'at', '21');
    expect(declare('c', 'at', '22')).toMatch(/disagree/);
    expect(read()).toBe('21');
    fleet.delete('ValueSet', 'b');
    expect(read()).toBeUndefined();
  });
});
