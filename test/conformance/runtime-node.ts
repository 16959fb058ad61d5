/** The programs that test a runtime, and a node that runs them (runtime.ts). */

import { setTimeout as pause } from 'node:timers/promises';
import { expect } from 'vitest';
import type * as z from 'zod/mini';
import { TmpfsSecretFiles } from '../../src/adapters/tmpfs/secret-files.ts';
import { type InstanceFile, serviceSpecSchema } from '../../src/core/model/spec/service.ts';
import type {
  InstanceSecrets,
  LogQuery,
  Runtime,
  RuntimeExit,
  StartRequest,
} from '../../src/ports/runtime.ts';
import { freePort } from '../rig/free-port.ts';

type Spec = z.input<typeof serviceSpecSchema>;

/** Specs of programs, in the words of a manifest. */
export interface Programs {
  /** Listens on its port, named `http`, and answers GET / with status 200; runs until stopped. */
  serve(): Spec;
  /**
   * As `serve`, but listens only once the file exists on the host (a container mounts its
   * directory).
   */
  serveWhen(file: string): Spec;
  /** Prints `tick 1`, `tick 2` ... to stdout, a line about every 50 ms; runs until stopped. */
  tick(): Spec;
  /** Prints `bye` to stdout and exits. */
  exit(code: number): Spec;
  /** Exits with `code` once the file exists on the host (a container mounts its directory). */
  exitWhen(file: string, code: number): Spec;
  /** Prints `ready`; on SIGTERM prints `asked` and exits 0. */
  polite(): Spec;
  /** Prints `ready` and ignores SIGTERM. */
  stubborn(): Spec;
  /**
   * Prints `out 1` to `out <count>` to stdout and `err 1` to `err <count>` to stderr, then `end` to
   * stdout; runs on.
   */
  print(count: number): Spec;
  /**
   * Prints more than `bytes` bytes in lines to stdout, then the line `end` once a second. A single
   * `end` could be lost, because rotation drops what is written while it truncates a flood.
   */
  flood(bytes: number): Spec;
  /**
   * Prints its environment, `NAME=value` lines, then `end`; runs on. Has `env`, and the ports
   * `http` and `second-one`.
   */
  environment(env: Readonly<Record<string, string>>): Spec;
  /**
   * Has a file with the text `one` and `onChange: signal`. Prints the file at its start and at each
   * SIGHUP; runs on.
   */
  printFile(): Spec;
  /**
   * Writes 100,000 bytes to the file `a` in this folder, and links `link` to `/etc/passwd`; exits.
   */
  write(folder: string): Spec;
  /** A program that the node does not have; null where a runtime has no such thing. */
  missing(): Spec | null;
}

export interface RuntimeFixture {
  readonly programs: Programs;
  /** The instances have the `/etc/hosts` of the machine, so used services have no names. */
  readonly sharesHosts?: boolean;
  /**
   * A new adapter over `directory` for the node of this uid; a later one over the same pair is the
   * same node restarted.
   */
  create(directory: string, nodeUid: string): Runtime;
  /**
   * Whatever is left of an instance of the node: processes, files, containers, each described in a
   * word.
   */
  leftovers(directory: string, nodeUid: string, id: string): Promise<readonly string[]>;
}

export const NO_SECRETS: InstanceSecrets = {
  env: {},
  files: [],
  imageLogin: null,
  writeFiles: () => ({ folders: [], changed: [] }),
  createFolder: () => '',
};

/** Short, as a container whose program does not handle SIGTERM runs until its end. */
export const GRACE_MS = 200;

/** Polls, as a foreign process sends no events. Only a hang takes all of `boundMs`. */
export async function until(
  what: string,
  holds: () => boolean | Promise<boolean>,
  boundMs = 30_000,
): Promise<void> {
  const endMs = performance.now() + boundMs;
  while (!(await holds())) {
    if (performance.now() > endMs) throw new Error(`waited in vain until ${what}`);
    await pause(20);
  }
}

/** The adapter of one node, with the exits that it has reported. */
export class RuntimeNode {
  readonly #fixture: RuntimeFixture;
  readonly directory: string;
  readonly uid: string;
  readonly exits: { readonly id: string; readonly exit: RuntimeExit }[] = [];
  readonly started = new Set<string>();
  runtime: Runtime;

  constructor(fixture: RuntimeFixture, directory: string, uid: string) {
    this.#fixture = fixture;
    this.directory = directory;
    this.uid = uid;
    this.runtime = fixture.create(directory, uid);
  }

