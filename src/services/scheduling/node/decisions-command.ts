/** `tendril decisions list | show | verify` */

import type { Command } from 'commander';
import { cellContext } from '../../../cli/commands/get.ts';
import { withClient } from '../../../cli/connect.ts';
import { requireFullPackage } from '../../../cli/context/cli-only.ts';
import { Exit } from '../../../cli/exit-codes.ts';
import {
  addExamples,
  addOutputOption,
  type OutputFormat,
  wholeNumber,
} from '../../../cli/options.ts';
import { formatJson } from '../../../cli/output/json.ts';
import type { Shell } from '../../../cli/shell.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { CodedError } from '../../../core/model/errors.ts';
import type { ChainVerdict, DecisionRecord } from '../../../core/model/views/decisions.ts';
import { formatDecision, formatDecisions, formatVerdict } from '../cli/format-decisions.ts';

interface Flags {
  readonly output: OutputFormat | 'text';
  readonly dataDir?: string;
}

/** A running orchestrator, or the data directory of a stopped one. */
interface Source {
  list(limit: number, after?: number): Promise<readonly DecisionRecord[]>;
  record(number: number): Promise<DecisionRecord>;
  verify(): Promise<ChainVerdict>;
}

export function register(program: Command, shell: Shell): void {
  const group = program
    .command('decisions')
    .description(
      'Shows why instances were placed where they are. Each placement leaves a record, and each record contains the hash of the one before.',
    );

  const list = addSourceOption(addOutputOption(group.command('list'), ['table', 'wide', 'json']))
    .description('Lists the newest records, oldest first.')
    .option('--limit <n>', 'maximum number of records', wholeNumber, 50)
    .option('--after <number>', 'list the records after this one, not the newest', wholeNumber);
  addExamples(
    list,
    'tendril decisions list',
    'tendril decisions list --data-dir ./copy -o wide',
  ).action(async (flags: Flags & { limit: number; after?: number }, command: Command) => {
    const limit = Math.max(1, Math.min(flags.limit, limits.decisionRecords));
    const records = await from(shell, command, flags, (source) => source.list(limit, flags.after));
    if (flags.output === 'json') writeJson(shell, { items: records });
    else if (records.length > 0)
      shell.stdout.write(formatDecisions(records, cellContext(shell, tableOf(flags))));
    else shell.stderr.write('There are no decisions.\n');
  });

  const one = addSourceOption(addOutputOption(group.command('show'), ['text', 'json']))
    .description('Shows one decision: its candidates, their scores and the reason for the choice.')
    .argument('<number>', 'NUMBER from `tendril decisions list`', wholeNumber);
  addExamples(one, 'tendril decisions show 12').action(
    async (number: number, flags: Flags, command: Command) => {
      const record = await from(shell, command, flags, (source) => source.record(number));
      if (flags.output === 'json') writeJson(shell, record);
      else shell.stdout.write(formatDecision(record, cellContext(shell, 'wide')));
    },
  );

  const verify = addSourceOption(
    addOutputOption(group.command('verify'), ['text', 'json']),
  ).description('Checks the hashes of all records. The exit code is 1 if a record was changed.');
  addExamples(
    verify,
    'tendril decisions verify',
    'tendril decisions verify --data-dir ./copy',
  ).action(async (flags: Flags, command: Command) => {
    const verdict = await from(shell, command, flags, (source) => source.verify());
    if (flags.output === 'json') writeJson(shell, verdict);
    else shell.stdout.write(formatVerdict(verdict, cellContext(shell, 'table')));
    if (!verdict.ok) throw new Exit('failed');
  });
}

function addSourceOption(command: Command): Command {
  return command.option(
    '--data-dir <dir>',
    'read this data directory, or a copy of one; it must not be in use',
  );
}

function tableOf({ output }: Flags): OutputFormat {
  return output === 'wide' ? 'wide' : 'table';
}

function writeJson(shell: Shell, value: unknown): void {
  shell.stdout.write(formatJson(value));
}

async function from<T>(
  shell: Shell,
  command: Command,
  { dataDir }: Flags,
  read: (source: Source) => Promise<T>,
): Promise<T> {
  if (dataDir === undefined)
    return withClient(shell, command, (client) =>
      read({
        list: (limit, after) => client.decisions(limit, after),
        record: (number) => client.decision(number),
        verify: () => client.verifyDecisions(),
      }),
    );
  requireFullPackage(shell, 'reading a data directory');
  const { readStoredDecisions } = await import('./stored-decisions.ts');
  const stored = await readStoredDecisions(await shell.dataDirectory(dataDir));
  return read({
    list: async (limit, after) => stored.list(limit, after),
    record: async (number) => {
      const record = stored.record(number);
      if (record === null) throw new CodedError('not_found', `decision ${number}`);
      return record;
    },
    verify: async () => stored.verify(),
  });
}
