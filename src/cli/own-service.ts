/** Reads the name of the service that a command wants to change. */
import { splitServiceKey } from '../core/base/parent-key.ts';
import type { ApiClient } from './api/api-client.ts';
import { checkPrefix, expandMember } from './kinds.ts';
import { fullNameIn } from './namespaces.ts';

/** Resolves with the full name of the service. */
export async function ownService(client: ApiClient, written: string): Promise<string> {
  const text = expandMember(written);
  checkPrefix(text, ['service']);
  return shownServiceName(client, fullNameIn(client, 'service', text));
}

/**
 * Returns the name under which lists and watches show a service. For a key such as `parent:pos`,
 * this is `pos` unless the site has its own service of that name.
 */
export async function shownServiceName(client: ApiClient, name: string): Promise<string> {
  return splitServiceKey(name).level === 0 ? name : (await client.service(name)).name;
}
