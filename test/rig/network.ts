/**
 * A network of its own for each process: network namespaces, connected by a switch (switch.ts). A
 * test can delay the packets between two hosts, or drop them, in one direction or in both. The
 * machine's own network is not changed, and no packet leaves the machine. The test reaches servers
 * inside through a port on loopback, and network-guard.cjs refuses its direct connections.
 */
import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { must } from '../../src/core/base/assert.ts';
import { buildProgram } from './child-program.ts';
import type { SwitchCommand } from './switch.ts';

const run = promisify(execFile);
/** Benchmarks bundle this file, so its own folder is not known. */
const RIG = join(import.meta.dirname, '../../test/rig');
const GUARD = join(RIG, 'network-guard.cjs');

/** The private network of each router, until it is renumbered. */
const FIRST_PREFIX = '192.168.1.';
/** Without its own address, a bridge takes that of a port, which changes in `plugIn`. */
const ROUTER_MAC = '02:00:00:00:00:01';

/** Counts the networks of this process, so that several can exist at once. */
let opened = 0;

/** Where a process lives. */
export interface NetworkHost {
  /** In front of its command line. */
  readonly command: readonly string[];
  /** Without a router, the only address in its /24, so that users are told apart. */
  readonly address: string;
  /** A port on the test's loopback that leads to this one. */
  entrance(port: number): Promise<number>;
}

/** The packets from one host to another. */
interface Link {
  readonly from: number;
  readonly to: number;
  delayMs: number;
  isCut: boolean;
}

/** The environment for a Node process outside of the network that may learn its addresses. */
export function withNetworkGuard(env: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  return { ...env, NODE_OPTIONS: `${env.NODE_OPTIONS ?? ''} --require ${JSON.stringify(GUARD)}` };
}

export class Network {
  readonly #prefix: string;
  readonly #directory: string;
  readonly #switch: SwitchProcess;
  /** The number of each host. */
  readonly #numbers = new Map<string, number>();
  readonly #links = new Map<string, Link>();
  /** The hosts behind each router. */
  readonly #sites = new Map<string, Promise<string[]>>();
  /** Where each host behind a router is plugged in. */
  readonly #sockets = new Map<string, { readonly router: string; readonly number: number }>();
  /** The networks of renumbered routers. Null while a router gives out no addresses. */
  readonly #prefixes = new Map<string, string | null>();
  readonly #relays: ChildProcess[] = [];
  readonly #servers: Server[] = [];

  private constructor(prefix: string, directory: string, links: SwitchProcess) {
    this.#prefix = prefix;
    this.#directory = directory;
    this.#switch = links;
  }

  static async open(): Promise<Network> {
    createRequire(import.meta.url)(GUARD);
    const program = await buildProgram(join(RIG, 'switch.ts'));
    const prefix = `tdl${process.pid}.${++opened}`;
    await ip('netns', 'add', prefix);
    const directory = await mkdtemp(join(tmpdir(), 'tendril-net-'));
    const links = new SwitchProcess([...enter(prefix), process.execPath, program]);
    return new Network(prefix, directory, links);
  }

