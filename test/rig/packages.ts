/** Packages for upgrades: this checkout under other version numbers, and with defects. */
import { execFile } from 'node:child_process';
import { cp, mkdir, mkdtemp, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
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

/**
 * Runs `npm run package`. Resolves with the path of the file. On a machine that cannot reach the
 * official builds of Node, `TENDRIL_TEST_NODES` names installations, separated by colons.
 */
export async function buildPackage(
  kind: 'cli' | 'deb' | 'image' | 'npm' | 'tarball',
  folder: string,
  architecture: string = process.arch,
): Promise<string> {
  const nodes = (kind !== 'npm' && process.env.TENDRIL_TEST_NODES?.split(':')) || [];
  const flags = ['--out', folder, '--arch', architecture, ...nodes.map((one) => `--node=${one}`)];
  return (await run(process.execPath, [PACKAGE_SCRIPT, ...flags, kind])).stdout.trim();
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
    const renumbered = text.replaceAll(`"${manifest.version}"`, `"${version}"`);
    await writeFile(path(name), name === 'dist/tendril.js' ? prelude + renumbered : renumbered);
  }
  const changed = join(folder, 'changed.tgz');
  await run('tar', ['--format=ustar', '-I', 'gzip -1', '-cf', changed, '-C', folder, 'package']);
  return changed;
}
