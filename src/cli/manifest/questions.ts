/** Asks the user before a step that could lose or spread data. */
import { createInterface } from 'node:readline';
import { Exit } from '../exit-codes.ts';
import { HintedError } from '../hinted-error.ts';
import { printable, type Shell } from '../shell.ts';

interface Question {
  /** The situation, in complete sentences. */
  readonly facts: string;
  /** A short question that can be answered with yes or no. */
  readonly text: string;
  /** How to answer with flags. */
  readonly hint: string;
}

/** Whether a user is at a terminal. */
export function canAsk({ stderr, stdin }: Shell): boolean {
  return Boolean(stdin.setRawMode && stderr.isTTY && !stdin.readableEnded);
}

/** Throws `invalid_request` if there is no terminal. Anything but a clear answer is asked again. */
export async function ask(shell: Shell, { facts, hint, text }: Question): Promise<boolean> {
  const { interrupted, stderr, stdin } = shell;
  if (!canAsk(shell)) {
    const details = [...facts.split('\n'), text].map((message) => ({ field: '', message }));
    throw new HintedError(
      'invalid_request',
      'confirmation needed, but there is no terminal',
      details,
      hint,
    );
  }
  const prompt = `${text} [y/n] `;
  stderr.write(printable(`${facts}\n${prompt}`));
  const lines = createInterface({ input: stdin, terminal: false, signal: interrupted });
  try {
    for await (const line of lines) {
      if (/^\s*(?:y|yes|n|no)\s*$/i.test(line)) return /y/i.test(line);
      stderr.write(prompt);
    }
  } finally {
    lines.close();
  }
  stderr.write('\n');
  throw new Exit('interrupted');
}

/** Throws unless the user accepts these consequences. */
export async function confirmFacts(
  shell: Shell,
  facts: readonly string[],
  flags: { readonly yes?: boolean } = {},
  hint = 'To continue, add --yes.',
): Promise<void> {
  if (flags.yes) {
    for (const fact of facts) shell.stderr.write(`warning: ${printable(fact)}\n`);
    return;
  }
  if (await ask(shell, { facts: facts.join('\n'), text: 'Continue?', hint })) return;
  shell.stderr.write('Nothing was changed.\n');
  throw new Exit('failed');
}