  async add(name: string): Promise<NetworkHost> {
    const space = this.#space(name);
    const number = this.#numbers.size + 1;
    // Of the range for benchmarks, which routers do not forward (RFC 2544).
    const address = `198.18.${number}.1`;
    this.#numbers.set(name, number);
    const device = `link${number}`;
    // The switch numbers the devices in this order, also if hosts are added at the same time.
    const isMade = this.#switch.send({ device });
    await ip('netns', 'add', space);
    await isMade;
    await ip('-n', this.#prefix, 'link', 'set', device, 'netns', space, 'name', 'out');
    await ip('-n', space, 'link', 'set', 'lo', 'up');
    await ip('-n', space, 'address', 'add', `${address}/16`, 'dev', 'out');
    await ip('-n', space, 'link', 'set', 'out', 'up');
    return this.#host(name, address);
  }

  /**
   * A host in the private network of a router, which masquerades it. The router is a host of this
   * network, and is added with its first host. All private networks have the same addresses.
   */
  async addBehind(router: string, name: string): Promise<NetworkHost> {
    const site = this.#sites.get(router) ?? this.#addRouter(router).then((): string[] => []);
    this.#sites.set(router, site);
    const number = (await site).push(name) + 1;
    this.#sockets.set(name, { router, number });
    await this.plugIn(name);
    return this.#host(name, `${FIRST_PREFIX}${number}`);
  }

  /** Disconnects a host without notice to its peers, as a power cut does. */
  async unplug(name: string): Promise<void> {
    await ip('-n', this.#space(name), 'link', 'set', 'out', 'down');
  }

  /**
   * Reconnects a host. A host behind a router gets a new namespace with the same address, so its
   * firewall rules and bridges are gone, as after a boot.
   */
  async plugIn(name: string): Promise<void> {
    const space = this.#space(name);
    const socket = this.#sockets.get(name);
    if (!socket) return void (await ip('-n', space, 'link', 'set', 'out', 'up'));
    const [outside, device] = [this.#space(socket.router), `lan${socket.number}`];
    if (existsSync(this.pathOf(name))) {
      await ip('-n', outside, 'link', 'delete', device);
      await ip('netns', 'delete', space);
    }
    // A fixed hardware address keeps the ARP caches of its neighbours valid.
    const hardwareAddress = `02:00:00:00:00:${socket.number.toString(16).padStart(2, '0')}`;
    await ip('netns', 'add', space);
    await ip('-n', outside, 'link', 'add', device, 'type', 'veth', 'peer', 'out', 'netns', space);
    await ip('-n', outside, 'link', 'set', device, 'master', 'lan', 'up');
    await ip('-n', space, 'link', 'set', 'lo', 'up');
    await ip('-n', space, 'link', 'set', 'out', 'address', hardwareAddress, 'up');
    await this.#assignAddress(socket.router, name, socket.number);
  }

  /**
   * Moves a router and its hosts to the network `prefix`, such as `10.1.2.` or `fd12::`, as a new
   * router does. With null, the hosts have no address, as before DHCP.
   */
  async renumber(router: string, prefix: string | null): Promise<void> {
    this.#prefixes.set(router, prefix);
    await this.#assignAddress(router, router, 1);
    for (const [name, socket] of this.#sockets)
      if (socket.router === router) await this.#assignAddress(router, name, socket.number);
  }

  /** Gives the router or one of its hosts its address in the router's current network. */
  async #assignAddress(router: string, name: string, number: number): Promise<void> {
    const prefix = this.#prefixes.has(router) ? this.#prefixes.get(router) : FIRST_PREFIX;
    const [space, device] = [this.#space(name), name === router ? 'lan' : 'out'];
    await ip('-n', space, 'address', 'flush', 'dev', device, 'scope', 'global');
    if (!prefix) return;
    const address = `${prefix}${number}/${prefix.includes(':') ? '64 nodad' : '24'}`.split(' ');
    await ip('-n', space, 'address', 'add', ...address, 'dev', device);
    if (name !== router) await ip('-n', space, 'route', 'replace', 'default', 'via', `${prefix}1`);
  }

  /** Like the `entrance` of a host, but it keeps working when the host's address changes. */
  entranceToLoopback(name: string, port: number): Promise<number> {
    return this.#entrance(name, { command: enter(this.#space(name)), address: '127.0.0.1', port });
  }

  /** Forwards a port on the host's loopback to the same port on the test's loopback. */
  async forwardToTest(name: string, port: number): Promise<void> {
    // A socket stays in the namespace that it was created in, whichever process holds it.
    const script = `const server = net.createServer();
server.listen(${port}, '127.0.0.1', () => process.send('listening', server));`;
    const [program = '', ...words] = [...enter(this.#space(name)), process.execPath, '-e', script];
    const child = spawn(program, words, { stdio: ['ignore', 'ignore', 'inherit', 'ipc'] });
    const server: Server = (await once(child, 'message'))[1];
    this.#servers.push(server.on('connection', (near) => splice(near, connect(port, '127.0.0.1'))));
    child.kill();
    await once(child, 'exit');
  }

  async #addRouter(name: string): Promise<void> {
    await this.add(name);
    const space = this.#space(name);
    await ip('-n', space, 'link', 'add', 'lan', 'up', 'address', ROUTER_MAC, 'type', 'bridge');
    await this.#assignAddress(name, name, 1);
    await this.#runAt(name, 'sh', '-c', 'echo 1 > /proc/sys/net/ipv4/ip_forward');
    const chain = 'type nat hook postrouting priority 100; oifname "out" masquerade;';
    await this.#runAt(name, 'nft', `table ip router { chain out { ${chain} }; }`);
  }

  /**
   * Makes a router forget connections after this many seconds without a packet, and silently drop
   * their later packets. With `isLenient`, a packet from inside creates the mapping again.
   */
  async forgetIdle(router: string, seconds: number, isLenient = false): Promise<void> {
    const settings = [`timeout_established=${seconds}`, `loose=${isLenient ? 1 : 0}`];
    const names = settings.map((setting) => `net.netfilter.nf_conntrack_tcp_${setting}`);
    await this.#runAt(router, 'sysctl', '-qw', ...names);
    const forward = 'type filter hook forward priority 0; ct state invalid drop;';
    const input = 'type filter hook input priority 0; ip protocol tcp drop;';
    const chains = `chain through { ${forward} }; chain in { ${input} };`;
    await this.#runAt(router, 'nft', `table ip forget { ${chains} }`);
  }

  /** Starts counting a host's IPv4 bytes in both directions. The result reads the count. */
  async countBytes(name: string): Promise<() => Promise<number>> {
    const chain = (hook: string, device: string) =>
      `chain ${hook} { type filter hook ${hook} priority 0; ${device} "out" counter name total; };`;
    const chains = `${chain('input', 'iifname')} ${chain('output', 'oifname')}`;
    await this.#runAt(name, 'nft', `table ip count { counter total {}; ${chains} }`);
    const [program = '', ...words] = enter(this.#space(name));
    return async () => {
      const { stdout } = await run(program, [...words, 'nft', 'list counter ip count total']);
      return Number(/bytes (\d+)/.exec(stdout)?.[1]);
    };
  }

  /** The file of the host's network namespace. */
  pathOf(name: string): string {
    return `/run/netns/${this.#space(name)}`;
  }

  /** The host drops all packets from this address, until the result is called. */
  async dropFrom(name: string, address: string): Promise<() => Promise<void>> {
    const chain = `type filter hook input priority 0; ip saddr ${address} drop;`;
    await this.#runAt(name, 'nft', `table ip cut { chain in { ${chain} }; }`);
    return () => this.#runAt(name, 'nft', 'delete table ip cut');
  }

  async #runAt(name: string, ...command: string[]): Promise<void> {
    const [program = '', ...words] = [...enter(this.#space(name)), ...command];
    await run(program, words);
  }

  #host(name: string, address: string): NetworkHost {
    const command = enter(this.#space(name));
    return {
      command,
      address,
      entrance: (port) => this.#entrance(name, { command, address, port }),
    };
  }

  async #entrance(
    name: string,
    to: { command: readonly string[]; address: string; port: number },
  ): Promise<number> {
    const path = join(this.#directory, `${name}.sock`);
    const [program = '', ...words] = [...to.command, process.execPath, join(RIG, 'relay.mjs')];
    const relay = spawn(program, [...words, path, to.address, String(to.port)], {
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    this.#relays.push(relay);
    await once(relay.stdout, 'data');
    const server = createServer((near) => splice(near, connect(path)));
    server.listen(0, '127.0.0.1');
    await once(server, 'listening');
    this.#servers.push(server);
    return (server.address() as AddressInfo).port;
  }

  /** Delays all packets between two hosts by this time, in each direction. */
  async setDelay(one: string, other: string, delayMs: number): Promise<void> {
    await this.#change([this.#link(one, other), this.#link(other, one)], { delayMs });
  }

  /** Limits what the host sends. As in many routers, up to 400 ms of packets wait in a queue. */
  limitRate(name: string, megabits: number): Promise<void> {
    const queue = `tbf rate ${megabits}mbit burst 32k latency 400ms`.split(' ');
    return this.#runAt(name, 'tc', 'qdisc', 'replace', 'dev', 'out', 'root', ...queue);
  }

  /** Limits what a router forwards to its hosts, until the result is called. */
  async limitDownlink(router: string, kilobits: number): Promise<() => Promise<void>> {
    const queue = `tbf rate ${kilobits}kbit burst 16k latency 400ms`.split(' ');
    await this.#runAt(router, 'tc', 'qdisc', 'add', 'dev', 'lan', 'root', ...queue);
    return () => this.#runAt(router, 'tc', 'qdisc', 'delete', 'dev', 'lan', 'root');
  }

  /** The bytes that a router has sent to its hosts so far, including packet headers. */
  async readDownlinkBytes(router: string): Promise<number> {
    const { stdout } = await run('nsenter', [
      `--net=${this.pathOf(router)}`,
      'cat',
      '/proc/net/dev',
    ]);
    return Number(/ lan:(?: *\d+ ){8} *(\d+)/.exec(stdout)?.[1]);
  }

  /** Cuts or restores the link between two hosts, in both directions. */
  async setCut(one: string, other: string, isCut: boolean): Promise<void> {
    await this.#change([this.#link(one, other), this.#link(other, one)], { isCut });
  }

  /** Drops the packets that `from` sends to `to`. */
  async cutOneWay(from: string, to: string): Promise<void> {
    await this.#change([this.#link(from, to)], { isCut: true });
  }

  /** Drops all packets between these and the others, in both directions. */
  async cut(some: readonly string[]): Promise<void> {
    const others = [...this.#numbers.keys()].filter((name) => !some.includes(name));
    const links = some.flatMap((one) =>
      others.flatMap((other) => [this.#link(one, other), this.#link(other, one)]),
    );
    await this.#change(links, { isCut: true });
  }

  /** Ends all cuts. The delays stay. */
  async heal(): Promise<void> {
    await this.#change([...this.#links.values()], { isCut: false });
  }

  async close(): Promise<void> {
    for (const relay of this.#relays) relay.kill();
    for (const server of this.#servers) server.close();
    await this.#switch.stop();
    const behind = (await Promise.all(this.#sites.values())).flat();
    for (const name of [...this.#numbers.keys(), ...behind])
      await ip('netns', 'delete', this.#space(name));
    await ip('netns', 'delete', this.#prefix);
    await rm(this.#directory, { recursive: true });
  }

  #link(from: string, to: string): Link {
    const key = `${from} ${to}`;
    const numberOf = (name: string) => must(this.#numbers.get(name), `a host ${name}`);
    const link = this.#links.get(key) ?? {
      from: numberOf(from),
      to: numberOf(to),
      delayMs: 0,
      isCut: false,
    };
    this.#links.set(key, link);
    return link;
  }

  async #change(links: readonly Link[], change: Partial<Link>): Promise<void> {
    for (const link of links) Object.assign(link, change);
    await this.#switch.send({
      links: links.map(({ from, to, delayMs, isCut }) => ({
        from,
        to,
        delayMs: isCut ? null : delayMs,
      })),
    });
  }

  #space(name: string): string {
    return `${this.#prefix}-${name}`;
  }
}

class SwitchProcess {
  readonly #process: ChildProcess;
  readonly #pending: { readonly resolve: () => void; readonly reject: (error: Error) => void }[] =
    [];

  constructor([program = '', ...words]: readonly string[]) {
    this.#process = spawn(program, words, { stdio: ['pipe', 'pipe', 'inherit'] });
    this.#process.stdout?.on('data', (lines: Buffer) => {
      for (const _ of lines) this.#pending.shift()?.resolve();
    });
    this.#process.on('exit', () => {
      for (const { reject } of this.#pending) reject(new Error('the switch has ended'));
    });
  }

  /** Resolves when the switch has carried out the command. */
  send(command: SwitchCommand): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#pending.push({ resolve, reject });
      this.#process.stdin?.write(`${JSON.stringify(command)}\n`);
    });
  }

  async stop(): Promise<void> {
    if (this.#process.exitCode !== null || this.#process.signalCode !== null) return;
    const ended = once(this.#process, 'exit');
    this.#process.stdin?.end();
    await ended;
  }
}

function splice(near: Socket, far: Socket): void {
  near.on('error', () => undefined).on('close', () => far.destroy());
  far.on('error', () => undefined).on('close', () => near.destroySoon());
  // Nagle's algorithm would add 40 ms to each response that arrives in two parts.
  for (const socket of [near, far]) socket.setNoDelay();
  near.pipe(far).pipe(near);
}

/** Runs the following program in this network namespace. */
function enter(space: string): readonly string[] {
  return ['nsenter', `--net=/run/netns/${space}`];
}

function ip(...words: string[]): Promise<unknown> {
  return run('ip', words);
}
