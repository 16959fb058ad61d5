/**
 * A shop with a LAN in a network namespace, emulated boxes, a root behind its router, a Compose
 * project with Postgres, and a till that sells all the time.
 */
import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { openSync } from 'node:fs';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { promisify } from 'node:util';
import type { PairView } from '../../src/features/pairs/core/schema.ts';
import { type BoxFiles, buildGuestFiles, PairGuest } from './pair-guest.ts';
import { buildPostgresImage, POSTGRES_DATA } from './postgres-image.ts';
import { PROGRAM } from './tendril-process.ts';
import { until } from './until.ts';

const run = promisify(execFile);
export const FLOATING = '192.168.77.10';
export const WAIT_MS = 420_000;
const ROOT = '10.77.0.1';

const COMPOSE = `name: shop
services:
  db:
    image: localhost/postgres:test
    restart: always
    environment: { POSTGRES_HOST_AUTH_METHOD: trust }
    ports: ["5432:5432"]
    volumes: ["pgdata:${POSTGRES_DATA}", "empty:/empty"]
volumes: { empty: {}, pgdata: {} }
`;

export class PairShop {
  folder = '';
  files!: BoxFiles;
  readonly boxes: PairGuest[] = [];
  /** The acknowledged sales, and when the last one was. */
  readonly sales: number[] = [];
  soldAtMs = 0;
  readonly #namespace = `tendril-pair-${process.pid}`;
  readonly #inLan = ['ip', 'netns', 'exec', this.#namespace];
  #root: ChildProcess | null = null;
  #till: ChildProcess | null = null;
  #tills = 0;

