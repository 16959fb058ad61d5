/**
 * Two nodes, `near` and `far`, and users with real clients (ADR 0047). Services start on `far`,
 * and a user is moved to `near` once its link to `far` is slow.
 */
import { once } from 'node:events';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { must } from '../../src/core/base/assert.ts';
import { type ServiceManifest, serviceSchema } from '../../src/core/model/spec/service.ts';
import { type ProgramRun, runProgram } from './child-program.ts';
import { type Deployment, startDeployment } from './deployment.ts';
import { Network, type NetworkHost } from './network.ts';

/** Benchmarks bundle this file, so its own folder is not known. */
const CHECKOUT = join(import.meta.dirname, '../..');
const ZONE = 'edge.test';
const BERLIN = { latitude: 52.52, longitude: 13.4 };
const POSITIONS = { far: '52.52,13.40', near: '48.14,11.58' };
/** In each direction. */
const SLOW_MS = 60;

/** Knows nothing of Tendril, and keeps connections open. */
export const PLAIN_SERVER = `import http.server, os
class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = 'HTTP/1.1'
    def do_GET(self):
        body = os.environ['NODE'].encode()
        self.wfile.write(b'HTTP/1.1 200 OK\\r\\nContent-Length: %d\\r\\n\\r\\n%s' % (len(body), body))
http.server.ThreadingHTTPServer(('', int(os.environ['PORT'])), Handler).serve_forever()
`;

export type ClientKind =
  'library' | 'keep-alive' | 'http2' | 'websocket' | 'chromium' | 'chromium-library';

export interface HandoverOptions {
  /**
   * `one site` has both nodes in the cluster `city`, which answers DNS queries. With `two sites`,
   * each node has its own cluster, and the root moves users and answers.
   */
  readonly layout: 'one site' | 'two sites';
  /** Prepares the host of a node. */
  readonly prepare?: (role: 'far' | 'near', host: NetworkHost) => Promise<NetworkHost>;
}

export class MovingUser {
  readonly name: string;
  readonly network: string;
  readonly #run: ProgramRun;

  constructor(name: string, { address }: NetworkHost, run: ProgramRun) {
    this.name = name;
    this.network = address.replace(/\d+$/, '0/24');
    this.#run = run;
  }

  /** The node that has answered each request, or what went wrong. */
  get answers(): readonly { readonly atMs: number; readonly text: string }[] {
    return this.#run.lines.map((line) => ({
      atMs: Number.parseInt(line, 10),
      text: line.slice(line.indexOf(' ') + 1),
    }));
  }

  get failures(): readonly string[] {
    return this.answers.map(({ text }) => text).filter((text) => text.startsWith('failed'));
  }

  /** Throws if the program has ended. */
  async lastAnswer(): Promise<string | undefined> {
    if (this.#run.process.exitCode !== null) throw new Error((await this.#run.ended).stderr);
    return this.answers.at(-1)?.text;
  }

  async stop(): Promise<void> {
    const { process } = this.#run;
    if (process.exitCode === null && process.kill()) await once(process, 'exit');
  }
}

export class HandoverRig {
  readonly site: Deployment;
  readonly network: Network;
  /** The orchestrator that moves users, and the names of the nodes. */
  readonly names: { readonly decider: string; readonly far: string; readonly near: string };
  /** A host that is located at `far`, whereas all users are at `near`. */
  readonly resolver: NetworkHost;
  readonly #directory: string;
  readonly #users: MovingUser[] = [];
  #hosts = 0;

  private constructor(
    parts: Pick<HandoverRig, 'site' | 'network' | 'names' | 'resolver'>,
    directory: string,
  ) {
    this.site = parts.site;
    this.network = parts.network;
    this.names = parts.names;
    this.resolver = parts.resolver;
    this.#directory = directory;
  }

  static async start({ layout, prepare }: HandoverOptions): Promise<HandoverRig> {
    const isOneSite = layout === 'one site';
    const names = isOneSite
      ? { decider: 'city', far: 'city-1', near: 'city-2' }
      : { decider: 'root', far: 'berlin-1', near: 'munich-1' };
    const roleOf = (name: string) => (['far', 'near'] as const).find((one) => names[one] === name);
    const directory = await mkdtemp(join(tmpdir(), 'tendril-handover-'));
    const [loadFile, positionsFile] = [join(directory, 'load'), join(directory, 'users.csv')];
    // Other tests may use all of the machine.
    await writeFile(loadFile, JSON.stringify({ cpu: 0.1, memory: 0.1, disk: 0.1 }));
    const network = await Network.open();
    const resolver = await network.add('resolver');
    const positions = `198.18.0.0/16,${POSITIONS.near}\n${resolver.address.replace(/1$/, '0/24')},${POSITIONS.far}\n`;
    await writeFile(positionsFile, positions);
    const flags = (name: string) => {
      const role = roleOf(name);
      if (role) return ['--position', POSITIONS[role], '--load-from', loadFile];
      const dns = name === names.decider ? ['--dns', '0.0.0.0:53', '--dns-zone', ZONE] : [];
      return [...dns, '--user-positions', positionsFile];
    };
    const add = async (name: string) => {
      const [role, host] = [roleOf(name), await network.add(name)];
      return role && prepare ? prepare(role, host) : host;
    };
    const clusters = isOneSite ? { city: 2 } : { berlin: 1, munich: 1 };
    const site = await startDeployment({ clusters, network: { add }, flags });
    return new HandoverRig({ site, network, names, resolver }, directory);
  }

