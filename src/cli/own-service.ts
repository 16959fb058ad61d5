/** Reads the name of the service that a command wants to change. */
import type { ApiClient } from './api/api-client.ts';
import { checkPrefix } from './kinds.ts';
import { fullNameIn } from './namespaces.ts';

/** Resolves with the full name of the service. */
export async function ownService(client: ApiClient, text: string): Promise<string> {
  checkPrefix(text, ['service']);
  return fullNameIn(client, 'service', text);
}
