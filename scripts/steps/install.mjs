/** Installs the dependencies of this checkout when they differ from the lock file. */
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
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
