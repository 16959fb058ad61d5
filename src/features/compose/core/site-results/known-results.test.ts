/** How much work the conversions of a per-site project take, and that saving it changes nothing. */
// biome-ignore-all lint/suspicious/noTemplateCurlyInString: these are variables of Compose files
import { describe, expect, test } from 'vitest';
import type { Permission } from '../../../../core/access/permissions.ts';
import { ok } from '../../../../core/base/result.ts';
import { cipher, Fleet } from '../../../../services/values/core/testing/fleet.ts';
import { convertCompose } from '../convert.ts';
import { expandProject } from '../convert-sites.ts';
import { composeLimits } from '../limits.ts';
import type { ParsedFiles } from '../parse-yaml.ts';
import { finish, packShop } from '../testing/per-site.ts';
import { KnownResults, RecentResults } from './known-results.ts';

const TEXT = `services:
  db: { image: db }
  web: { image: web, environment: { ID: "\${ID:?}", NOTE: $NOTE }, ports: ["\${PORT:-8080}:80"] }`;

class Shops extends Fleet {
  readonly #recent = new RecentResults();

  constructor(count: number) {
    super();
    for (let at = 0; at < count; at += 1) this.declare(`s${at}`, { ID: `${at}` });
  }

  declare(name: string, values: object): void {
    expect(this.apply('Site', name, { values }, { tier: 'shop' })).toMatch(/^(created|changed)$/);
  }

  /** Counts the conversions of an apply, whose result has to be that of a new orchestrator. */
  countJobs(text = TEXT, hostPermissions: Permission[] = []): number {
    const { state } = this.root.core;
    const context = { cipher, hostPermissions, resources: state, state };
    const shop = packShop(text, { labels: { tier: 'shop' } });
    const { count, value } = finish(expandProject(shop, { ...context, recent: this.#recent }));
    expect(value).toEqual(finish(expandProject(shop, context)).value);
    expect(value.ok).toBe(true);
    return count;
  }
}

describe('compose/reuse-is-exact', () => {
  test.each([3, 30])('an unchanged project takes one conversion for %i sites', (count) => {
    const shops = new Shops(count);
    expect([shops.countJobs(), shops.countJobs(), shops.countJobs()]).toEqual([count, 1, 1]);
  });

  test('a site is converted again only if a variable that the project reads has changed', () => {
    const shops = new Shops(5);
    shops.countJobs();
    shops.declare('s1', { ID: '1', UNUSED: 'x' });
    shops.declare('s2', { ID: '2', NOTE: 'set' });
    shops.declare('s3', {});
    expect([shops.countJobs(), shops.countJobs()]).toEqual([3, 1]);
  });

  test('other files, another base and another quota each convert all sites', () => {
    const shops = new Shops(5);
    shops.countJobs();
    shops.declare('s0', { ID: '0', PORT: '8000' });
    expect(shops.countJobs()).toBe(5);
    shops.apply('Namespace', 'default', { quota: { instances: 10 } });
    expect(shops.countJobs()).toBe(5);
    expect(shops.countJobs(TEXT.replace('image: db', 'image: db:2'))).toBe(5);
  });

  test("a user does not get the host access of another user's conversions", () => {
    const shops = new Shops(3);
    shops.declare('s1', { ID: '1', PORT: '80' });
    expect(shops.countJobs(TEXT, ['host.network'])).toBe(3);
    // The refused site takes a second conversion, which finds the line of its error.
    expect(shops.countJobs(TEXT, [])).toBe(4);
  });

  test('patches that did not fit are tried again when other sites have made room', () => {
    const shops = new Shops(1);
    const large = (ID: string) => ({ ID: ID.repeat(4_000) });
    const variables = Array.from({ length: 100 }, (_, at) => `E${at}: $ID`).join(', ');
    const text = `services: { web: { image: web, environment: { ${variables} } } }`;
    for (const name of ['t', 'u', 'v']) shops.declare(name, large(name));
    shops.countJobs(text);
    shops.declare('t', { ID: '0' });
    expect(shops.countJobs(text)).toBe(2);
  });
});

test('the oldest results are dropped above their limit', () => {
  const resultsOf = (share: number) => {
    const results = new KnownResults();
    const patch = 'x'.repeat(composeLimits.composeRecentResultsBytes * share);
    results.add({}, { names: [], result: ok({ patches: new Map([['web', patch]]), unset: [] }) });
    return results;
  };
  const recent = new RecentResults();
  const shares = Object.entries({ a: 0.4, b: 0.4, c: 0.4, d: 1 });
  for (const [name, share] of shares) recent.keep(name, '', resultsOf(share));
  expect(shares.flatMap(([name]) => (recent.find(name, '') ? name : []))).toEqual(['b', 'c']);
});

test('a preview of another version does not displace the results of the applied one', () => {
  const recent = new RecentResults();
  for (const inputs of ['old', 'applied', 'preview', 'preview'])
    recent.keep('shop', inputs, new KnownResults());
  const kept = ['old', 'applied', 'preview'].filter((inputs) => recent.find('shop', inputs));
  expect(kept).toEqual(['applied', 'preview']);
});

describe('files that are parsed once', () => {
  const convert = (texts: string[], ID: string, parsedFiles: ParsedFiles) => {
    const files = texts.map((text, at) => ({ path: `${at}.yaml`, text }));
    const input = { tree: null, files, name: 'shop', target: { isPerSite: true }, parsedFiles };
    const outcome = convertCompose({ ...input, variables: { site: { ID } } });
    return outcome.ok ? outcome.value.manifests.map(({ resource }) => resource) : outcome.error;
  };

  test('give each site its own values and errors', () => {
    const parsed: ParsedFiles = new Map();
    convert([TEXT], 'graz', parsed);
    const syntax = parsed.get(TEXT);
    for (const ID of ['ulm', ''])
      expect(convert([TEXT], ID, parsed)).toEqual(convert([TEXT], ID, new Map()));
    expect([parsed.size, parsed.get(TEXT) === syntax]).toEqual([1, true]);
  });

  test('count against the limit on tokens each time they are loaded', () => {
    const padded = TEXT + '\n'.repeat(composeLimits.composePerSiteValues * 0.6);
    const parsed: ParsedFiles = new Map();
    expect(convert([padded], 'ulm', parsed)).toHaveLength(2);
    expect(convert([padded, padded], 'ulm', parsed)).toMatchObject([
      { file: '1.yaml', message: expect.stringContaining('YAML tokens') },
    ]);
  });
});
