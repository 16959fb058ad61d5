/** `tendril node reboot NODE...` */
import { type Command, InvalidArgumentError, Option } from 'commander';
import { withClient } from '../../../cli/connect.ts';
import { nameOf } from '../../../cli/kinds.ts';
import { addExamples, durationOption, selectorOption } from '../../../cli/options.ts';
import type { Shell } from '../../../cli/shell.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { matches, type Selector } from '../../../core/model/selector.ts';
import {
  addMaintenanceOptions,
  FleetMaintenance,
  type MaintenanceFlags,
} from '../../../services/maintenance/cli/fleet-maintenance.ts';
import { type RebootTargets, rebootFleet } from './reboot-fleet.ts';

interface RebootFlags extends MaintenanceFlags {
  readonly allSites?: boolean;
  readonly sites?: Selector;
  readonly since?: number;
  readonly force?: boolean;
  readonly timeout: number;
}

export function register(group: Command, shell: Shell): void {
  const command = group
    .command('reboot')
    .description(
      "Reboots the machines one at a time, each in its site's maintenance window, and stops at the first failure. Stateless instances move if another node has capacity, and the others stop in reverse dependency order. Waits until they are ready again. Volumes never move (docs/how-to/os-updates.md).",
    )
    .argument('[names...]', 'names of nodes')
    .option('--all-sites', 'reboot the nodes of all sites')
    .option('--sites <selector>', 'reboot the nodes of the sites with these labels', selectorOption)
    .option('--since <time>', 'skip the nodes that have booted since this time', timeOption)
    .option('--force', 'reboot even if another node is offline, or there is no quorum')
    .addOption(
      new Option('--timeout <duration>', 'time limit for each node')
        .argParser(durationOption)
        .default(900_000, '15m'),
    );
  addExamples(
    addMaintenanceOptions(command),
    'tendril node reboot ulm/ulm bonn/bonn',
    'tendril node reboot --all-sites --waves-of shop',
  ).action((names: string[], flags: RebootFlags, called: Command) => {
    if ([names.length > 0, flags.allSites, flags.sites].filter(Boolean).length !== 1)
      throw new InvalidArgumentError('Expected either names of nodes, --sites or --all-sites.');
    return withClient(shell, called, async (client) => {
      const { transport } = client;
      const { force: isForced, now: isNow, since: sinceMs = shell.nowMs(), timeout } = flags;
      const fleet = await FleetMaintenance.open(shell, client, flags);
      const targets =
        names.length > 0 ? groupBySite(transport.cluster, names) : await selectSites(fleet, flags);
      const settings = { isForced, isNow, sinceMs, timeoutMs: timeout };
      await rebootFleet({ fleet, shell, transport }, targets, settings);
    });
  });
}

function groupBySite(top: readonly string[], names: readonly string[]): RebootTargets {
  const targets = new Map<string, string[]>();
  for (const name of names) {
    const path = [...top, ...nameOf('node', name).split('/')];
    const site = path.slice(0, -1).join('/');
    targets.set(site, [...(targets.get(site) ?? []), ...path.slice(-1)]);
  }
  return targets;
}

async function selectSites(
  fleet: FleetMaintenance,
  { sites }: RebootFlags,
): Promise<RebootTargets> {
  const found = (await fleet.listSites()).filter(({ labels }) => !sites || matches(sites, labels));
  if (found.length === 0) throw new CodedError('not_found', 'a site to reboot');
  return new Map(found.map(({ name }) => [name, null]));
}

function timeOption(text: string): number {
  const ms = text.includes('T') ? Date.parse(text) : Number.NaN;
  if (Number.isNaN(ms))
    throw new InvalidArgumentError('Expected a time such as 2027-01-31T18:00Z.');
  return ms;
}
