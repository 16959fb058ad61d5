/** The build of Node in a package. It is never run here, so it may be for another architecture. */
import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync, realpathSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { ARCHITECTURES } from './architectures.mjs';
import { unpackOnce } from './downloads.mjs';

/** A release with long-term support. Packages accept no older major version. */
export const NODE_VERSION = '26.15.1';
const RELEASES = process.env.NODEJS_ORG_MIRROR ?? 'https://nodejs.org/dist';

/** What the official builds and Tendril's native modules expect of a system, besides the loader. */
export const SYSTEM_LIBRARIES = [
  ...['libatomic.so.1', 'libc.so.6', 'libdl.so.2', 'libgcc_s.so.1', 'libm.so.6'],
  ...['libpthread.so.0', 'librt.so.1', 'libstdc++.so.6'],
];

export function downloadNode({ cpu }) {
  const name = `node-v${NODE_VERSION}-linux-${cpu}`;
  const folder = unpackOnce(name, (work) => {
    const lines = readFileSync(downloadFile('SHASUMS256.txt', work), 'utf8').split('\n');
    const hash = lines.find((line) => line.endsWith(` ${name}.tar.gz`))?.slice(0, 64) ?? '';
    const file = downloadFile(`${name}.tar.gz`, work);
    return { file, algorithm: 'sha256', digest: Buffer.from(hash, 'hex') };
  });
  return inspectNode(folder);
}

/** Uses curl, because fetch ignores proxies by default. */
function downloadFile(name, folder) {
  const url = `${RELEASES}/v${NODE_VERSION}/${name}`;
  try {
    execFileSync('curl', ['-fsSL', '--retry', '3', '-o', join(folder, name), url]);
  } catch {
    throw new Error(`cannot download ${url}; name a build of Node with --node PATH`);
  }
  return join(folder, name);
}

/**
 * `path` is an installation of Node, or its `bin/node`. Returns `{ architecture, version, glibc,
 * systemLibraries, files }`, where `files` maps paths in the package to paths on this machine.
 */
export function inspectNode(path) {
  const prefix = statSync(path).isDirectory() ? path : join(realpathSync(path), '../..');
  const header = readFileSync(join(prefix, 'include/node/node_version.h'), 'utf8');
  const version = ['MAJOR', 'MINOR', 'PATCH']
    .map((part) => new RegExp(`#define NODE_${part}_VERSION (\\d+)`).exec(header)[1])
    .join('.');
  const oldest = Number.parseInt(NODE_VERSION, 10);
  if (Number.parseInt(version, 10) < oldest)
    throw new Error(`${path} is Node ${version}, but packages need Node ${oldest} or newer`);
  const machine = readFileSync(join(prefix, 'bin/node')).readUInt16LE(18);
  const architecture = ARCHITECTURES.find(({ elfMachine }) => elfMachine === machine);
  if (!architecture) throw new Error(`${path} is not a build for Linux on amd64 or arm64`);
  const { files, ...needs } = followLibraries(prefix, architecture);
  const licence = ['LICENSE', 'share/doc/node/LICENSE', 'share/doc/nodejs/LICENSE']
    .map((name) => join(prefix, name))
    .find((file) => existsSync(file));
  if (licence) files.set('LICENSE', licence);
  else process.stderr.write(`warning: ${prefix} has no LICENSE; do not distribute its packages\n`);
  return { architecture, version, files, ...needs };
}

/** Some builds bring their own libraries in `lib/`, where they find them by a relative path. */
function followLibraries(prefix, { loader }) {
  const files = new Map([['bin/node', join(prefix, 'bin/node')]]);
  const systemLibraries = new Set();
  let minor = 0;
  for (const file of files.values()) {
    const options = { encoding: 'utf8', maxBuffer: 2 ** 26, env: { ...process.env, LC_ALL: 'C' } };
    const text = execFileSync('readelf', ['--dynamic', '--version-info', file], options);
    for (const [, found] of text.matchAll(/GLIBC_2\.(\d+)/g)) minor = Math.max(minor, found);
    for (const [, name] of text.matchAll(/\(NEEDED\).*\[(.+)\]/g)) {
      const own = join(prefix, 'lib', name);
      if (text.includes('$ORIGIN') && existsSync(own)) files.set(`lib/${name}`, own);
      else if (SYSTEM_LIBRARIES.includes(name) || loader.endsWith(name)) systemLibraries.add(name);
      else throw new Error(`${file} needs ${name} from the system; use a build from nodejs.org`);
    }
  }
  return { files, glibc: `2.${minor}`, systemLibraries };
}
