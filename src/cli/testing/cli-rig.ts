/** Runs the whole program against the real API on a TLS port, with a staged backend. */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { PassThrough, Readable } from 'node:stream';
import { diagnoseEngine } from '../../adapters/docker/engine/diagnose-engine.ts';
import { detectProtection } from '../../adapters/native/linux/isolation.ts';
import { detectRestic } from '../../adapters/native/linux/restic-version.ts';
import { detectPython } from '../../adapters/native/python.ts';
import { diagnoseQemu } from '../../adapters/native/vm/diagnose-qemu.ts';
import { Authority, type AuthorityDocuments, makeAuthority } from '../../adapters/tls/authority.ts';
import { ADMIN } from '../../api/testing/memory-backend.ts';
import { must } from '../../core/base/assert.ts';
import { detectLatencyProbe } from '../../services/self-organising/node/latency-probe.ts';
import { saveContext } from '../context/config-file.ts';
import { type ProgramOptions, runProgram } from '../program.ts';
import type { Shell } from '../shell.ts';
import { ApiReplica } from './api-replica.ts';
import { StagedBackend } from './staged-backend.ts';
import { NOW_MS } from './views.ts';

export interface CommandRun {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

export interface CommandRunOptions {
  readonly stdin?: string;
  readonly env?: Readonly<Record<string, string>>;
  readonly interrupted?: AbortSignal;
  readonly terminal?: boolean;
  readonly columns?: number;
  readonly program?: ProgramOptions;
  /** Called after each write with the whole output so far. */
  readonly onStdout?: (soFar: string) => void;
  /** The same for stderr. */
  readonly onStderr?: (soFar: string) => void;
}

export class CliRig {
  readonly backend = new StagedBackend();
  readonly authority: Authority;
  readonly directory: string;
  /** `open` creates the first one. */
  readonly replicas: ApiReplica[] = [];

  private constructor(documents: AuthorityDocuments, directory: string) {
    this.authority = new Authority(documents);
    this.directory = directory;
  }

  static async open(): Promise<CliRig> {
    const rig = new CliRig(
      await makeAuthority(Date.now()),
      await mkdtemp(join(tmpdir(), 'tendril-cli-')),
    );
    await rig.addReplica();
    await saveContext(
      { name: 'home', server: rig.url, token: ADMIN, caPem: rig.authority.caPem },
      { makeCurrent: true },
      rig.place,
    );
    return rig;
  }

  /** `backend`: for a replica with its own state. */
  async addReplica(backend = this.backend): Promise<ApiReplica> {
    const { authority } = this;
    const replica = new ApiReplica({
      backend,
      authority,
      replicas: () => this.replicas.map(({ url }) => url),
    });
    await replica.start();
    this.replicas.push(replica);
    return replica;
  }

  get url(): string {
    return this.#first.url;
  }

  get place() {
    return { env: {}, home: this.directory };
  }

  get #first(): ApiReplica {
    return must(this.replicas[0], 'a replica');
  }

  /** On the same port as before. */
  start(): Promise<void> {
    return this.#first.start();
  }

  stop(): Promise<void> {
    return this.#first.stop();
  }

  async close(): Promise<void> {
    for (const replica of this.replicas) await replica.stop();
    await rm(this.directory, { recursive: true });
  }

  /** `tendril WORDS` */
  async run(words: string, options: CommandRunOptions = {}): Promise<CommandRun> {
    const written = { stdout: '', stderr: '' };
    const output = (name: 'stdout' | 'stderr') => {
      const stream = new PassThrough();
      stream.setEncoding('utf8');
      stream.on('data', (text: string) => {
        written[name] += text;
        (name === 'stdout' ? options.onStdout : options.onStderr)?.(written[name]);
      });
      return Object.assign(stream, {
        isTTY: options.terminal ?? false,
        columns: options.columns ?? 100,
      });
    };
    const stdin = Readable.from([Buffer.from(options.stdin ?? '')]);
    const shell: Shell = {
      stdin: options.terminal ? Object.assign(stdin, { setRawMode: () => stdin }) : stdin,
      stdout: output('stdout'),
      stderr: output('stderr'),
      env: { ...options.env },
      cwd: this.directory,
      home: this.directory,
      interrupted: options.interrupted ?? new AbortController().signal,
      software: '0.1.0',
      nowMs: () => NOW_MS,
      isolation: detectProtection,
      python: detectPython,
      restic: detectRestic,
      containers: diagnoseEngine,
      virtualMachines: diagnoseQemu,
      latency: detectLatencyProbe,
      dataDirectory: (option) => Promise.resolve(option ?? join(this.directory, 'data')),
    };
    const code = await runProgram(words.split(' ').filter(Boolean), shell, options.program);
    // Unless the test has slowed a replica down, this notice only means that the machine is busy.
    if (this.replicas.every(({ delayMs }) => delayMs === 0))
      written.stderr = written.stderr.replace(/^waiting: https:\S+ has not responded yet\n/gm, '');
    return { code, ...written };
  }
}
