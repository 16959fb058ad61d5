/** `tendril node approve` */

import { type Command, Option } from 'commander';
import { accept } from '../../../cli/api/accept.ts';
import type { ApiClient } from '../../../cli/api/api-client.ts';
import { inCluster } from '../../../cli/api/in-cluster.ts';
import { unlessForbidden } from '../../../cli/api/unless-forbidden.ts';
import { withClient } from '../../../cli/connect.ts';
import { addExamples } from '../../../cli/options.ts';
import { printable, type Shell } from '../../../cli/shell.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { referralSchema, shortenMachineId } from '../core/schema.ts';
import { checkApprovalTarget } from './approval-target.ts';
import { findMachine } from './listing.ts';

interface ApproveFlags {
  readonly name?: string;
  readonly role?: string;
}

export function register(group: Command, shell: Shell): void {
  const command = group
    .command('approve')
    .description(
      'Lets a machine from `tendril get enrolments` join as a new site, or with --site as a node of that site. A moved or copied card keeps its name and role. See docs/how-to/enrolment.md.',
    )
    .argument('<machine>', 'its ID, serial number or MAC address')
    .option('--name <name>', 'name of the site or node (default for a node: box-ID)')
    .addOption(
      new Option('--role <role>', 'what it becomes (default: site, or worker with --site)').choices(
        ['site', 'worker', 'free'],
      ),
    );
  addExamples(
    command,
    'tendril node approve 10000000a3f2c1d4 --name ulm',
    'tendril node approve 5be1c0d6a3f2 --site ulm --name till-2',
  ).action((written: string, flags: ApproveFlags, called: Command) =>
    withClient(shell, called, async (client) => {
      const { transport } = client;
      await checkApprovalTarget(client, written, flags.name);
      const { address, cluster, id, member } = await locateMachine(client, written);
      const path = `/v1/enrolments/${id}`;
      const report = (subject: string) => {
        shell.stdout.write(
          printable(`${subject} approved: ${shortenMachineId(id)} at ${address}\n`),
        );
      };
      if (member !== undefined) {
        if (cluster.length < transport.cluster.length)
          throw new CodedError(
            'conflict',
            `this machine has the data of ${member}; approve it at the parent of ${member}`,
          );
        const body = { name: flags.name ?? member, role: 'worker' }; // the role is ignored
        await transport.json('PUT', `${path}/approval`, { body });
        return report([...cluster, member].join('/'));
      }
      const name = flags.name ?? `box-${shortenMachineId(id)}`;
      const role = flags.role ?? (transport.cluster.length > 0 ? 'worker' : 'site');
      if (role === 'site' && flags.name === undefined)
        throw new CodedError(
          'invalid_request',
          'a new site needs --name, and a node of a site needs --site',
        );
      const response = await transport.json('PUT', `${path}/approval`, { body: { name, role } });
      if (cluster.length < transport.cluster.length)
        await transport.json('PUT', `${path}/referral`, {
          cluster,
          body: accept(referralSchema, response),
        });
      report([role === 'site' ? role : 'node', ...transport.cluster, name].join('/'));
    }),
  );
}

/** Searches from the top down to the targeted level, because most images name the root. */
async function locateMachine(client: ApiClient, written: string) {
  const target = client.transport.cluster;
  for (let depth = 0; depth <= target.length; depth++) {
    const cluster = target.slice(0, depth);
    const search = inCluster(client, cluster, (level) => findMachine(level, written));
    const machine = await (depth < target.length ? unlessForbidden(search, undefined) : search);
    if (machine) return { cluster, ...machine };
  }
  throw new CodedError('not_found', `enrolment ${written}`);
}
