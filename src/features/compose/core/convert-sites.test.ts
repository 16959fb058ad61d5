/** A Compose project at every site, with the values of each (ADR 0023). */
// biome-ignore-all lint/suspicious/noTemplateCurlyInString: these are variables of Compose files
import { describe, expect, test } from 'vitest';
import { hostAccessOf } from '../../../core/access/host-access.ts';
import { must } from '../../../core/base/assert.ts';
import { resolveNames } from '../../../core/kinds/resolve-names.ts';
import { contentsOf } from '../../../core/model/spec/secrets.ts';
import { readSpec, writeSpec } from '../../../core/model/spec/stored-spec.ts';
import { withNodeValues } from '../../../core/model/spec/templates.ts';
import { validate } from '../../../core/model/validation.ts';
import { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { applicationKind } from '../../../services/applications/core/kind.ts';
import { currentSpecOf } from '../../../services/applications/core/members.ts';
import { applicationSchema } from '../../../services/applications/core/schema.ts';
import { specForChild } from '../../../services/values/core/child-specs.ts';
import { cipher, Fleet } from '../../../services/values/core/testing/fleet.ts';
import { expandProject } from './convert-sites.ts';
import {
  expandShop,
  finish,
  type ProjectOptions,
  packShop,
  reconvertShop,
} from './testing/per-site.ts';

const SHOP = { tier: 'shop' };

class Shops extends Fleet {
  constructor(values: Readonly<Record<string, object>>, ...undeclared: string[]) {
    super(...Object.keys(values), ...undeclared);
    for (const [name, own] of Object.entries(values)) this.declare(name, own);
  }

  get state() {
    return this.root.core.state;
  }

  get context() {
    return this.root.core.viewContext(this.root.nowMs);
  }

  get shop() {
    return must(applicationKind.view('shop', this.context), 'shop');
  }

  declare(name: string, values: object, labels: object = SHOP): void {
    expect(this.apply('Site', name, { values }, labels)).toMatch(/^(created|changed)$/);
  }

  /** Returns the effect, or the errors as `LINE: MESSAGE`. */
  deploy(text: string, options: ProjectOptions = {}): string {
    const expanded = expandShop(this.state, text, options);
    if (!expanded.ok) return expanded.error.map((one) => `${one.line}: ${one.message}`).join('\n');
    this.warning = applicationKind.warning?.(expanded.value, this.context) ?? null;
    const result = must(
      this.root.request(applicationKind.applyRequest(expanded.value)),
      'a result',
    );
    this.run();
    return result.ok ? result.value.effect : result.error.what;
  }

  /** Does the leader's part, which must then have nothing left to do. */
  follow(): void {
    const request = reconvertShop(this.state);
    if (request) expect(this.root.request(request)).toMatchObject({ ok: true });
    this.run(40_000);
    expect(reconvertShop(this.state)).toBeNull();
  }

  specAt(site: string, service = 'web') {
    const assignments = [...(this.root.told.get(site)?.values() ?? [])];
    const spec = assignments.findLast((one) => one.service === `shop-${service}`)?.spec;
    return spec && withNodeValues(readSpec(writeSpec(spec)), { name: 'box', labels: {} }).spec;
  }

  get ids() {
    return Object.fromEntries(this.children.map((one) => [one, this.specAt(one)?.env.ID]));
  }

  reasonAt(site: string): string | undefined {
    return this.site(site).skippedServices?.[0]?.reason;
  }
}

const web = (fields: string, more = '') => `services:
  db: { image: db }
  web:
    image: web:\${TAG:-1}
    ${fields.replaceAll('\n', '\n    ')}
${more}`;
const WITH_ID = web('environment: { ID: "${ID:?}" }');
const twoShops = (...undeclared: string[]) =>
  new Shops({ graz: { ID: 'g' }, ulm: { ID: 'u' } }, ...undeclared);

test('each site gets its values in any field, ahead of the shell and .env', () => {
  const shops = new Shops({ graz: { PORT: '8001', A: 'site' }, ulm: { PORT: '8002', TAG: '2' } });
  const text = web('ports: ["${PORT:?}:80"]\nenvironment: [A, B, C]');
  const options = { shell: { A: 'shell', B: 'shell' }, entries: { '.env': 'A=f\nB=f\nC=f' } };
  expect(shops.deploy(text, options)).toBe('created');
  expect([shops.specAt('graz'), shops.specAt('ulm')]).toMatchObject([
    { image: 'web:1', ports: [{ hostPort: 8001 }], env: { A: 'site', B: 'shell', C: 'f' } },
    { image: 'web:2', ports: [{ hostPort: 8002 }], env: { A: 'shell', B: 'shell', C: 'f' } },
  ]);
  expect(JSON.stringify([...(shops.root.told.get('ulm')?.values() ?? [])])).not.toContain('8001');
  expect(shops.deploy(text, options)).toBe('unchanged');
});

test('the source has only what the files refer to, and views never show it', () => {
  const text = web('environment: { ID: "${ID:+$OTHER}" } # remark');
  const options = { shell: { OTHER: 'o', UNUSED: 'u' }, entries: { '.env': 'P=hunter2', x: 'x' } };
  const { source } = packShop(text, options).spec;
  expect(source?.shell).toEqual({ OTHER: 'o' });
  expect(source?.tree?.map(({ path }) => path)).toEqual(['.env']);
  const shops = twoShops();
  shops.deploy(text, options);
  expect(shops.ids).toEqual({ graz: 'o', ulm: 'o' });
  expect(JSON.stringify(shops.shop)).not.toMatch(/hunter2|remark|sitePatches/);
  const exported = { ...packShop(text), spec: shops.shop.spec };
  expect(JSON.stringify(validate(applicationSchema, exported))).toContain('is never shown');
});

test('sites with the same values share one conversion', () => {
  const shops = new Shops({ a: { ID: '1', X: '1' }, b: { ID: '1', X: '2' }, c: { ID: '2' } });
  const { state } = shops;
  const context = { cipher, hostPermissions: [], resources: state, state };
  expect(finish(expandProject(packShop(WITH_ID, { labels: SHOP }), context)).count).toBe(2);
});

test('apply fails with the line and the sites only if no site can run the project', () => {
  const shops = new Shops({ graz: {}, ulm: {} });
  expect(shops.deploy(WITH_ID)).toBe('5: needs the variable ID: it is not set (at graz, ulm)');
  shops.declare('ulm', { ID: 'u' });
  expect(shops.deploy(WITH_ID)).toBe('created');
  expect(shops.warning).toContain('graz cannot run the project: compose.yaml:5: ');
  expect([shops.specAt('graz', 'db'), shops.ids.ulm]).toEqual([undefined, 'u']);
  shops.deploy(web('hostname: h$ID'));
  expect(shops.warning).toContain('ID is not set, so its value is empty (at graz)');
});

describe('changed values', () => {
  test('reach only the affected site and service, also from a snapshot', () => {
    const shops = twoShops();
    shops.deploy(WITH_ID);
    const { sent } = shops;
    shops.declare('ulm', { ID: 'u2' });
    const restored = OrchestratorState.fromJSON(
      JSON.parse(JSON.stringify(shops.state)),
      shops.state.hash,
    );
    expect(reconvertShop(restored)).toEqual(reconvertShop(shops.state));
    shops.follow();
    expect(shops.ids).toEqual({ graz: 'g', ulm: 'u2' });
    expect(shops.sent.graz).toBe(sent.graz);
    expect(shops.state.services.get('shop-db')?.generation).toBe(1);
    expect(shops.deploy(WITH_ID)).toBe('unchanged');
  });

  test('that fail to convert leave the site its running version', () => {
    const shops = twoShops();
    shops.deploy(WITH_ID);
    shops.declare('ulm', {});
    shops.follow();
    expect(shops.reasonAt('ulm')).toContain('compose.yaml:5: services.web.environment.ID: needs');
    shops.deploy(WITH_ID.replace('image: db', 'image: db:2'));
    expect([shops.ids.ulm, shops.specAt('ulm', 'db')]).toMatchObject(['u', { image: 'db' }]);
    expect(shops.specAt('graz', 'db')).toMatchObject({ image: 'db:2' });
  });

  test('that crash are rolled back, and not tried again by themselves', () => {
    const shops = twoShops();
    shops.deploy(WITH_ID);
    shops.declare('ulm', { ID: 'crash' });
    shops.follow();
    expect(shops.ids).toEqual({ graz: 'g', ulm: 'u' });
    shops.declare('graz', { ID: 'g2' });
    shops.follow();
    expect(shops.ids).toEqual({ graz: 'g2', ulm: 'u' });
    expect(shops.shop.reason).toContain('rolled back to earlier values at ulm');
  });

  test('are ignored if they change again during the conversion', () => {
    const shops = twoShops();
    shops.deploy(WITH_ID);
    shops.declare('ulm', { ID: 'old' });
    const late = must(reconvertShop(shops.state), 'a request');
    shops.declare('ulm', { ID: 'new' });
    shops.root.request(late);
    shops.run();
    expect(shops.ids.ulm).toBe('u');
    shops.follow();
    expect(shops.ids.ulm).toBe('new');
  });
});

test('applications/converted-first: a new site never runs the defaults', () => {
  const shops = twoShops('jena');
  shops.deploy(web('environment: { ID: "${ID:-default}" }'));
  shops.declare('bonn', { ID: 'b' });
  expect(shops.warning).toBeNull();
  shops.join('bonn');
  shops.run();
  expect(shops.ids).toEqual({ graz: 'g', ulm: 'u', jena: 'default', bonn: undefined });
  expect(shops.shop.phase).not.toBe('DEGRADED');
  expect(shops.reasonAt('bonn')).toContain('is waiting for the project to be converted');
  shops.follow();
  expect(shops.ids.bonn).toBe('b');
});

test('a rollback restores the source, and converts it with the current values', () => {
  const shops = twoShops();
  shops.deploy(WITH_ID);
  shops.deploy(web('environment: { ID: "2-${ID:?}" }'));
  shops.declare('ulm', { ID: 'u2' });
  shops.follow();
  expect(shops.root.request({ type: 'rollbackApplication', name: 'shop' })).toMatchObject({
    error: { what: expect.stringContaining('not a release, but the value ID of site/ulm;') },
  });
  shops.root.request({ type: 'rollbackApplication', name: 'shop', to: 1 });
  shops.run();
  expect(shops.ids).toEqual({ graz: 'g', ulm: '2-u2' });
  shops.follow();
  expect(shops.ids).toEqual({ graz: 'g', ulm: 'u2' });
});

test('a failed version returns every site to its own patch, and values are still followed', () => {
  const shops = twoShops();
  shops.deploy(WITH_ID);
  shops.deploy(web('environment: { ID: "${ID:?}" }\ncommand: crash'));
  shops.follow();
  expect(shops.shop.versions.map(({ outcome }) => outcome)).toEqual(['worked', 'failed', 'worked']);
  shops.declare('ulm', { ID: 'u2' });
  shops.follow();
  expect(shops.ids).toEqual({ graz: 'g', ulm: 'u2' });
});

describe('values/declared-sites-only', () => {
  test('labels select declared Sites, and a site that loses one stops the project', () => {
    const shops = twoShops('jena');
    shops.declare('graz', { ID: 'g' }, { tier: 'depot' });
    const text = web('environment: { ID: "${ID:-default}" }');
    shops.deploy(text, { labels: SHOP });
    expect([shops.ids, shops.warning]).toEqual([{ ulm: 'u' }, null]);
    expect(shops.shop).toMatchObject({ phase: 'RUNNING', reason: '', siteLabels: SHOP });
    shops.declare('graz', { ID: 'g' });
    shops.declare('ulm', { ID: 'u' }, {});
    shops.follow();
    expect(shops.ids).toEqual({ graz: 'g' });
    expect(shops.deploy(text, { labels: { tier: 'shopp' } })).toContain('would stop everywhere');
  });

  test('a region gets the patches of its own sites', () => {
    const shops = twoShops('south');
    shops.declare('south/linz', { ID: 'l' });
    shops.declare('south/steyr', { ID: 's' });
    shops.declare('south/wels', { ID: 'w' }, {});
    shops.deploy(WITH_ID, { labels: SHOP });
    const spec = must(shops.specAt('south'), 'an assignment');
    expect(specForChild(spec, 'linz')).toMatchObject({ env: { ID: 'l' } });
    expect(specForChild(spec, 'steyr')).toMatchObject({ env: { ID: 's' } });
    expect(specForChild(spec, 'wels').siteTable).toBeDefined(); // which nodes refuse
    expect(JSON.stringify(spec)).not.toMatch(/"ID\\?":\\?"[guw]/);
  });
});

describe('compose/checked-for-each-site', () => {
  test.each([
    ['privileged: ${X:-false}', 'true', ':3: services.web: privileged mode needs host.privileged'],
    ['ports: ["${X:-8080}:80"]', '80', 'the port 80 needs host.network'],
    ['shm_size: ${X:-1m}', 'much', ':5: services.web.shm_size: "much" is not an amount'],
    ['volumes: ["${X:-/a}"]', '/b', ':5: services.web.volumes[0]: changes spec.volumes'],
    ['env_file: ${X:-a.env}', 'b.env', 'b.env was not sent'],
    ['x-tendril: { env: { A: $X } }', '${site.values.ID}', 'contains a dollar sign'],
    ['x-tendril: { secrets: [{ name: "${X:-pay}" }] }', 'other', 'changes spec.secrets'],
    ['profiles: ["${X:-on}"]', 'off', 'all sites must have the same services'],
  ])('%s with %s', (fields, X, reason) => {
    const shops = twoShops();
    shops.apply('Secret', 'pay', { data: { KEY: 'k' } });
    const entries = { '.env': 'COMPOSE_PROFILES=on', 'a.env': '', 'b.env': '' };
    expect(shops.deploy(web(fields), { entries })).toBe('created');
    const before = shops.specAt('ulm');
    shops.declare('ulm', { X });
    shops.follow();
    expect(shops.reasonAt('ulm')).toContain(reason);
    expect(shops.specAt('ulm')).toEqual(before);
  });

  test("a site may use the author's permissions, which later requests then need too", () => {
    const shops = twoShops();
    shops.deploy(web('privileged: ${X:-false}'), { hostPermissions: ['host.privileged'] });
    shops.declare('ulm', { X: 'true' });
    shops.follow();
    expect(shops.specAt('ulm')).toMatchObject({ privileged: true });
    const service = must(shops.state.services.get('shop-web'), 'web');
    for (const spec of [currentSpecOf(service), must(service.declared, 'a declaration')])
      expect(hostAccessOf(spec)).toMatchObject([{ kind: 'privileged' }]);
  });

  test('under a quota, no site gets more resources than the base spec', () => {
    const shops = new Shops({ graz: { M: '64m' }, ulm: { M: '1g' } });
    shops.apply('Namespace', 'default', { quota: { instances: 10 } });
    shops.deploy(web('mem_limit: ${M:-128m}'));
    expect(shops.reasonAt('ulm')).toContain('needs more resources');
    expect(shops.specAt('graz')).toHaveProperty('resources.limits.memory', 64 * 2 ** 20);
  });

  test('a manifest with a source cannot bring its own services', () => {
    const service = {
      runtime: 'container',
      image: 'a',
      sitePatches: [{ patch: '{}', paths: [''] }],
    };
    const member = {
      apiVersion: 'tendril/v1',
      kind: 'Service',
      metadata: { name: 'a' },
      spec: service,
    };
    const { spec, ...header } = packShop(WITH_ID);
    for (const forged of [{ resources: [member] }, { ...spec, project: { hostPermissions: [] } }])
      expect(validate(applicationSchema, { ...header, spec: forged }).ok).toBe(false);
    const resources = [{ ...member, spec: { runtime: 'container', image: 'a' } }];
    const mixed = applicationSchema.parse({ ...header, spec: { ...spec, resources } });
    expect(JSON.stringify(resolveNames(mixed, 'default'))).toContain('lists only artifacts');
  });
});

describe('compose/secrets-stay-sealed', () => {
  const text = web(
    'environment: { URL: "db://${ID}:${KEY:?}@db", ID: "${ID}" }\nsecrets: [key]',
    'secrets: { key: { environment: KEY } }\nx-tendril: { secret: payment }',
  );
  const unsealed = (shops: Shops, site: string) => {
    const { texts = [], used = [] } = shops.specAt(site)?.sealed ?? {};
    const { env, files } = contentsOf(
      used,
      texts.flatMap((one) => JSON.parse(one)),
    );
    return [env, files.map((file) => `${file.path}=${file.text}`)];
  };

  test('the node fills in the secret of its site, and a change needs no conversion', () => {
    const shops = twoShops();
    expect(shops.deploy(text)).toContain('the secret payment does not exist');
    shops.key('ulm', 'pa$$${KEY}');
    shops.key('graz', 'hunter2');
    shops.deploy(text);
    expect(unsealed(shops, 'ulm')).toEqual([
      { URL: 'db://u:pa$$${KEY}@db' },
      ['/run/secrets/key=pa$$${KEY}'],
    ]);
    expect(JSON.stringify(shops.state.resource('Application', 'shop'))).not.toContain('hunter2');
    expect(shops.specAt('ulm', 'db')?.sealed).toBeUndefined();
    shops.key('graz', 'new');
    expect(reconvertShop(shops.state)).toBeNull();
    shops.run();
    expect(unsealed(shops, 'graz')[0]).toEqual({ URL: 'db://g:new@db' });
  });

  test('compose/values-are-literal, and a site without the key is skipped', () => {
    const ID = '${KEY} ${site.values.X} $${node.name}';
    const shops = new Shops({ graz: { ID: 'g' }, ulm: { ID, X: 'x' } });
    shops.key('ulm', 'k');
    shops.apply('Secret', 'payment', { data: { OTHER: 'o' } });
    shops.deploy(text, { shell: { KEY: 'from-shell' } });
    expect([shops.ids.ulm, unsealed(shops, 'ulm')[0]]).toEqual([ID, { URL: `db://${ID}:k@db` }]);
    expect(shops.reasonAt('graz')).toBe('lacks KEY in the secret payment');
  });
});

test('a conversion ends once the results that it keeps for the sites exceed their limit', () => {
  const shops = new Shops({});
  for (let id = 0; id < 20; id += 1) shops.declare(`s${id}`, { ID: `${id}` });
  const { state } = shops;
  const unset = Array.from({ length: 100 }, (_, at) => `$V${at}`).join('');
  const text = `services: {web: {image: web, environment: {ID: $ID, A: "${unset}"}}}`;
  const shop = packShop(text, { labels: SHOP });
  // Each note about an unset variable repeats the path, which makes 10 MB for each site.
  must(shop.spec.source?.files[0], 'a file').path = 'a'.repeat(100_000);
  const context = { cipher, hostPermissions: [], resources: state, state };
  expect(finish(expandProject(shop, context)).count).toBe(7);
});
