/** The chain of shops: its network and machines, and the operator's access to the root. */

import { join } from 'node:path';
import { must } from '../../../src/core/base/assert.ts';
import type { ContainerBackend } from '../../../src/server/up/profile.ts';
import { buildDataRoot } from '../../rig/debian-image.ts';
import { buildMosquittoImage } from '../../rig/mosquitto-image.ts';
import type { Network, NetworkHost } from '../../rig/network.ts';
import { buildPostgresImage } from '../../rig/postgres-image.ts';
import { rawRequest } from '../../rig/raw-request.ts';
import {
  BOXES,
  type BoxName,
  HQ,
  listSuitableBoxes,
  type MachineName,
  type ShopFormat,
  type ShopName,
  SITES,
} from './layout.ts';
import { ShopMachine } from './machine.ts';
import { buildTillBase } from './till-image.ts';
import type { Timeline } from './timeline.ts';

export const PORT = 7443;
const NAT_TIMEOUT_S = 30;

/** One box of each site has this label, so the site has no matching node while it is offline. */
export const BROKER_LABEL = 'radio';

/** Shared by seeds that run side by side. */
const dockerDataRoots = new Map<ShopFormat, Promise<string>>();

async function buildImages(format: ShopFormat): Promise<string> {
  const images = [buildPostgresImage(), buildMosquittoImage()];
  if (format === 'compose') images.push(buildTillBase());
  return buildDataRoot(await Promise.all(images));
}

export function dockerDataRootOf(format: ShopFormat): Promise<string> {
  const building = dockerDataRoots.get(format) ?? buildImages(format);
  dockerDataRoots.set(format, building);
  return building;
}

export function routerOf(site: ShopName): string {
  return `${site}-router`;
}

/** What the monitor and the properties need of a box, however it was installed. */
type ObservedBox = Pick<
  ShopMachine,
  'root' | 'dataDirectory' | 'dockerDataRoot' | 'run' | 'powerOff'
>;

interface ShopChainInit {
  readonly disks: string;
  readonly logs: string;
  /** The `tendril` that the machines and the operator run. */
  readonly program: string;
  readonly containers: ContainerBackend;
  /** See `ShopMachineInit`. The root has no limit. */
  readonly cores: number | undefined;
  readonly smallSite: ShopName | undefined;
}

export class ShopChain {
  readonly network: Network;
  readonly #timeline: Timeline;
  readonly #init: ShopChainInit;
  readonly #machines = new Map<MachineName, ShopMachine>();
  readonly #placed = new Map<BoxName, ObservedBox>();
  #access = { address: '', localPort: 0, token: '', caPem: '' };

  constructor(
    components: { readonly network: Network; readonly timeline: Timeline },
    init: ShopChainInit,
  ) {
    this.network = components.network;
    this.#timeline = components.timeline;
    this.#init = init;
  }

