/** `tendril whoami` */

import type { Command } from 'commander';
import { describeBinding, describeScope } from '../../core/access/describe-binding.ts';
import type { Whoami } from '../../core/model/views/whoami.ts';
import { UserClient } from '../api/user-client.ts';
import { withTransport } from '../connect.ts';
import { addExamples, addOutputOption } from '../options.ts';
import { formatAge } from '../output/age.ts';
import { type Field, formatFields } from '../output/fields.ts';
import { formatJson } from '../output/json.ts';
import { wrapText } from '../output/wrap-text.ts';
import type { Shell } from '../shell.ts';

/** Next to the field names, a line of this length fits into 80 columns. */
const LINE_LENGTH = 62;

export function register(program: Command, shell: Shell): void {
  const command = program
    .command('whoami')
    .description('Shows your name, your roles, and what they allow at this orchestrator.');
  addOutputOption(command, ['text', 'json']);
  addExamples(command, 'tendril whoami', 'tendril --site garching whoami').action(
    async ({ output }: { readonly output: string }, called: Command) => {
      const user = await withTransport(shell, called, (transport) =>
        new UserClient(transport).whoami(),
      );
      shell.stdout.write(output === 'json' ? formatJson(user) : formatFields(fieldsOf(user)));
    },
  );
}

function fieldsOf({ grants, groups, name, roles, token }: Whoami): Field[] {
  const fields: Field[] = [['Name', name]];
  if (groups) fields.push(['Groups', wrap(groups) || 'none']);
  if (token) {
    const { expiresAtMs, id } = token;
    const end =
      expiresAtMs === null ? 'never expires' : `expires in ${formatAge(expiresAtMs - Date.now())}`;
    fields.push(['Token', `${id}, ${end}`]);
  }
  const permissions = grants.map(({ namespaces, permissions: allowed }) => {
    const scope = describeScope({ namespaces: namespaces ?? [], clusters: [] });
    return `${scope}:\n${wrap(allowed).replace(/^/gm, '  ')}`;
  });
  fields.push(['Roles', roles.map(describeBinding).join('\n') || 'none']);
  fields.push(['Permissions', permissions.join('\n') || 'none at this orchestrator']);
  return fields;
}

function wrap(words: readonly string[]): string {
  return wrapText(words.join(' '), LINE_LENGTH).join('\n');
}
