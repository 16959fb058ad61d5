/**
 * Chooses the version of tendril that runs: the installed one, or a newer one from an upgrade
 * (ADR 0045). It loads the version into its own process. Only a trial has a child process. If the
 * version needs another Node, the launcher first starts itself again with that one (ADR 0045).
 */
import { pathToFileURL } from 'node:url';
import { chooseDataDirectory } from './adapters/file-store/choose-directory.ts';
import { dataDirectoryFlag, LAUNCH, takeLaunch } from './adapters/versions/launch.ts';
import { type NodeBuild, VersionFolders } from './adapters/versions/version-folders.ts';
import { explainTooOld } from './core/base/programs/programs.ts';
import { isNewer } from './core/base/versions.ts';

declare const TENDRIL_VERSION: string;

// Ignore SIGUSR1. By default, Node responds to it by opening a debugger that any local user can
// connect to.
process.on('SIGUSR1', () => undefined);

const words = process.argv.slice(2);
const folders = await chooseDataDirectory({
  option: dataDirectoryFlag(words),
  environment: process.env,
}).then(
  (directory) => new VersionFolders(directory),
  () => null, // a user without a home can still run commands
);
const { failure, next, previous } = takeLaunch();
process.env[LAUNCH.installed] = TENDRIL_VERSION;
if (failure !== undefined) process.env[LAUNCH.failure] = failure;
if (folders && next !== undefined) {
  await serveWatchdog();
  await tryVersion(folders, next);
}

let program = new URL('tendril.js', import.meta.url);
const current = folders?.current();
if (folders && current && isNewer(current, TENDRIL_VERSION)) {
  program = pathToFileURL(folders.programOf(current));
  const build = folders.findOtherNode(current);
  if (build) await switchNode(build);
}
// The modules of a node would fail to load, with an error that does not name the reason.
const tooOld = words[0] === 'up' && explainTooOld('Node', process.version);
if (tooOld) {
  process.stderr.write(`error: Tendril needs ${tooOld}\n`);
  process.exit(1);
}
if (next === undefined) await serveWatchdog();
await import(program.href);

async function serveWatchdog(): Promise<void> {
  const { WATCHDOG_PID, WATCHDOG_USEC } = process.env;
  if (WATCHDOG_PID !== String(process.pid) || !(Number(WATCHDOG_USEC) > 0)) return;
  (await import('./adapters/versions/watchdog.ts')).startWatchdog(Number(WATCHDOG_USEC) / 1_000);
}

/** Returns only if the build is damaged, because an older Node is better than a silent machine. */
async function switchNode(build: NodeBuild): Promise<void> {
  try {
    const { checkNodeStarts, replaceProcess } = await import(
      './adapters/versions/replace-process.ts'
    );
    await checkNodeStarts(build);
    replaceProcess(process.env, build.executable);
  } catch (error) {
    const cause = error instanceof Error ? error.message : error;
    process.stderr.write(`warning: ${cause}; continuing with Node ${process.versions.node}\n`);
  }
}

async function tryVersion(folders: VersionFolders, version: string): Promise<void> {
  const { runTrial } = await import('./adapters/versions/trial.ts');
  const { versionLimits } = await import('./core/base/limits/version-limits.ts');
  const stopped = new AbortController();
  const stop = () => stopped.abort();
  process.on('SIGINT', stop).on('SIGTERM', stop);
  const failure = await runTrial({
    executable: folders.findOtherNode(version)?.executable,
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
