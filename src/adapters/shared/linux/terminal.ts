/**
 * Gives a command a terminal. Node cannot create one, so `script` of util-linux does, and `stty`
 * changes its size. Both run as the instance's user.
 */
import type {
  CommandRequest,
  CommandStreams,
  RunningCommand,
  TerminalSize,
  TerminalSpec,
} from '../../../ports/runtime.ts';

type StartCommand = (request: CommandRequest) => Promise<RunningCommand>;

/**
 * `script` starts `$SHELL`, which may be missing or not a POSIX shell, so the variable is
 * overridden and then restored for the command. The command reports the name of its terminal on
 * descriptor 3, the standard error of `script`.
 */
const OUTER =
  'TENDRIL_SHELL=$SHELL SHELL=/bin/sh exec script --quiet --return --command "$1" /dev/null 3>&2';
const RESTORE_SHELL = 'SHELL=$TENDRIL_SHELL; unset TENDRIL_SHELL; [ "$SHELL" ] || unset SHELL';

export async function startInTerminal(
  start: StartCommand,
  request: CommandRequest,
  { input, writeErrors }: CommandStreams,
  { rows, columns, type }: TerminalSpec,
): Promise<RunningCommand> {
  const inner = [
    `stty rows ${rows} cols ${columns}; tty >&3; ${RESTORE_SHELL}; export TERM=${quoted(type)}`,
    `exec ${request.command.map(quoted).join(' ')} 3>&-`,
  ].join('; ');
  let device: string | undefined;
  let wanted: TerminalSize | undefined;
  let resizing = Promise.resolve();
  /**
   * Resizes the terminal. If several sizes arrive while `stty` is running, only the last is
   * applied.
   */
  const resize = (size = wanted): void => {
    wanted = size;
    resizing = resizing
      .then(async () => {
        if (device === undefined || wanted === undefined) return;
        const size = ['rows', `${wanted.rows}`, 'cols', `${wanted.columns}`];
        const command = ['stty', '-F', device, ...size];
        wanted = undefined;
        await (await start({ ...request, command, streams: undefined })).exit;
      })
      .catch(() => undefined); // the instance has ended
  };
  const readErrors = async (bytes: Uint8Array): Promise<void> => {
    const line = Buffer.from(bytes).toString();
    if (device !== undefined || !/^\/dev\/\S+\n$/.test(line)) return writeErrors(bytes);
    device = line.trim();
    resize();
  };
  const running = await start({
    ...request,
    command: ['/bin/sh', '-c', OUTER, 'sh', inner],
    streams: { input, writeErrors: readErrors },
  });
  return { ...running, resize };
}

function quoted(word: string): string {
  return `'${word.replaceAll("'", "'\\''")}'`;
}
