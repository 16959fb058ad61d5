/**
 * Builds the packages of tendril for the platform of this machine (docs/how-to/installing.md).
 *
 *   node scripts/package.mjs [--out FOLDER] [npm] [deb] [image]     without a kind: all three
 */
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { buildDeb } from './packages/deb.mjs';
import { buildImage } from './packages/image.mjs';
import { buildTarball } from './packages/tarball.mjs';
import { installDependencies } from './steps/install.mjs';
import { root } from './steps/root.mjs';
import { runNode } from './steps/run.mjs';

const BUILDERS = { npm: buildTarball, deb: buildDeb, image: buildImage };

const { positionals, values } = parseArgs({
  options: { out: { type: 'string', default: join(root, 'packages') } },
  allowPositionals: true,
});
const unknown = positionals.find((kind) => !Object.hasOwn(BUILDERS, kind));
if (unknown !== undefined) {
  process.stderr.write(`There is no package ${unknown}. Choose from: npm, deb, image.\n`);
  process.exit(2);
}

installDependencies();
if ((await runNode('scripts/build.mjs', ['--if-needed', 'tendril'])) !== 0) process.exit(1);
process.umask(0o022); // all users of a machine run the installed program
const out = resolve(values.out);
mkdirSync(out, { recursive: true });
for (const kind of positionals.length > 0 ? positionals : Object.keys(BUILDERS)) {
  const work = mkdtempSync(join(tmpdir(), 'tendril-package-'));
  try {
    process.stdout.write(`${BUILDERS[kind](work, out)}\n`);
  } catch (error) {
    process.stderr.write(`The package ${kind} cannot be built: ${error.message}\n`);
    process.exitCode = 1;
  } finally {
    rmSync(work, { recursive: true, force: true });
  }
}
