/** The API of rollouts. */

import type { ApplyOutcome } from '../../../api/schemas.ts';
import { outcomeSchema } from '../../../api/schemas.ts';
import { accept } from '../../../cli/api/accept.ts';
import type { ApiClient } from '../../../cli/api/api-client.ts';
import type { Reference } from '../../../cli/kinds.ts';
import {
  type RolloutView,
  rolloutListSchema,
  rolloutViewSchema,
} from '../../../core/model/rollouts/view-schema.ts';
import type { RolloutAction } from '../core/requests.ts';

export async function listRollouts(client: ApiClient): Promise<RolloutView[]> {
  return accept(rolloutListSchema, await client.transport.json('GET', '/v1/rollouts')).items;
}

export async function readRollout(client: ApiClient, target: Reference): Promise<RolloutView> {
  return accept(rolloutViewSchema, await client.transport.json('GET', pathOf(target)));
}

/** `body` is required for `pin` and `unpin`. */
export async function steerRollout(
  client: ApiClient,
  target: Reference,
  action: RolloutAction | 'pin' | 'unpin',
  body?: { readonly site: string; readonly version?: number | undefined },
): Promise<ApplyOutcome> {
  const path = pathOf(target, `/${action}`);
  return accept(outcomeSchema, await client.transport.json('POST', path, body ? { body } : {}));
}

function pathOf({ kind, name }: Reference, rest = ''): string {
  const query = kind === 'service' ? 'Service' : 'Application';
  return `/v1/rollouts/${encodeURIComponent(name)}${rest}?kind=${query}`;
}
