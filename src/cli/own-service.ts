/** Finds the service that a command wants to change. */
import { FULL_NAME_PATTERN } from '../core/base/namespaces.ts';
import { CodedError } from '../core/model/errors.ts';
import type { ApiClient } from './api/api-client.ts';
import { checkPrefix, nameOf } from './kinds.ts';
import { fullNameIn } from './namespaces.ts';

/** Resolves with the full name of the service. Rejects with `conflict` if the parent owns it. */
export async function ownService(client: ApiClient, text: string): Promise<string> {
  checkPrefix(text, ['service']);
  const name = fullNameIn(client, 'service', nameOf('service', text));
  await checkOwner(client, name);
  return name;
}

export async function checkOwner(client: ApiClient, name: string): Promise<void> {
  // Skip the request for a valid full name, because only services that were declared here have one.
  if (!FULL_NAME_PATTERN.test(name) && (await client.service(name)).owner === 'parent')
    throw new CodedError('conflict', `the parent owns service ${name}; change it there`);
}
