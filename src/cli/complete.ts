/**
 * Prints the candidates for the next word, for the completion scripts. Each line has a word, a tab
 * and a description. Names come from the orchestrator, if it responds quickly.
 */
import type { Argument, Command, Option } from 'commander';
import { isIdentifier } from '../core/model/views/identifier.ts';
import { ApiClient } from './api/api-client.ts';
import { ApiTransport } from './api/transport.ts';
import { loadConfig } from './context/config-file.ts';
import { type ConnectionFlags, chooseTarget } from './context/target.ts';
import { DESCRIBABLE, KINDS, type KindName, parseKind, pluralOf } from './kinds.ts';
import { namesOfKind } from './namespaces.ts';
import type { Shell } from './shell.ts';
import { loadViewSource } from './view-source.ts';

/** Short, because the user is waiting for the completion. */
const PATIENCE_MS = 1_000;

/**
 * Prints the completions for the last of `words`, the program's arguments. That word is incomplete
 * or empty.
 */
export async function complete(
  program: Command,
  shell: Shell,
  words: readonly string[],
): Promise<string[]> {
  const written = words.at(-1) ?? '';
  let command = program;
  const values: string[] = [];
  let open: Option | undefined;
  for (const word of words.slice(0, -1)) {
    if (open) {
      if (program.options.includes(open)) program.setOptionValue(open.attributeName(), word);
      open = undefined;
      continue;
    }
    if (word.startsWith('-')) {
      const option = optionsOf(command).find(
        (known) => known.short === word || known.long === word,
      );
      open = option?.required ? option : undefined;
      continue;
    }
    const sub = command.commands.find((known) => known.name() === word);
    if (sub && values.length === 0) command = sub;
    else values.push(word);
  }
  const candidates = open
    ? await ofOption(shell, program, open)
    : await ofPosition(shell, command, values, written);
  return candidates.filter((candidate) => candidate.startsWith(written));
}

function optionsOf(command: Command): readonly Option[] {
  return command.parent ? [...command.options, ...optionsOf(command.parent)] : command.options;
}

async function ofOption(shell: Shell, command: Command, option: Option): Promise<string[]> {
  if (option.argChoices) return option.argChoices;
  if (option.long === '--context')
    return (await loadConfig(shell)).contexts.map((context) => context.name);
  if (option.long === '--namespace') return names(shell, command, 'namespace');
  if (option.long === '--service') return names(shell, command, 'service');
  if (option.attributeName() === 'site') return names(shell, command, 'cluster');
  if (option.long === '--to')
    return [...(await names(shell, command, 'node')), ...(await names(shell, command, 'cluster'))];
  return [];
}

async function ofPosition(
  shell: Shell,
  command: Command,
  values: readonly string[],
  written: string,
): Promise<string[]> {
  if (written.startsWith('-'))
    return optionsOf(command)
      .filter((option) => option.long && !option.hidden)
      .map((option) => `${option.long}\t${option.description}`);
  const visible = command.commands.filter((sub) => !sub.name().startsWith('_'));
  if (visible.length > 0)
    return values.length > 0
      ? []
      : visible.map((sub) => `${sub.name()}\t${sub.summary() || sub.description()}`);
  const argument = command.registeredArguments[values.length] ?? command.registeredArguments.at(-1);
  return argument ? ofArgument(shell, command, argument, values) : [];
}

async function ofArgument(
  shell: Shell,
  command: Command,
  argument: Argument,
  values: readonly string[],
): Promise<string[]> {
  if (argument.argChoices) return argument.argChoices;
  const group = command.parent?.name();
  if (argument.name() === 'namespaces') return names(shell, command, 'namespace');
  if (group === 'namespace' || group === 'node' || group === 'cluster' || group === 'token')
    return names(shell, command, group);
  if (group === 'site') return names(shell, command, 'cluster');
  if (group === 'context') return (await loadConfig(shell)).contexts.map((context) => context.name);
  switch (argument.name()) {
    case 'kind':
      if (command.name() === 'delete') return ['service'];
      return (command.name() === 'describe' ? DESCRIBABLE : KINDS).map(pluralOf);
    case 'names':
      return names(shell, command, parseKind(values[0] ?? ''));
    case 'service':
      return names(shell, command, 'service');
    case 'target':
      return [
        ...(await names(shell, command, 'service')),
        ...(await names(shell, command, 'application')),
      ];
    case 'instance':
      return names(shell, command, 'instance');
    case 'name':
      return [
        ...(await names(shell, command, 'service')),
        ...(await names(shell, command, 'instance')),
      ];
    default:
      return [];
  }
}

async function names(shell: Shell, command: Command, kind: KindName): Promise<string[]> {
  const timeout = AbortSignal.timeout(PATIENCE_MS);
  try {
    const target = await chooseTarget(shell, command.optsWithGlobals<ConnectionFlags>());
    const client = new ApiClient(new ApiTransport(target, timeout));
    try {
      const { namespace } = client.transport;
      const source = await loadViewSource(kind);
      const entries = await source.load(client, [], undefined, []);
      return entries
        .filter((entry) => (entry.namespace ?? namespace) === namespace)
        .map(({ name }) => namesOfKind(kind)?.short(name) ?? name)
        .filter(isIdentifier);
    } finally {
      await client.close();
    }
  } catch {
    // Offer no names if the orchestrator is unavailable, because an error message would garble the
    // user's prompt.
    return [];
  }
}
