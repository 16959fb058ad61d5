/** Runs the programs that configure this machine's network, such as nft and iptables. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';

const TIMEOUT_MS = 10_000;
/** Enough for 100,000 rules. */
const LISTING_BYTES = 16 * 2 ** 20;
/** Add the sbin folders, which are missing from some users' PATH. */
const PATH = `${process.env.PATH ?? ''}:/usr/sbin:/sbin`;
export const ENV = { LC_ALL: 'C', PATH };

/**
 * Resolves with the program's output. Rejects with the error of `execFile`, whose `code` is a
 * number only if the program has exited by itself.
 */
export async function run(program: string, args: readonly string[], input = ''): Promise<string> {
  const options = { env: ENV, timeout: TIMEOUT_MS, maxBuffer: LISTING_BYTES };
  const running = promisify(execFile)(program, args, options);
  running.child.stdin?.on('error', () => undefined).end(input);
  try {
    return (await running).stdout;
  } catch (error) {
    // The message of execFile does not mention its timeout.
    if (error instanceof Error && 'killed' in error && error.killed)
      error.message = `${program} did not finish within ${TIMEOUT_MS / 1000} s`;
    throw error;
  }
}
