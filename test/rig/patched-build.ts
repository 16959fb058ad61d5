/** Builds a copy of this checkout with changes to its source, and without the dashboard. */
import { execFile } from 'node:child_process';
import { cp, readFile, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { brokenSource, type SourceFault } from '../sim/broken-program.ts';
import { root } from '../tidy/source-files.ts';

const BUILD_INPUTS = ['bench', 'bin', 'scripts', 'src', 'package-lock.json', 'tsconfig.json'];

/** Returns the path of the program. By default, it has the version of this checkout. */
export async function buildPatched(
  folder: string,
  changes: readonly SourceFault[],
  version?: string,
): Promise<string> {
  for (const name of BUILD_INPUTS)
    await cp(join(root, name), join(folder, name), { recursive: true });
  await symlink(join(root, 'node_modules'), join(folder, 'node_modules'));
  const manifest = JSON.parse(await readFile(join(root, 'package.json'), 'utf8'));
  const renumbered = JSON.stringify({ ...manifest, version: version ?? manifest.version });
  await writeFile(join(folder, 'package.json'), renumbered);
  for (const change of changes) {
    const path = join(folder, change.file);
    await writeFile(path, brokenSource(change, await readFile(path, 'utf8')));
  }
  await promisify(execFile)(process.execPath, [join(folder, 'scripts/build.mjs'), 'tendril']);
  return join(folder, 'bin/tendril');
}
