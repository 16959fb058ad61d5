/**
 * A site with one box loses its uplink and its power in each step of an update, on a disk that
 * loses unsynced data. The service has a volume, an artifact, a config and a secret. After each cut
 * the site must serve by itself with all acknowledged data, and later complete the update.
 */
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { chmod, mkdir, mkdtemp, rm } from 'node:fs/promises';
import { connect, createServer, type Server } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import type { VersionView } from '../../../src/core/model/views/views.ts';
import { ShopMachine, WAIT_LIMIT_MS } from '../../journeys/shops/machine.ts';
import { Network, type NetworkHost } from '../../rig/network.ts';
import { rawRequest } from '../../rig/raw-request.ts';
import { type RegistryRig, startRegistryRig } from '../../rig/registry.ts';
import { ensureBuilt, PROGRAM } from '../../rig/tendril-process.ts';
import { until } from '../../rig/until.ts';
import type { DiskLoss } from '../../rig/volatile-disk.ts';

type ShopRuntime = 'process' | 'container';

/**
 * Appends sales to its volume, and prints a receipt outside the box for each one that is synced. A
 * receipt shows the release according to each of the program's files. The program waits at `start`
 * and at `stop` for as long as the test holds that step.
 */
const TILL = `umask 0
pass() { : > "$OUT/$1-$RELEASE"; while [ -e "$OUT/hold-$1" ]; do sleep 0.1; done; }
[ -z "$BROKEN" ] || { pass crash; exit 1; }
trap 'pass stop; : > "$OUT/exit-$RELEASE"; exit' TERM
pass start
files=$(echo $(cat $FILES))
busybox httpd -f -p "\${PORT:-8080}" &
while :; do
  read -r sale < /proc/sys/kernel/random/uuid
  echo "$sale" >> data/sales && sync data/sales data && echo "$sale $RELEASE $files" >> "$OUT/receipts"
  sleep 0.2
done`;

/** Lets the box reach the test's registry on its own loopback, where engines need no TLS. */
const FORWARDER = `const net = require('net');
const [port, socket] = process.argv.slice(1);
net.createServer((near) => {
  const far = net.connect(socket);
  near.on('error', () => {}).pipe(far).on('error', () => {}).pipe(near);
}).listen(Number(port), '127.0.0.1');`;

class OneBoxSite {
  readonly #runtime: ShopRuntime;
  readonly #folder: string;
  readonly #network: Network;
  readonly #crashes: string[] = [];
  readonly registry: RegistryRig;
  #hq!: ShopMachine;
  #rootPort = 0;
  box!: ShopMachine;
  #forwarder: Server | null = null;
  #removeLimit: (() => Promise<void>) | null = null;
  /** The latest release that was applied. */
  release = 0;

  constructor(runtime: ShopRuntime, folder: string, network: Network, registry: RegistryRig) {
    this.#runtime = runtime;
    this.#folder = folder;
    this.#network = network;
    this.registry = registry;
  }

