/** Network rules in nftables, the firewall of Linux. Each node has a table of its own. */

import { spawn } from 'node:child_process';
import { existsSync, readFileSync, statSync } from 'node:fs';
import { createServer } from 'node:net';
import { SerialQueue } from '../../async/serial-queue.ts';
import { CodedError } from '../../core/model/errors.ts';
import { systemCode } from '../../io/system-code.ts';
import type {
  ClosedPort,
  ContainerClient,
  FirewallListener,
  InstanceRules,
  LocalRouting,
  NetworkRules,
  SourceFilter,
  TargetLocation,
} from '../../ports/network-rules.ts';
import { ENV, run } from '../shared/networks/network-programs.ts';
import { allowForwarding, findBridgePorts, hasDevice, namespaceOf } from './bridge-ports.ts';
import { containerRulesetOf, type Family, type Table, tableOf } from './ruleset.ts';

/** Each attempt that times out takes 10 s, during which the start-up rules protect the ports. */
const CLOSE_ATTEMPTS = 6;

const INSTALL_NFT = 'nft is not installed; install nftables';

/** One rule of each kind, to test whether the kernel accepts them. */
const SAMPLE: readonly InstanceRules[] = [
  { uid: 0 },
  { address: '198.18.0.1', gateway: '198.18.0.3', startsIn: '198.18.0.0/24' },
].map((client) => ({
  client,
  services: [{ address: '198.18.0.2', listener: { host: '127.0.0.1', port: 1 } }],
  closed: [{ port: 1, containerPort: 1, protocol: 'tcp', reach: 'services' }],
}));

const SAMPLE_TARGETS = [
  { id: '', address: '127.0.0.1', port: 1, uid: 1 },
  { id: '', address: '198.18.0.4', port: 1, gateway: '198.18.0.3', device: 'veth' },
] as const;
const ROUTED_SAMPLE: readonly InstanceRules[] = SAMPLE.map(({ client, services }) => ({
  client: 'uid' in client ? client : { ...client, devices: ['veth'] },
  services: services.map((one) => {
    return { ...one, routes: [{ protocol: 'tcp', targets: SAMPLE_TARGETS }] };
  }),
  closed: [],
}));

