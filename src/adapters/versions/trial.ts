/**
 * Runs a new version as a child process, and watches it (ADR 0045).
 *
 *  - upgrade/confirm-in-time: A version is kept only if it is confirmed in time. Its process has
 *    exited by the time the trial ends.
 */
import { spawn } from 'node:child_process';
import { CONFIRMED } from './launch.ts';

export interface TrialInit {
  /** The Node that runs the version. The default is the running one. */
  readonly executable?: string | undefined;
  /** The arguments for Node. */
  readonly words: readonly string[];
  readonly env: NodeJS.ProcessEnv;
  readonly timeoutMs: number;
  /** Aborts when the operator stops the node. */
  readonly stopped: AbortSignal;
  /** Makes the version the current one. */
  readonly accept: () => Promise<void>;
}

/** Long enough for an orchestrator to hand over its leadership before it exits. */
const STOP_TIMEOUT_MS = 10_000;

/** Runs the new version on trial. Resolves with the reason if it failed, or with null otherwise. */
export async function runTrial(init: TrialInit): Promise<string | null> {
  const { accept, env, stopped, timeoutMs, words } = init;
  const child = spawn(init.executable ?? process.execPath, words, {
    env,
    stdio: ['inherit', 'inherit', 'inherit', 'ipc'],
  });
  const ended = new Promise<string>((resolve) => {
    child.on('error', (error) => resolve(`did not start (${error.message})`));
    child.once('exit', (code, signal) => resolve(`ended with ${signal ?? `exit code ${code}`}`));
  });
  let timer: NodeJS.Timeout | undefined;
  const verdict = new Promise<string | null>((resolve) => {
    timer = setTimeout(resolve, timeoutMs, `did not report back within ${timeoutMs / 1000} s`);
    stopped.addEventListener('abort', () => resolve('was stopped'), { once: true });
    child.on('message', (message) => message === CONFIRMED && resolve(null));
  });
  const failure =
    (await Promise.race([ended, verdict])) ??
    (await accept().then(
      () => null,
      (error: Error) => `cannot be recorded (${error.message})`,
    ));
  clearTimeout(timer);
  child.kill('SIGTERM');
  timer = setTimeout(() => child.kill('SIGKILL'), STOP_TIMEOUT_MS);
  await ended;
  clearTimeout(timer);
  return failure;
}
