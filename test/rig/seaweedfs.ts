/** SeaweedFS as an S3 server, with one bucket and one user whose signatures it checks. */
import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { createHash } from 'node:crypto';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { S3Settings } from '../../src/features/backups/core/copies/schema.ts';
import { freePort } from './free-port.ts';
import { killed } from './killed.ts';
import type { NetworkHost } from './network.ts';
import { until } from './until.ts';

const run = promisify(execFile);

const CREDENTIALS = { accessKey: 'test-access', secretKey: 'test/secret+key' };

type ServerHost = Pick<NetworkHost, 'address' | 'command'>;

const LOOPBACK: ServerHost = { address: '127.0.0.1', command: [] };

export class SeaweedFs {
  /** The field `s3` of a BackupStore. */
  readonly settings: S3Settings;
  readonly #process: ChildProcess;
  readonly #directory: string;
  readonly #host: ServerHost;

  private constructor(process: ChildProcess, directory: string, host: ServerHost, port: number) {
    this.#host = host;
    this.#process = process;
    this.#directory = directory;
    const endpoint = `http://${host.address}:${port}`;
    this.settings = {
      endpoint,
      bucket: 'backups',
      prefix: 'tendril',
      region: 'us-east-1',
      ...CREDENTIALS,
    };
  }

  static async start(host = LOOPBACK): Promise<SeaweedFs> {
    await run('weed', ['version']).catch((cause) => {
      throw new Error('this test needs the program weed of SeaweedFS on the PATH', { cause });
    });
    const directory = await mkdtemp(join(tmpdir(), 'tendril-seaweedfs-'));
    const user = {
      name: 'test',
      credentials: [CREDENTIALS],
      actions: ['Admin', 'Read', 'Write', 'List'],
    };
    await writeFile(join(directory, 's3.json'), JSON.stringify({ identities: [user] }));
    const port = await freePort();
    const flags = [
      '-dir=.',
      `-ip=${host.address}`,
      `-ip.bind=${host.address}`,
      '-master.telemetry=false',
      '-master.volumeSizeLimitMB=256',
      '-volume.max=32',
      '-filer.localSocket=filer.sock',
      '-s3',
      '-s3.config=s3.json',
      '-s3.localSocket=s3.sock',
      '-s3.port.iceberg=0',
    ];
    for (const part of ['master', 'volume', 'filer', 's3'])
      flags.push(
        `-${part}.port=${part === 's3' ? port : await freePort()}`,
        `-${part}.port.grpc=${await freePort()}`,
      );
    const child = spawn('env', [...host.command, 'weed', 'server', ...flags], {
      cwd: directory,
      stdio: ['ignore', 'ignore', 'pipe'],
    });
    let log = '';
    child.stderr.on('data', (chunk) => {
      log = (log + chunk).slice(-4_000);
    });
    const server = new SeaweedFs(child, directory, host, port);
    const put = (key: string, body: string) =>
      server.#curl(key, body, '-X', 'PUT', '--data-binary', body).then(() => true);
    try {
      await until(
        'SeaweedFS creates the bucket',
        () => put('', ''),
        120_000,
        () => log,
      );
      await until(
        'SeaweedFS stores objects',
        () => put('ready', 'yes'),
        60_000,
        () => log,
      );
    } catch (error) {
      await server.close();
      throw error;
    }
    return server;
  }

  /** Reads an object below the prefix, without any code of Tendril. */
  read(key: string): Promise<string> {
    return this.#curl(`${this.settings.prefix}/${key}`, '');
  }

  async #curl(key: string, body: string, ...flags: string[]): Promise<string> {
    const { accessKey, bucket, endpoint, region, secretKey } = this.settings;
    const hash = `x-amz-content-sha256: ${createHash('sha256').update(body).digest('hex')}`;
    const signing = [
      '--aws-sigv4',
      `aws:amz:${region}:s3`,
      '-u',
      `${accessKey}:${secretKey}`,
      '-H',
      hash,
    ];
    const words = [
      '-fsS',
      '--noproxy',
      '*',
      '-H',
      'content-type: text/plain',
      ...signing,
      ...flags,
    ];
    return (
      await run('env', [...this.#host.command, 'curl', ...words, `${endpoint}/${bucket}/${key}`])
    ).stdout;
  }

  async close(): Promise<void> {
    await killed(this.#process);
    await rm(this.#directory, { recursive: true, force: true });
  }
}
