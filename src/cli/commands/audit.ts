/** `tendril audit list | verify` */

import type { Command } from 'commander';
import { list } from '../../api/schemas.ts';
import { limits } from '../../core/base/limits/limits.ts';
import { auditRecordSchema, auditVerdictSchema } from '../../core/model/views/audit.ts';
import { accept } from '../api/accept.ts';
import { withClient } from '../connect.ts';
import { Exit } from '../exit-codes.ts';
import { findKind, KINDS } from '../kinds.ts';
import { withCustomKinds } from '../names/custom-kinds.ts';
import { addExamples, addOutputOption, durationOption, wholeNumber } from '../options.ts';
import { formatAuditRecords, formatAuditVerdict } from '../output/audit-records.ts';
import { formatJson } from '../output/json.ts';
import type { Shell } from '../shell.ts';
import { cellContext } from './get.ts';

const NO_RECORDS =
  'There are no matching records.\nA subject looks like service/web, and an action like create, change or delete.\n';

interface AuditFlags {
  readonly output: 'text' | 'json';
  readonly limit: number;
  readonly after?: number;
  readonly since?: number;
  readonly user?: string;
  readonly action?: string;
  /** Set only by an explicit `-n`. The context's default namespace does not filter the records. */
  readonly namespace?: string;
}

export function register(program: Command, shell: Shell): void {
  const group = program
    .command('audit')
    .description(
      'Shows who changed what, when, and from where. Each record contains the hash of an earlier one.',
    );
  const get = (command: Command, path: string) =>
    withClient(shell, command, ({ transport }) => transport.json('GET', path));
  const writeJson = (value: unknown) => shell.stdout.write(formatJson(value));

  const listing = addOutputOption(group.command('list'), ['text', 'json'])
    .description(
      'Lists the newest records, oldest first. With -n, only the records of one namespace.',
    )
    .argument('[subject]', 'only records about this, for example service/web, or service')
    .option('--user <name>', 'only records of this user, or of the token with this id')
    .option('--action <action>', 'only this action, for example delete or exec')
    .option('--since <duration>', 'only records from this period, for example 2h', durationOption)
    .option('--limit <n>', 'maximum number of records', wholeNumber, 50)
    .option('--after <number>', 'list the records after this one, not the newest', wholeNumber);
  addExamples(
    listing,
    'tendril audit list service/web',
    'tendril audit list --user alice --since 24h',
  ).action(async (subject: string | undefined, flags: AuditFlags, command: Command) => {
    const [named] = subject === undefined ? [] : await withCustomKinds(shell, command, [subject]);
    const answer = await get(command, `/v1/audit?${queryOf(named, command.optsWithGlobals())}`);
    const { items } = accept(list(auditRecordSchema), answer);
    if (flags.output === 'json') writeJson({ items });
    else if (items.length === 0) shell.stderr.write(NO_RECORDS);
    else shell.stdout.write(formatAuditRecords(items, cellContext(shell, 'table')));
  });

  const verify = addOutputOption(group.command('verify'), ['text', 'json']).description(
    'Checks the hashes of all records. The exit code is 1 if a record was changed.',
  );
  addExamples(verify, 'tendril audit verify').action(
    async ({ output }: Pick<AuditFlags, 'output'>, command: Command) => {
      const verdict = accept(auditVerdictSchema, await get(command, '/v1/audit/verify'));
      if (output === 'json') writeJson(verdict);
      else shell.stdout.write(formatAuditVerdict(verdict, cellContext(shell, 'table')));
      if (!verdict.ok) throw new Exit('failed');
    },
  );
}

function queryOf(written: string | undefined, flags: AuditFlags): URLSearchParams {
  const subject = written?.replace(/^[^/]+/, (word) => findKind(word, KINDS) ?? word);
  const { action, after, namespace, since: withinMs, user } = flags;
  const limit = Math.min(flags.limit, limits.auditPage);
  const query = new URLSearchParams();
  const filter = { action, after, limit, namespace, subject, user, withinMs };
  for (const [name, value] of Object.entries(filter))
    if (value !== undefined) query.set(name, String(value));
  return query;
}
