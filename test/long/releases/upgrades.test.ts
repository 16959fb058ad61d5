/**
 * `tendril upgrade` with bad packages, faults, replicas and free nodes (ADR 0045). The version that
 * runs carries out an upgrade, so the tests of its checks and faults start from this checkout.
 */
import { execFile } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, readFileSync, statSync } from 'node:fs';
import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { dialThrough } from '../../../src/adapters/streams/dial-back.ts';
import { call } from '../../../src/adapters/tls/call.ts';
import { dialOptions } from '../../../src/adapters/tls/dial.ts';
import { download } from '../../../src/adapters/tls/download.ts';
import { splitPackage } from '../../../src/adapters/versions/package-file.ts';
import { UpgradeClient } from '../../../src/features/upgrades/cli/upgrade-client.ts';
import { type Deployment, startDeployment } from '../../rig/deployment.ts';
import { useEarlierRelease } from '../../rig/earlier-release.ts';
import { Group, startGroup } from '../../rig/group.ts';
import { buildPackage, changePackage, type PackageChanges } from '../../rig/packages.ts';

const earlier = useEarlierRelease();

const run = promisify(execFile);
const LONG_MS = 900_000;

let folder: string;
let tarball: string;
let good: string;

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), 'tendril-packages-'));
  tarball = await buildPackage('npm', folder);
  good = await changePackage(tarball, { version: '9.0.0' });
});
afterAll(() => rm(folder, { recursive: true, force: true }));

const changed = (changes: Partial<PackageChanges>) =>
  changePackage(tarball, { version: '9.0.0', ...changes });

const upgrade = (site: Deployment, file: string, ...flags: string[]) =>
  site.cli('--context', 'root', 'upgrade', '--file', file, ...flags);

async function blobOfFile(file: string) {
  const { program: bytes } = await splitPackage(readFileSync(file));
  return { sha256: createHash('sha256').update(bytes).digest('hex'), bytes: bytes.length };
}

/** Resolves with a function that checks that the same instances still run, and no others. */
async function runInstances(site: Deployment, replicas: number): Promise<() => Promise<void>> {
  await site.apply('root', 'web', { replicas });
  const ids = async () => (await site.running('root', 'web', replicas, 60_000)).map(({ id }) => id);
  const before = { ids: await ids(), processes: site.instanceProcesses() };
  return async () =>
    expect({ ids: await ids(), processes: site.instanceProcesses() }).toEqual(before);
}

function identityOf(site: Deployment, name: string, key: string, certificate: string, ca: string) {
  const read = (file: string) =>
    readFileSync(join(site.node(name).directory, 'documents', file), 'utf8');
  return { keyPem: read(key), certificatePem: read(certificate), caPem: read(ca) };
}

