/** `tendril authority rotate | status | approve` */

import { setTimeout as delay } from 'node:timers/promises';
import type { Command } from 'commander';
import type { ApiTransport } from '../../../cli/api/transport.ts';
import { withClient, withTransport } from '../../../cli/connect.ts';
import { chooseTarget } from '../../../cli/context/target.ts';
import { addExamples, addOutputOption } from '../../../cli/options.ts';
import { formatFields, formatSectionTable, section } from '../../../cli/output/fields.ts';
import { formatJson } from '../../../cli/output/json.ts';
import { lineWidthOf } from '../../../cli/output/wrap-text.ts';
import { printable, type Shell } from '../../../cli/shell.ts';
import { wordForUsers } from '../../../core/base/site-word.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { followRotations } from '../../../formats/pinned-ca.ts';
import type { AuthorityView } from '../core/schema.ts';
import { readAuthority, readStatusPart, unapprovedOf } from './pending.ts';
import { pinCurrentCa, switchToken } from './rotate-token.ts';

/** A replica switches to the new CA shortly after the log entry. */
const SWITCH_CHECKS = 50;
const SWITCH_CHECK_MS = 200;
/** The orchestrator responds after its backup has left the machine. */
const BACKUP_MS = 3_600_000;

export function addRotationCommands(group: Command, shell: Shell): void {
  const rotate = group
    .command('rotate')
    .description(
      'Replaces the CA, the key that seals secrets, and the keys of all members. ' +
        'No instance restarts, tokens stay valid, and offline members catch up when they return.\n\n' +
        'Members refuse earlier backups afterwards, so a new one is taken first. The rotation is refused if that cannot leave the machine.',
    )
    .option(
      '--now',
      'after a compromise: wait for no backup, revoke all login and join tokens, create an admin token (except with --site), and require approval for offline members',
    );
  addExamples(rotate, 'tendril authority rotate', 'tendril authority rotate --now').action(
    ({ now }: { readonly now?: boolean }) => rotateAuthority(shell, rotate, now),
  );

  const status = group
    .command('status')
    .description('Shows the CA, and the members that have not caught up with its last rotation.');
  addOutputOption(status, ['text', 'json']);
  addExamples(status, 'tendril authority status').action(async (flags: { output: string }) => {
    const view = await withTransport(shell, status, readAuthority);
    shell.stdout.write(
      flags.output === 'json' ? formatJson(view) : printable(formatView(view, shell)),
    );
  });

  const approve = group
    .command('approve')
    .description('Admits members that were offline during `tendril authority rotate --now`.')
    .argument('[names...]', 'names of nodes or sites')
    .option('--all', 'every member that needs approval');
  addExamples(approve, 'tendril authority approve ulm').action((given: string[], { all = false }) =>
    withTransport(shell, approve, async (transport) => {
      if (all === given.length > 0)
        throw new CodedError('invalid_request', 'pass either names or --all');
      const waiting = unapprovedOf(await readAuthority(transport));
      const names = all ? waiting : given;
      if (names.length > 0)
        await transport.json('POST', '/v1/authority/approve', { body: { names } });
      const lines = names.map((name) =>
        waiting.includes(name) ? `${name} approved\n` : `${name} was not waiting for approval\n`,
      );
      shell.stdout.write(printable(lines.join('')) || 'No member needs approval.\n');
    }),
  );
}

async function rotateAuthority(shell: Shell, command: Command, now: boolean | undefined) {
  const kept = now ? await createKeptToken(shell, command) : undefined;
  await withTransport(shell, command, async (transport) => {
    const { generation } = await readAuthority(transport);
    await transport.json('POST', '/v1/authority/rotate', {
      body: { generation, keptToken: kept?.id, now },
      waitMs: now ? 0 : BACKUP_MS,
    });
    shell.stderr.write(
      `Rotated the CA to generation ${generation + 1}.${now ? ' Earlier login and join tokens are revoked.' : ''}\n` +
        `Follow the members with: ${transport.program} authority status\n` +
        `Members refuse earlier backups. ${now ? 'Make sure that a new one leaves the machine' : 'See where the current one is'}: ${transport.program} backup status\n`,
    );
    const history =
      transport.cluster.length === 0 && (await awaitNewCa(shell, transport, generation));
    if (history && kept?.isSaved === false) {
      shell.stderr.write('From now on, use this token, which trusts only the new CA:\n');
      shell.stdout.write(printable(`${followRotations(kept.token, history)}\n`));
    }
    shell.stderr.write((await readStatusPart(transport)).text);
  });
}

/** A site that is reached through its parent needs no token of its own. */
async function createKeptToken(shell: Shell, command: Command) {
  const target = await chooseTarget(shell, command.optsWithGlobals());
  if (target.cluster?.length) return undefined;
  const { id, token } = await withClient(shell, command, (client) =>
    client.createToken({ role: 'admin' }),
  );
  const isSaved = await switchToken(shell, command, target, token);
  if (!isSaved) shell.stderr.write(printable(`If this command fails, continue with:\n${token}\n`));
  return { id, isSaved, token };
}

async function awaitNewCa(shell: Shell, transport: ApiTransport, replaced: number) {
  for (let checks = 0; checks < SWITCH_CHECKS; checks++) {
    const history = await pinCurrentCa(shell, transport);
    if ((history.formerCas?.length ?? 0) >= replaced) return history;
    await delay(SWITCH_CHECK_MS);
  }
  shell.stderr.write('warning: this context still trusts the old CA; run tendril token rotate\n');
  return null;
}

function formatView(
  { fingerprint, generation, pending, rotatedAtMs }: AuthorityView,
  shell: Shell,
): string {
  const fields = formatFields([
    ['Generation', String(generation)],
    ['Fingerprint', fingerprint],
    ['Rotated', rotatedAtMs === null ? 'never' : new Date(rotatedAtMs).toISOString()],
  ]);
  if (pending.length === 0) return `${fields}\nEvery member has a certificate of this CA.\n`;
  const rows = pending.map(({ kind, name, state }) => [name, wordForUsers(kind), state]);
  return (
    fields +
    section(
      'Pending',
      formatSectionTable({ head: ['NAME', 'KIND', 'STATE'], rows }, lineWidthOf(shell)),
    )
  );
}
