/** Runs programs in the folder of the checkout, with the terminal of this process. */
import { spawn } from 'node:child_process';
import { constants } from 'node:os';
import { join } from 'node:path';
import { root } from './root.mjs';

/**
 * Resolves with the exit code; after a signal, with 128 plus the signal's number. `options` are
 * those of `spawn`.
 */
export function run(command, args, options = {}) {
  const pass = (signal) => child.kill(signal);
  // A terminal sends Ctrl-C to the child as well, so this process only waits for its end.
  const interrupted = process.stdin.isTTY ? () => {} : pass;
  const child = spawn(command, args, { cwd: root, stdio: 'inherit', ...options });
  process.on('SIGINT', interrupted).on('SIGTERM', pass);
  return new Promise((resolve, reject) => {
    child.once('error', reject);
    child.once('exit', (code, signal) => {
      process.off('SIGINT', interrupted).off('SIGTERM', pass);
      resolve(code ?? 128 + constants.signals[signal]);
    });
  });
}

/** A Node program of this checkout or of one of its dependencies. */
export function runNode(path, args, options) {
  return run(process.execPath, [join(root, path), ...args], options);
}