  machine(name: MachineName): ShopMachine {
    return must(this.#machines.get(name), `the machine ${name}`);
  }

  findBox(name: BoxName): ObservedBox | undefined {
    return this.#placed.get(name) ?? this.#machines.get(name);
  }

  /** Adds a box that starts `tendril` by itself. */
  placeBox(name: BoxName, box: ObservedBox): void {
    this.#placed.set(name, box);
  }

  /** Where the boxes reach the root. */
  get rootUrl(): string {
    return urlOf(this.#access.address);
  }

  /** The port on loopback at which the test reaches the root. */
  get rootPort(): number {
    return this.#access.localPort;
  }

  /** Boots all machines, and joins the sites to the root. */
  async open(format: ShopFormat): Promise<void> {
    const dataRoot = await this.#dataRootOf(format);
    const boxes: ShopMachine[] = [];
    for (const site of SITES)
      for (const name of BOXES[site])
        boxes.push(this.#add(name, await this.network.addBehind(routerOf(site), name)));
    await settleAll([this.openRoot(), ...boxes.map((box) => box.powerOn(dataRoot))]);
    await settleAll(SITES.map((site) => this.#joinSite(site)));
    if (this.hasDocker) return;
    for (const { archive, name } of [await buildPostgresImage(), await buildMosquittoImage()])
      await this.tendril('image', 'push', name, '--archive', archive);
  }

  /** Without Docker, a box starts with no images, and can get them only from its parent. */
  get hasDocker(): boolean {
    return this.#init.containers === 'engine';
  }

  async #dataRootOf(format: ShopFormat): Promise<string | undefined> {
    return this.hasDocker ? await dockerDataRootOf(format) : undefined;
  }

  async openRoot(): Promise<void> {
    const host = await this.network.add(HQ);
    const hq = this.#add(HQ, host);
    await hq.powerOn();
    await hq.startTendril('--name', HQ, '--no-worker', '--advertise', hq.firstAddress);
    this.#access = {
      address: hq.firstAddress,
      localPort: await host.entrance(PORT),
      token: hq.readDocument('admin-token').trim(),
      caPem: hq.readDocument('ca.pem'),
    };
  }

  /** Creates the root's data directory from a backup, and starts the root. */
  async restoreRoot(backup: string, key: string, env: readonly string[] = []): Promise<void> {
    const hq = this.machine(HQ);
    const words = ['restore', backup, '--key', key, '--data-dir', hq.dataDirectory];
    this.#timeline.note(`${HQ}$ tendril restore ${backup}`);
    await hq.run('env', ...env, 'HOME=/run', process.execPath, this.#init.program, ...words);
    await hq.startTendril();
    this.#access.token = hq.readDocument('admin-token').trim();
  }

  /** Boots new boxes in place of the destroyed ones, and joins them under the site's name. */
  async replaceSite(site: ShopName, format: ShopFormat): Promise<void> {
    for (const name of BOXES[site])
      await this.machine(name).powerOn(await this.#dataRootOf(format));
    await this.#joinSite(site);
  }

  async #joinSite(site: ShopName): Promise<void> {
    const siteToken = await this.tendril('token', 'create', '--role', 'site', '--name', site);
    const memory = site === this.#init.smallSite ? '2Gi' : '4Gi';
    const start = (name: BoxName, token: string, ...flags: string[]) =>
      this.machine(name).startTendril(
        ...['--name', name, '--cpu', '8', '--memory', memory, '--token', token.trim(), ...flags],
        ...(this.hasDocker ? [] : ['--containers', 'builtin']),
        ...(listSuitableBoxes(site, 'mqtt').includes(name)
          ? ['--label', `${BROKER_LABEL}=yes`]
          : []),
      );
    await start(site, siteToken, '--parent', this.rootUrl);
    // One site has the default heartbeat. More would make each round wait for an outage to show.
    if (site === 'graz') await this.network.forgetIdle(routerOf(site), NAT_TIMEOUT_S);
    else await this.tendril('site', 'report-interval', site, '1s');
    for (const worker of BOXES[site].slice(1)) {
      const token = await this.tendril('--site', site, 'token', 'create', '--role', 'worker');
      await start(worker, token, '--join', urlOf(this.machine(site).firstAddress));
      // The label of a box that joins later is pending at the root, unless it is set from there.
      if (listSuitableBoxes(site, 'mqtt').includes(worker))
        await this.tendril('node', 'label', `${site}/${worker}`, `${BROKER_LABEL}=yes`);
    }
  }

  #add(name: MachineName, host: NetworkHost): ShopMachine {
    const machine = new ShopMachine(this.network, {
      name,
      host,
      program: this.#init.program,
      folder: join(this.#init.disks, name),
      logPath: join(this.#init.logs, `${name}.log`),
      hasDocker: name !== HQ && this.hasDocker,
      cores: name === HQ ? undefined : this.#init.cores,
      onCrash: (status) => this.#timeline.reportViolation(`tendril exited on ${name} (${status})`),
    });
    this.#machines.set(name, machine);
    return machine;
  }

  /** Runs the command line at the root once. Rejects with its output if it fails. */
  tryTendril(...words: string[]): Promise<string> {
    return this.#run(HQ, this.#access.token, words);
  }

  /** Runs the command line once on a site's own box, which needs no uplink. */
  async tryTendrilAt(site: ShopName, ...words: string[]): Promise<string> {
    return await this.#run(site, this.machine(site).readDocument('admin-token').trim(), words);
  }

  async #run(name: MachineName, token: string, words: readonly string[]): Promise<string> {
    const address = name === HQ ? this.#access.address : '127.0.0.1';
    const command = `${name}$ tendril ${words.join(' ')}`.replaceAll(`${this.#init.disks}/`, '');
    const env = [`TENDRIL_SERVER=${urlOf(address)}`, `TENDRIL_TOKEN=${token}`, 'HOME=/run'];
    this.#timeline.note(command);
    try {
      return await this.machine(name).run(
        'env',
        ...env,
        process.execPath,
        this.#init.program,
        ...words,
      );
    } catch (error) {
      const { stdout = '', stderr = String(error) } = error as Record<string, string>;
      const failure = `${command} failed: ${stdout}${stderr}`.trim().replaceAll('\n', ' | ');
      this.#timeline.note(failure);
      throw new Error(failure, { cause: error });
    }
  }

  /** Repeats an idempotent command until it succeeds, as an operator would during an outage. */
  tendril(...words: string[]): Promise<string> {
    return this.#timeline.retry('the command succeeds', () => this.tryTendril(...words));
  }

  /** Reads a list from the root's API, and waits for the root if it is restarting. */
  list<Item>(path: string): Promise<Item[]> {
    return this.#timeline.retry('the root answers', () => this.tryList<Item>(path));
  }

  /** The CPU limit of each box, if it has one. */
  get cores(): number | undefined {
    return this.#init.cores;
  }

  /** Reads a list once. Polling through the command line would cost too much CPU. */
  async tryList<Item>(path: string): Promise<Item[]> {
    return (await this.tryGet<{ items: Item[] }>(path)).items;
  }

  tryGet<Body>(path: string): Promise<Body> {
    return this.#get(`/v1/${path}`);
  }

  /** Every route of the API as `METHOD /path`, with `x1` for each parameter. */
  async listRoutes(): Promise<string[]> {
    const { paths } = await this.#get<{ paths: Record<string, object> }>('/openapi.json');
    return Object.entries(paths).flatMap(([path, methods]) =>
      Object.keys(methods).map(
        (method) => `${method.toUpperCase()} ${path.replaceAll(/\{[\w*]+\}|\*/g, 'x1')}`,
      ),
    );
  }

  async #get<Body>(path: string): Promise<Body> {
    const { caPem, localPort, token } = this.#access;
    const url = `https://127.0.0.1:${localPort}${path}`;
    const { status, text } = await rawRequest(url, { caPem, token });
    if (status !== 200) throw new Error(`GET ${path}: ${status} ${text}`);
    return JSON.parse(text);
  }

  async close(): Promise<void> {
    const machines = [...this.#machines.values(), ...this.#placed.values()];
    await settleAll(machines.map((machine) => machine.powerOff()));
    await this.network.close();
  }
}

function urlOf(address: string): string {
  return `https://${address}:${PORT}`;
}

/** Like `Promise.all`, but nothing is still running when it rejects, so clean-up can follow. */
export async function settleAll(promises: readonly Promise<unknown>[]): Promise<void> {
  for (const result of await Promise.allSettled(promises))
    if (result.status === 'rejected') throw result.reason;
}
