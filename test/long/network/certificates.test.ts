/** `tls: auto` against Pebble, which validates both challenges. Each test builds on the last. */
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import type { CertificateView } from '../../../src/features/certificates/core/schema.ts';
import { findAccessibilityProblems, showView, TestBrowser } from '../../rig/browser.ts';
import { type Deployment, startDeployment } from '../../rig/deployment.ts';
import { freePort } from '../../rig/free-port.ts';
import { DNS_ZONE, type Pebble, startPebble } from '../../rig/pebble.ts';
import { WEB_SPEC } from '../../rig/web.ts';

const [WWW, ULM, JENA] = ['www.example.test', 'ulm.example.test', 'jena.example.test'];
// biome-ignore lint/suspicious/noTemplateCurlyInString: it is a template of manifests
const SHOP_HOST = '${site.name}.example.test';
const [httpPort, dnsPort] = [await freePort(), await freePort()];
const [rootPort, ulmPort, jenaPort] = [await freePort(), await freePort(), await freePort()];
let tree: Deployment;
let pebble: Pebble;

beforeAll(async () => {
  pebble = await startPebble({ httpPort, dnsPorts: [dnsPort], delegated: ['ulm', 'jena', 'bonn'] });
  const dns = ['--dns', `127.0.0.1:${dnsPort}`, '--dns-zone', DNS_ZONE];
  tree = await startDeployment({ flags: (name) => (name === 'root' ? dns : []) });
  await Promise.all(['ulm', 'jena'].map((name) => tree.addOrchestrator(name, 'root', true)));
  const applied = await tree.cliWithInput(JSON.stringify(pebble.issuer), 'apply', '-f', '-');
  expect(applied).toMatchObject({ exitCode: 0 });
  await tree.apply('root', 'shop', {
    ...WEB_SPEC,
    replicas: 'per-site',
    publish: [
      { host: WWW, tls: 'auto', port: rootPort, httpPort },
      { host: 'elsewhere.example.test', tls: 'auto', port: rootPort, httpPort },
      { host: SHOP_HOST, tls: 'auto', at: ['ulm'], port: ulmPort, httpPort: 'none' },
      { host: SHOP_HOST, tls: 'auto', at: ['jena'], port: jenaPort, httpPort: 'none' },
    ],
  });
});

afterAll(async () => {
  await pebble?.close();
  await tree?.abandon();
});

async function waitFor(host: string, holds: (view: CertificateView) => unknown) {
  return tree.until(
    `the certificate of ${host}`,
    async () => {
      const response = await tree.api('root').transport.json('GET', '/v1/certificates');
      const view = (response as { items: CertificateView[] }).items.find((v) => v.host === host);
      if (view && holds(view)) return view;
      throw new Error(JSON.stringify(view));
    },
    45_000,
  );
}

const serialOf = async (host: string, not = '') =>
  (await waitFor(host, ({ issued }) => issued && issued.serial !== not)).issued?.serial ?? '';
const get = (host: string, port: number) =>
  tree.until(`curl accepts ${host}`, () => pebble.get(host, port), 30_000);
const revoked = (serial: string) =>
  tree.until('the CA revokes', async () => (await pebble.statusOf(serial)) === 'Revoked', 30_000);

test('two shops get their own certificates by DNS-01, and the root by HTTP-01', async () => {
  const issuedOf = async (host: string) => (await waitFor(host, (view) => view.issued)).issued;
  expect(await issuedOf(ULM)).toMatchObject({ challenge: 'dns-01', sites: ['ulm'] });
  expect(await issuedOf(JENA)).toMatchObject({ challenge: 'dns-01', sites: ['jena'] });
  expect(await issuedOf(WWW)).toMatchObject({ challenge: 'http-01', sites: [] });
  expect(await get(WWW, rootPort)).toContain('shop-');
  expect(await get(ULM, ulmPort)).not.toEqual(await get(JENA, jenaPort));
});

test('Chromium opens each shop under its own name', async () => {
  expect(await pebble.browse(ULM, ulmPort)).toContain(await get(ULM, ulmPort));
  expect(await pebble.browse(JENA, jenaPort)).toContain(await get(JENA, jenaPort));
});

