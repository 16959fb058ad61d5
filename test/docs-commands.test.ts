/** Every command and flag that the documentation shows is one that the program knows. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Command } from 'commander';
import { expect, test } from 'vitest';
import { buildWholeProgram } from '../scripts/generate-docs.ts';
import { ourFiles, root } from './tidy/source-files.ts';

const program = await buildWholeProgram();

/** Decision records are history, and may name commands that are gone. */
const pages = ourFiles()
  .filter((path) => /^(README|CHANGELOG|docs\/(?!adr).*|examples\/.*)\.md$/.test(path))
  .map((path) => ({ path, text: readFileSync(join(root, path), 'utf8') }));

/** The arguments of each `tendril` in a shell block, after a prompt, or in backticks. */
function findCommands(page: string): string[] {
  const code = page.replaceAll('\\\n', '').match(/^```sh\n[^`]*|^ *\$ .*|(?<=`)tendril [^`\n]*/gm);
  return (code ?? []).flatMap((text) => {
    const unquoted = text.replaceAll(/'[^'\n]*'|"[^"\n]*"/g, 'TEXT');
    return unquoted.match(/(?<=(?:^ *|[$|&;] |\(|sudo )tendril )[^\n#|&;<>()]*/gm) ?? [];
  });
}

/** Returns the first subcommand or flag that does not exist. Arguments are often placeholders. */
function findUnknownWord(line: string): string | undefined {
  const words = line.trim().split(/\s+/);
  let command: Command = program;
  const options = [...program.options];
  for (let word = words.shift(); word && word !== '--'; word = words.shift()) {
    if (word === 'help') return undefined; // commander does not list this command
    const sub = command.commands.find((one) => [one.name(), ...one.aliases()].includes(word));
    if (sub) {
      command = sub;
      options.unshift(...sub.options);
    } else if (/^--?[a-z]/i.test(word) && word !== '--help') {
      const flag = word.startsWith('--') ? word.split('=')[0] : word.slice(0, 2);
      const option = [...options, ...(findDefault(command)?.options ?? [])].find(
        ({ hidden, long, short }) => !hidden && (long === flag || short === flag),
      );
      if (!option) return word;
      if (option.required && word === flag) words.shift();
      while (option.variadic && /^\w/.test(words[0] ?? '')) words.shift();
    } else if (/^[a-z]/.test(word)) {
      if ((findDefault(command) ?? command).registeredArguments.length === 0) return word;
    }
  }
  return undefined;
}

/** Commander has no public accessor for the subcommand that runs when none is named. */
function findDefault(command: Command): Command | undefined {
  return command.commands.find((one) => one.name() === Reflect.get(command, '_defaultCommandName'));
}

test('unknown subcommands and flags are found', () => {
  const page = 'Run `tendril site lisst`.\n```sh\ntendril --site ulm apply -f a.yaml --wiat\n```';
  expect(findCommands(page).map(findUnknownWord)).toEqual(['lisst', '--wiat']);
});

test('the documentation uses only existing commands and flags', () => {
  const lines = pages.flatMap(({ path, text }) =>
    findCommands(text).map((line) => ({ path, line })),
  );
  expect(lines.length).toBeGreaterThan(500);
  const unknown = lines.flatMap(({ line, path }) => {
    const word = findUnknownWord(line);
    return word === undefined ? [] : `${path}: ${word} in tendril ${line}`;
  });
  expect(unknown).toEqual([]);
});
