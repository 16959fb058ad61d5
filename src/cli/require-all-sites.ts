/** The last step of `--wait`: exit code 0 means that every selected site runs the release. */

import { CodedError, type ErrorDetail } from '../core/model/errors.ts';
import { readApplication } from '../services/applications/cli/application-client.ts';
import { readRollout } from '../services/waves/cli/rollout-client.ts';
import { findSkippedInRollout } from '../services/waves/cli/rollout-progress.ts';
import type { ApiClient } from './api/api-client.ts';
import { HintedError } from './hinted-error.ts';
import type { Reference } from './kinds.ts';

const NAMED_MAX = 20;

/** Throws `rollout_pending` with the sites that the wait has skipped. */
export async function requireAllSites(client: ApiClient, targets: readonly Reference[]) {
  const details: ErrorDetail[] = [];
  for (const target of targets)
    for (const message of await listSkipped(client, target))
      details.push({ field: `${target.kind}/${target.name}`, message });
  if (details.length === 0) return;
  const more = details.length - NAMED_MAX;
  const shown = details.slice(0, NAMED_MAX);
  if (more > 0) shown.push({ field: '', message: `and ${more} more` });
  const hint = 'To accept this and exit with 0, add --allow-skipped.';
  throw new HintedError('rollout_pending', '', shown, hint);
}

async function listSkipped(client: ApiClient, target: Reference): Promise<string[]> {
  const rollout = await readRollout(client, target).catch((error: unknown) => {
    // A service of the parent has no rollout here.
    if (error instanceof CodedError && error.code === 'not_found') return null;
    throw error;
  });
  const sites = rollout ? findSkippedInRollout(rollout) : [];
  // Only the services know of single nodes, and of where a person has stopped them.
  const services =
    target.kind === 'service'
      ? [await client.service(target.name)]
      : (await readApplication(client, target.name)).services;
  const stops = services.flatMap(({ phase, reason }) => (phase === 'STOPPED' ? reason : []));
  const places =
    sites.length > 0
      ? sites.map(({ name, reason, state }) => `${name}: ${reason || state}`)
      : services.flatMap(({ skipped }) => skipped?.reasons ?? []);
  return [...new Set([...stops, ...places])];
}
