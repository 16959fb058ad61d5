/**
 * The files that all packages contain. A target is `{ architecture, node }`, where `node` comes
 * from `inspectNode`, or is null.
 */

import { execFileSync } from 'node:child_process';
import {
  chmodSync,
  cpSync,
  mkdirSync,
  readFileSync,
  realpathSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { root } from '../steps/root.mjs';
import { locateModule } from './downloads.mjs';
import { formatSbom } from './sbom.mjs';

const readJson = (path) => JSON.parse(readFileSync(join(root, path), 'utf8'));

export const manifest = readJson('package.json');
export const SBOM = 'sbom.cdx.json';
/** The time of every file in a package, so that builds are reproducible. */
export const MODIFIED_SECONDS = Date.UTC(2000, 0) / 1000;

export function nameOf({ architecture }) {
  return `tendril-${manifest.version}-linux-${architecture.cpu}`;
}

/** Follows a symbolic link. With `dereference`, Node 24 mistakes the link for a folder. */
export function copyRealFile(source, target) {
  cpSync(realpathSync(source), target);
}

/** Copies the modules that cannot be bundled, and returns their folders. */
function copyModules({ cpu }, folder) {
  // Sources of native modules, and their builds for other platforms.
  const unused = new RegExp(
    `/classic-level/(deps/|prebuilds/(?!linux-${cpu}(/|$)))|/koffi/(doc|lib|vendor)/|\\.(cc|hh|inc)$`,
  );
  const isNeeded = ({ dev, os = ['linux'], cpu: cpus = [cpu] }) =>
    !dev && os.includes('linux') && cpus.includes(cpu);
  return Object.entries(readJson('package-lock.json').packages)
    .filter(([path, entry]) => path !== '' && isNeeded(entry))
    .map(([path, entry]) => {
      const filter = (source) => !unused.test(source);
      cpSync(locateModule(path, entry), join(folder, path), { recursive: true, filter });
      return join(folder, path);
    });
}

/** Copies the build and the docs, and returns the folders of the bundled npm packages. */
export function copyBundle(folder, isWanted, morePrograms = []) {
  const copy = (path) => cpSync(join(root, path), join(folder, path));
  // dist/ also has the chunks of other programs, and of earlier builds.
  const builds = ['tendril', 'web', ...morePrograms].map((name) => readJson(`dist/.${name}.json`));
  for (const path of [...builds.flatMap(({ outputs }) => outputs), 'third-party-notices.txt'])
    if (isWanted(path)) copy(join('dist', path));
  for (const path of ['CHANGELOG.md', 'LICENSE', 'README.md']) copy(path);
  copyDocs(folder);
  return builds.flatMap(({ packages }) => packages.map((path) => join(root, path)));
}

export function writeManifest(folder, fields) {
  const { name, version, description, license, type, engines, bin } = manifest;
  const packed = { name, version, description, license, type, engines, bin, ...fields };
  writeFileSync(join(folder, 'package.json'), `${JSON.stringify(packed, null, 2)}\n`);
}

/** The program with its native modules, so that no machine needs a registry. */
export function copyProgram({ architecture, node }, folder) {
  const bundled = copyBundle(
    folder,
    (path) => !path.endsWith('.cache') || path.endsWith(`-${architecture.cpu}.cache`),
  );
  cpSync(join(root, 'bin'), join(folder, 'bin'), { recursive: true });
  for (const [path, source] of node?.files ?? []) copyRealFile(source, join(folder, 'node', path));
  const modules = copyModules(architecture, folder);
  writeFileSync(join(folder, SBOM), formatSbom(manifest, [...bundled, ...modules], node));
  const { dependencies } = manifest;
  writeManifest(folder, {
    dependencies,
    bundleDependencies: Object.keys(dependencies),
    os: ['linux'],
    cpu: [architecture.cpu],
    nodeVersion: node?.version,
  });
}

/** Messages and help texts refer to these pages. `npm pack` uses the same list. */
export function copyDocs(folder) {
  for (const path of manifest.files.filter((file) => file.startsWith('docs/')))
    cpSync(join(root, path), join(folder, path), { recursive: true });
}

/** The program with its Node, below the root of a system. */
export function installWithNode(target, system) {
  const folder = join(system, 'usr/lib/tendril');
  copyProgram(target, folder);
  const launcher = join(folder, 'bin/tendril');
  const text = readFileSync(launcher, 'utf8');
  writeFileSync(launcher, text.replace(/^#!.*/, '#!/usr/lib/tendril/node/bin/node'));
  chmodSync(launcher, 0o755);
  mkdirSync(join(system, 'usr/bin'), { recursive: true });
  symlinkSync('../lib/tendril/bin/tendril', join(system, 'usr/bin/tendril'));
}

/** The same files give the same archive. */
export function tar(archive, folder, names, ...flags) {
  const plain = [
    '--format=ustar',
    '--sort=name',
    `--mtime=@${MODIFIED_SECONDS}`,
    '--hard-dereference',
  ];
  const owner = ['--owner=0', '--group=0', '--numeric-owner'];
  execFileSync('tar', ['-cf', archive, ...plain, ...owner, ...flags, '-C', folder, ...names]);
}
