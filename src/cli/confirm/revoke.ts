/** Revokes tokens or users, and shows what else ends. */
import type { Command } from 'commander';
import { CodedError } from '../../core/model/errors.ts';
import { describeRevocation } from '../../core/model/views/describe-token.ts';
import type { RevocationResponse } from '../../core/model/views/revocation.ts';
import type { HookContext } from '../feature.ts';
import { nameOf } from '../kinds.ts';
import { canAsk, confirmFacts } from '../manifest/questions.ts';
import { printable } from '../shell.ts';

export interface RevokeFlags {
  readonly keep?: readonly string[];
  readonly to?: string;
  readonly dryRun?: boolean;
  readonly yes?: boolean;
}

export function addRevokeOptions(command: Command): Command {
  const addIds = (ids: string, before: readonly string[] = []) => [...before, ...ids.split(',')];
  return command
    .option('--keep <id>', 'keep this token valid, and become its issuer; can be repeated', addIds)
    .option('--to <user>', 'hand the kept tokens to this user, who must be allowed to issue them')
    .option('--dry-run', 'only list what would end')
    .option('-y, --yes', 'do not ask if other tokens end too; a script is never asked');
}

export async function revoke(
  { client, shell }: Pick<HookContext, 'client' | 'shell'>,
  kind: 'token' | 'user',
  names: readonly string[],
  { dryRun, keep, to, yes }: RevokeFlags,
): Promise<void> {
  if (to !== undefined && !keep) throw new CodedError('invalid_request', '--to needs --keep');
  if (keep && names.length > 1)
    throw new CodedError('invalid_request', `with --keep, name only one ${kind}`);
  const query = {
    ...(keep && { keep: keep.map((id) => nameOf('token', id)).join() }),
    ...(to !== undefined && { to }),
  };
  const ended = new Set<string>();
  const verb = kind === 'token' ? 'revoked' : 'deleted';
  let missing: CodedError | undefined;
  for (const name of names) {
    try {
      const preview = () => client.revoke(kind, name, query, true);
      if (!dryRun && !yes && canAsk(shell)) {
        // The revocation itself reports any error, and works at a site that has no previews.
        const plan = await preview().catch(() => undefined);
        if (plan?.revocation?.ended.some(({ user }) => kind === 'token' || user !== name))
          await confirmFacts(shell, [...listFacts(plan), 'To keep a token, add --keep ID.']);
      }
      const response = await (dryRun ? preview() : client.revoke(kind, name, query));
      for (const { id } of response.revocation?.ended ?? []) ended.add(id);
      const lines = [
        `${kind}/${name} ${verb}${dryRun ? ' (dry run)' : ''}`,
        ...listFacts(response),
      ];
      shell.stdout.write(printable(`${lines.join('\n  ')}\n`));
    } catch (error) {
      // A name that is gone must not keep the others valid.
      if (!(error instanceof CodedError && error.code === 'not_found')) throw error;
      if (!ended.has(name)) missing ??= error;
    }
  }
  if (missing) throw missing;
}

function listFacts({ revocation }: RevocationResponse): string[] {
  return revocation ? describeRevocation(revocation) : [];
}
