/**
 * Installs the dependencies of this checkout when they differ from the lock file, and repairs npm's
 * global installation from Git.
 */
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, realpathSync, unlinkSync } from 'node:fs';
import { join } from 'node:path';
import { root } from './root.mjs';

/** `folder` contains the package.json. */
export function installDependencies(folder = root) {
  const wanted = readPackages(join(folder, 'package-lock.json'));
  const installed = readPackages(join(folder, 'node_modules/.package-lock.json'));
  if (
    Object.entries(wanted).every(([path, entry]) => path === '' || isThere(entry, installed[path]))
  )
    return;
  process.stderr.write('Installing dependencies ...\n');
  // `npm ci` would delete node_modules first, which breaks running programs.
  // No dependency needs its install script, as native parts are prebuilt.
  // These flags override those of an outer npm, as of `npm install -g .` or --omit=dev.
  const words = [
    'install',
    '--global=false',
    '--location=project',
    '--include=dev',
    '--include=optional',
    '--no-save',
    '--ignore-scripts',
  ];
  const quiet = ['--prefer-offline', '--no-audit', '--no-fund', '--loglevel=error'];
  const { status, error } = spawnSync('npm', [...words, ...quiet], {
    cwd: folder,
    stdio: ['ignore', 'ignore', 'inherit'],
  });
  if (status === 0) return;
  if (error) process.stderr.write(`npm could not be started: ${error.message}\n`);
  process.stderr.write(
    'The dependencies could not be installed: is the npm registry in reach (npm config get registry)?\n',
  );
  process.exit(1);
}

/**
 * To build a package from Git, npm runs a second `npm install` in a temporary clone. That command
 * inherits `--global`, so it replaces the package's global folder with a link to the clone, which
 * is deleted afterwards. This function puts an empty folder back for the first npm to unpack into.
 *
 * The second npm also deletes the dependencies that are already in that folder. package.json
 * therefore has `bundleDependencies`: npm unpacks a package with a bundle before its dependencies,
 * instead of at the same time. The bundle is classic-level, which is the same on every platform.
 */
export function removeLinkToTemporaryClone() {
  // npm sets the first variable only for that second command. `npm install -g .` needs its link.
  const { _PACOTE_NO_PREPARE_: gitSources, npm_config_global_prefix: prefix } = process.env;
  if (!gitSources || !prefix) return;
  const link = join(prefix, 'lib/node_modules/tendril');
  if (!existsSync(link) || realpathSync(link) !== realpathSync(root)) return;
  unlinkSync(link);
  mkdirSync(link);
}

/** An optional package is installed only on the platforms that it supports. */
function isThere(wanted, installed) {
  return installed === undefined ? wanted.optional === true : installed.version === wanted.version;
}

function readPackages(lockFile) {
  try {
    return JSON.parse(readFileSync(lockFile, 'utf8')).packages;
  } catch (error) {
    if (error.code === 'ENOENT') return {};
    throw error;
  }
}
