/**
 * Routes with the operator's own certificates, through real processes, curl and Chromium
 * (ADR 0042). The root has no nodes. graz is a shop below it, and ulm and linz are below a region.
 */
import { execFile } from 'node:child_process';
import { createHash, randomBytes } from 'node:crypto';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { chromium } from 'playwright-core';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Authority, makeAuthority } from '../../../src/adapters/tls/authority.ts';
import { type Deployment, startDeployment } from '../../rig/deployment.ts';
import { freePort } from '../../rig/free-port.ts';

const BOUND_MS = 120_000;
const TEST_MS = 400_000;
const SHOPS = ['graz', 'ulm', 'linz'];
const HOST = `\${site.name}.example.org`;

let site: Deployment;
let authority: Authority;
let program: string;
let ports: { https: number; http: number; lan: number };

beforeAll(async () => {
  site = await startDeployment({ wires: true });
  await site.addOrchestrator('graz', 'root', true);
  await site.addOrchestrator('south', 'root', false);
  for (const name of ['ulm', 'linz']) await site.addOrchestrator(name, 'south', true);
  authority = new Authority(await makeAuthority(Date.now()));
  program = await readFile(join(import.meta.dirname, '../../rig/route-app.mjs'), 'utf8');
  ports = { https: await freePort(), http: await freePort(), lan: await freePort() };
}, TEST_MS);
afterAll(() => site?.close(), TEST_MS);

const manifest = (kind: string, name: string, spec: object) => ({
  apiVersion: 'tendril/v1',
  kind,
  metadata: { name },
  spec,
});

async function apply(...manifests: object[]): Promise<void> {
  const text = manifests.map((one) => JSON.stringify(one)).join('\n---\n');
  const run = await site.cliWithInput(text, '--context', 'root', 'apply', '-f', '-');
  expect(run, run.stderr).toMatchObject({ exitCode: 0 });
}

async function certificate(hosts: string[]): Promise<object> {
  const { caPem, certificatePem, keyPem } = await authority.makeServerIdentity(hosts, Date.now());
  await writeFile(join(site.directory, 'ca.pem'), caPem);
  return manifest('Secret', 'shops', { data: { certificate: certificatePem, key: keyPem } });
}

function service(name: string, path: string, version = '1'): object {
  const route = { host: HOST, path, certificate: 'shops' };
  return manifest('Service', name, {
    runtime: 'process',
    replicas: 'per-site',
    command: [process.execPath, '-e', program],
    env: { NAME: name, SITE: `\${site.name}`, VERSION: version },
    resources: { cpu: 0.1, memory: '128Mi' },
    ports: [{}],
    health: { readiness: { tcp: {}, interval: '1s' } },
    update: { provenAfter: '1s', maxParallel: 3 },
    publish: [
      { ...route, port: ports.https, httpPort: ports.http },
      // All shops share this machine's ports, so only one opens its own.
      { ...route, at: ['graz'], port: ports.lan, httpPort: 'none' },
    ],
  });
}

/** Returns the output, or curl's error. */
function curl(url: string, ...flags: string[]): Promise<string> {
  const trust = ['--cacert', join(site.directory, 'ca.pem'), '--connect-to', '::127.0.0.1:'];
  const words = ['-sS', '--noproxy', '*', '-m', '60', ...trust, ...flags, url];
  return new Promise((resolve) => {
    execFile('curl', words, (_, stdout, stderr) => resolve(stdout + stderr));
  });
}

const urlOf = (shop: string, path = '/', port = ports.https) =>
  `https://${shop}.example.org:${port}${path}`;
const untilText = (url: string, text: string) =>
  site.until(`${url} has ${text}`, async () => (await curl(url)).includes(text), BOUND_MS);
const describe = async (name: string) =>
  (await site.cli('--context', 'root', 'describe', 'service', name)).stdout;