  /** moving-service.mjs, which uses the library. It serves HTTP/2 on the next port. */
  async applyAware(name: string, port: number): Promise<void> {
    const read = (path: string) => readFile(join(CHECKOUT, path), 'utf8');
    const script = await read('test/rig/moving-service.mjs');
    await this.apply(name, {
      runtime: 'javascript',
      script: script.replace('../../library/', './'),
      files: [{ path: 'tendril-server.mjs', text: await read('library/tendril-server.mjs') }],
      ports: [
        { name: 'http', hostPort: port },
        { name: 'h2', hostPort: port + 1 },
      ],
    });
  }

  applyPlain(name: string, port: number, rules: object = {}): Promise<void> {
    const ports = [{ hostPort: port }];
    return this.apply(name, { runtime: 'python', script: PLAIN_SERVER, ports }, rules);
  }

  async apply(name: string, spec: Partial<ServiceManifest['spec']>, rules = {}): Promise<void> {
    const manifest = serviceSchema.parse({
      apiVersion: 'tendril/v1',
      kind: 'Service',
      metadata: { name },
      spec: {
        env: { NODE: '\u0024{node.name}' },
        resources: { cpu: 0.1, memory: '128Mi' },
        placement: { near: BERLIN, policy: 'nearest' },
        stopGrace: '100ms',
        selfOrganising: { max: 4, latency: '80ms', ...rules },
        ...spec,
      },
    });
    await this.site.api('root').apply([manifest], { dryRun: false });
    const isReady = async () => (await this.site.api('root').instances(name)).some((i) => i.ready);
    await this.site.until(`${name} is ready`, isReady, 60_000);
  }

  /** Starts a user on a host of its own, and resolves when `far` serves it. */
  async startUser(kind: ClientKind, service: string, port: number, nameServer?: string) {
    const name = `user-${++this.#hosts}`;
    const host = await this.network.add(name);
    const resolvConf = join(this.#directory, name);
    await writeFile(resolvConf, `nameserver ${nameServer ?? this.addressOf(this.names.decider)}\n`);
    const withResolver = ['-m', 'sh', '-c', 'mount --bind "$0" /etc/resolv.conf && exec "$@"'];
    const program = [process.execPath, join(CHECKOUT, 'test/rig/moving-user.mjs')];
    const command = [...host.command, ...program, kind, `http://${service}.${ZONE}:${port}`];
    const run = runProgram(['unshare', ...withResolver, resolvConf, ...command]);
    const user = new MovingUser(name, host, run);
    this.#users.push(user);
    await this.untilServed(user, 'far', 90_000);
    return user;
  }

  addressOf(name: string): string {
    return must(this.site.node(name).place, name).address;
  }

  slowDown({ name }: MovingUser): Promise<void> {
    return this.network.setDelay(name, this.names.far, SLOW_MS);
  }

  /** Returns when the user got its first response from the node. */
  async untilServed(user: MovingUser, role: 'far' | 'near', boundMs: number): Promise<number> {
    const node = this.names[role];
    const isServed = async () => (await user.lastAnswer()) === node;
    await this.site.until(`${node} serves ${user.name}`, isServed, boundMs);
    return must(user.answers.find(({ text }) => text === node)?.atMs, 'a response');
  }

  /** Waits for the event that goes on like this after "users of NETWORK". */
  untilEvent({ network }: MovingUser, words: string, boundMs: number) {
    const find = async () =>
      (await this.site.api(this.names.decider).events()).find(({ message }) =>
        message.startsWith(`users of ${network} ${words}`),
      );
    return this.site.until(`users of ${network} ${words}`, find, boundMs);
  }

  async close(): Promise<void> {
    await Promise.all(this.#users.map((user) => user.stop()));
    await this.network.heal();
    await this.site.close();
    await this.network.close();
    await rm(this.#directory, { recursive: true });
  }
}
