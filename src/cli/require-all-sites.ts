/** The last step of `--wait`: exit code 0 means that every selected site runs the release. */

import { CodedError, type ErrorDetail } from '../core/model/errors.ts';
import type { RolloutSiteView } from '../core/model/rollouts/view-schema.ts';
import { readApplication } from '../services/applications/cli/application-client.ts';
import { readRollout } from '../services/waves/cli/rollout-client.ts';
import { findSkippedInRollout } from '../services/waves/cli/rollout-progress.ts';
import type { ApiClient } from './api/api-client.ts';
import { HintedError } from './hinted-error.ts';
import type { Reference } from './kinds.ts';

const NAMED_MAX = 20;

/**
 * Throws `rollout_pending` with the sites that the wait has skipped. A change of nothing but the
 * settings of `onlySites` selects no other site, and asks for no other release.
 */
export async function requireAllSites(
  client: ApiClient,
  targets: readonly Reference[],
  onlySites?: readonly string[],
) {
  const details: ErrorDetail[] = [];
  for (const target of targets)
    for (const message of await listSkipped(client, target, onlySites))
      details.push({ field: `${target.kind}/${target.name}`, message });
  if (details.length === 0) return;
  const more = details.length - NAMED_MAX;
  const shown = details.slice(0, NAMED_MAX);
  if (more > 0) shown.push({ field: '', message: `and ${more} more` });
  const hint = 'To accept this and exit with 0, add --allow-skipped.';
  throw new HintedError('rollout_pending', '', shown, hint);
}

async function listSkipped(
  client: ApiClient,
  target: Reference,
  onlySites?: readonly string[],
): Promise<string[]> {
  const rollout = await readRollout(client, target).catch((error: unknown) => {
    // A service of the parent has no rollout here.
    if (error instanceof CodedError && error.code === 'not_found') return null;
    throw error;
  });
  const sites = rollout ? findSkippedInRollout(rollout) : [];
  const describe = ({ name, reason, state }: RolloutSiteView) => `${name}: ${reason || state}`;
  if (onlySites)
    return sites
      .filter(({ name }) => onlySites.some((one) => `${name}/`.startsWith(`${one}/`)))
      .filter(({ state }) => state !== 'pinned' && state !== 'rolled-back')
      .map(describe);
  // Only the services know of single nodes, and of where a person has stopped them.
  const services =
    target.kind === 'service'
      ? [await client.service(target.name)]
      : (await readApplication(client, target.name)).services;
  const stops = services.flatMap(({ phase, reason }) => (phase === 'STOPPED' ? reason : []));
  const places =
    sites.length > 0
      ? sites.map(describe)
      : services.flatMap(({ skipped }) => skipped?.reasons ?? []);
  return [...new Set([...stops, ...places])];
}
