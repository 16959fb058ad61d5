/** `tendril git sync NAME` */
import type { Command } from 'commander';
import { accept } from '../../../cli/api/accept.ts';
import type { ApiClient } from '../../../cli/api/api-client.ts';
import { withClient } from '../../../cli/connect.ts';
import { Exit } from '../../../cli/exit-codes.ts';
import { HintedError } from '../../../cli/hinted-error.ts';
import { nameOf } from '../../../cli/kinds.ts';
import { addExamples } from '../../../cli/options.ts';
import { LINE_WIDTH, wrapText } from '../../../cli/output/wrap-text.ts';
import { printable, type Shell } from '../../../cli/shell.ts';
import { fullName } from '../../../core/base/namespaces.ts';
import { describeCommit } from '../../../core/model/rollouts/commit.ts';
import { SYNC_WAIT_MS, type SyncOptions, syncResponseSchema } from '../api/schemas.ts';
import { readSource } from './source-hooks.ts';

export function register(program: Command, shell: Shell): void {
  const git = program
    .command('git')
    .description(
      'Operates the Git sources of applications. To create one, apply a GitSource (docs/how-to/git.md).',
    );
  const sync = git
    .command('sync')
    .summary('poll the repository now')
    .description(
      'Polls the repository now, and applies its commit if it is new. Exits with 1 unless the application then matches the commit.',
    )
    .argument('<name>', 'name of the GitSource and its application')
    .option('--force', 'also apply an unchanged or rolled-back commit')
    .option('--accept <commit>', 'accept a force-push to the commit with this full hash');
  addExamples(sync, 'tendril git sync shop', 'tendril git sync shop --force').action(
    (name: string, flags: SyncOptions, called: Command) =>
      withClient(shell, called, (client) =>
        syncSource(client, shell, fullName(nameOf('gitsource', name), client.transport.namespace), {
          force: flags.force,
          accept: flags.accept,
        }),
      ),
  );
  // The leader runs this command for each new commit.
  git.command('_apply', { hidden: true }).action(async (_flags: object, called: Command) => {
    const { serveApplyJob } = await import('./apply-job.ts');
    await serveApplyJob(shell, called);
  });
}

async function syncSource(client: ApiClient, shell: Shell, name: string, body: SyncOptions) {
  const path = `/v1/gitsources/${encodeURIComponent(name)}/sync`;
  const response = await client.transport.json('POST', path, {
    body,
    waitMs: SYNC_WAIT_MS,
  });
  if (!accept(syncResponseSchema, response).isFinished)
    throw new HintedError(
      'timed_out',
      'the sync has not finished',
      [],
      `See its state: tendril describe gitsource ${name}`,
    );
  const { commit, reason, state } = await readSource(client, name);
  const details = wrapText(reason || (commit ? describeCommit(commit) : ''), LINE_WIDTH - 2);
  shell.stdout.write(printable(`${[`gitsource/${name} ${state}`, ...details].join('\n  ')}\n`));
  if (state !== 'synced') throw new Exit('failed');
}
