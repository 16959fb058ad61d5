/** A one-box site with Debian's Postgres, and the tools that Tendril is compared with. */
import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { must } from '../../src/core/base/assert.ts';
import type { Deployment } from '../../test/rig/deployment.ts';
import { killed } from '../../test/rig/killed.ts';

export const SITE = 'ulm';
export const BOUND_MS = 120_000;
/** The size of a row of `sales` on disk, with its index entry. */
const ROW_BYTES = 172;
const SETTINGS = "-k '' -h 127.0.0.1 -c max_wal_size=64MB";

export class BenchShop {
  readonly edge: Deployment;
  readonly #programs: string;
  readonly #servers: ChildProcess[] = [];
  rows = 0;

  constructor(edge: Deployment) {
    this.edge = edge;
    const version = Math.max(...readdirSync('/usr/lib/postgresql').map(Number));
    this.#programs = `/usr/lib/postgresql/${version}/bin`;
  }

  volumeAt(node: string): string {
    return join(this.edge.node(node).directory, 'volumes/db.1/data');
  }

  async open(megabytes: number): Promise<void> {
    await this.edge.addOrchestrator(SITE, 'root', true);
    const script = `[ -e data/pg ] || ${this.#programs}/initdb -NU postgres --no-locale data/pg
exec ${this.#programs}/postgres -D data/pg ${SETTINGS}`;
    await this.edge.apply('root', 'db', {
      command: ['sh', '-ec', script],
      user: 'nobody',
      replicas: 'per-site',
      resources: { cpu: 1, memory: '1536Mi' },
      volumes: [{ name: 'data', path: 'data' }],
    });
    await this.untilReady();
    await this.query(
      'create table sales (id bigint primary key, at timestamptz, cents int, receipt text, note text)',
    );
    await this.addRows(megabytes);
    // Otherwise autovacuum would rewrite the table during a measurement.
    await this.query('vacuum freeze analyze');
    await this.query('checkpoint');
  }

  async addRows(megabytes: number): Promise<void> {
    const first = this.rows + 1;
    this.rows += Math.ceil((megabytes * 1e6) / ROW_BYTES);
    await this.query(`insert into sales select id, clock_timestamp(), random() * 10000, md5(id::text),
      'article ' || (random() * 5000)::int || ', paid by card at the second till, with a printed receipt'
      from generate_series(${first}, ${this.rows}) id`);
    await this.query('checkpoint');
  }

  async untilReady(): Promise<void> {
    await this.edge.until('Postgres responds', () => this.query('select 1'), BOUND_MS);
  }

  query(sql: string, node = SITE): Promise<string> {
    return this.run(node, `${this.#programs}/psql`, '-h127.0.0.1', '-Upostgres', '-qAtc', sql);
  }

  /** Starts or stops a Postgres outside Tendril, and waits for it. */
  controlPostgres(node: string, folder: string, action: 'start' | 'stop'): Promise<string> {
    const command = [`${this.#programs}/pg_ctl`, action, '-D', folder, '-l', '/dev/null'];
    return this.run(node, 'setpriv', '--reuid', 'nobody', ...command, '-o', SETTINGS);
  }

  async tendril(words: string, at = 'root'): Promise<void> {
    const { exitCode, stderr } = await this.edge.cli('--context', at, ...words.split(' '));
    if (exitCode !== 0 || stderr.includes('warning')) throw new Error(`${words}: ${stderr}`);
  }

  addressOf(node: string): string {
    return must(this.edge.node(node).place, 'a network').address;
  }

  /** Runs a program in the network of a node. */
  async run(node: string, ...command: string[]): Promise<string> {
    const env = { PATH: process.env.PATH, HOME: this.edge.directory, RESTIC_PASSWORD: 'bench' };
    return (await promisify(execFile)(...this.#at(node, command), { env })).stdout.trim();
  }

  serve(node: string, ...command: string[]): void {
    this.#servers.push(
      spawn(...this.#at(node, command), { stdio: ['ignore', 'ignore', 'inherit'] }),
    );
  }

  async close(): Promise<void> {
    for (const server of this.#servers) await killed(server);
  }

  #at(node: string, command: readonly string[]): [string, string[]] {
    const [program = '', ...words] = must(this.edge.node(node).place, 'a network').command;
    return [program, [...words, ...command]];
  }
}
