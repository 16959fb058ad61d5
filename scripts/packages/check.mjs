/** Checks the packages of a release, without root, Docker or an emulator. */
import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { manifest, nameOf } from './contents.mjs';

/** Only ends a check that hangs. */
const ROOT_LIFETIME_MS = 20 * 60_000;

/** Throws at the first fault. `work` is a folder for temporary files. */
export async function checkPackages(packages, nodes, work) {
  const findAll = (ending) =>
    readdirSync(packages)
      .filter((name) => name.endsWith(ending))
      .map((name) => join(packages, name));
  // Without the contexts of the person who releases, so that no command reaches a real fleet.
  const options = { env: { HOME: work, PATH: process.env.PATH }, encoding: 'utf8' };
  for (const { architecture } of nodes) {
    const [base, folder] = [join(packages, nameOf({ architecture })), join(work, architecture.cpu)];
    const tarball = join(unpack(`${base}.tgz`, folder), 'package');
    const layer = join(unpack(`${base}.image.tar.gz`, folder), 'layer.tar');
    const [image, deb] = [unpack(layer, join(folder, 'image')), join(folder, 'deb')];
    execFileSync('dpkg-deb', ['--extract', ...findAll(`_${architecture.name}.deb`), deb]);
    for (const system of [deb, image]) requireSameProgram(tarball, join(system, 'usr/lib/tendril'));
    if (architecture.cpu === process.arch) runImage(image, architecture, options);
  }

  const cli = unpack(join(packages, `tendril-cli-${manifest.version}.tar.gz`), work);
  // The command validates every tarball as a node does, and then finds that the root is up to date.
  const upgrade = [join(cli, 'package/bin/tendril.js'), 'upgrade', '--file', ...findAll('.tgz')];
  await withRoot(join(work, process.arch), options, () => {
    requireText(execFileSync(process.execPath, upgrade, options), `has ${manifest.version}`);
  });
}

function unpack(archive, folder) {
  mkdirSync(folder, { recursive: true });
  execFileSync('tar', ['-xf', archive, '-C', folder]);
  return folder;
}

/** The kinds of packages differ only in the files that start the program. */
function requireSameProgram(...folders) {
  const words = ['-rq', '--exclude=tendril', '--exclude=tendril.service', ...folders];
  const { status, stdout } = spawnSync('diff', words, { encoding: 'utf8' });
  if (status !== 0) throw new Error(`the packages contain different programs:\n${stdout}`);
}

function runImage(image, { loader, triplet }, options) {
  const paths = [`lib/${triplet}`, 'usr/lib/tendril/node/bin/node', 'usr/bin/tendril'];
  const words = ['--library-path', ...paths.map((path) => join(image, path)), 'version'];
  requireText(execFileSync(join(image, loader), words, options), `tendril ${manifest.version}`);
}

async function withRoot(folder, { env }, check) {
  const words = ['up', '--no-worker', '--name=root', '--listen=127.0.0.1:0', '--data-dir=data'];
  const command = ['-c', 'exec package/tendril "$@" 2>&1', 'sh', ...words];
  const child = spawn('sh', command, { cwd: folder, env, timeout: ROOT_LIFETIME_MS });
  const exited = once(child, 'exit');
  const log = [];
  try {
    for await (const line of createInterface(child.stdout)) {
      if (line.includes('"msg":"up"')) return check();
      log.push(line);
    }
    throw new Error(`the root from the tarball did not start:\n${log.join('\n')}`);
  } finally {
    child.kill();
    await exited;
  }
}

function requireText(output, expected) {
  if (!output.includes(expected))
    throw new Error(`expected "${expected}" from the packaged program, but it printed:\n${output}`);
}
