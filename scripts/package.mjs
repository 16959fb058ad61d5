/**
 * Builds the packages of tendril, for any architecture on any other (docs/how-to/installing.md).
 *
 *   node scripts/package.mjs [--out FOLDER] [--arch amd64|arm64]... [--node PATH]... [KIND]...
 *
 * The kinds are tarball, deb, image, npm (a tarball without Node) and cli (the command line alone).
 * By default, it builds the first three, for the architectures of the given builds of Node, or else
 * for both.
 */
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { ARCHITECTURES, findArchitecture } from './packages/architectures.mjs';
import { buildCli } from './packages/cli.mjs';
import { buildDeb } from './packages/deb.mjs';
import { buildImage } from './packages/image.mjs';
import { downloadNode, inspectNode } from './packages/node.mjs';
import { buildTarball } from './packages/tarball.mjs';
import { installDependencies } from './steps/install.mjs';
import { root } from './steps/root.mjs';
import { runNode } from './steps/run.mjs';

const BUILDERS = { tarball: buildTarball, deb: buildDeb, image: buildImage, npm: buildTarball };

try {
  await buildPackages();
} catch (error) {
  process.stderr.write(`error: ${error.message}\n`);
  process.exitCode = 1;
}

async function buildPackages() {
  const { positionals, values } = parseArgs({
    options: {
      out: { type: 'string', default: join(root, 'packages') },
      arch: { type: 'string', multiple: true },
      node: { type: 'string', multiple: true },
    },
    allowPositionals: true,
  });
  const kinds = positionals.length > 0 ? positionals : ['tarball', 'deb', 'image'];
  const nodeKinds = kinds.filter((kind) => kind !== 'cli');
  const unknown = nodeKinds.find((kind) => !Object.hasOwn(BUILDERS, kind));
  if (unknown !== undefined)
    throw new Error(`there is no package ${unknown}; choose from tarball, deb, image, npm and cli`);
  const given = values.node?.map(inspectNode);
  const architectures =
    values.arch?.map(findArchitecture) ?? given?.map((one) => one.architecture) ?? ARCHITECTURES;

  installDependencies();
  const programs = kinds.includes('cli') ? ['tendril', 'api'] : ['tendril'];
  if ((await runNode('scripts/build.mjs', ['--if-needed', ...programs])) !== 0) process.exit(1);
  process.umask(0o022); // all users of a machine run the installed program
  const out = resolve(values.out);
  mkdirSync(out, { recursive: true });
  if (kinds.includes('cli')) runBuilder((work) => buildCli(work, out));
  for (const architecture of architectures)
    for (const kind of nodeKinds) {
      const own = given?.find((one) => one.architecture === architecture);
      const node = kind === 'npm' ? null : (own ?? downloadNode(architecture));
      runBuilder((work) => BUILDERS[kind]({ architecture, node }, work, out));
    }
}

function runBuilder(build) {
  const work = mkdtempSync(join(tmpdir(), 'tendril-package-'));
  try {
    process.stdout.write(`${build(work)}\n`);
  } finally {
    rmSync(work, { recursive: true, force: true });
  }
}
