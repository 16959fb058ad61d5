/** Finds the command in the arguments before any parser is loaded. */
import type { CommandEntry } from './command-list.ts';

/** Global flags that take a value. They can appear before the name of the command. */
const GLOBAL_VALUE_FLAGS = new Set([
  '--context',
  '-n',
  '--namespace',
  '--server',
  '--server-site',
  '--site',
  '--token',
  '--ca',
  '--request-timeout',
]);

/** The command that the arguments run, or for which they request help or completion. */
export function calledCommand(all: readonly string[]): string | undefined {
  // The last word of a completion request is incomplete.
  const words = all[0] === '__complete' ? all.slice(1, -1) : all;
  const plain: string[] = [];
  for (let i = 0; i < words.length; i++) {
    const word = words[i] as string;
    if (GLOBAL_VALUE_FLAGS.has(word)) i++;
    else if (!word.startsWith('-')) plain.push(word);
  }
  return plain[0] === 'help' ? plain[1] : plain[0];
}

/** Whether the arguments need the code of this command. */
export function isCalled({ aliases = [], name }: CommandEntry, words: readonly string[]): boolean {
  return [name, ...aliases].includes(calledCommand(words) ?? '');
}
