/** The API of applications. */
import { accept } from '../../../cli/api/accept.ts';
import type { ApiClient } from '../../../cli/api/api-client.ts';
import { type ApplicationView, applicationViewSchema } from '../core/schema.ts';

export async function readApplication(client: ApiClient, name: string): Promise<ApplicationView> {
  return accept(applicationViewSchema, await client.transport.json('GET', pathOf(name)));
}

function pathOf(name: string): string {
  return `/v1/applications/${encodeURIComponent(name)}`;
}
