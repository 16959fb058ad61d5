/** Reboots the nodes of many sites, one at a time, in waves and windows (ADR 0045). */
import { nodeListSchema } from '../../../api/schemas.ts';
import { accept } from '../../../cli/api/accept.ts';
import { formatTime } from '../../../cli/output/age.ts';
import { printable } from '../../../cli/shell.ts';
import { isName } from '../../../core/base/ids.ts';
import { listNames } from '../../../core/base/list-names.ts';
import { CodedError } from '../../../core/model/errors.ts';
import type { SiteAttempt } from '../../../services/maintenance/cli/command-waves.ts';
import { isOutage } from '../../../services/maintenance/cli/fleet-maintenance.ts';
import { NodeReboot, type RebootComponents, type RebootSettings } from './node-reboot.ts';

/** The nodes to reboot by the path of their site. Null stands for all nodes of the site. */
export type RebootTargets = ReadonlyMap<string, readonly string[] | null>;

export async function rebootFleet(
  components: RebootComponents,
  targets: RebootTargets,
  settings: RebootSettings,
): Promise<void> {
  const { fleet, shell } = components;
  if (targets.size > 1 || [...targets.values()].some((nodes) => nodes?.length !== 1))
    shell.stdout.write(`to continue this run later, add --since ${formatTime(settings.sinceMs)}\n`);
  const outcomes = new Map<string, SiteAttempt['type']>();
  const attempt = async (site: string): Promise<SiteAttempt> => {
    const nodes = targets.get(site);
    try {
      return await rebootSite(components, site ? site.split('/') : [], nodes, settings);
    } catch (error) {
      const type = isOutage(error) ? 'unavailable' : 'failed';
      // Without waves, the first failure ends the command, as does a named node that is offline.
      const isFatal = !fleet.hasWaves && (type === 'failed' || (nodes && !outcomes.has(site)));
      if (isFatal || !(error instanceof CodedError)) throw error;
      const line = `${site}: ${type === 'failed' ? type : 'skipped'}: ${error.message}`;
      if (outcomes.get(site) !== type) shell.stdout.write(`${printable(line)}\n`);
      return { type };
    }
  };
  const halt = await fleet.run([...targets.keys()], async (pass) => {
    for (const site of pass.sites) {
      if (pass.isHalted()) return;
      const outcome = await attempt(site);
      outcomes.set(site, outcome.type);
      pass.record(site, outcome);
    }
  });
  const missed = [...targets.keys()].filter((site) => outcomes.get(site) !== 'succeeded');
  if (!halt && missed.length === 0) return;
  const { hint = 'run the command again', reason = `not rebooted: ${listNames(missed)}` } =
    halt ?? {};
  const since = `--since ${formatTime(settings.sinceMs)} skips the nodes that have rebooted`;
  fleet.fail({ reason, hint: `${hint}\n        ${since}` });
}

async function rebootSite(
  components: RebootComponents,
  cluster: readonly string[],
  nodes: readonly string[] | null | undefined,
  settings: RebootSettings,
): Promise<SiteAttempt> {
  let ageMs = Number.POSITIVE_INFINITY;
  for (const name of nodes ?? (await listNodes(components, cluster))) {
    const outcome = await new NodeReboot(components, { ...settings, cluster, name }).run();
    if (outcome.type !== 'succeeded') return outcome;
    ageMs = Math.min(ageMs, outcome.ageMs);
  }
  return { type: 'succeeded', ageMs };
}

async function listNodes({ transport }: RebootComponents, cluster: readonly string[]) {
  const { items } = accept(nodeListSchema, await transport.json('GET', '/v1/nodes', { cluster }));
  // Names become parts of URLs, and the site may be hostile. A used pool node is at another site.
  return items.flatMap(({ name, state }) => (isName(name) && state !== 'used' ? name : []));
}
