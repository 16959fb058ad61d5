/** A new router gives every machine of a site a new address (ADR 0008); real processes. */
import { execFile, spawn } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { type Deployment, startDeployment } from '../../rig/deployment.ts';
import { Network } from '../../rig/network.ts';
import type { TendrilProcess } from '../../rig/tendril-process.ts';

const PORT = 7443;
const BACK_MS = 120_000;
const HANG_MS = 400_000;

let network: Network;
let site: Deployment;

/** The hosts get the numbers 2, 3 ... in the order in which they start. There is no uplink. */
async function open(orchestrators: readonly string[], listen: string): Promise<void> {
  network = await Network.open();
  const add = async (name: string) => ({
    ...(await network.addBehind('router', name)),
    entrance: (port: number) => network.entranceToLoopback(name, port),
  });
  site = await startDeployment({
    network: { add },
    rootWorks: true,
    port: () => PORT,
    flags: (name) => (orchestrators.includes(name) ? ['--listen', `${listen}:${PORT}`] : []),
  });
}

async function close(): Promise<void> {
  try {
    await site?.abandon();
  } finally {
    await network?.close();
  }
}

async function runAt({ place }: TendrilProcess, ...command: string[]): Promise<string> {
  const [program = '', ...words] = [...(place?.command ?? []), ...command];
  return (await promisify(execFile)(program, words)).stdout;
}

const all = () => [...site.processes.values()];
const read = (name: string, file: string) =>
  readFile(join(site.node(name).directory, 'documents', file), 'utf8');

/** The worker stores only addresses that the log has committed and its link has delivered. */
async function untilTogether(urls: readonly string[]): Promise<void> {
  const isTogether = async () => {
    const stored = await read('till', 'parent-urls.json');
    if (!urls.every((url) => stored.includes(`"${url}"`))) return false;
    const { items } = await site.api('root').nodes();
    return items.length === all().length && items.every(({ state }) => state === 'ready');
  };
  await site.until(`the site is at ${urls}`, () => isTogether().catch(() => false), BACK_MS);
}

describe('one orchestrator and a worker', { timeout: HANG_MS }, () => {
  beforeAll(async () => {
    await open(['root'], '[::]');
    await site.addNode('till', 'root');
    await site.apply('root', 'pos', {
      placement: { node: 'till' },
      disconnect: { replace: false },
    });
    await site.running('root', 'pos', 1);
  }, HANG_MS);
  afterAll(close);

  test('come back together without a restart, despite a hostile host', async () => {
    const program = join(import.meta.dirname, '../../rig/hostile-lan-host.mjs');
    const words = [`--net=${network.pathOf('router')}`, process.execPath, program, '10.1.1.1'];
    const hostile = spawn('nsenter', words, { stdio: ['ignore', 'pipe', 'inherit'] });
    onTestFinished(() => void hostile.kill());
    let output = '';
    hostile.stdout.on('data', (text) => {
      output += text;
    });
    const before = site.instanceProcesses();
    await network.renumber('router', '10.1.1.');
    await untilTogether([`https://10.1.1.2:${PORT}`]);
    expect(site.instanceProcesses()).toEqual(before);
    expect(output).toMatch(/^(forged\n)+$/);
  });

  test('a connected worker has no port', async () => {
    expect(await runAt(site.root, 'ss', '-Hlun')).toContain(':7442');
    const hasNoPort = async () => (await runAt(site.node('till'), 'ss', '-Hlutn')) === '';
    await site.until('the worker has no port', hasNoPort, 5_000);
  });

  test('come back after a power cut, when they boot before a router with only IPv6', async () => {
    for (const one of all()) await one.powerCut();
    await network.renumber('router', null);
    for (const one of all()) await one.start();
    await site.apply('root', 'scale', { placement: { node: 'root' } });
    await site.running('root', 'scale', 1);
    const { stdout } = await site.cli('--context', 'root', 'get', 'replicas');
    expect(stdout).toContain(`https://10.1.1.2:${PORT}`);

    await network.renumber('router', 'fd12::');
    await untilTogether([`https://[fd12::2]:${PORT}`]);
    await site.running('root', 'pos', 1);
  });
});

describe('three voters and a worker', { timeout: HANG_MS }, () => {
  const urlsIn = (prefix: string) => [2, 3, 4].map((host) => `https://${prefix}${host}:${PORT}`);

  beforeAll(async () => {
    await open(['root', 'n2', 'n3'], '0.0.0.0');
    for (const name of ['n2', 'n3']) await site.addReplica(name, 'root', 'voter');
    await site.addNode('till', 'root');
    for (const name of ['n2', 'n3'])
      await site.until(
        `${name} votes`,
        () => read(name, 'authority.sealed').catch(() => false),
        BACK_MS,
      );
  }, HANG_MS);
  afterAll(close);

  test('come back together without a restart', async () => {
    await network.renumber('router', '10.1.1.');
    await untilTogether(urlsIn('10.1.1.'));
  });

  test('come back together after a power cut', async () => {
    for (const one of all()) await one.powerCut();
    await network.renumber('router', '10.2.2.');
    for (const one of all()) await one.start();
    await untilTogether(urlsIn('10.2.2.'));
  });

  test('accept a new address in --join where a firewall drops the search', async () => {
    const chain = 'type filter hook input priority 0; udp dport 7442 drop;';
    for (const one of all()) {
      await one.powerCut();
      await runAt(one, 'nft', `table inet search { chain in { ${chain} }; }`);
    }
    await network.renumber('router', '10.3.3.');
    // The others start first, so the address does not respond when they are given it.
    const joining = ['--join', `https://10.3.3.2:${PORT}`];
    await site.node('till').start(joining);
    expect(await read('till', 'node.json')).not.toContain('10.3.3.2');
    for (const name of ['n2', 'n3']) await site.node(name).start([...joining, '--role', 'voter']);
    await site.root.start();
    await untilTogether(urlsIn('10.3.3.'));
  });

  test('work together although they advertise their old addresses', async () => {
    for (const one of all()) {
      await one.powerCut();
      await runAt(one, 'nft', 'delete table inet search');
    }
    await network.renumber('router', '10.4.4.');
    for (const [at, name] of ['root', 'n2', 'n3'].entries())
      await site.node(name).start(['--advertise', `10.3.3.${at + 2}`]);
    await site.node('till').start();
    await untilTogether(urlsIn('10.3.3.'));
  });
});
