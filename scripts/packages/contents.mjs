/** The files that all packages contain. */
import { execFileSync } from 'node:child_process';
import {
  chmodSync,
  cpSync,
  existsSync,
  mkdirSync,
  readFileSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { root } from '../steps/root.mjs';

const readJson = (path) => JSON.parse(readFileSync(join(root, path), 'utf8'));

export const manifest = readJson('package.json');
export const platform = `${process.platform}-${process.arch}`;

/** Sources of native modules, and their builds for other platforms. */
const UNUSED = new RegExp(
  `/classic-level/(deps/|prebuilds/(?!${platform}(/|$)))|/koffi/(doc|lib|vendor)/|\\.(cc|hh|inc)$`,
);

/** The program with its native modules, so that no machine needs a registry. */
export function copyProgram(folder) {
  const copy = (path) =>
    cpSync(join(root, path), join(folder, path), {
      recursive: true,
      filter: (source) => !UNUSED.test(source),
    });
  // dist/ also has the chunks of other programs, and of earlier builds.
  const built = [
    ...readJson('dist/.tendril.json').outputs,
    ...readJson('dist/.web.json').outputs,
    'third-party-notices.txt',
  ];
  const modules = Object.entries(readJson('package-lock.json').packages)
    .filter(([path, { dev }]) => path !== '' && !dev && existsSync(join(root, path)))
    .map(([path]) => path);
  for (const path of ['bin', 'CHANGELOG.md', 'LICENSE', 'README.md', ...modules]) copy(path);
  copyDocs(folder);
  for (const path of built) copy(join('dist', path));
  const { name, version, description, license, type, engines, bin, dependencies } = manifest;
  const packed = {
    name,
    version,
    description,
    license,
    type,
    engines,
    bin,
    dependencies,
    bundleDependencies: Object.keys(dependencies),
    os: [process.platform],
    cpu: [process.arch],
  };
  writeFileSync(join(folder, 'package.json'), `${JSON.stringify(packed, null, 2)}\n`);
}

/** Messages and help texts refer to these pages. `npm pack` uses the same list. */
export function copyDocs(folder) {
  for (const path of manifest.files.filter((file) => file.startsWith('docs/')))
    cpSync(join(root, path), join(folder, path), { recursive: true });
}

/** The program with the Node that runs this script, below the root of a system. */
export function installWithNode(system) {
  const folder = join(system, 'usr/lib/tendril');
  copyProgram(folder);
  cpSync(process.execPath, join(folder, 'node'));
  cpSync(nodeLicence(), join(folder, 'LICENSE.node'));
  const launcher = join(folder, 'bin/tendril');
  const text = readFileSync(launcher, 'utf8');
  writeFileSync(launcher, text.replace(/^#!.*/, '#!/usr/lib/tendril/node'));
  chmodSync(launcher, 0o755);
  mkdirSync(join(system, 'usr/bin'), { recursive: true });
  symlinkSync('../lib/tendril/bin/tendril', join(system, 'usr/bin/tendril'));
}

function nodeLicence() {
  const prefix = dirname(dirname(process.execPath));
  const places = ['LICENSE', 'share/doc/node/LICENSE', 'share/doc/nodejs/LICENSE'];
  const found = places.map((path) => join(prefix, path)).find((path) => existsSync(path));
  if (found === undefined) throw new Error(`the licence of Node is not below ${prefix}`);
  return found;
}

/** The shared libraries that Node loads. Those of Node's own builds are on every Debian. */
export function nodeLibraries() {
  const paths = execFileSync('ldd', [process.execPath], { encoding: 'utf8' }).match(/\/\S+/g);
  const common = /\/(ld-linux[^/]*|lib(atomic|c|dl|gcc_s|m|pthread|rt|stdc\+\+)\.so\.\d+)$/;
  const other = paths.find((path) => !common.test(path));
  if (other !== undefined) throw new Error(`this Node needs ${other}; use one from nodejs.org`);
  return paths;
}

/** The same files give the same archive. */
export function tar(archive, folder, names, ...flags) {
  const plain = ['--format=ustar', '--sort=name', '--mtime=2000-01-01 UTC', '--hard-dereference'];
  const owner = ['--owner=0', '--group=0', '--numeric-owner'];
  execFileSync('tar', ['-cf', archive, ...plain, ...owner, ...flags, '-C', folder, ...names]);
}
