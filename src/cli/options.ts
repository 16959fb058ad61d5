/** Flags and help texts that several commands share. */
import { type Command, InvalidArgumentError, Option } from 'commander';
import { parseDurationMs } from '../core/base/duration.ts';
import { parseSelector, type Selector } from '../core/model/selector.ts';

export function durationOption(text: string): number {
  const ms = parseDurationMs(text);
  if (ms === null)
    throw new InvalidArgumentError('Expected a duration, for example 500ms, 10s, 5m or 1h.');
  return ms;
}

export function wholeNumber(text: string): number {
  if (!/^\d{1,9}$/.test(text)) throw new InvalidArgumentError('Expected a whole number.');
  return Number(text);
}

export function selectorOption(text: string): Selector {
  const selector = parseSelector(text);
  if (!selector.ok) throw new InvalidArgumentError(selector.error);
  return selector.value;
}

/** The help text of `-f`. */
export const FILES =
  'file, directory (its .yaml, .yml and .json files) or - for standard input; can be repeated';

/** Reads `-f a -f b` and `-f a,b`. */
export function fileOption(text: string, before: readonly string[] | undefined): string[] {
  return [...(before ?? []), ...text.split(',').filter((path) => path !== '')];
}

/** Adds the options that become the `ProjectFlags` of a command with `-f`. */
export function addProjectOptions(command: Command): Command {
  return command
    .option('-p, --project-name <name>', 'Compose: name of the application')
    .option('--profile <name>', 'Compose: activate this profile; can be repeated', fileOption)
    .option('--per-site', 'Compose: run the application once at every matching site')
    .option(
      '-l, --label <key=value>',
      'Compose: run only on nodes with this label, or with --per-site at Sites that declare it; can be repeated',
      labelOption,
    );
}

function labelOption(text: string, before: Readonly<Record<string, string>> | undefined) {
  const entries = text.split(',').map((pair) => {
    const [, key, value] = /^([^=!<>\s]+)=([^=]*)$/.exec(pair) ?? [];
    if (key === undefined) throw new InvalidArgumentError('Expected KEY=VALUE, such as tier=shop.');
    return [key, value];
  });
  return { ...before, ...Object.fromEntries(entries) };
}

export const OUTPUT_FORMATS = ['table', 'wide', 'json', 'yaml', 'name'] as const;
export type OutputFormat = (typeof OUTPUT_FORMATS)[number];

/** Adds the `--output` option. The first of the formats is the default. */
export function addOutputOption(
  command: Command,
  formats: readonly string[] = OUTPUT_FORMATS,
): Command {
  return command.addOption(
    new Option('-o, --output <format>', 'output format').choices([...formats]).default(formats[0]),
  );
}

/** Adds example command lines, which appear at the end of `--help` and in docs/reference/cli.md. */
export function addExamples(command: Command, ...lines: readonly string[]): Command {
  const title = lines.length > 1 ? 'Examples' : 'Example';
  return command.addHelpText(
    'after',
    `\n${title}:\n${lines.map((line) => `  $ ${line}`).join('\n')}`,
  );
}

/**
 * Adds `--wait` and its timeout option. `condition` describes what `--wait` waits for, for the help
 * text.
 */
export function addWaitOptions(command: Command, condition: string): Command {
  return command
    .option('--wait', `wait until ${condition}`)
    .addOption(timeoutOption('with --wait: stop waiting after this time'));
}

/** Like `addWaitOptions`, for a command that starts an update. `WaitLimit` has the default. */
export function addUpdateWaitOptions(command: Command, condition: string): Command {
  return command
    .option('--wait', `wait until ${condition}`)
    .option(
      '--allow-skipped',
      'with --wait: exit with 0 instead of 7 if sites are offline, pinned or stopped',
    )
    .option(
      '--timeout <duration>',
      'with --wait: stop waiting after this time (default: after update.deadline plus 1m without progress)',
      durationOption,
    );
}

export function addNowOption(command: Command): Command {
  return command.option(
    '--now',
    'do not wait for maintenance windows or a release that hangs; waves and locks still apply',
  );
}

export interface NowFlag {
  readonly now?: boolean;
}

export interface UpdateWaitFlags {
  readonly wait?: boolean;
  readonly allowSkipped?: boolean;
  readonly timeout?: number;
}

export const DEFAULT_TIMEOUT_MS = 60_000;

export function timeoutOption(description: string): Option {
  return new Option('--timeout <duration>', description)
    .argParser(durationOption)
    .default(DEFAULT_TIMEOUT_MS, '1m');
}

export interface WaitFlags {
  readonly wait?: boolean;
  readonly timeout: number;
}

/** The options with which `apply` and `plan` turn files into resources. */
export function addPreparationOptions(command: Command): Command {
  return addYesOption(addProjectOptions(command))
    .option('--no-build', 'Compose: pull named images, and keep the others as they are')
    .option('--no-seed', "Compose: start new volumes without the files of the project's folders");
}

export function addYesOption(command: Command): Command {
  return command.option('-y, --yes', 'answer yes to all questions');
}
