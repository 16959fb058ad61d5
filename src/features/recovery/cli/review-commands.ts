/** `tendril restore diff`, `accept` and `admit` */

import type { Command } from 'commander';
import { accept } from '../../../cli/api/accept.ts';
import { withTransport } from '../../../cli/connect.ts';
import { addExamples, addOutputOption } from '../../../cli/options.ts';
import { formatJson } from '../../../cli/output/json.ts';
import { printable, type Shell } from '../../../cli/shell.ts';
import { keyIdOf } from '../../../core/model/messages/membership.ts';
import {
  type HeldMember,
  heldNamesSchema,
  type RestoreReview,
  restoreReviewSchema,
  type UnknownMember,
} from '../core/schema.ts';

const ON = ['--on <names>', 'only these nodes or sites, separated by commas'] as const;

export function addReviewCommands(restore: Command, shell: Shell): void {
  const print = (text: string) => void shell.stdout.write(printable(`${text}\n`));

  const diff = restore
    .command('diff')
    .description('Shows what would change at each held node and site.')
    .option(...ON);
  addOutputOption(diff, ['text', 'json']);
  addExamples(diff, 'tendril restore diff', 'tendril restore diff --on ulm').action(
    ({ on, output }: { readonly on?: string; readonly output: string }) =>
      withTransport(shell, diff, async (transport) => {
        const query = on === undefined ? '' : `?on=${encodeURIComponent(on)}`;
        const review = accept(
          restoreReviewSchema,
          await transport.json('GET', `/v1/restore${query}`),
        );
        print(
          output === 'json'
            ? formatJson(review).trimEnd()
            : formatReview(review, transport.program, on),
        );
      }),
  );

  const release = restore
    .command('accept')
    .description(
      'Accepts the differences that `tendril restore diff` has shown, unless they have changed since.',
    )
    .argument('<code>', 'the code that `tendril restore diff` has printed')
    .option(...ON);
  addExamples(release, 'tendril restore accept 3f9a1c07be').action(
    (code: string, { on }: { readonly on?: string }) =>
      withTransport(shell, release, async (transport) => {
        const response = await transport.json('POST', '/v1/restore/accept', { body: { code, on } });
        print(`Accepted ${accept(heldNamesSchema, response).items.join(', ')}.`);
      }),
  );

  const admit = restore
    .command('admit')
    .description(
      'Adds a node or site that joined after the backup. It replaces a held member with the same name, and is held itself.',
    )
    .argument('<name>', 'name of the node or site')
    .argument('[key]', 'id of its key, if several machines have this name');
  addExamples(admit, 'tendril restore admit jena').action((name: string, key: string | undefined) =>
    withTransport(shell, admit, async (transport) => {
      await transport.json('POST', '/v1/restore/admit', { body: { name, key } });
      print(
        `Admitted ${name}. Review it once it has reconnected: ${transport.program} restore diff`,
      );
    }),
  );
}

function formatReview(review: RestoreReview, program: string, on: string | undefined): string {
  const { backupAtMs, code, differences, members, unknownMembers } = review;
  if (backupAtMs === null) return 'This orchestrator has not been restored from a backup.';
  const included = members.flatMap(({ isIncluded, name }) => (isIncluded ? name : []));
  const blocks = [
    [`Restored from the backup of ${new Date(backupAtMs).toISOString()}.`],
    ...(members.length === 0 ? [['No node or site is held.']] : []),
    ...members.map((member) => describeMember(member, program)),
    ...unknownMembers.map((one) => [
      `${titleOf(one)}: not in the backup (key ${keyIdOf(one)})`,
      `if it joined later: ${program} restore admit ${one.name}`,
    ]),
  ];
  if (differences.length > 0) blocks.push(['Overall:', ...differences]);
  if (included.length > 0)
    blocks.push([
      `To accept this for ${included.join(', ')}:`,
      `${program} restore accept ${code}${on === undefined ? '' : ` --on ${on}`}`,
    ]);
  return blocks.map((lines) => lines.join('\n  ')).join('\n\n');
}

function describeMember(member: HeldMember, program: string): string[] {
  const { differences, isIncluded, name, removal } = member;
  const title = titleOf(member);
  if (removal !== null && isIncluded)
    return [`${title}: becomes a member again, although ${removal}`, ...(differences ?? [])];
  if (removal !== null)
    return [
      `${title}: stays held, because ${removal}`,
      `to lock it out again: ${program} ${member.kind === 'node' ? 'node remove' : 'site revoke'} ${name}`,
      `to keep it: ${program} restore diff --on ${name}`,
    ];
  if (differences === null) return [`${title}: has not connected yet, and stays held`];
  return differences.length === 0 ? [`${title}: no differences`] : [`${title}:`, ...differences];
}

function titleOf({ kind, name }: UnknownMember): string {
  return `${kind === 'node' ? 'node' : 'site'} ${name}`;
}