  async open(): Promise<void> {
    await chmod(this.#folder, 0o755);
    await mkdir(this.#out(''));
    writeFileSync(this.#out('receipts'), '');
    // Each instance has its own user id.
    for (const name of ['', 'receipts']) await chmod(this.#out(name), 0o777);
    const hqHost = await this.#network.add('hq');
    this.#rootPort = await hqHost.entrance(7443);
    this.#hq = this.#add('hq', hqHost);
    this.box = this.#add('ulm', await this.#network.addBehind('router', 'ulm'));
    await Promise.all([this.#hq.powerOn(), this.box.powerOn()]);
    await this.#hq.startTendril(
      '--name',
      'hq',
      '--no-worker',
      '--advertise',
      this.#hq.firstAddress,
    );
    const token = (await this.cli('token', 'create', '--role', 'site')).trim();
    await this.box.startTendril(
      ...['--name', 'ulm', '--token', token, '--advertise', this.box.firstAddress],
      ...['--parent', `https://${this.#hq.firstAddress}:7443`],
    );
    await this.connect();
  }

  #add(name: 'hq' | 'ulm', host: NetworkHost): ShopMachine {
    const folder = join(this.#folder, name);
    const onCrash = (status: string) => this.#crashes.push(`${name}: ${status}`);
    const init = { name, host, folder, onCrash, program: PROGRAM, logPath: `${folder}.log` };
    return new ShopMachine(this.#network, init);
  }

  cli(...words: string[]): Promise<string> {
    const token = this.#hq.readDocument('admin-token').trim();
    const env = [`TENDRIL_SERVER=https://${this.#hq.firstAddress}:7443`, `TENDRIL_TOKEN=${token}`];
    return this.#hq.run('env', ...env, 'HOME=/run', process.execPath, PROGRAM, ...words);
  }

  /** Lets the box reach its root and the registry. */
  async connect(): Promise<void> {
    await this.#network.setCut('router', 'hq', false);
    const [, port = ''] = this.registry.repository.split(/[:/]/);
    const socket = join(this.#folder, 'registry.sock');
    this.#forwarder ??= createServer((near) => {
      const far = connect(Number(port), '127.0.0.1');
      near.on('error', () => undefined).on('close', () => far.destroy());
      near.pipe(far.on('error', () => undefined)).pipe(near);
    }).listen(socket);
    if (!this.#forwarder.listening) await once(this.#forwarder, 'listening');
    // It runs until the next power cut.
    this.box.run(process.execPath, '-e', FORWARDER, port, socket).catch(() => undefined);
  }

  /** Keeps downloads from finishing before the next power cut. */
  async stallDownloads(): Promise<void> {
    if (this.#runtime === 'container') this.registry.holdLayers(true);
    else this.#removeLimit = await this.#network.limitDownlink('router', 200);
  }

  /** Applies the next release, in which the image, artifact, config and secret are all new. */
  async apply(env: object = {}): Promise<void> {
    const release = String(++this.release);
    const artifact = join(this.#folder, `app-${release}`);
    await mkdir(artifact);
    writeFileSync(join(artifact, 'release'), `${release}\n`);
    writeFileSync(join(artifact, 'payload'), randomBytes(300_000));
    await this.cli('artifact', 'put', `app-${release}`, artifact);
    if (this.#runtime === 'container') await this.registry.pushLayered(release);
    const data = { release: `${release}\n` };
    const specs = { Config: { data }, Secret: { data }, Service: this.#specOf(release, env) };
    const manifests = Object.entries(specs).map(([kind, spec]) => {
      const name = kind === 'Service' ? 'till' : `till-${release}`;
      return JSON.stringify({ apiVersion: 'tendril/v1', kind, metadata: { name }, spec });
    });
    writeFileSync(`${artifact}.yaml`, manifests.join('\n---\n'));
    await this.cli('apply', '-f', `${artifact}.yaml`, '--yes'); // the new volume starts empty
  }

  #specOf(RELEASE: string, env: object): object {
    const isContainer = this.#runtime === 'container';
    const at = (path: string) => (isContainer ? `/${path}` : path);
    const folders = ['app', 'config', 'secret', isContainer ? 'etc' : 'app'];
    const FILES = folders.map((folder) => at(`${folder}/release`)).join(' ');
    return {
      runtime: this.#runtime,
      ...(isContainer && {
        image: `${this.registry.repository}:release-${RELEASE}`,
        directPull: true,
        mounts: [{ source: this.#out(''), target: this.#out('') }],
      }),
      command: ['sh', '-c', TILL],
      env: { RELEASE, FILES, OUT: this.#out(''), ...env },
      ports: [{ name: 'http', ...(isContainer && { containerPort: 8080 }) }],
      replicas: 'per-site',
      volumes: [
        { name: 'data', path: at('data') },
        // Each release gets a new volume, which is filled from the image.
        ...(isContainer ? [{ name: `etc-${RELEASE}`, path: '/etc', cache: true }] : []),
      ],
      artifacts: [{ name: `app-${RELEASE}`, path: at('app') }],
      configs: [{ name: `till-${RELEASE}`, folder: at('config') }],
      secrets: [{ name: `till-${RELEASE}`, folder: at('secret') }],
      resources: { cpu: 0.5 },
      stopGrace: '5m',
      restart: { backoff: '100ms', maxBackoff: '1s' },
      update: { provenAfter: '1s' },
    };
  }

  /** Cuts the power, and boots the box without its uplink and without the registry. */
  async reboot(loss: DiskLoss): Promise<void> {
    await this.box.powerOff(loss);
    await this.#network.setCut('router', 'hq', true);
    this.registry.holdLayers(false);
    await this.#removeLimit?.();
    this.#removeLimit = null;
    for (const step of ['start', 'stop']) rmSync(this.#out(`hold-${step}`), { force: true });
    await this.box.powerOn();
    await this.box.startTendril();
  }

  hold(step: 'start' | 'stop'): () => void {
    writeFileSync(this.#out(`hold-${step}`), '');
    return () => rmSync(this.#out(`hold-${step}`));
  }

  untilReached(step: 'start' | 'stop' | 'exit' | 'crash', release: number): Promise<unknown> {
    const path = this.#out(`${step}-${release}`);
    return this.until(`release ${release} reaches ${step}`, () => existsSync(path));
  }

  /** Waits for a new sale by one of these releases, and checks all receipts so far. */
  async expectSales(...releases: number[]): Promise<void> {
    const { length } = this.#readReceipts();
    const isSelling = () =>
      this.#readReceipts()
        .slice(length)
        .some(([, release]) => releases.includes(Number(release)));
    await this.until(`release ${releases.join(' or ')} sells`, isSelling);
    const receipts = this.#readReceipts();
    const mixed = receipts.filter(
      ([, one, ...files]) => files.join() !== Array(4).fill(one).join(),
    );
    expect(mixed).toEqual([]);
    const sales = await this.box.run('sh', '-c', `cat ${this.box.dataDirectory}/volumes/*/data/*`);
    expect(receipts.filter(([sale = '']) => !sales.includes(sale))).toEqual([]);
    expect(this.#crashes).toEqual([]);
  }

  /** Waits until the root knows the outcome of the latest release, which is also its version. */
  untilVersion(wanted: 'worked' | 'failed'): Promise<unknown> {
    const url = `https://127.0.0.1:${this.#rootPort}/v1/services/till/versions`;
    const token = this.#hq.readDocument('admin-token').trim();
    const caPem = this.#hq.readDocument('ca.pem');
    return this.until(`version ${this.release} has ${wanted}`, async () => {
      const { items } = JSON.parse((await rawRequest(url, { caPem, token })).text);
      return items.some(
        (one: VersionView) => one.generation === this.release && one.outcome === wanted,
      );
    });
  }

  /** Waits for the verdict of the site, which can come a second after that of the root. */
  untilRecordedAtSite(): Promise<unknown> {
    return this.until('the site has recorded that its version works', async () => {
      const { items } = JSON.parse(await this.cli('history', 'till', '--site=ulm', '-o', 'json'));
      return items.some((one: VersionView) => one.isPresent && one.outcome === 'worked');
    });
  }

  /** Where the test finds a path on the box's disk. */
  pathOf(path: string): string {
    return join(`${this.box.root}${this.box.dataDirectory}`, '..', path);
  }

  until(what: string, isMet: () => unknown): Promise<unknown> {
    return until(what, isMet, WAIT_LIMIT_MS, () => this.box.readLog().slice(-6_000));
  }

  #readReceipts(): string[][] {
    const text = readFileSync(this.#out('receipts'), 'utf8');
    return (text.match(/.+(?=\n)/g) ?? []).map((line) => line.split(' '));
  }

  #out(name: string): string {
    return join(this.#folder, 'out', name);
  }

  async close(): Promise<void> {
    await Promise.all([this.#hq?.powerOff(), this.box?.powerOff()]);
    this.#forwarder?.close();
    await Promise.all([this.#network.close(), this.registry.stop()]);
    await rm(this.#folder, { recursive: true, force: true });
  }
}

interface UpdateStep {
  readonly only?: ShopRuntime;
  readonly loss: DiskLoss;
  /** Whether the release fails, so that the site has to return to the previous one. */
  readonly isBroken?: true;
  /** Applies a release, and resolves when the update is in this step. */
  reach(site: OneBoxSite): Promise<unknown>;
}

const STEPS: Readonly<Record<string, UpdateStep>> = {
  'the assignment has arrived': {
    loss: 'everything',
    async reach(site) {
      await site.stallDownloads();
      await site.apply();
      const read = () => site.box.readDocument('assignments.json');
      await site.until('it is stored', () => read().includes(`app-${site.release}`));
    },
  },
  'the artifact is partly downloaded': {
    only: 'process',
    loss: 'content',
    async reach(site) {
      await site.stallDownloads();
      await site.apply();
      const blobs = site.pathOf('tendril/blobs');
      const isLargeDraft = (name: string) =>
        name.includes('.part.') && statSync(join(blobs, name)).size > 50_000;
      await site.until('a part has arrived', () => readdirSync(blobs).some(isLargeDraft));
    },
  },
  'the image is partly pulled': { only: 'container', loss: 'content', reach: pullFirstLayer },
  'the engine has just pulled the image': {
    only: 'container',
    loss: 'content',
    async reach(site) {
      await pullFirstLayer(site);
      site.box.freezeTendril();
      site.registry.holdLayers(false);
      const image = `${site.registry.repository}:release-${site.release}`;
      await site.until('the image is there', () => site.box.run('docker', 'inspect', image));
    },
  },
  'the new instance is staged': {
    loss: 'content',
    async reach(site) {
      site.hold('stop');
      await site.apply();
      await site.untilReached('stop', site.release - 1);
    },
  },
  'the old instance has stopped': {
    loss: 'everything',
    async reach(site) {
      await site.apply();
      await site.untilReached('exit', site.release - 1);
    },
  },
  'the new instance has started': {
    loss: 'content',
    async reach(site) {
      site.hold('start');
      await site.apply();
      await site.untilReached('start', site.release);
    },
  },
  'the new version has worked': {
    loss: 'everything',
    async reach(site) {
      await site.apply();
      await site.untilVersion('worked');
    },
  },
  'the new version is rolled back': {
    loss: 'content',
    isBroken: true,
    async reach(site) {
      await site.apply({ BROKEN: 'yes' });
      await site.untilVersion('failed');
    },
  },
};

async function pullFirstLayer(site: OneBoxSite): Promise<void> {
  const countLayers = () => readdirSync(site.pathOf('docker/image/overlay2/layerdb/sha256')).length;
  const before = countLayers();
  await site.stallDownloads();
  await site.apply();
  await site.until('a layer is unpacked', () => countLayers() > before);
}

test.concurrent.for(['process', 'container'] as const)(
  'a site with a %s survives a power cut in each step of an update',
  { timeout: 900_000 },
  async (runtime, { onTestFinished }) => {
    await ensureBuilt();
    const folder = await mkdtemp(join(tmpdir(), 'tendril-power-'));
    const site = new OneBoxSite(runtime, folder, await Network.open(), await startRegistryRig());
    onTestFinished(() => site.close());
    await site.open();
    await site.apply();
    await site.expectSales(1);

    for (const [name, { isBroken, loss, only = runtime, reach }] of Object.entries(STEPS)) {
      if (only !== runtime) continue;
      try {
        await reach(site);
        const [old, next] = [site.release - 1, site.release];
        await site.reboot(loss);
        await site.expectSales(old, next);
        await site.connect();
        await site.untilVersion(isBroken ? 'failed' : 'worked');
        await site.expectSales(isBroken ? old : next);
        await site.untilRecordedAtSite();
      } catch (cause) {
        throw new Error(`the power was cut when ${name}`, { cause });
      }
    }
  },
);