test('describe says that a host does not point here', async () => {
  await waitFor('elsewhere.example.test', ({ state }) => state === 'failed');
  const { stdout } = await tree.cli('describe', 'service', 'shop');
  expect(stdout.replace(/\s+/g, ' ')).toContain('certificate not issued: http-01 failed');
  expect((await tree.cli('get', 'certificates')).stdout).toMatch(/www\.example\.test +shop +valid/);
});

test('apply --wait warns about a port that is not open', async () => {
  const spec = { runtime: 'process', ...WEB_SPEC, publish: [{ port: rootPort, at: ['uml'] }] };
  const manifest = { apiVersion: 'tendril/v1', kind: 'Service', metadata: { name: 'typo' }, spec };
  const { stderr } = await tree.cliWithInput(
    JSON.stringify(manifest),
    'apply',
    '-f',
    '-',
    '--wait',
  );
  expect(stderr).toContain('warning: service/typo: its port cannot be opened at uml');
});

test("the dashboard lists the certificates on the service's page", async () => {
  const browser = await TestBrowser.start();
  onTestFinished(() => browser.close());
  const page = await browser.open(await tree.target('root'));
  await showView(page, '#/services/shop');
  const rows = page.getByRole('table', { name: 'certificates' }).getByRole('row');
  await rows.filter({ hasText: ULM }).getByText('valid').waitFor();
  await rows.filter({ hasText: 'elsewhere' }).getByText('http-01 failed').waitFor();
  await page.getByRole('table', { name: 'addresses' }).getByText(`https://${ULM}`).waitFor();
  expect(await findAccessibilityProblems(page)).toEqual([]);
});

test('certificates/lost-key-replaced: a revoked site loses its certificate, and no other', async () => {
  const [ulm, jena] = [await serialOf(ULM), await serialOf(JENA)];
  expect(await tree.cli('site', 'revoke', 'jena')).toMatchObject({ exitCode: 0 });
  await revoked(jena);
  expect(await pebble.statusOf(ulm)).toBe('Valid');
  expect(await serialOf(ULM)).toBe(ulm);
});

test('sites/end-reaches-root: a site below a region loses its certificate too', async () => {
  const host = 'bonn.example.test';
  await tree.addOrchestrator('south', 'root', false);
  await tree.addOrchestrator('bonn', 'south', true);
  const port = await freePort();
  await tree.apply('root', 'kiosk', {
    ...WEB_SPEC,
    replicas: 'per-site',
    publish: [{ host, tls: 'auto', at: ['south/bonn'], port, httpPort: 'none' }],
  });
  const before = await serialOf(host);
  await get(host, port);
  const { stdout } = await tree.cli('--context', 'root', 'site', 'revoke', 'south/bonn');
  expect(stdout).toMatch(/keys it has held:\s+bonn\.example\.test/);
  await revoked(before);
  expect(await pebble.statusOf(await serialOf(host, before))).toBe('Valid');
  await Promise.all(['south', 'bonn'].map((name) => tree.node(name).stop()));
});

test('a crash and a rotation keep a certificate, and renew replaces it', async () => {
  const before = await serialOf(WWW);
  await tree.cli('backup', 'setup', '--key', 'recovery.key', '--to', 'ulm');
  expect(await tree.cli('authority', 'rotate')).toMatchObject({ exitCode: 0 });
  await tree.root.kill();
  await tree.root.start();
  await get(WWW, rootPort);
  expect(await serialOf(WWW)).toBe(before);
  expect(await tree.cli('certificate', 'renew', WWW, '--revoke')).toMatchObject({ exitCode: 0 });
  await serialOf(WWW, before);
  await revoked(before);
});

test('certificates/failure-keeps-certificate: the CA is down', async () => {
  pebble.killCa();
  expect(await tree.cli('certificate', 'renew', ULM)).toMatchObject({ exitCode: 0 });
  const view = await waitFor(ULM, ({ reason }) => reason);
  expect(view).toMatchObject({ state: 'valid', reason: expect.stringContaining('is unavailable') });
  await get(ULM, ulmPort);
});

test('the next order waits for as long as a rate-limiting CA asks', async () => {
  const server = await pebble.refuseOrders(86_400);
  onTestFinished(() => void server.close());
  expect(await tree.cli('certificate', 'renew', ULM)).toMatchObject({ exitCode: 0 });
  const view = await waitFor(ULM, ({ reason }) => reason.includes('too many orders'));
  expect(view.nextOrderAtMs).toBeGreaterThan(Date.now() + 23 * 3_600_000);
  await get(ULM, ulmPort);
});
