/** Builds and saves images with the command line of Docker or Podman on the user's machine. */
import { spawn } from 'node:child_process';
import { createHash } from 'node:crypto';
import { createWriteStream } from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { pipeline } from 'node:stream/promises';
import { createGzip } from 'node:zlib';
import * as z from 'zod/mini';
import { Exit } from '../../../cli/exit-codes.ts';
import type { Shell } from '../../../cli/shell.ts';
import type { UploadGuard } from '../../../cli/upload-guard.ts';
import { CodedError } from '../../../core/model/errors.ts';
import type { ImageBuild } from '../core/builds.ts';

const inspectionSchema = z.tuple([
  z.object({
    Id: z.string(),
    Architecture: z.string(),
    Config: z.nullable(z.record(z.string(), z.unknown())),
    RootFS: z.unknown(),
  }),
]);

interface BuildTarget {
  /** The absolute path of the project. */
  readonly folder: string;
  readonly platform: string;
  /** The image gets this name in the user's engine. */
  readonly name: string;
}

interface ImageFacts {
  readonly id: string;
  readonly architecture: string;
  /** A hash of the layers and the configuration. Unlike the id, it ignores the build time. */
  readonly digest: string;
}

export class LocalEngine {
  readonly #program: string;
  readonly #shell: Shell;

  private constructor(program: string, shell: Shell) {
    this.#program = program;
    this.#shell = shell;
  }

  /** Returns the first engine that responds, or null. */
  static async find(shell: Shell): Promise<LocalEngine | null> {
    for (const engine of ['docker', 'podman'].map((program) => new LocalEngine(program, shell))) {
      const { child, succeeded } = engine.#start(['version']);
      for (const output of [child.stdout, child.stderr]) output.resume();
      if (await succeeded) return engine;
    }
    return null;
  }

  /** Shows the engine's output on standard error. Returns null if the build fails. */
  async build(build: ImageBuild, target: BuildTarget): Promise<ImageFacts | null> {
    const input = 'text' in build.dockerfile ? build.dockerfile.text : '';
    const { child, succeeded } = this.#start(['build', ...wordsOf(build, target)], input);
    for (const output of [child.stdout, child.stderr])
      output.pipe(this.#shell.stderr, { end: false });
    if (!(await succeeded)) return null;
    const inspection = this.#start(['image', 'inspect', target.name]);
    inspection.child.stderr.pipe(this.#shell.stderr, { end: false });
    const json = await text(inspection.child.stdout);
    if (!(await inspection.succeeded)) return null;
    return parseImageFacts(json);
  }

  /** Writes a compressed archive. Throws if it contains one of the user's tokens. */
  async save(id: string, path: string, guard: UploadGuard): Promise<void> {
    const { child, succeeded } = this.#start(['save', id]);
    child.stderr.pipe(this.#shell.stderr, { end: false });
    const checked = guard.withoutTokens('the built image', child.stdout);
    await pipeline(checked, createGzip(), createWriteStream(path));
    if (!(await succeeded)) throw new CodedError('unavailable', `${this.#program} save failed`);
  }

  #start(words: readonly string[], input = '') {
    const { cwd, env, interrupted } = this.#shell;
    const { TENDRIL_TOKEN: _, ...variables } = env;
    const child = spawn(this.#program, words, {
      cwd,
      // An attestation would add a second image to the archive.
      env: { ...variables, BUILDX_NO_DEFAULT_ATTESTATIONS: '1' },
      signal: interrupted,
    });
    child.stdin.on('error', () => undefined).end(input); // the program may exit without reading
    const succeeded = new Promise<boolean>((resolve, reject) => {
      child.once('close', (code) => resolve(code === 0));
      child.on('error', () =>
        interrupted.aborted ? reject(new Exit('interrupted')) : resolve(false),
      );
    });
    succeeded.catch(() => undefined); // the caller may still be reading the output
    return { child, succeeded };
  }
}

/** Reads the output of `docker image inspect`. */
export function parseImageFacts(json: string): ImageFacts {
  const [{ Architecture, Config, Id, RootFS }] = inspectionSchema.parse(JSON.parse(json));
  // Docker's legacy builder stores the id of the parent image there, which depends on its time.
  const config = { ...Config, Image: undefined };
  const digest = createHash('sha256').update(JSON.stringify([Architecture, config, RootFS]));
  return { id: Id, architecture: Architecture, digest: digest.digest('hex') };
}

function wordsOf(build: ImageBuild, { folder, name, platform }: BuildTarget): string[] {
  const { context, dockerfile, network, shmSize, target } = build;
  const pairs = (option: string, values: Readonly<Record<string, string>>) =>
    Object.entries(values).map(([key, value]) => `--${option}=${key}=${value}`);
  const locate = (path: string) => ('url' in context ? path : join(folder, path));
  const file = 'text' in dockerfile ? '-' : locate(dockerfile.path);
  const options = { tag: name, platform, file, target, network, 'shm-size': shmSize };
  return [
    ...Object.entries(options).flatMap(([key, value]) => (value ? `--${key}=${value}` : [])),
    ...pairs('build-arg', build.args),
    ...pairs('label', build.labels),
    ...build.extraHosts.map((entry) => `--add-host=${entry.replace('=', ':')}`),
    ...(build.noCache ? ['--no-cache'] : []),
    ...(build.pull ? ['--pull'] : []),
    'url' in context ? context.url : join(folder, context.path),
  ];
}
