/**
 * Builds small container images from programs that Debian has installed, so that tests run real
 * software without a registry. An image has busybox, the given programs and their libraries. It is
 * built once and cached until its recipe or one of its files changes.
 */
import { execFile } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, statSync } from 'node:fs';
import { mkdir, mkdtemp, readFile, rename, rm, symlink, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { type EngineRig, startDockerRig } from './docker.ts';

const run = promisify(execFile);
const CACHE = '/var/cache/tendril-tests/images';

export interface ImageRecipe {
  /** With its tag, such as `localhost/postgres:test`. */
  readonly name: string;
  /** Absolute paths of programs and plug-ins. Their shared libraries are included. */
  readonly programs: readonly string[];
  /** Absolute paths of other files and folders to copy. */
  readonly copies: readonly string[];
  /** Executable text files, by their absolute path in the image. */
  readonly files: Readonly<Record<string, string>>;
  /** A user besides root, with a group of the same id, and the empty folders that it owns. */
  readonly user: { readonly name: string; readonly id: number; readonly owns: readonly string[] };
  /** The `config` object of the OCI image configuration: `Entrypoint`, `Volumes` and so on. */
  readonly config: Readonly<Record<string, unknown>>;
}

export interface CachedImage {
  readonly name: string;
  /** Path of a file in the format of `docker save`. Other tests share it, so do not change it. */
  readonly archive: string;
}

export async function buildImage(recipe: ImageRecipe): Promise<CachedImage> {
  const paths = [...recipe.programs, ...(await listLibraries(recipe.programs)), ...recipe.copies];
  const versions = [...paths, '/bin/busybox'].map((path) => statSync(path).mtimeMs);
  const key = sha256(JSON.stringify([recipe, paths, versions])).slice(0, 16);
  const archive = join(CACHE, `${recipe.name.replace(/\W/g, '-')}-${key}.tar`);
  if (existsSync(archive)) return { name: recipe.name, archive };

  await mkdir(CACHE, { recursive: true });
  const scratch = await mkdtemp(`${archive}.`);
  try {
    await writeRoot(join(scratch, 'root'), recipe, paths);
    // Tests may build the same image concurrently. The rename is atomic, and either result is fine.
    await rename(await writeArchive(scratch, recipe), archive);
  } finally {
    await rm(scratch, { recursive: true, force: true });
  }
  return { name: recipe.name, archive };
}

/** Loads the image into Docker or Podman, and returns its name. */
export async function loadImage(
  engine: Pick<EngineRig, 'docker'>,
  image: CachedImage,
): Promise<string> {
  await engine.docker('load', '--quiet', '--input', image.archive);
  return image.name;
}

/**
 * Returns a cached `--data-root` of Docker that contains these images. A test that starts many
 * engines copies it for each of them, which is several times cheaper than loading the images.
 */
export async function buildDataRoot(images: readonly CachedImage[]): Promise<string> {
  const { stdout: version } = await run('dockerd', ['--version']);
  const dataRoot = join(CACHE, `docker-${sha256(JSON.stringify([images, version])).slice(0, 16)}`);
  if (existsSync(dataRoot)) return dataRoot;

  const scratch = await mkdtemp(`${dataRoot}.`);
  try {
    const engine = await startDockerRig({ own: true, flags: ['--data-root', scratch] });
    try {
      for (const image of images) await loadImage(engine, image);
    } finally {
      await engine.stop();
      // dockerd mounts its data root on itself, and leaves that mount if / is a bind mount.
      await run('umount', [scratch]).catch(() => undefined);
    }
    await rm(join(scratch, 'network'), { recursive: true, force: true });
    await rename(scratch, dataRoot).catch((error: unknown) => {
      if (!existsSync(dataRoot)) throw error; // Otherwise another test was faster.
    });
  } finally {
    await rm(scratch, { recursive: true, force: true });
  }
  return dataRoot;
}

async function listLibraries(programs: readonly string[]): Promise<string[]> {
  const { stdout } = await run('ldd', programs);
  // The loader needs its cache for a library outside of its default folders.
  return ['/etc/ld.so.cache', ...new Set(stdout.match(/\/\S+(?= \(0x)/g))].sort();
}

async function writeRoot(root: string, recipe: ImageRecipe, paths: readonly string[]) {
  const { name, id, owns } = recipe.user;
  for (const folder of ['bin', 'tmp', ...owns])
    await mkdir(join(root, folder), { recursive: true });
  await run('chmod', ['1777', join(root, 'tmp')]);
  await run('chown', [`${id}:${id}`, ...owns.map((folder) => join(root, folder))]);
  await run('cp', ['--recursive', '--dereference', '--parents', '/bin/busybox', ...paths, root]);
  const { stdout } = await run('/bin/busybox', ['--list']);
  for (const applet of stdout.split('\n'))
    if (!existsSync(join(root, 'bin', applet))) await symlink('busybox', join(root, 'bin', applet));
  const files = {
    '/etc/passwd': `root:x:0:0:root:/:/bin/sh\n${name}:x:${id}:${id}:${name}:/:/bin/sh\n`,
    '/etc/group': `root:x:0:\n${name}:x:${id}:\n`,
    ...recipe.files,
  };
  for (const [path, text] of Object.entries(files)) {
    await mkdir(dirname(join(root, path)), { recursive: true });
    await writeFile(join(root, path), text, { mode: 0o755 });
  }
}

/** Packs `scratch/root` as an image with one layer, and returns the path of the archive. */
async function writeArchive(scratch: string, recipe: ImageRecipe): Promise<string> {
  const pack = (...words: string[]) =>
    run('tar', ['--sort=name', '--mtime=@0', '--numeric-owner', '-cf', ...words], { cwd: scratch });
  await pack('layer.tar', '-C', 'root', '.');
  const layerHash = sha256(await readFile(join(scratch, 'layer.tar')));
  const config = {
    architecture: process.arch === 'x64' ? 'amd64' : process.arch,
    os: 'linux',
    config: recipe.config,
    rootfs: { type: 'layers', diff_ids: [`sha256:${layerHash}`] },
  };
  const manifest = [{ Config: 'config.json', RepoTags: [recipe.name], Layers: ['layer.tar'] }];
  await writeFile(join(scratch, 'config.json'), JSON.stringify(config));
  await writeFile(join(scratch, 'manifest.json'), JSON.stringify(manifest));
  await pack('image.tar', 'manifest.json', 'config.json', 'layer.tar');
  return join(scratch, 'image.tar');
}

function sha256(content: string | Buffer): string {
  return createHash('sha256').update(content).digest('hex');
}
