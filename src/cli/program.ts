/**
 * How the program runs a command. It loads only the file of this command. For the others,
 * `tendril --help` needs no more than name and summary.
 */
import { Command, CommanderError, Help, InvalidArgumentError, Option } from 'commander';
import { nearest } from '../core/base/nearest.ts';
import { CodedError } from '../core/model/errors.ts';
import { calledCommand, isCalled } from './called-command.ts';
import { COMMANDS, type CommandEntry, GROUPS, HELP_GROUP, SUBCOMMANDS } from './command-list.ts';
import { requireLocal } from './context/cli-only.ts';
import { EXIT_CODES, Exit, exitCodeOf } from './exit-codes.ts';
import { translateCommand, translateOption, translateSimilarCommand } from './foreign-commands.ts';
import { durationOption } from './options.ts';
import { reportError } from './report-error.ts';
import type { Shell } from './shell.ts';

export interface ProgramOptions {
  /** Commands that need the code of a node, for example `up`. */
  readonly more?: readonly CommandEntry[];
  /** Loads all commands, for the reference pages. */
  readonly whole?: boolean;
}

/** Loads the command that `words` name. The others have only a name and a summary. */
export async function buildProgram(
  shell: Shell,
  words: readonly string[],
  options: ProgramOptions = {},
): Promise<Command> {
  const program = programWithFlags(shell, words, options.whole ?? asksForAllHelp(words));
  const entries = [...(options.more ?? []), ...COMMANDS];
  for (const entry of entries.sort((a, b) => GROUPS.indexOf(a.group) - GROUPS.indexOf(b.group))) {
    if (options.whole || isCalled(entry, words)) {
      const { register } = await entry.load();
      register(program, shell);
      const command = program.commands.at(-1);
      for (const { load, name } of SUBCOMMANDS)
        if (command && name === entry.name) (await load()).register(command, shell);
      command?.helpGroup(entry.group).summary(entry.summary);
      if (entry.isLocal)
        command?.hook('preAction', (called) =>
          requireLocal(shell, called, `tendril ${entry.name}`),
        );
    } else {
      program.command(entry.name).summary(entry.summary).helpGroup(entry.group);
    }
  }
  addHints(program);
  return program;
}

function programWithFlags(shell: Shell, words: readonly string[], isWhole: boolean): Command {
  // `rollout pin` has a `--version` of its own.
  const versionFlags = calledCommand(words) === 'rollout' ? '-V' : '-V, --version';
  return new Command('tendril')
    .description('Tendril runs your applications at many sites, even while they are offline.')
    .usage('COMMAND [options]')
    .version(shell.software, versionFlags, 'print the version')
    .option('--context <name>', 'use the orchestrator of this context (TENDRIL_CONTEXT)')
    .option(
      '--site <path>',
      'work at this site or region, through the orchestrator: garching, eu/munich (TENDRIL_SITE)',
    )
    .option(
      '-n, --namespace <name>',
      'work in this namespace (TENDRIL_NAMESPACE; default: from the context)',
    )
    .option('--server <url>', 'use this orchestrator: https://HOST:PORT (TENDRIL_SERVER)')
    .option(
      '--server-site <path>',
      '--server is the address of this site: send it a site token (TENDRIL_SERVER_SITE)',
    )
    .option('--token <token>', 'token for the orchestrator (TENDRIL_TOKEN)')
    .option(
      '--ca <file>',
      'CA certificate of the orchestrator, a PEM file (TENDRIL_CA; default: the CA pinned by the token)',
    )
    .addOption(
      new Option(
        '--request-timeout <duration>',
        'request timeout (default: 10s to connect, 30s for the response)',
      ).argParser(durationOption),
    )
    .option('--trace', "trace all of the command's requests, and print the id of the trace")
    .helpOption('-h, --help', 'show help')
    .addHelpCommand(
      new Command('help')
        .argument('[command]')
        .option('--all', 'list all commands, global options and exit codes')
        .helpOption(false)
        .helpGroup(HELP_GROUP)
        .summary('show help for a command'),
    )
    .configureHelp({
      sortSubcommands: false,
      formatHelp: (command, helper) => formatHelp(command, helper, isWhole),
      helpWidth: Math.min(shell.stdout.columns ?? 100, 100),
    })
    .configureOutput({
      writeOut: (text) => void shell.stdout.write(text),
      writeErr: (text) => void shell.stderr.write(text),
      getOutHasColors: () => false,
      getErrHasColors: () => false,
      outputError: (text, write) => {
        const advice = translateOption(text);
        write(`${text.trimEnd()}\n${advice === undefined ? '' : `  ${advice}\n`}`);
      },
    })
    .exitOverride()
    .addHelpText('after', () => (isWhole ? afterHelp() : FIRST_STEPS));
}

function asksForAllHelp(words: readonly string[]): boolean {
  return calledCommand(words) === undefined && words.includes('--all');
}

/** The program's own help fits one screen, unless it is whole. Its options come last. */
function formatHelp(command: Command, helper: Help, isWhole: boolean): string {
  const text = Help.prototype.formatHelp.call(helper, command, helper);
  if (command.parent) return text;
  const [usage, description, options, mostUsed, ...others] = text.trimEnd().split('\n\n');
  const sections = [usage, description, mostUsed, ...(isWhole ? [...others, options] : [])];
  return `${sections.join('\n\n')}\n`;
}