  /** Resolves with the only box of the site `ulm`, which is selling at its own address. */
  async open(): Promise<PairGuest> {
    this.folder = await mkdtemp(join(tmpdir(), 'tendril-pair-'));
    this.files = await buildGuestFiles(this.folder);
    await run('ip', ['netns', 'add', this.#namespace]);
    await this.lan(`ip link set lo up; ip address add ${ROOT}/32 dev lo
      ip link add lan address 52:54:00:00:00:01 type bridge; ip link set lan up
      ip link add direct type bridge; ip link set direct up
      ip address add 192.168.77.1/24 dev lan`);
    const [box] = await Promise.all([this.addBox('box-a'), this.startRoot()]);
    const token = await this.tendril('token create --role site --name ulm');
    await box.startTendril(`--name ulm --parent https://${ROOT}:7443`, token.trim());
    await this.tendril(
      `image push localhost/postgres:test --archive ${(await buildPostgresImage()).archive}`,
    );
    await writeFile(join(this.folder, 'compose.yaml'), COMPOSE);
    await this.until('ulm has joined', async () => (await this.site()).counts.onlineNodes === 1);
    await this.tendril('apply -f compose.yaml --per-site --wait --timeout 7m');
    const create = 'create table if not exists sales (id int primary key)';
    await this.until('Postgres answers', () =>
      this.query('192.168.77.11', create).then(() => true),
    );
    return box;
  }

  async close(): Promise<void> {
    this.stopTill();
    await Promise.all([this.stopRoot(), ...this.boxes.map((box) => box.cutPower())]);
    await run('ip', ['netns', 'delete', this.#namespace]).catch(() => undefined);
    await rm(this.folder, { recursive: true, force: true });
  }

  async addBox(name: string): Promise<PairGuest> {
    const { files, folder } = this;
    const address = `192.168.77.${11 + this.boxes.length}`;
    const box = new PairGuest({ name, address, folder, files, inLan: this.#inLan });
    this.boxes.push(box);
    await this.lan(`ip tuntap add ${name} mode tap; ip link set ${name} master lan up
      ip tuntap add ${name}-direct mode tap; ip link set ${name}-direct master direct up`);
    await box.powerOn();
    return box;
  }

  async startRoot(): Promise<void> {
    const flags = `up --name root --no-worker --data-dir root --advertise ${ROOT}`.split(' ');
    const log = openSync(join(this.folder, 'root.log'), 'a');
    const [program = '', ...words] = [...this.#inLan, process.execPath, PROGRAM, ...flags];
    this.#root = spawn(program, words, { ...this.#options, stdio: ['ignore', log, log] });
    await this.until('the root answers', () => this.tendril('get sites').then(() => true));
  }

  async stopRoot(): Promise<void> {
    const root = this.#root;
    this.#root = null;
    if (root?.kill()) await once(root, 'exit');
  }

  get #options() {
    const { folder } = this;
    return { cwd: folder, env: { PATH: process.env.PATH, HOME: folder }, maxBuffer: 2 ** 27 };
  }

  /** Runs a script in the namespace, as the router. */
  async lan(script: string): Promise<string> {
    const [program = '', ...words] = [...this.#inLan, 'sh', '-ec', script];
    return (await run(program, words, this.#options)).stdout;
  }

  /** Runs a command at the desk, and resolves with its standard output. */
  tendril(line: string): Promise<string> {
    return this.lan(`${process.execPath} ${PROGRAM} ${line}`);
  }

  async site() {
    return JSON.parse(await this.tendril('get site ulm -o json'));
  }

  /** The pair as the agent of a box sees it. Perl starts much faster than Node in emulation. */
  async pairAt(box: PairGuest): Promise<PairView> {
    const script = String.raw`perl -e 'socket S, 1, 1, 0; connect S, pack "S Z*", 1, $ARGV[0] or die;
      syswrite S, qq({"type":"status"}\n); print <S>' /run/tendril-pair/agent.sock`;
    return JSON.parse(await box.sh(script, 10_000)).value.pair;
  }

  /** Resolves with the active box and the standby. */
  async untilMirrored(takeover: PairView['takeover'] = 'parent'): Promise<[PairGuest, PairGuest]> {
    const boxes = this.boxes.filter(({ isOn }) => isOn);
    const isReady = (pair: PairView) => pair.state === 'mirrored' && pair.takeover === takeover;
    let active = '';
    await this.until(`the pair is mirrored, with takeover: ${takeover}`, async () => {
      for (const box of boxes) {
        const pair = await this.pairAt(box);
        if (!isReady(pair) || pair.operation) return false;
        active = pair.active;
      }
      return true;
    });
    const [first, second] = boxes as [PairGuest, PairGuest];
    return first.name === active ? [first, second] : [second, first];
  }

  /** Drops packets silently, as a dead LTE link does. */
  async setUplink(isUp: boolean): Promise<void> {
    const rule = `chain input { type filter hook input priority 0; iif lan tcp dport 7443 drop; };`;
    await this.lan(`nft '${isUp ? 'flush ruleset' : `table ip uplink { ${rule} }`}'`);
  }

  async setCable({ name }: PairGuest, isPlugged: boolean): Promise<void> {
    await this.lan(`ip link set ${name} ${isPlugged ? 'up' : 'down'}`);
  }

  /** Isolated boxes reach the router and the till, but not each other. */
  async setIsolated(isIsolated: boolean): Promise<void> {
    for (const { name } of this.boxes)
      await this.lan(`bridge link set dev ${name} isolated ${isIsolated ? 'on' : 'off'}`);
  }

  query(host: string, sql: string): Promise<string> {
    return this.lan(`PGCONNECT_TIMEOUT=20 timeout 120 psql -h ${host} -U postgres -Atc '${sql}'`);
  }

  /** Without a pause, the till takes half of an emulated box's only core. */
  startTill(host = FLOATING, pauseMs = 100): void {
    this.stopTill();
    const till = join(PROGRAM, '../../test/rig/pair-till.mjs');
    const first = String(++this.#tills * 10_000_000);
    const [program = '', ...words] = [
      ...this.#inLan,
      process.execPath,
      till,
      host,
      first,
      `${pauseMs}`,
    ];
    const child = spawn(program, words, { stdio: ['pipe', 'pipe', 'inherit'] });
    this.#till = child;
    createInterface({ input: child.stdout }).on('line', (line) => {
      const [sale = 0, atMs = 0] = line.split(' ').map(Number);
      this.sales.push(sale);
      this.soldAtMs = atMs;
    });
  }

  stopTill(): void {
    this.#till?.kill();
    this.#till = null;
  }

  /** Resolves with the time of the first sale after `sinceMs`. */
  async untilSale(sinceMs = Date.now()): Promise<number> {
    await this.until('the till sells', () => this.soldAtMs > sinceMs);
    return this.soldAtMs;
  }

  /** Resolves once the box logs the text again. */
  async untilLogged(box: PairGuest, text: string): Promise<void> {
    const from = box.log.length;
    await this.until(`${box.name} logs "${text}"`, () => box.log.includes(text, from));
  }

  /** The acknowledged sales that the database lacks. */
  async findLostSales(host = FLOATING): Promise<number[]> {
    const acknowledged = [...this.sales];
    const read = () => this.query(host, 'select id from sales').then((rows) => rows.split('\n'));
    const stored = new Set((await this.until('Postgres answers', read)).map(Number));
    return acknowledged.filter((sale) => !stored.has(sale));
  }

  until<Value>(what: string, check: () => Value | Promise<Value>) {
    // An agent that has crashed would otherwise be waited for until the end.
    const findCrash = () => this.boxes.find(({ log }) => log.includes('\nNode.js v'));
    const checked = async () => (findCrash() ? (true as Value) : check());
    return until(what, checked, WAIT_MS)
      .then((value) => {
        if (findCrash()) throw new Error(`Tendril has crashed before ${what}`);
        return value;
      })
      .catch((error: Error) => {
        const tails = this.boxes.map(({ log, name }) => `--- ${name}\n${log.slice(-4_000)}`);
        throw new Error([error.message, ...tails].join('\n'));
      });
  }
}
