/** The programs of one pass. In their sandbox, the folders of a move are /data/0, /data/1, ... */
import type { Duplex } from 'node:stream';
import {
  type SandboxMount,
  startInSandbox,
  ToolFailure,
} from '../../../adapters/native/linux/data-sandbox.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { noteForwarded } from '../../../io/internals/v8-flags.ts';
import type { CopyOrder, CopyStep } from '../core/schema.ts';

/** rsync's exit codes for a broken or silent stream, and a shell's for SIGPIPE. */
const BROKEN_STREAM = [10, 12, 30, 141];

/** Files may vanish or shrink while the services run, but not during the last pass. */
const PRELUDE = `command -v rsync >/dev/null || exit 127
cd /data
tolerate() { case $1$LAST in 23|24) ;; *) exit $1 ;; esac; }
flush() { [ "$LAST" ] || sync -f . $(ls); }`;

const SCRIPTS: Record<CopyStep, string> = {
  // A write through mmap updates the change time only if its page was clean, hence the flush. The
  // sleep ensures that such a write gets a later time than the listed one.
  list: `{ find . -type f -printf '%i:%C@ %p\\0' || : >/tmp/incomplete; } | gzip -1
[ "$LAST" ] || sleep 1
flush
[ ! -e /tmp/incomplete ] || tolerate 23`,
  // A new modification time makes rsync compare the contents. A changed file with several names is
  // copied anew, because they may no longer be one file on the source.
  compare: `cat >/work/listing.gz
gzip -t /work/listing.gz || exit 12
gzip -df /work/listing.gz
cd /work; touch previous
sort -z -S 32M -T . -o listing listing
comm -z -13 previous listing >changed
cut -z -d' ' -f2- changed >paths
cd /data
xargs -0 -r -a /work/paths sh -ec 'for path; do
  if [ -f "$path" ]; then printf "%s\\0" "$path"; fi
done' sh >/work/copied
xargs -0 -r -a /work/copied sh -c 'find "$@" -type f \\( -links +1 -delete -o -exec touch {} + \\)' sh
mv /work/listing /work/previous`,
  // The target chooses the options, but the sandbox lets it read only this data, and write nothing.
  send: `read -r options || exit 12
set -f
rsync --server --sender $options || tolerate $?`,
  // rsync expects a remote shell, so a script connects it to the standard input and output.
  receive: `exec 3<&0 4>&1 >/dev/null
echo 'shift 4; echo "$@" >&4; exec 5<&0; cat <&5 >&4 & exec cat <&3' >/tmp/shell
rsync -e 'sh /tmp/shell' --blocking-io --timeout=300 -aHAXS --no-devices --numeric-ids $COMPRESS \\
  -f '+x user.*' -f '+x security.capability' -f '-x *' \\
  --inplace --delete --modify-window=-1 source:/data/ /data/ || tolerate $?
flush`,
};

/** Runs the step's program on the stream. Rejects with `unreachable` if the stream breaks. */
export async function runCopyProgram(
  { isCompressed, isLastPass, step }: CopyOrder,
  mounts: readonly SandboxMount[],
  stream: Duplex,
  signal: AbortSignal,
): Promise<void> {
  const broken = new CodedError('unreachable', 'the transfer was interrupted');
  if (stream.destroyed) throw broken;
  const { exit, stdin, stdout } = startInSandbox({
    command: ['sh', '-ec', `${PRELUDE}\n${SCRIPTS[step]}`],
    name: 'rsync',
    env: { LAST: isLastPass ? 'last' : '', COMPRESS: isCompressed ? '-z' : '' },
    mounts,
    signal,
  });
  stdout.pipe(stream).pipe(stdin);
  for (const from of [stdout, stream]) from.on('data', ({ length }) => noteForwarded(length));
  stream.once('close', () => {
    stdin.end();
    stdout.destroy();
  });
  await exit.catch((error: unknown) => {
    const isTool = error instanceof ToolFailure && error.code !== 'disk_full';
    throw isTool && BROKEN_STREAM.includes(error.exitCode ?? 0) ? broken : error;
  });
}
