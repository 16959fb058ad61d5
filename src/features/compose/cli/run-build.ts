/** Builds images with the command line of Docker or Podman on the user's machine. */

import { createHash } from 'node:crypto';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import * as z from 'zod/mini';
import type { Shell } from '../../../cli/shell.ts';
import type { LocalEngine } from '../../images/cli/local-engine.ts';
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

/** Shows the engine's output on standard error. Returns null if the build fails. */
export async function runBuild(
  engine: LocalEngine,
  { stderr }: Shell,
  build: ImageBuild,
  target: BuildTarget,
): Promise<ImageFacts | null> {
  const input = 'text' in build.dockerfile ? build.dockerfile.text : '';
  const { child, succeeded } = engine.start(['build', ...wordsOf(build, target)], input);
  for (const output of [child.stdout, child.stderr]) output.pipe(stderr, { end: false });
  if (!(await succeeded)) return null;
  const inspection = engine.start(['image', 'inspect', target.name]);
  inspection.child.stderr.pipe(stderr, { end: false });
  const json = await text(inspection.child.stdout);
  return (await inspection.succeeded) ? parseImageFacts(json) : null;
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