export class Nftables implements NetworkRules {
  readonly routing: LocalRouting = {
    isSupported: () => this.#canRoute(),
    hasEarlierRules: () => succeeds(run('nft', ['list', 'table', 'inet', this.#table])),
    findDevices: async (container) => [...new Set((await findBridgePorts(container)).values())],
    hasDevice,
    allowForwarding: () => this.#exceptions.run(allowForwarding),
    locate: (container) => this.#locate(container),
  };
  readonly #table: string;
  readonly #exceptions = new SerialQueue();
  /** The `nft` that has passed the check. */
  #checkedProgram: string | undefined;
  #isRoutingPossible = false;
  /** Whether the kernel has tables for bridges. Undefined until the first write. */
  #hasBridges: boolean | undefined;
  /**
   * The tables of the last write, and how the kernel listed them then. Null if the write failed.
   */
  #written: { readonly tables: readonly Table[]; readonly listing: Promise<string | null> } | null =
    null;

  /** `node` makes the table's name unique, because several nodes can share a machine. */
  constructor(node: string) {
    this.#table = `tendril-${node}`;
  }

  async findObstacle(): Promise<string | null> {
    if (process.getuid?.() !== 0) return 'run tendril as root on Linux, with nftables';
    const program = stampOfNft();
    if (program === undefined) return INSTALL_NFT;
    if (program === this.#checkedProgram) return null;
    try {
      await this.#check('inet');
      this.#checkedProgram = program;
      return null;
    } catch (error) {
      return obstacleOf(error);
    }
  }

  async findKeptPortObstacle(): Promise<string | null> {
    const sample = SAMPLE.map((rules) => {
      return { ...rules, services: rules.services.map((one) => ({ ...one, keepsPort: true })) };
    });
    return await this.#check('inet', sample).then(() => null, obstacleOf);
  }

  async canFilterSources(sourceFilter: SourceFilter): Promise<boolean> {
    if ((await this.findObstacle()) !== null) return false;
    // Podman names its bridges differently, and a rootless or remote engine has no local bridges.
    const devices = readFileSync('/proc/net/dev', 'utf8');
    if (!sourceFilter.bridges.every((bridge) => devices.includes(`${bridge}:`))) return false;
    const sample = { client: { address: null }, services: [], closed: [], sourceFilter };
    return (await this.#check('inet', [sample]).then(() => null, obstacleOf)) === null;
  }

  async replace(rules: readonly InstanceRules[]): Promise<void> {
    this.#written = null;
    const families: Family[] = (await this.#findBridges()) ? ['inet', 'bridge'] : ['inet'];
    const own = await Promise.all(rules.map(withOwnGateway));
    const all = families.map((family) => tableOf(family, this.#table, own));
    await run('nft', ['-f', '-'], all.map(({ text }) => text).join('')).catch(throwFirewallError);
    const tables = all.filter(({ objects }) => objects > 0);
    // List the tables in the background, so that starting an instance does not wait for it.
    this.#written = { tables, listing: this.#list(tables).catch(() => null) };
  }

  async isIntact(): Promise<boolean> {
    const written = this.#written;
    const expected = (await written?.listing) ?? null;
    return written !== null && expected !== null && expected === (await this.#list(written.tables));
  }

  watch(listener: FirewallListener): () => void {
    // The parent-death signal terminates the monitor if this program is killed.
    const monitor = spawn('setpriv', ['--pdeathsig', 'TERM', 'nft', 'monitor'], {
      env: ENV,
      stdio: ['ignore', 'pipe', 'ignore'],
    });
    const ended = () => listener.ended();
    monitor.on('error', () => undefined).once('close', ended);
    monitor.stdout?.on('data', () => listener.changed());
    return () => {
      monitor.off('close', ended).kill();
      monitor.stdout?.destroy();
    };
  }

  async closeInside(
    client: ContainerClient,
    closed: readonly ClosedPort[],
  ): Promise<string | null> {
    const { address, gateway, subnets } = client;
    const namespace = namespaceOf(client);
    if (!address || !gateway || !namespace || !(await isOwnAddress(gateway)))
      return 'the container is not on a bridge of this machine';
    const text = containerRulesetOf({ address, gateway, subnets }, closed);
    for (let attempt = 1; ; attempt += 1) {
      try {
        await run('nsenter', [`--net=${namespace}`, 'nft', '-f', '-'], text);
        return (await this.#findBridges()) ? null : 'the kernel lacks nftables for bridges';
      } catch (error) {
        if (!existsSync(namespace)) return null; // it has exited
        if (systemCode(error) === 'ENOENT') return problemOf(error);
        if (hasExited(error) || attempt === CLOSE_ATTEMPTS) throwFirewallError(error);
      }
    }
  }

  /** A failure is not remembered, because it may be a timeout on a busy machine. */
  async #canRoute(): Promise<boolean> {
    if (this.#isRoutingPossible || process.getuid?.() !== 0) return this.#isRoutingPossible;
    // A SYN cookie has no socket, so the rules could not tell who has responded.
    const cookies = '/proc/sys/net/ipv4/tcp_syncookies';
    if (existsSync(cookies) && readFileSync(cookies, 'utf8').trim() === '2') return false;
    const tables = (['inet', 'bridge'] as const).map(
      (family) => tableOf(family, this.#table, ROUTED_SAMPLE).text,
    );
    if (await succeeds(run('nft', ['--check', '-f', '-'], tables.join(''))))
      this.#isRoutingPossible = this.#hasBridges = true;
    return this.#isRoutingPossible;
  }

  async #locate(container: ContainerClient): Promise<TargetLocation | null> {
    const { address, gateway } = container;
    if (!address || !gateway || !(await isOwnAddress(gateway))) return null;
    const device = (await findBridgePorts(container)).get(address);
    return device === undefined ? null : { address, gateway, device };
  }

  async #findBridges(): Promise<boolean> {
    this.#hasBridges ??= (await this.#check('bridge').then(() => null, obstacleOf)) === null;
    return this.#hasBridges;
  }

  #check(family: Family, sample = SAMPLE): Promise<string> {
    return run('nft', ['--check', '-f', '-'], tableOf(family, this.#table, sample).text);
  }

  /**
   * Returns the kernel's listing of the tables, or null if a table is missing or has a different
   * number of rules than were written.
   */
  async #list(tables: readonly Table[]): Promise<string | null> {
    let listing = '';
    for (const { family, objects } of tables) {
      const text = await run('nft', ['--handle', 'list', 'table', family, this.#table]).catch(
        (error: unknown) =>
          problemOf(error).includes('No such file or directory') ? '' : throwFirewallError(error),
      );
      if (text.split('# handle ').length - 1 !== objects) return null;
      listing += text;
    }
    return listing;
  }
}

/**
 * Keeps the gateway in the rules only if it is an address of this machine. An engine can be
 * configured with the LAN's router as its gateway, and the router's frames must not be dropped.
 */
async function withOwnGateway(rules: InstanceRules): Promise<InstanceRules> {
  const { client, closed } = rules;
  if ('uid' in client || !client.gateway || closed.length === 0) return rules;
  if (await isOwnAddress(client.gateway)) return rules;
  return { ...rules, client: { ...client, gateway: undefined, startsIn: undefined } };
}

/**
 * What a failed probe says about this machine. Throws if nft has not exited by itself, as after a
 * timeout, so that the caller retries instead of continuing without rules.
 */
function obstacleOf(error: unknown): string {
  return hasExited(error) ? problemOf(error) : throwFirewallError(error);
}

/** Changes when `nft` is replaced. Undefined if it is not installed. */
function stampOfNft(): string | undefined {
  for (const folder of ENV.PATH.split(':')) {
    const found = statSync(`${folder}/nft`, { throwIfNoEntry: false });
    if (found) return `${found.ino} ${found.ctimeMs}`;
  }
  return undefined;
}

/** Whether the program has failed by itself or could not be started, so that a retry is useless. */
function hasExited(error: unknown): boolean {
  const { code } = error as { readonly code?: unknown };
  return typeof code === 'number' || code === 'ENOENT' || code === 'EACCES';
}

function throwFirewallError(error: unknown): never {
  throw new CodedError('runtime_failed', `cannot manage the firewall rules: ${problemOf(error)}`);
}

function succeeds(action: Promise<unknown>): Promise<boolean> {
  return action.then(
    () => true,
    () => false,
  );
}

/**
 * Tests whether `host` is an address of this machine by listening on it. `os.networkInterfaces` is
 * not enough, because it omits a bridge until its first container is up.
 */
export function isOwnAddress(host: string): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer((socket) => socket.destroy()).on('error', () => resolve(false));
    server.listen({ host, port: 0 }, () => server.close(() => resolve(true)));
  });
}

export function problemOf(error: unknown): string {
  const { code, killed, message, path, stderr } = error as Readonly<Record<string, unknown>>;
  if (code === 'ENOENT' && path === 'nsenter')
    return 'nsenter is not installed; it is part of util-linux';
  if (code === 'ENOENT') return INSTALL_NFT;
  if (killed) return String(message);
  const [line] = String(stderr || error)
    .trim()
    .split('\n', 1);
  return `nft failed: ${line}`;
}
