/**
 * Removes the privileges that files give to the users who run them. A volume is private, but the
 * machine's users can reach a host folder, and a snapshot may come from a stolen box.
 *
 *  - backups/no-restored-privileges: Unless the operator asks for it, a restore puts no file with a
 *    setuid bit, a setgid bit or capabilities into a host folder, not even for a moment.
 */
import { createInterface } from 'node:readline';
import { runInSandbox, startInSandbox } from '../../../adapters/native/linux/data-sandbox.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { draftPathOf } from '../../../ports/volume-folders.ts';

/**
 * Of the programs that every node has, only tar lists extended attributes. It reads no contents for
 * /dev/null, escapes the line breaks in names, and lists further hard links with the type `h`.
 */
const LIST = `exec tar -cvvv -f /dev/null --format=pax --numeric-owner --no-unquote \
  --xattrs --xattrs-include=security.capability -- "$@"`;
const SET_ID_FILE = /^-(?:..|.....)[sS]/;
const CAPABILITIES = /^ +x: \d+ security\.capability$/;

/** Linux removes the capabilities of a file in each chown(2), even if the owner stays. */
const DROP = `find "$@" -type f -perm /6000 -exec chmod ug-s {} +
find "$@" -type f -exec chown -h : {} +`;

/** Changes the host folders in the draft, and resolves with the number of affected files. */
export async function dropPrivileges(
  draft: string,
  hostFolders: readonly string[],
  signal: AbortSignal,
): Promise<number> {
  if (hostFolders.length === 0) return 0;
  const paths = hostFolders.map((path) => `/data/${draftPathOf(path)}`);
  const requestFor = (name: string, script: string) => ({
    name,
    command: ['sh', '-ec', script, 'sh', ...paths],
    mounts: [{ source: draft, target: '/data', isWritable: true }],
    signal,
  });
  const countPrivileged = async () => {
    const { exit, stdin, stdout } = startInSandbox(requestFor('tar', LIST));
    stdin.end();
    let [count, isUncountedFile] = [0, false];
    createInterface({ input: stdout }).on('line', (line) => {
      if (!line.startsWith(' ')) isUncountedFile = line.startsWith('-');
      if (!isUncountedFile || !(SET_ID_FILE.test(line) || CAPABILITIES.test(line))) return;
      count += 1;
      isUncountedFile = false;
    });
    await exit;
    return count;
  };
  const count = await countPrivileged();
  if (count === 0) return 0;
  await runInSandbox(requestFor('find', DROP));
  if ((await countPrivileged()) > 0)
    throw new CodedError('volume_failed', 'setuid bits or file capabilities could not be dropped');
  return count;
}
