/** The layers for the benchmark `images`. As after a rebuild, all files have a new time. */
import { execFile } from 'node:child_process';
import { cp, mkdir, mkdtemp, readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { REPOSITORY } from './repository.ts';

const run = promisify(execFile);

/** The paths of two uncompressed tars. */
export type LayerVersions = readonly [string, string];

const NODE_PACKAGES = ['fastify', 'zod', 'playwright-core'];
const DEBIAN_PACKAGES = ['libc6', 'libssl3', 'python3.11-minimal'];

/** A Node application with its dependencies, in which one line changes. */
export async function buildApplicationLayers(directory: string): Promise<LayerVersions> {
  const folder = join(directory, 'application');
  const modules = join(folder, 'app/node_modules');
  for (const name of NODE_PACKAGES)
    await cp(join(REPOSITORY, 'node_modules', name), join(modules, name), { recursive: true });
  const before = await pack(folder, 0);
  const file = join(modules, 'fastify/fastify.js');
  await writeFile(file, `console.log('release 2');\n${await readFile(file, 'utf8')}`);
  return [before, await pack(folder, 1)];
}

/** The two latest versions of libc, OpenSSL and Python that apt offers on Debian 12. */
export async function buildDebianLayers(
  directory: string,
  log: (line: string) => void,
): Promise<LayerVersions> {
  const build = async (release: number) => {
    const folder = join(directory, `debian-${release}`);
    await mkdir(folder);
    const cwd = await mkdtemp(join(directory, 'packages-'));
    for (const name of DEBIAN_PACKAGES) {
      const lines = (await run('apt-cache', ['madison', name])).stdout.trim().split('\n');
      const version = [...new Set(lines.map((line) => line.split('|')[1]?.trim()))][1 - release];
      if (!version) throw new Error(`apt does not offer two versions of ${name}`);
      log(`${name} ${version}`);
      await run('apt-get', ['download', `${name}=${version}`], { cwd });
    }
    for (const file of await readdir(cwd)) await run('dpkg-deb', ['-x', file, folder], { cwd });
    return pack(folder, release);
  };
  return [await build(0), await build(1)];
}

async function pack(folder: string, release: number): Promise<string> {
  const tar = `${folder}.${release}.tar`;
  const time = `--mtime=@${1_700_000_000 + release * 1_234_567}`;
  await run('tar', ['--sort=name', time, '-cf', tar, '-C', folder, '.']);
  return tar;
}
