/** The API of applications. */

import { type ApplyOutcome, outcomeSchema } from '../../../api/schemas.ts';
import { accept } from '../../../cli/api/accept.ts';
import type { ApiClient } from '../../../cli/api/api-client.ts';
import { type ApplicationView, applicationViewSchema } from '../core/view-schema.ts';

export async function readApplication(client: ApiClient, name: string): Promise<ApplicationView> {
  return accept(applicationViewSchema, await client.transport.json('GET', pathOf(name)));
}

/** `to` is the version for a rollback. Without it, the last version that worked is restored. */
export async function changeApplication(
  client: ApiClient,
  name: string,
  change: 'rollback' | 'restart' | 'stop' | 'start',
  to?: number | string,
): Promise<ApplyOutcome> {
  const options = change === 'rollback' ? { body: { to } } : {};
  const path = `${pathOf(name)}/${change}`;
  return accept(outcomeSchema, await client.transport.json('POST', path, options));
}

/** The names of the application's services, except those that it has removed. */
export async function listServices(client: ApiClient, name: string): Promise<string[]> {
  const { services } = await readApplication(client, name);
  return services.flatMap((service) => (service.isRemoved ? [] : service.name));
}

function pathOf(name: string): string {
  return `/v1/applications/${encodeURIComponent(name)}`;
}