/** `words`: the arguments of the program. Resolves to the exit code and never rejects. */
export async function runProgram(
  words: readonly string[],
  shell: Shell,
  options: ProgramOptions = {},
): Promise<number> {
  try {
    // Handle completion before commander, which cannot parse an incomplete command line.
    if (words[0] === '__complete') {
      const { complete } = await import('./complete.ts');
      const program = await buildProgram(shell, words, options);
      shell.stdout.write(
        (await complete(program, shell, words.slice(1))).map((line) => `${line}\n`).join(''),
      );
      return EXIT_CODES.ok.code;
    }
    const program = await buildProgram(shell, words, options);
    if (words.length === 0 || asksForAllHelp(words)) {
      program.outputHelp();
      return EXIT_CODES.ok.code;
    }
    requireDashes(program, words);
    await program.parseAsync(withTailOption(words), { from: 'user' });
    return EXIT_CODES.ok.code;
  } catch (error) {
    if (error instanceof Exit) return error.exitCode;
    // Print this error here, because it came from an action, and commander prints only the errors
    // of its own parser.
    if (error instanceof InvalidArgumentError)
      shell.stderr.write(
        `error: ${error.message}\n  hint: tendril ${calledCommand(words)} --help\n`,
      );
    // Commander has already printed the message. It also throws for `--help` and `--version`, with
    // exit code 0.
    if (error instanceof CommanderError)
      return error.exitCode === 0 ? EXIT_CODES.ok.code : EXIT_CODES.usage.code;
    reportError(shell, error, `tendril ${calledCommand(words)} --help`);
    return error instanceof CodedError ? exitCodeOf(error.code) : EXIT_CODES.failed.code;
  }
}

/**
 * Rewrites `-n 20` in `logs` to mean a number of lines, as in tail(1). This cannot be confused with
 * a namespace, which begins with a letter.
 */
function withTailOption(words: readonly string[]): string[] {
  if (calledCommand(words) !== 'logs') return [...words];
  return words.map((word, at) => {
    if (word === '-n' && /^\d+$/.test(words[at + 1] ?? '')) return '--tail';
    return word.replace(/^-n(?=\d+$)/, '--tail=');
  });
}

/**
 * Refuses options after the name of another program, unless `--` precedes it. They could be meant
 * for either program, as in `exec web df -h` and `exec web reboot --site ulm`.
 */
function requireDashes(program: Command, words: readonly string[]): void {
  let command = program;
  const options = [...program.options];
  /** The positions of the command's arguments. */
  const given: number[] = [];
  for (let at = 0; at < words.length && words[at] !== '--'; at++) {
    const word = words[at] ?? '';
    const sub = command.commands.find((one) => one.name() === word);
    const start =
      given[
        command.registeredArguments.findIndex((one) => one.name() === 'command' && one.variadic)
      ];
    if (sub) {
      command = sub;
      options.push(...sub.options);
    } else if (!/^-./.test(word)) given.push(at);
    else if (start !== undefined)
      throw new InvalidArgumentError(
        `Put -- before ${words[start]} to pass ${word.split('=')[0]} to it: ${fullName(command)} ${command.usage()}`,
      );
    else if (options.some((one) => one.required && [one.short, one.long].includes(word))) at++;
  }
}

/** Commands that are never suggested for a mistyped word, because their effects are drastic. */
const DRASTIC = new Set(['up', 'upgrade', 'recover', 'delete', 'remove', 'revoke', 'stop']);

/** Adds hints to the errors of commander. */
function addHints(command: Command): void {
  if (command.commands.length > 0)
    command.on('command:*', ([word = '']: string[]) => {
      const elsewhere = translateCommand(command.parent ? `${command.name()} ${word}` : word);
      const names = command.commands.map((sub) => sub.name()).filter((name) => !DRASTIC.has(name));
      const near = word === 'ls' && names.includes('list') ? 'list' : nearest(word, names);
      const mistyped = command.parent || near ? undefined : translateSimilarCommand(word);
      const hint = elsewhere ?? mistyped ?? `${fullName(command)} --help`;
      const meant =
        elsewhere === undefined && near !== undefined ? `(Did you mean ${near}?)\n` : '';
      command.showHelpAfterError(false);
      command.error(`error: unknown command '${word}'\n${meant}  hint: ${hint}`);
    });
  for (const sub of command.commands) addHints(sub);
  if (command.parent && command.commands.length === 0)
    command.addHelpText(
      'after',
      '\nGlobal options, for example --context and --site: tendril help --all',
    );
  else if (command.parent) command.helpCommand(false);
  // Without `--`, an option for the other program is mistaken for an option of tendril.
  const usage = command.usage().includes(' -- ')
    ? `  usage: ${fullName(command)} ${command.usage()}\n`
    : '';
  command.showHelpAfterError(`${usage}  hint: ${fullName(command)} --help`);
}

function fullName(command: Command): string {
  return command.parent ? `${fullName(command.parent)} ${command.name()}` : command.name();
}

const FIRST_STEPS = `
First steps:
  $ tendril up                        # start a node, then open a new terminal
  $ tendril apply -f web.yaml --wait  # deploy the services in a file
  $ tendril help --all                # all commands, options and exit codes`;

function afterHelp(): string {
  const codes = Object.values(EXIT_CODES).map(
    ({ code, meaning }) => `  ${String(code).padStart(3)}  ${meaning}`,
  );
  return `
Exit codes:
${codes.join('\n')}

Environment:
  TENDRIL_CONFIG   the contexts file (default: ~/.config/tendril/config.yaml)
  TENDRIL_CONTEXT, TENDRIL_SITE, TENDRIL_NAMESPACE, TENDRIL_SERVER,
  TENDRIL_SERVER_SITE, TENDRIL_TOKEN, TENDRIL_CA
                   defaults for the global options with the same names
  NO_COLOR         print without colours

Documentation:
  Messages refer to pages such as docs/README.md. They are in the folder where
  tendril is installed, which is /usr/lib/tendril for the Debian package.
${FIRST_STEPS}`;
}
