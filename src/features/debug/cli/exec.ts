/** `tendril exec INSTANCE [-it] -- COMMAND` */
import { type Command, InvalidArgumentError, Option } from 'commander';
import { withTransport } from '../../../cli/connect.ts';
import { Exit } from '../../../cli/exit-codes.ts';
import { withInstance } from '../../../cli/names/with-instance.ts';
import { addExamples, durationOption, wholeNumber } from '../../../cli/options.ts';
import { reportError } from '../../../cli/report-error.ts';
import type { Shell } from '../../../cli/shell.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { terminalTypeSchema } from '../core/schema.ts';
import { writeBytes } from '../formats/debug-frames.ts';
import { DebugClient } from './debug-client.ts';

export interface ExecFlags {
  readonly stdin?: boolean;
  readonly tty?: boolean;
}

interface SiteFlags {
  readonly allSites?: boolean;
  readonly selector?: string;
  readonly parallel?: number;
  readonly timeout?: number;
  readonly output?: 'text' | 'json';
}

/** The same exit code as in shells and Docker. */
const COMMAND_NOT_FOUND = 127;

export function register(program: Command, shell: Shell): void {
  const command = program
    .command('exec')
    .description(
      "Runs a command in an instance, with its user, environment and limits, and exits with the command's exit code. " +
        'The command is killed when this program exits (docs/how-to/debugging.md).',
    )
    .usage('[options] <name> -- <command...>')
    .argument('<name>', 'instance, or a service to use one of its ready instances')
    .argument('<command...>', 'the program and its arguments; no shell interprets them')
    .option('-i, --stdin', 'pass standard input to the command')
    .option('-t, --tty', 'allocate a terminal for the command')
    .addOption(
      new Option(
        '--all-sites',
        'run it once at each site of the service; exit with 1 if it fails at one, or 7 if one is offline',
      ).conflicts(['stdin', 'tty']),
    )
    .addOption(
      new Option(
        '-l, --selector <labels>',
        'like --all-sites, for the Sites with these labels',
      ).implies({ allSites: true }),
    )
    .option('--parallel <count>', 'with --all-sites: sites at once (default: 100)', wholeNumber)
    .option(
      '--timeout <duration>',
      'with --all-sites: kill it at a site after this time',
      durationOption,
    )
    .addOption(
      new Option('-o, --output <format>', 'with --all-sites: labelled text, or JSON lines').choices(
        ['text', 'json'],
      ),
    );
  addExamples(
    command,
    'tendril exec web-3 -- ls -l',
    'tendril exec web -it -- sh',
    'tendril exec shop/db -- pg_isready',
    'tendril exec pos --site ulm -- df -h',
    'tendril exec db -i -- psql < dump.sql',
    "tendril exec shop/db --all-sites -- psql -U postgres -Atc 'select count(*) from sales'",
  ).action(async (name: string, words: string[], flags: ExecFlags & SiteFlags, called: Command) => {
    const { allSites, output, parallel, selector, timeout: timeoutMs } = flags;
    if (allSites) {
      const query = queryOf(shell, words, {});
      for (const [key, value] of Object.entries({ parallel, selector, timeoutMs }))
        if (value !== undefined) query.set(key, String(value));
      const { execAtSites } = await import('./exec-all.ts');
      return withTransport(shell, called, (transport) =>
        execAtSites(transport, shell, { name, query, isJson: output === 'json' }),
      );
    }
    if ((output ?? parallel ?? timeoutMs) !== undefined)
      throw new InvalidArgumentError('--parallel, --timeout and --output need --all-sites');
    const exitCode = await withTransport(shell, called, (transport) =>
      withInstance(transport, name, async (at, target) =>
        attach(
          shell,
          await DebugClient.open(at, target, 'exec', queryOf(shell, words, flags)),
          flags,
        ),
      ),
    ).catch((error: unknown) => {
      if (!(error instanceof CodedError) || error.code !== 'command_not_found') throw error;
      reportError(shell, error, '');
      return COMMAND_NOT_FOUND;
    });
    if (exitCode !== 0) throw new Exit(exitCode);
  });
}

export function queryOf({ env, stdout }: Shell, words: readonly string[], flags: ExecFlags) {
  const query = new URLSearchParams(words.map((word): [string, string] => ['command', word]));
  if (flags.stdin) query.set('stdin', 'true');
  if (flags.tty) query.set('terminal', terminalTypeSchema.safeParse(env.TERM).data ?? 'xterm');
  if (flags.tty && stdout.rows) query.set('rows', String(stdout.rows));
  if (flags.tty && stdout.columns) query.set('columns', String(stdout.columns));
  return query;
}

/** Connects the local standard streams to the session, and resolves to the command's exit code. */
export async function attach(
  shell: Shell,
  session: DebugClient,
  flags: ExecFlags,
): Promise<number> {
  const { stderr, stdin, stdout } = shell;
  // In raw mode, every key reaches the remote terminal, including Ctrl-C.
  const setRawMode = (isRaw: boolean) => flags.stdin && flags.tty && stdin.setRawMode?.(isRaw);
  const resize = (): void => {
    const { columns, rows } = stdout;
    if (rows && columns) session.send({ type: 'resize', rows, columns });
  };
  const opened = (): void => {
    session.announce(shell);
    setRawMode(true);
    // Reading fails if the command exits first.
    if (flags.stdin) session.sendInput(stdin).catch(() => session.close());
  };
  if (flags.tty) stdout.on('resize', resize);
  try {
    const errors = (bytes: Buffer) => writeBytes(stderr, bytes);
    for await (const bytes of session.output({ opened, errors })) await writeBytes(stdout, bytes);
    return session.exitCode;
  } finally {
    stdout.off('resize', resize);
    setRawMode(false);
    if (flags.stdin) stdin.destroy(); // it would keep this process running
  }
}
