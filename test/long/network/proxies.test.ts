/**
 * A shop whose firewall lets nothing out except through a real HTTP proxy (ADR 0008), and what
 * `tendril doctor` says about networks that interfere.
 */
import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { must } from '../../../src/core/base/assert.ts';
import { type Deployment, startDeployment } from '../../rig/deployment.ts';
import { Network, type NetworkHost } from '../../rig/network.ts';
import { PROGRAM } from '../../rig/tendril-process.ts';

const PORT = 3128;

let network: Network;
let fleet: Deployment;
let gateway: NetworkHost;
let laptop: NetworkHost;
let servers: ChildProcess[];

beforeEach(async () => {
  servers = [];
  network = await Network.open();
  [gateway, laptop] = [await network.add('gateway'), await network.add('laptop')];
  // Only the shop gets the variables, and it has no route to the root.
  const add = async (name: string) => {
    const host = await network.add(name);
    if (name === 'root') return host;
    await network.setCut(name, 'root', true);
    const variables = [`HTTPS_PROXY=${proxyUrl()}`, `HTTP_PROXY=${proxyUrl()}`, 'NO_PROXY=.lan'];
    return { ...host, command: [...host.command, 'env', ...variables] };
  };
  fleet = await startDeployment({ network: { add } });
});

afterEach(async () => {
  await fleet?.abandon();
  for (const server of servers) server.kill('SIGKILL');
  await network?.close();
});

const proxyUrl = (password = 'tiger') => `http://ada:${password}@${gateway.address}:${PORT}`;
const pathOf = (name: string) => join(fleet.directory, name);

function run(host: NetworkHost, ...words: string[]): Promise<{ ok: boolean; output: string }> {
  const [program = '', ...rest] = [...host.command, ...words];
  return new Promise((resolve) =>
    execFile(program, rest, { env: fleet.env }, (error, stdout, stderr) =>
      resolve({ ok: error === null, output: stdout + stderr }),
    ),
  );
}

async function serve(host: NetworkHost, port: number, ...words: string[]): Promise<ChildProcess> {
  const [program = '', ...rest] = [...host.command, ...words];
  const server = spawn(program, rest, { stdio: 'ignore' });
  servers.push(server);
  const isListening = async () => (await run(host, 'ss', '-Hltn')).output.includes(`:${port} `);
  await fleet.until(`${words[0]} listens`, isListening, 30_000);
  return server;
}

async function startTinyproxy(): Promise<ChildProcess> {
  await writeFile(pathOf('tinyproxy.conf'), `Port ${PORT}\nBasicAuth ada tiger\n`);
  return serve(gateway, PORT, 'tinyproxy', '-d', '-c', pathOf('tinyproxy.conf'));
}

async function startSquid(
  rules = `http_port ${PORT}
auth_param basic program /usr/lib/squid/basic_ncsa_auth ${pathOf('users')}
acl users proxy_auth REQUIRED
http_access allow users`,
): Promise<ChildProcess> {
  const { output: hash } = await run(gateway, 'openssl', 'passwd', '-apr1', 'tiger');
  await writeFile(pathOf('users'), `ada:${hash}`);
  const quiet = 'pid_filename none\naccess_log none\ncache_log /dev/null\npinger_enable off';
  await writeFile(pathOf('squid.conf'), `${rules}\n${quiet}\nvisible_hostname gateway\n`);
  return serve(gateway, PORT, 'squid', '-N', '-f', pathOf('squid.conf'));
}

/** Runs the command line on the laptop, and returns its output on one line. */
async function tendril(proxy: string, ...words: string[]): Promise<string> {
  const server = `https://${must(fleet.root.place, 'a host').address}:${fleet.root.port}`;
  const flags = ['--server', server, '--token', (await fleet.target('root')).token];
  const variables = [`HTTPS_PROXY=${proxy}`, 'NO_PROXY=.lan'];
  const command = ['env', ...variables, process.execPath, PROGRAM, ...flags, ...words];
  return (await run(laptop, ...command)).output.replace(/\s+/g, ' ');
}

