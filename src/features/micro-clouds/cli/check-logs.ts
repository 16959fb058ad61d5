/** `tendril topology check`: runs the protocol monitor over the logs of real processes. */
import { createReadStream } from 'node:fs';
import { resolve } from 'node:path';
import { createInterface } from 'node:readline';
import * as z from 'zod/mini';
import { Exit } from '../../../cli/exit-codes.ts';
import { HintedError } from '../../../cli/hinted-error.ts';
import { printable, type Shell } from '../../../cli/shell.ts';
import { parseJson } from '../../../core/base/parse-json.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { systemCode } from '../../../io/system-code.ts';
import { findViolation, loggedMessageSchema } from '../core/protocol/logged-messages.ts';

const lineSchema = z.object({ time: z.iso.datetime(), sent: loggedMessageSchema });
type MessageLine = z.output<typeof lineSchema> & { readonly place: string };

export async function checkLogs(shell: Shell, files: readonly string[]): Promise<void> {
  const logs = await Promise.all(files.map((file) => readMessages(shell, file)));
  const lines = logs.flat().sort((a, b) => Date.parse(a.time) - Date.parse(b.time));
  if (lines.length === 0)
    throw new HintedError(
      'invalid_request',
      'the logs contain no formation messages',
      [],
      'Start the nodes with --log-level debug --log-format json.',
    );
  const violation = findViolation(lines);
  if (violation === null) {
    shell.stdout.write(`All ${lines.length} messages follow the formation protocol.\n`);
    return;
  }
  shell.stdout.write(printable(`${violation.line.place}: ${violation.problem}\n`));
  throw new Exit('failed');
}

async function readMessages({ cwd }: Shell, file: string): Promise<MessageLine[]> {
  const found: MessageLine[] = [];
  let number = 0;
  try {
    for await (const text of createInterface(createReadStream(resolve(cwd, file)))) {
      number += 1;
      const { data } = lineSchema.safeParse(parseJson(text));
      if (data) found.push({ ...data, place: `${file}:${number}` });
    }
  } catch (error) {
    throw new CodedError('invalid_request', `cannot read ${file} (${systemCode(error)})`);
  }
  return found;
}