describe('a site of two nodes', () => {
  let site: Deployment;
  let expectUntouched: () => Promise<void>;
  beforeAll(async () => {
    site = await startDeployment({ clusters: { garching: 0 }, wires: true });
    for (const name of ['a', 'b']) await site.addNode(name, 'garching');
    expectUntouched = await runInstances(site, 2);
  });
  afterAll(() => site?.close());

  test('a truncated package is refused before it is sent', async () => {
    const file = join(folder, 'half.tgz');
    await writeFile(file, (await readFile(good)).subarray(0, 1_000_000));
    const { exitCode, stderr } = await upgrade(site, file);
    expect(stderr).toContain('The package cannot be used: it is truncated');
    expect(exitCode).toBe(2);
  });

  test('a package of another architecture changes no node', async () => {
    const { exitCode, stdout } = await upgrade(site, await changed({ cpu: 's390x' }));
    expect(stdout).toMatch(
      /garching\/a: skipped: its platform is linux-\w+, but the package is for linux-s390x/,
    );
    expect(stdout).toContain('\n4 skipped\n');
    expect(exitCode).toBe(1);
  });

  test(
    '1,000 requests for a package cause one transfer, and other work goes on',
    async () => {
      const file = await changed({ version: '8.0.0', cpu: 's390x' });
      await upgrade(site, file); // only the root has it
      const { bytes, sha256 } = await blobOfFile(file);
      const request = {
        url: `https://127.0.0.1:${site.cluster('garching').port}`,
        path: `/v1/children/blobs/${sha256}?bytes=${bytes}&from=0&bases=`,
        trust: identityOf(site, 'a', 'member-key.pem', 'member.pem', 'parent-ca.pem'),
      };
      const wire = site.wire('garching');
      const before = wire.bytes;
      wire.bytesPerSecond = 100_000; // so that the requests overlap
      const count = async (chunks: AsyncIterable<Uint8Array>) => {
        let received = 0;
        for await (const chunk of chunks) received += chunk.length;
        return received;
      };
      const transfers: Promise<number>[] = [];
      // All come from one address, which may have only some handshakes at a time.
      while (transfers.length < 1_000) {
        const answers = await Promise.all(Array.from({ length: 20 }, () => download(request)));
        transfers.push(...answers.map(count));
      }
      wire.bytesPerSecond = null;
      expect((await site.api('garching').status()).nodes.connected).toBe(2);
      const sizes = await Promise.all(transfers);
      const deltaBytes = await count(await download(request));
      // A response that had to wait is a few bytes longer.
      expect(sizes.filter((size) => size < deltaBytes || size > deltaBytes + 200)).toEqual([]);
      expect(deltaBytes).toBeLessThan(statSync(file).size);
      expect((wire.bytes - before) / deltaBytes).toBeLessThan(1.1);
      const status = readFileSync(`/proc/${site.cluster('garching').pid}/status`, 'utf8');
      expect(Number(/VmHWM:\s+(\d+) kB/.exec(status)?.[1])).toBeLessThan(500_000);
      await expectUntouched();
    },
    LONG_MS,
  );

  test('a node checks the hash, also of a file that its orchestrator has accepted', async () => {
    const file = await changed({ version: '8.0.1', cpu: 's390x' });
    await upgrade(site, file);
    const blob = await blobOfFile(file);
    const find = ['-name', `*${blob.sha256}*`, '-type', 'f'];
    const stored = (await run('find', [site.root.directory, ...find])).stdout.trim();
    await writeFile(stored, Buffer.alloc(blob.bytes));
    const client = new UpgradeClient(site.api('root').transport);
    const send = (step: 'prepare' | 'report') =>
      client.send([], 'root', { step, version: '8.0.1', package: blob });
    await send('prepare');
    await site.until('it fails', async () => (await send('report')).phase === 'failed', 20_000);
    expect((await send('report')).problem).toContain('does not have the contents');
    expect(existsSync(stored)).toBe(false);
  });

  test('a full disk stops the upgrade before the node restarts', async () => {
    const versions = join(site.node('a').directory, 'versions');
    await mkdir(versions);
    await run('mount', ['-t', 'tmpfs', '-o', 'size=1m', 'tendril-test', versions]);
    onTestFinished(async () => void (await run('umount', [versions])));
    const { stdout } = await upgrade(site, good);
    expect(stdout).toMatch(/garching\/a: failed: .*no space left.*\n1 failed, 3 not tried/);
    expect(site.node('a').log.filter(({ msg }) => msg === 'up')).toHaveLength(1);
  });

  test('a version that crashes is taken back, and the upgrade stops', async () => {
    const { exitCode, stdout } = await upgrade(site, await changed({ prelude: 'throw 1;' }));
    const reason = '9.0.0 ended with exit code 1, so the node rolled back to';
    expect(stdout).toContain(`garching/a: failed: ${reason}`);
    expect(stdout).toContain('\n1 failed, 3 not tried\n');
    expect(exitCode).toBe(1);
    const events = await site.cli('--context', 'garching', 'events');
    expect(events.stdout).toContain(`upgrade failed: ${reason}`);
    await expectUntouched();
  });

  test(
    'upgrade/confirm-in-time, upgrade/restart-lease: a version that hangs is taken back after two minutes',
    async () => {
      const prelude =
        "process.on('SIGTERM', () => {}); Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);";
      const { stdout } = await upgrade(site, await changed({ prelude }));
      expect(stdout).toContain('garching/a: failed: 9.0.0 did not report back within 120 s');
      await expectUntouched();
    },
    LONG_MS,
  );

  test('upgrade/atomic-switch: after a power cut during the trial, the old version starts', async () => {
    const mark = join(folder, 'on-trial');
    const prelude = `(await import('node:fs')).writeFileSync('${mark}', String(process.pid)); process.kill(process.pid, 'SIGSTOP');`;
    const ended = upgrade(site, await changed({ prelude }));
    await site.until('the trial runs', () => existsSync(mark) && statSync(mark).size > 0, 60_000);
    await site.node('a').powerCut();
    process.kill(Number(readFileSync(mark, 'utf8')), 'SIGKILL');
    await site.node('a').start();
    expect((await ended).stdout).toContain('garching/a: failed: it was stopped during the trial');
    await site.running('root', 'web', 2);
  });

  test(
    'an offline node is named, and a second run upgrades only this node',
    async () => {
      await site.node('b').stop();
      const first = await upgrade(site, good);
      expect(first.stdout).toContain('garching/b: skipped: it is offline');
      expect(first.stdout).toContain('\n3 upgraded, 1 skipped\n');
      expect(first.exitCode).toBe(1);
      await site.node('b').start();
      await site.node('a').kill();
      await site.node('a').start();
      await site.until(
        'both are ready',
        async () =>
          (await site.api('root').nodes()).items.filter((one) => one.state === 'ready').length ===
          2,
        60_000,
      );
      const second = await upgrade(site, good);
      expect(second.stdout).toMatch(/garching\/b: upgraded.*\n1 upgraded, 3 unchanged\n/s);
      expect(second.exitCode).toBe(0);
    },
    LONG_MS,
  );

  test(
    'the older package takes an upgrade back, but not below the installed version',
    async () => {
      const tooOld = await upgrade(site, await changed({ version: '0.0.1' }));
      expect(tooOld.stdout).toMatch(
        /garching\/a: failed: .*newer version \S+ is installed on the node/,
      );
      expect((await upgrade(site, tarball)).stdout).toContain('\n4 upgraded\n');
    },
    LONG_MS,
  );
});

