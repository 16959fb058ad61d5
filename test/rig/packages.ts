/** Packages for upgrades: this checkout under other version numbers, and with defects. */
import { execFile } from 'node:child_process';
import { cp, mkdir, mkdtemp, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { npmEnv } from './npm-env.ts';
import { PROGRAM } from './tendril-process.ts';

const run = promisify(execFile);

export interface PackageChanges {
  readonly version: string;
  readonly cpu?: string;
  /** Another build, whose program replaces that of the package. */
  readonly dist?: string;
  /** JavaScript that runs before the program. */
  readonly prelude?: string;
  /** A shell script that takes the place of Node 99.0.0. */
  readonly brokenNode?: string;
}

export const PACKAGE_SCRIPT = join(PROGRAM, '../../scripts/package.mjs');

/** Runs `npm run package`. Resolves with the path of the file. */
export async function buildPackage(
  kind: 'cli' | 'deb' | 'image' | 'npm' | 'tarball',
  folder: string,
  architecture: string = process.arch,
  nodeVersion?: string,
): Promise<string> {
  const hasNode = kind !== 'npm' && kind !== 'cli';
  const node = hasNode ? ['--node', await installPackagedNode(architecture, nodeVersion)] : [];
  return runNode(PACKAGE_SCRIPT, '--out', folder, '--arch', architecture, ...node, kind);
}

/** Resolves with the folder of a release of Node, by default the one in the packages. */
export function installPackagedNode(cpu: string = process.arch, version?: string): Promise<string> {
  const script = `const [, path, cpu, version] = process.argv;
    import(path).then((step) => console.log(step.installPackagedNode(cpu, version || undefined)))`;
  return runNode(
    '--eval',
    script,
    join(PACKAGE_SCRIPT, '../steps/packaged-node.mjs'),
    cpu,
    version ?? '',
  );
}

async function runNode(...words: string[]): Promise<string> {
  return (await run(process.execPath, words, { env: npmEnv() })).stdout.trim();
}

/** `tarball`: from `buildPackage`. Resolves with the path of a changed copy beside it. */
export async function changePackage(tarball: string, changes: PackageChanges): Promise<string> {
  const { brokenNode, cpu = process.arch, dist, prelude = '', version } = changes;
  const folder = await mkdtemp(`${tarball}-`);
  await run('tar', ['-xzf', tarball, '-C', folder]);
  const path = (name: string) => join(folder, 'package', name);
  if (dist) await cp(dist, path('dist'), { recursive: true });
  const manifest = JSON.parse(await readFile(path('package.json'), 'utf8'));
  if (brokenNode !== undefined) {
    manifest.nodeVersion = '99.0.0';
    await mkdir(path('node/bin'), { recursive: true });
    await writeFile(path('node/bin/node'), `#!/bin/sh\n${brokenNode}`);
  }
  await writeFile(path('package.json'), JSON.stringify({ ...manifest, version, cpu: [cpu] }));
  for (const name of ['dist/launcher.js', 'dist/tendril.js']) {
    const text = await readFile(path(name), 'utf8');
    const renumbered = text.replaceAll(manifest.version, version);
    await writeFile(path(name), name === 'dist/tendril.js' ? prelude + renumbered : renumbered);
  }
  const changed = join(folder, 'changed.tgz');
  await run('tar', ['--format=ustar', '-I', 'gzip -1', '-cf', changed, '-C', folder, 'package']);
  return changed;
}