  async open(): Promise<void> {
    await this.runtime.open({ exited: (id, exit) => this.exits.push({ id, exit }) });
  }

  async restart(whileDown: () => Promise<void> = async () => {}): Promise<void> {
    await this.runtime.close();
    await whileDown();
    this.runtime = this.#fixture.create(this.directory, this.uid);
    await this.open();
  }

  async start(
    id: string,
    spec: Spec,
    secrets?: InstanceSecrets,
    more: Pick<
      StartRequest,
      'artifacts' | 'network' | 'note' | 'placeImageVolumes' | 'volumes'
    > = {},
  ) {
    const parsed = serviceSpecSchema.parse(spec);
    const hostPorts: Record<string, number> = {};
    for (const port of parsed.ports) hostPorts[port.name] = await freePort();
    const request: StartRequest = {
      assignment: { id, service: 'sample', spec: parsed },
      secrets,
      hostPorts,
      address: '127.0.0.1',
      ...more,
    };
    this.started.add(id);
    return { request, endpoints: await this.runtime.start(request) };
  }

  secretsOf(id: string, files: readonly InstanceFile[]): InstanceSecrets {
    const memory = new TmpfsSecretFiles(this.uid);
    return {
      ...NO_SECRETS,
      files,
      writeFiles: (owner) => memory.write(id, files, owner),
      createFolder: () => memory.createFolder(id),
    };
  }

  /** Runs a shell command in the instance until it prints `ready`. */
  async executeUntilReady({ assignment }: StartRequest, script: string, signal: AbortSignal) {
    const command = ['sh', '-c', script];
    const running = await this.runtime.execute(assignment, { command, signal });
    for await (const chunk of running.output)
      if (Buffer.from(chunk).toString().includes('ready')) break;
    return running;
  }

  /** Runs a shell command in the instance until it ends. */
  async execute({ assignment }: StartRequest, script: string) {
    const { signal } = new AbortController();
    const command = ['sh', '-c', script];
    const { output, exit } = await this.runtime.execute(assignment, { command, signal });
    let text = '';
    for await (const chunk of output) text += Buffer.from(chunk).toString();
    return { lines: text.split('\n').filter((line) => line !== ''), exit: await exit };
  }

  async found(id: string) {
    return (await this.runtime.list()).find((instance) => instance.id === id);
  }

  exitsOf(id: string): RuntimeExit[] {
    return this.exits.filter((told) => told.id === id).map((told) => told.exit);
  }

  async lines(id: string, query: Partial<LogQuery> = {}): Promise<string[]> {
    return this.linesUntil(id, () => false, { follow: false, ...query });
  }

  /** Follows until a line satisfies `last`. */
  async linesUntil(
    id: string,
    last: (line: string) => boolean,
    query: Partial<LogQuery> = {},
  ): Promise<string[]> {
    const abort = new AbortController();
    const bound = setTimeout(() => abort.abort(), 30_000);
    const decoder = new TextDecoder();
    const lines: string[] = [];
    let rest = '';
    try {
      for await (const chunk of this.runtime.logs(id, {
        follow: true,
        signal: abort.signal,
        ...query,
      })) {
        const parts = (rest + decoder.decode(chunk, { stream: true })).split('\n');
        rest = parts.pop() ?? '';
        for (const line of parts) {
          lines.push(line);
          if (last(line)) return lines;
        }
      }
    } finally {
      clearTimeout(bound);
    }
    if (abort.signal.aborted)
      throw new Error(`waited in vain for a line; the last are ${JSON.stringify(lines.slice(-5))}`);
    return rest === '' ? lines : [...lines, rest];
  }

  async dispose(): Promise<void> {
    for (const id of this.started) await this.runtime.remove(id);
    await this.runtime.close();
    new TmpfsSecretFiles(this.uid).keepOnly(new Set());
  }
}

export async function answers(port: number | undefined): Promise<boolean> {
  try {
    const response = await fetch(`http://127.0.0.1:${port}/`, {
      signal: AbortSignal.timeout(2_000),
    });
    await response.arrayBuffer();
    return response.status === 200;
  } catch {
    return false;
  }
}

/**
 * The ticks are complete from the first one: the process was not restarted, and no line was lost.
 */
export function expectGapless(lines: readonly string[]): void {
  expect(lines).toEqual(lines.map((_, index) => `tick ${index + 1}`));
}
