/**
 * Builds all packages of the current commit twice, checks them and signs them (ADR 0045).
 *
 *   node scripts/release.mjs (--key FILE | --unsigned) [--tag TAG] [--out FOLDER] [--node PATH]...
 *
 * The key is a file from `tendril upgrade-key create`. With `--node`, the release has only the
 * architectures of the given builds of Node.
 */
import { execFileSync } from 'node:child_process';
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { ARCHITECTURES } from './packages/architectures.mjs';
import { checkPackages } from './packages/check.mjs';
import { listChecksums, readPrivateKey, writeChecksums } from './packages/checksums.mjs';
import { manifest } from './packages/contents.mjs';
import { downloadNode, inspectNode } from './packages/node.mjs';
import { root } from './steps/root.mjs';

/** The Debian packages that write the archives, or whose libraries the images contain. */
const SYSTEM_INPUTS = /^(dpkg|gzip|tar|zlib1g|lib(atomic1|c6|gcc-s1|stdc\+\+6)(-\w+-cross)?)=/;

const work = mkdtempSync(join(tmpdir(), 'tendril-release-'));
try {
  await release(readOptions());
} catch (error) {
  process.stderr.write(`error: ${error.message}\n`);
  process.exitCode = 1;
} finally {
  rmSync(work, { recursive: true, force: true });
}

function readOptions() {
  const { key, node, out, tag, unsigned } = parseArgs({
    options: {
      key: { type: 'string' },
      unsigned: { type: 'boolean', default: false },
      tag: { type: 'string', default: `v${manifest.version}` },
      out: { type: 'string', default: join(root, 'packages', manifest.version) },
      node: { type: 'string', multiple: true },
    },
  }).values;
  if (unsigned === (key !== undefined))
    throw new Error('a release needs either --key FILE or --unsigned');
  if (tag !== `v${manifest.version}`)
    throw new Error(`the tag is ${tag}, but package.json has version ${manifest.version}`);
  if (existsSync(out) && readdirSync(out).length > 0)
    throw new Error(`${out} is not empty; delete it, or choose another folder with --out`);
  if (capture('git', 'status', '--porcelain', '--untracked-files=no') !== '')
    throw new Error('the checkout has uncommitted changes; commit or stash them');
  return { key: unsigned ? null : readPrivateKey(key), nodePaths: node, out: resolve(out) };
}

async function release({ key, nodePaths, out }) {
  process.umask(0o022);
  const nodes =
    nodePaths?.map((path) => inspectNode(resolve(path))) ?? ARCHITECTURES.map(downloadNode);
  const ownNode = nodes.find(({ architecture }) => architecture.cpu === process.arch);
  if (!ownNode) throw new Error(`the build needs Node for ${process.arch}; add it with --node`);
  const commit = capture('git', 'rev-parse', 'HEAD');

  announce(`Installing the dependencies of ${commit}`);
  const first = exportCommit(commit, 'first');
  const install = ['ci', '--include=dev', '--include=optional', '--ignore-scripts'];
  const quiet = ['--prefer-offline', '--no-audit', '--no-fund', '--loglevel=error'];
  execFileSync('npm', [...install, ...quiet], { cwd: first });

  announce('Building the packages');
  const packages = build(first, ownNode, nodes);

  announce('Building them again in another folder');
  const second = exportCommit(commit, 'second/build');
  renameSync(join(first, 'node_modules'), join(second, 'node_modules'));
  requireIdentical(packages, build(second, ownNode, nodes));

  announce('Checking the packages');
  await checkPackages(packages, nodes, join(work, 'check'));

  writeFileSync(join(packages, 'BUILDINFO'), describeBuild(commit, nodes));
  writeChecksums(packages, key);
  cpSync(packages, out, { recursive: true });
  announce(`The ${key ? 'signed' : 'unsigned'} release is in ${out}`);
}

/** Untracked files and earlier builds stay behind, so they cannot get into a package. */
function exportCommit(commit, name) {
  const folder = join(work, name);
  mkdirSync(folder, { recursive: true });
  capture('git', '-c', 'tar.umask=022', 'archive', '--output', `${folder}.tar`, commit);
  capture('tar', '-xf', `${folder}.tar`, '-C', folder, '--touch', '--no-same-owner');
  return folder;
}

/** The packaged Node runs the build, because it accepts only a code cache that it has written. */
function build(folder, ownNode, nodes) {
  const flags = nodes.map(({ files }) => `--node=${files.get('bin/node')}`);
  const words = ['scripts/package.mjs', ...flags, 'cli', 'tarball', 'deb', 'image'];
  execFileSync(ownNode.files.get('bin/node'), words, { cwd: folder });
  return join(folder, 'packages');
}

function requireIdentical(...folders) {
  const [first, second] = folders.map(listChecksums);
  const names = [...new Set([...first.keys(), ...second.keys()])];
  const different = names.filter((name) => first.get(name) !== second.get(name));
  if (different.length === 0) return;
  const kept = mkdtempSync(join(tmpdir(), 'tendril-differences-'));
  for (const [index, folder] of folders.entries()) renameSync(folder, join(kept, `${index + 1}`));
  throw new Error(
    `two builds differ in ${different.join(', ')}; compare the folders in ${kept}, for example with diffoscope`,
  );
}

/** Lists the inputs that someone needs to reproduce the release. */
function describeBuild(commit, nodes) {
  const installed = capture('dpkg-query', '--show').replaceAll(/(:\w+)?\t/g, '=');
  const system = installed.split('\n').filter((line) => SYSTEM_INPUTS.test(line));
  return `Commit: ${commit}
Built on: linux-${process.arch}
Node: ${nodes.map(({ architecture, version }) => `${version} (${architecture.cpu})`).join(', ')}
Debian packages: ${system.join(' ')}
`;
}

function capture(program, ...words) {
  return execFileSync(program, words, { cwd: root, encoding: 'utf8' }).trim();
}

function announce(line) {
  process.stdout.write(`${line}\n`);
}
