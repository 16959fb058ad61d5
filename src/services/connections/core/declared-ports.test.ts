import { expect, test } from 'vitest';
import { limits } from '../../../core/base/limits/limits.ts';
import { publishSchema } from '../../../core/model/spec/publish.ts';
import { convert } from '../../../features/compose/core/testing/convert.ts';
import { Fleet } from '../../values/core/testing/fleet.ts';

const HOST = `\${site.name}.example.org`;
const publishedBy = ({ root }: Fleet) => root.core.viewContext(root.nowMs).published;
const publish = (fleet: Fleet, name: string, entry: object, more = {}) =>
  fleet.pos({ ports: [{}], publish: [entry], ...more }, name);

test('https/key-only-where-opened: a site gets only the certificate of its own host', () => {
  const fleet = new Fleet('ulm', 'graz');
  for (const site of fleet.children) {
    fleet.apply('Site', site, {});
    const data = { certificate: 'PEM', key: `key of ${site}` };
    fleet.apply('Secret', `tls-${site}`, { provides: 'tls', site, data });
  }
  publish(fleet, 'pos', { host: HOST, path: '/', certificate: 'tls', at: 'per-site' });
  const ports = publishedBy(fleet).portsOf('ulm');
  expect(ports).toMatchObject([
    { at: '', host: 'ulm.example.org', port: 443, site: '' },
    { at: '', host: 'ulm.example.org', port: 80, redirectTo: 443 },
  ]);
  expect(JSON.stringify(ports).match(/key of \w+/g)).toEqual(['key of ulm']);
  expect(JSON.stringify([...(fleet.root.told.get('ulm') ?? [])])).not.toContain('key of');
  expect(publishedBy(fleet).secretsOf('ulm')).toEqual(['tls-ulm']);
});

test('a site gets the trusted proxies of its route, which must be address ranges', () => {
  const fleet = new Fleet('ulm');
  const trustedProxies = ['192.0.2.0/24', '2001:db8::1'];
  const route = { host: HOST, tls: 'auto', at: 'per-site' };
  publish(fleet, 'pos', { ...route, trustedProxies });
  const ports = publishedBy(fleet).portsOf('ulm');
  expect(ports.map((port) => port.trustedProxies)).toEqual([trustedProxies, undefined]);
  const tooMany = Array(limits.trustedProxies + 1).fill('::1');
  for (const refused of [['cdn.example.org'], ['192.0.2.0/33'], tooMany])
    expect(publishSchema.safeParse([{ ...route, trustedProxies: refused }]).success).toBe(false);
});

test('https/one-namespace-per-host: the first claim holds, also against a later site', () => {
  const fleet = new Fleet('ulm');
  for (const name of ['shop', 'blog']) fleet.apply('Namespace', name, {});
  publish(fleet, 'pos.shop', { host: HOST, tls: 'auto' });
  const claim = (entry: object) => publish(fleet, 'web.blog', entry);
  expect(claim({ host: 'ulm.example.org', port: 9 })).toContain('publishes ulm.example.org');
  expect(claim({ port: 80 })).toContain('publishes port 80');
  expect(claim({ host: 'blog.example.org', tls: 'auto' })).toBe('created');
  fleet.join('blog');
  fleet.run(2_000);
  expect(publishedBy(fleet).automaticHosts).toMatchObject([
    { host: 'blog.example.org', namespace: 'blog' },
    { host: 'ulm.example.org', namespace: 'shop' },
  ]);
  expect(publishedBy(fleet).problemOf('pos.shop')).toContain('another namespace publishes blog');
  const again = publish(fleet, 'pos.shop', { host: HOST, tls: 'auto' }, { env: { VERSION: '2' } });
  expect(again).toBe('changed');
});

test('https/key-only-where-opened: a site gets no host by choosing its name', () => {
  const fleet = new Fleet('ulm');
  publish(fleet, 'pos', { host: HOST, tls: 'auto', at: 'per-site' });
  publish(fleet, 'web', { host: 'www.example.org', tls: 'auto' });
  fleet.join('www');
  fleet.run(2_000);
  expect(publishedBy(fleet).portsOf('www')).toEqual([]);
  expect(publishedBy(fleet).portsOf('ulm')).toHaveLength(2);
  expect(publishedBy(fleet).problemOf('pos')).toContain('www cannot have www.example.org');
});

test('a host that is written in full cannot close the routes of a site', () => {
  const fleet = new Fleet('ulm');
  publish(fleet, 'pos', { host: HOST, tls: 'auto', at: 'per-site' });
  const admin = { host: 'ulm.example.org', path: '/admin', tls: 'auto' };
  expect(publish(fleet, 'admin', admin)).toContain('pos publishes ulm.example.org as');
  expect(publish(fleet, 'admin', { ...admin, at: [fleet.root.core.state.name, 'ulm'] })).toBe(
    'created',
  );
  fleet.run(2_000);
  const paths = publishedBy(fleet)
    .portsOf('ulm')
    .flatMap(({ path }) => path ?? []);
  expect(paths.sort()).toEqual(['/', '/admin']);
});

test('a route whose certificate does not fit into the message to its site is reported', () => {
  const fleet = new Fleet('ulm');
  fleet.apply('Secret', 'tls', { data: { certificate: 'x'.repeat(60_000), key: 'key' } });
  const route = { path: '/', certificate: 'tls', at: ['ulm'] };
  for (let number = 0; number < 40; number++)
    publish(fleet, `pos${number}`, { ...route, host: `pos${number}.example.org` });
  const published = publishedBy(fleet);
  const closed = published.portsOf('ulm').filter((one) => one.path && !one.certificate);
  const name = closed[0]?.host?.split('.')[0] ?? '';
  expect(published.problemOf(name)).toContain('are too large');
  expect([published.openPortsOf(name), published.problemOf('pos0')]).toEqual([[], '']);
});

test('a team with too many ports closes only its own', () => {
  const fleet = new Fleet('ulm');
  fleet.apply('Namespace', 'blog', {});
  publish(fleet, 'pos', { host: HOST, tls: 'auto', at: 'per-site' });
  const at = Array.from({ length: 32 }, (_, number) => `nowhere${number}`);
  for (const first of [2_000, 3_000]) {
    const entries = Array.from({ length: 16 }, (_, number) => ({ at, port: first + number }));
    fleet.pos({ ports: [{}], publish: entries }, `web${first}.blog`);
  }
  expect(publishedBy(fleet).portsOf('ulm')).toHaveLength(2);
});

test.each([
  [{ host: 'a.example.org', path: '/' }, 'needs tls: auto, or a certificate'],
  [{ host: 'a.example.org', tls: 'auto', path: '/a/..' }, 'expected a path'],
  [{ host: HOST, port: 443 }, 'needs a route'],
  [{ host: HOST, tls: 'auto' }, 'needs replicas: per-site'],
  [{}, 'is required'],
])('%j is refused', (entry, problem) => {
  expect(() => publish(new Fleet(), 'pos', entry, { replicas: 1 })).toThrow(problem);
});

test('a Compose file declares a route under x-tendril', () => {
  const { problems, specs } = convert(`x-tendril: { perSite: true }
services:
  web:
    image: web
    ports: ["8080:80"]
    x-tendril:
      publish: [{ host: "$${HOST}", tls: auto, at: per-site }]`);
  expect(problems).toEqual([]);
  expect(specs['shop-web']).toMatchObject({ publish: [{ host: HOST, at: 'per-site' }] });
});