test.each([
  ['tinyproxy', startTinyproxy],
  ['squid', () => startSquid()],
])(
  'a site joins, streams files and logs, and reconnects through %s',
  async (_name, startProxy) => {
    const proxy = await startProxy();
    await network.setCut('laptop', 'root', true);
    await fleet.addOrchestrator('shop', 'root', true);

    const prices = randomBytes(8 * 2 ** 20);
    await writeFile(pathOf('prices'), prices);
    await fleet.apply('root', 'till', { command: ['sh', '-c', 'echo open; env; exec sleep 1000'] });
    await fleet.running('root', 'till', 1, 60_000);
    const logs = await tendril(proxyUrl(), 'logs', 'till');
    expect(logs).toContain('open');
    expect(logs).not.toContain('tiger');
    await tendril(proxyUrl(), 'cp', pathOf('prices'), 'till:prices');
    await tendril(proxyUrl(), 'cp', 'till:prices', pathOf('copy'));
    expect((await readFile(pathOf('copy'))).equals(prices)).toBe(true);

    expect(await tendril(proxyUrl('wrong'), 'status')).toContain('a valid user and password');

    proxy.kill('SIGKILL');
    const shopLog = () => JSON.stringify(fleet.node('shop').log);
    const blamesProxy = () => shopLog().includes(`the proxy ${gateway.address}:${PORT} cannot be`);
    await fleet.until('the shop names the proxy', blamesProxy, 60_000);
    const lastAttempt = fleet.node('shop').log.findLast(({ msg }) => msg === 'link to parent');
    const { parent } = await fleet.api('shop').status();
    expect(parent?.sinceMs).toBeLessThan(Date.parse(String(lastAttempt?.time)) - 5);
    await startProxy();
    await fleet.apply('root', 'scale');
    await fleet.running('root', 'scale', 1, 90_000);
    expect(shopLog()).not.toContain('tiger');
  },
  300_000,
);

test('doctor recognises a proxy that intercepts TLS', async () => {
  const [cert, key] = [pathOf('bump.pem'), pathOf('bump.key')];
  const request = `req -x509 -nodes -subj /CN=Inspector -out ${cert} -keyout ${key}`;
  await run(gateway, 'openssl', ...request.split(' '));
  await run(gateway, 'chmod', '644', key);
  const bump = `ssl-bump generate-host-certificates=off tls-cert=${cert} tls-key=${key}`;
  await startSquid(`http_port ${PORT} ${bump}\nssl_bump client-first all\nhttp_access allow all`);
  expect(await tendril(proxyUrl(), 'doctor')).toContain('the certificate is from "Inspector"');
});

test('doctor recognises a captive portal', async () => {
  const redirect = `(_, response) => response.writeHead(302, { location: 'http://wifi.lan/' }).end()`;
  await serve(laptop, 8080, process.execPath, '-e', `http.createServer(${redirect}).listen(8080)`);
  const chain = 'type nat hook output priority -100; tcp dport 80 redirect to :8080;';
  await run(laptop, 'nft', `table ip portal { chain out { ${chain} }; }`);
  await network.setCut('laptop', 'root', true);
  expect(await tendril('', 'doctor')).toContain('wifi.lan, probably a captive portal');
});

test('doctor tells an MTU black hole from a frozen orchestrator', async () => {
  fleet.root.freeze();
  const frozen = await tendril('', 'doctor');
  expect(frozen).toMatch(/fail reach/);
  expect(frozen).not.toMatch(/fail (mtu|portal|interception)/);
  fleet.root.thaw();
  const chain = 'type filter hook input priority 0; ip length > 600 drop;';
  await run(laptop, 'nft', `table ip hole { chain in { ${chain} }; }`);
  expect(await tendril('', 'doctor')).toContain('the TLS handshake stalls');
});
