/**
 * Copies files from and to an instance. `tar` runs in the instance, so it sees the same files as
 * the program, with the same permissions. Without `tar`, the runtime has to do it
 * (runtime/archive-as-user).
 */
import { Readable } from 'node:stream';
import { CodedError } from '../../../core/model/errors.ts';
import type { CompletedAssignment } from '../../../drivers/agent/complete-assignment.ts';
import type { InstanceArchives, Runtime } from '../../../ports/runtime.ts';

const HAS_TAR = 'command -v tar > /dev/null';
const IS_FOLDER = 'test -d "$1"';
/**
 * The script that archives a path. It follows a symbolic link at the end of the path, because some
 * files, such as those of secrets, are links.
 */
const READ = [
  'ls -dL -- "$1" > /dev/null || exit',
  `path=$(readlink -f -- "$1") && cd "\${path%/*}/" && exec tar -cf - "./\${path##*/}"`,
].join('; ');
/** With `-o`, the files belong to the user of the instance, even if that is root. */
const WRITE = 'ls -dL -- "$1" > /dev/null && exec tar -xof - -C "$1"';

/**
 * How much of the error output is shown. Later errors are mostly consequences of the first ones.
 */
const ERRORS_SHOWN_LENGTH = 1_000;

export async function archivesOf(
  runtime: Pick<Runtime, 'archives' | 'execute'>,
  { assignment, secrets }: CompletedAssignment,
  signal: AbortSignal,
): Promise<InstanceArchives> {
  /** Runs a script in the instance and yields its output. Rejects if the script fails. */
  async function* run(
    script: string,
    path: string,
    input: AsyncIterable<Uint8Array> = Readable.from([]),
  ): AsyncGenerator<Uint8Array> {
    let errors = '';
    const writeErrors = async (bytes: Uint8Array): Promise<void> => {
      errors = (errors + Buffer.from(bytes).toString()).slice(0, ERRORS_SHOWN_LENGTH);
    };
    const command = ['/bin/sh', '-c', `export LC_ALL=C; ${script}`, 'sh', path];
    const streams = { input, writeErrors };
    const { exit, output } = await runtime.execute(assignment, {
      command,
      secrets,
      signal,
      streams,
      mayBeStopped: assignment.stop !== undefined,
    });
    yield* output;
    const { exitCode, reason } = await exit;
    if (exitCode !== 0) throw new CodedError('copy_failed', problemIn(errors) || `tar ${reason}`);
  }
  const succeeds = (script: string, path = '') =>
    discard(run(script, path)).then(
      () => true,
      () => false,
    );

  if (runtime.archives && !(await succeeds(HAS_TAR)))
    return runtime.archives(assignment.id, signal);
  return {
    isFolder: (path) => succeeds(IS_FOLDER, path),
    read: (path) => run(READ, path),
    write: (folder, archive) => discard(run(WRITE, folder, archive)),
  };
}

async function discard(output: AsyncIterable<Uint8Array>): Promise<void> {
  for await (const _bytes of output);
}

/**
 * Extracts the problem from tar's error output. On a full disk, GNU tar may report only a short
 * write.
 */
function problemIn(errors: string): string {
  if (/Wrote only \d+ of/.test(errors)) return 'No space left on device';
  return errors.split('\n', 1)[0]?.replace(/^(tar|ls): /, '') ?? '';
}