test.each(['standing', 'on-demand'])(
  'replicas are upgraded one at a time, and the package crosses the link once: %s',
  async (leadership) => {
    // upgrade-fleet.test.ts has groups that start from the earlier release.
    const program = (name: string) => (name === 'root' ? earlier.program : undefined);
    const flags = (name: string) => (name === 'garching' ? ['--leadership', leadership] : []);
    const site = await startDeployment({ wires: true, flags, program });
    onTestFinished(() => site.abandon());
    const first = await site.addOrchestrator('garching', 'root', true);
    await first.stop(); // with wires it announces no address, but the other replicas need one
    await first.start(['--public-url', `https://127.0.0.1:${first.port}`]);
    const group = new Group(site, 'garching');
    await group.open();
    for (const name of ['g2', 'g3']) await group.join(name, 'voter');
    const expectUntouched = await runInstances(site, 3);
    const { stdout, stderr } = await upgrade(site, good, '--max-parallel', '5');
    expect(stdout, stdout + stderr).toContain('\n4 upgraded\n');
    await expectUntouched();
    expect(site.wire('garching').bytes / statSync(good).size).toBeLessThan(2);
  },
  LONG_MS,
);

test(
  'the replicas of a root are upgraded, and a learner gives no orders',
  async () => {
    const group = await startGroup({ voters: 3, learners: 1 });
    const { site } = group;
    onTestFinished(() => site.abandon());
    const expectUntouched = await runInstances(site, 4);
    const order = call({
      url: `https://127.0.0.1:${site.root.port}`,
      method: 'POST',
      path: '/v1/replicas/upgrade',
      trust: identityOf(site, 'n4', 'replica-key.pem', 'replica.pem', 'ca.pem'),
      body: { step: 'prepare', version: '9.0.0', package: await blobOfFile(good) },
    });
    await expect(order).rejects.toThrow('n4 is not a voter');
    const { stdout, stderr } = await upgrade(site, good);
    expect(stdout, stdout + stderr).toContain('\n4 upgraded\n');
    await expectUntouched();
  },
  LONG_MS,
);

test('on demand, a voter connects other voters with its children, but no learner', async () => {
  const flags = (name: string) => (name === 'root' ? ['--leadership', 'on-demand'] : []);
  const { site } = await startGroup({ voters: 2, learners: 1, flags });
  onTestFinished(() => site.abandon());
  const dialAs = (name: string) => {
    const identity = identityOf(site, name, 'replica-key.pem', 'replica.pem', 'ca.pem');
    return dialThrough(`https://127.0.0.1:${site.root.port}`, 'root', dialOptions(identity));
  };
  (await dialAs('n2')).destroy();
  await expect(dialAs('n3')).rejects.toThrow('Unexpected server response');
});

test(
  'free nodes and formed clusters are upgraded',
  async () => {
    const site = await startDeployment({ program: () => earlier.program });
    onTestFinished(() => site.abandon());
    for (const name of ['pi1', 'pi2']) await site.addNode(name, 'root', [], 'free');
    const topology = `apiVersion: tendril/v1
kind: Topology
metadata: { name: milan }
spec: { regions: { north: { m1: { nodes: { pi1: {} } } } } }`;
    await site.cliWithInput(topology, '--context', 'root', 'apply', '-f', '-', '--wait');
    const { stdout } = await upgrade(site, good);
    expect(stdout).toMatch(/\npi2: upgraded.*\nmilan-north-m1\/pi1: upgraded.*\nroot: upgraded/);
  },
  LONG_MS,
);
