/**
 * Chooses the version of tendril that runs: the installed one, or a newer one from an upgrade
 * (ADR 0035). It loads the version into its own process. Only a trial has a child process.
 */
import { pathToFileURL } from 'node:url';
import { chooseDataDirectory } from './adapters/file-store/choose-directory.ts';
import { dataDirectoryFlag, LAUNCH, takeLaunch } from './adapters/versions/launch.ts';
import { VersionFolders } from './adapters/versions/version-folders.ts';
import { isNewer } from './core/base/versions.ts';

declare const TENDRIL_VERSION: string;

// Ignore SIGUSR1. By default, Node responds to it by opening a debugger that any local user can
// connect to.
process.on('SIGUSR1', () => undefined);

const { WATCHDOG_PID, WATCHDOG_USEC } = process.env;
if (WATCHDOG_PID === String(process.pid) && Number(WATCHDOG_USEC) > 0)
  (await import('./adapters/versions/watchdog.ts')).startWatchdog(Number(WATCHDOG_USEC) / 1_000);

const words = process.argv.slice(2);
const folders = await chooseDataDirectory({
  option: dataDirectoryFlag(words),
  environment: process.env,
}).then(
  (directory) => new VersionFolders(directory),
  () => null, // a user without a home can still run commands
);
const { next, previous } = takeLaunch();
process.env[LAUNCH.installed] = TENDRIL_VERSION;
if (folders && next !== undefined) await tryVersion(folders, next);

const current = folders?.current();
await import(
  folders && current && isNewer(current, TENDRIL_VERSION)
    ? pathToFileURL(folders.programOf(current)).href
    : new URL('tendril.js', import.meta.url).href
);

async function tryVersion(folders: VersionFolders, version: string): Promise<void> {
  const { runTrial } = await import('./adapters/versions/trial.ts');
  const { versionLimits } = await import('./core/base/limits/version-limits.ts');
  const stopped = new AbortController();
  const stop = () => stopped.abort();
  process.on('SIGINT', stop).on('SIGTERM', stop);
  const failure = await runTrial({
    words: [folders.programOf(version), ...words],
    env: { ...process.env, [LAUNCH.previous]: previous },
    timeoutMs: versionLimits.upgradeTrialMs,
    stopped: stopped.signal,
    accept: () => folders.makeCurrent(version),
  });
  if (stopped.signal.aborted) process.exit(0);
  process.off('SIGINT', stop).off('SIGTERM', stop);
  if (failure !== null) process.env[LAUNCH.failure] = `${version} ${failure}`;
}
