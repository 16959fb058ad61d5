/** `tendril site revoke` and `tendril site replace` */

import type { Command } from 'commander';
import { outcomeSchema } from '../../../api/schemas.ts';
import { accept } from '../../../cli/api/accept.ts';
import type { ApiClient } from '../../../cli/api/api-client.ts';
import { inCluster } from '../../../cli/api/in-cluster.ts';
import { unlessForbidden } from '../../../cli/api/unless-forbidden.ts';
import { UserClient } from '../../../cli/api/user-client.ts';
import { withClient } from '../../../cli/connect.ts';
import { nameOf } from '../../../cli/kinds.ts';
import { canAsk, confirmFacts } from '../../../cli/manifest/questions.ts';
import { addExamples, durationOption } from '../../../cli/options.ts';
import { formatAge } from '../../../cli/output/age.ts';
import { formatSectionTable, section } from '../../../cli/output/fields.ts';
import { lineWidthOf } from '../../../cli/output/wrap-text.ts';
import type { Shell } from '../../../cli/shell.ts';
import { formatDuration } from '../../../core/base/duration.ts';
import { splitLevel } from '../../../core/base/ids.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { explainToken } from '../../../features/cli.ts';
import { describeReplacement, REPLACEMENT_TOKEN_MS, whyNotReplace } from '../core/replacement.ts';
import { siteViewSchema } from '../core/schema.ts';
import { formatExposure } from './describe-site.ts';

const GUIDE = 'docs/how-to/lost-boxes.md';

const NAME = ['<name>', 'name of the site, such as ulm or south/ulm'] as const;

export function addRevokeCommands(group: Command, shell: Shell): void {
  const atParent = (
    called: Command,
    written: string,
    work: (parent: ApiClient, name: string) => Promise<void>,
  ) =>
    withClient(shell, called, (client) => {
      const cluster = [...client.transport.cluster, ...nameOf('site', written).split('/')];
      const name = cluster.pop() ?? written;
      return inCluster(client, cluster, (parent) => work(parent, name));
    });

  const revokeCommand = group
    .command('revoke')
    .description(
      `Locks a stolen site out at once. Revokes its join tokens and automatic certificates, disarms the enrolment token on its card, and lists the secrets that it has held. The site keeps its name and its data. To let it in again, someone has to enter a new token there. See ${GUIDE}.`,
    )
    .argument(...NAME);
  addExamples(revokeCommand, 'tendril site revoke garching').action(
    (written: string, _flags: unknown, called: Command) =>
      atParent(called, written, async (parent, name) => {
        shell.stdout.write(await revoke(parent, name));
        shell.stdout.write(
          `\nChange these secrets, and any passwords in env, configs and volumes.\nForget the snapshots since the theft before a new box joins.\nSee ${GUIDE}.\n`,
        );
      }),
  );

  const replaceCommand = group
    .command('replace')
    .description(
      `Revokes a site's dead box, prints the token with which a new box takes over its name, values and services, and lists its last backups. Services with data wait until you restore it. See ${GUIDE}.`,
    )
    .argument(...NAME)
    .option('--ttl <duration>', 'time until the token expires (default: 7d)', durationOption)
    .option('-y, --yes', 'do not ask for confirmation');
  addExamples(replaceCommand, 'tendril site replace garching > token').action(
    (
      written: string,
      { ttl = REPLACEMENT_TOKEN_MS, yes }: { ttl?: number; yes?: boolean },
      called: Command,
    ) =>
      atParent(called, written, async (parent, name) => {
        const refusal = whyNotReplace(await new UserClient(parent.transport).whoami());
        if (refusal) throw new CodedError('forbidden', refusal);
        if (!yes) await confirmReplacement(shell, parent, name);
        shell.stderr.write(await revoke(parent, name));
        const { token } = await parent.createToken({
          role: 'cluster',
          name,
          ttl: formatDuration(ttl),
        });
        shell.stdout.write(`${token}\n`);
        await explainToken(shell, parent.transport, { role: 'cluster', name, token });
        shell.stderr.write(await offerBackups(shell, parent, name));
      }),
  );
}

async function confirmReplacement(shell: Shell, parent: ApiClient, name: string): Promise<void> {
  const { state } = await parent.child('cluster', name);
  const isOnline = ['ready', 'cordoned', 'draining'].includes(state);
  if (!isOnline && !canAsk(shell)) return;
  await confirmFacts(shell, describeReplacement(name, isOnline));
}

/** Resolves with the report for the operator. */
async function revoke({ transport }: ApiClient, name: string): Promise<string> {
  const encoded = encodeURIComponent(name);
  accept(outcomeSchema, await transport.json('PUT', `/v1/clusters/${encoded}/revocation`));
  const site = accept(siteViewSchema, await transport.json('GET', `/v1/sites/${encoded}`));
  const above =
    transport.cluster.length === 0
      ? ''
      : '\nIf its box has enrolled above its region, that enrolment token is disarmed too.\n';
  return `site/${name} revoked\n${formatExposure(site)}${above}`;
}

async function offerBackups(shell: Shell, parent: ApiClient, site: string): Promise<string> {
  const rows = (await unlessForbidden(parent.volumes(), []))
    .filter(({ child }) => child === site)
    .map(({ backup, name }) => [
      name.replace(/^[^/]+/, (owner) => splitLevel(owner).name),
      backup?.copiedAtMs === undefined ? 'none' : formatAge(shell.nowMs() - backup.copiedAtMs),
    ]);
  if (rows.length === 0) return '';
  const path = [...parent.transport.cluster, site].join('/');
  return (
    section(
      'Its volumes',
      formatSectionTable({ head: ['NAME', 'LAST COPY'], rows }, lineWidthOf(shell)),
    ) +
    section(
      'Once it has joined, for each application without backup.restoreIfMissing',
      `tendril volume restore APPLICATION --on ${path}\n`,
    )
  );
}