test(
  'https/own-site-only: each shop has its own host, and each path its service',
  async () => {
    await apply(
      manifest('Site', 'south/ulm', {}),
      manifest('Site', 'south/linz', {}),
      await certificate(SHOPS.map((shop) => `${shop}.example.org`)),
      service('shop', '/'),
      service('api', '/api'),
    );
    for (const shop of SHOPS) {
      await untilText(urlOf(shop, '/apis'), `"name":"shop","site":"${shop}"`);
      await untilText(urlOf(shop, '/api/x'), `"name":"api","site":"${shop}"`);
    }
    const body = randomBytes(3_000_000);
    await writeFile(join(site.directory, 'body'), body);
    for (const version of ['1.1', '2']) {
      const flags = [
        `--http${version}`,
        '-w',
        '\n%{http_version}',
        '-H',
        'X-Forwarded-For: 1.2.3.4',
      ];
      const output = await curl(urlOf('ulm', '/a'), ...flags, '-T', join(site.directory, 'body'));
      const [seen = '', used] = output.split('\n');
      expect(used, output).toBe('1.1');
      expect(JSON.parse(seen)).toMatchObject({
        site: 'ulm',
        sha256: createHash('sha256').update(body).digest('hex'),
        headers: { 'x-forwarded-for': '127.0.0.1', 'x-forwarded-proto': 'https' },
      });
    }
    const redirected = await curl(`http://linz.example.org:${ports.http}/api?a=1`, '-L');
    expect(JSON.parse(redirected)).toMatchObject({ name: 'api', site: 'linz', url: '/api?a=1' });
    expect(await describe('api')).toContain(urlOf('linz', '/api'));
  },
  TEST_MS,
);

test(
  'Chromium opens each shop, and its WebSocket',
  async () => {
    const browser = await chromium.launch({
      executablePath: join(import.meta.dirname, '../../rig/chromium.py'),
      args: ['--host-resolver-rules=MAP *.example.org 127.0.0.1', '--no-proxy-server'],
    });
    try {
      const page = await browser.newPage({ ignoreHTTPSErrors: true });
      for (const shop of SHOPS) {
        await page.goto(`http://${shop}.example.org:${ports.http}/`, { timeout: BOUND_MS });
        expect(await page.content()).toContain(`"site":"${shop}"`);
        const greeting = await page.evaluate(`new Promise((resolve, reject) => {
        const socket = new WebSocket('wss://' + location.host + '/api');
        socket.onmessage = ({ data }) => resolve(data);
        socket.onerror = reject;
      })`);
        expect(greeting).toBe(shop);
      }
    } finally {
      await browser.close();
    }
  },
  TEST_MS,
);

test(
  'https/drain-before-stop: no request fails during an update',
  async () => {
    const urls = [urlOf('ulm', '/slow'), urlOf('graz', '/slow', ports.lan)];
    const failures: string[] = [];
    const keepRequesting = async (url: string): Promise<void> => {
      // Continue until the old instances are gone, because their end is what could break a request.
      while (!(await isUpdated())) {
        const output = await curl(`${url}?[1-10]`, '-w', '\n%{http_code}\n', '-X', 'POST');
        if (output.match(/^200$/gm)?.length !== 10) failures.push(output);
      }
    };
    const pidsBefore = site.instanceProcesses().map(({ pid }) => pid);
    const isUpdated = async () =>
      site.instanceProcesses().filter(({ pid }) => pidsBefore.includes(pid)).length <=
      pidsBefore.length / 2;
    await Promise.all([...urls.map(keepRequesting), apply(service('shop', '/', '2'))]);
    expect(failures).toEqual([]);
    for (const url of urls) expect(await curl(url)).toContain('"version":"2"');
  },
  TEST_MS,
);

test('apply refuses to replace a published certificate with something else', async () => {
  const text = JSON.stringify(
    manifest('Secret', 'shops', { data: { certificate: 'x', key: 'y' } }),
  );
  const { stderr } = await site.cliWithInput(text, '--context', 'root', 'apply', '-f', '-');
  expect(stderr).toContain('secret shops needs a certificate and its key');
});

test("apply refuses a certificate that drops a site's host", async () => {
  const hosts = ['graz.example.org', 'ulm.example.org'];
  const text = JSON.stringify(await certificate(hosts));
  const { stderr } = await site.cliWithInput(text, '--context', 'root', 'apply', '-f', '-');
  expect(stderr).toMatch(/not for linz.example.org; service (api|shop) publishes that host/);
  expect(await curl(urlOf('linz'))).toContain('"site":"linz"');
});

test(
  'a shop serves its LAN after a restart without its parent',
  async () => {
    const url = urlOf('graz', '/api', ports.lan);
    await untilText(url, '"site":"graz"');
    expect(await curl(urlOf('ulm', '/', ports.lan))).toContain('unrecognized name');
    site.wire('graz').refuse();
    await site.node('graz').kill();
    await site.node('graz').start();
    await untilText(url, '"name":"api","site":"graz"');
    expect(await curl(urlOf('graz'))).toContain('no ready instance');
    site.wire('graz').heal();
    await untilText(urlOf('graz'), '"site":"graz"');
  },
  TEST_MS,
);
