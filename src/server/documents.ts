/** Reads and writes text files in the data directory of a node. Only the node can read them. */

import * as z from 'zod/mini';
import { boundedString } from '../core/base/length-checks.ts';
import { limits } from '../core/base/limits/limits.ts';
import { SERVER_ADDRESS_FORM } from '../core/base/urls.ts';
import { readEvenIfDamaged, type Store } from '../ports/store.ts';

/**
 * The parent's URLs are stored in their own file, because the parent may send new ones at any time.
 */
const PARENT_URLS = 'parent-urls.json';
const parentUrlsSchema = z.array(
  boundedString(limits.addressLength).check(z.regex(SERVER_ADDRESS_FORM)),
);

/**
 * The last known URLs of the parent's replicas. Empty if the file is missing or invalid: the parent
 * sends them again.
 */
export async function readParentUrls(store: Store): Promise<readonly string[]> {
  const content = await readEvenIfDamaged(store, PARENT_URLS);
  try {
    return parentUrlsSchema.parse(JSON.parse(content ? new TextDecoder().decode(content) : '[]'));
  } catch {
    return [];
  }
}

export function writeParentUrls(store: Store, urls: readonly string[]): Promise<void> {
  return writeText(store, PARENT_URLS, `${JSON.stringify(urls, null, 2)}\n`);
}

export async function readText(store: Store, name: string): Promise<string | null> {
  const bytes = await store.read(name);
  return bytes === null ? null : new TextDecoder().decode(bytes);
}

export function writeText(store: Store, name: string, text: string): Promise<void> {
  return store.write(name, new TextEncoder().encode(text));
}
