/** Reads and writes text files in the data directory of a node. Only the node can read them. */

import * as z from 'zod/mini';
import { SerialQueue } from '../async/serial-queue.ts';
import { boundedString } from '../core/base/length-checks.ts';
import { limits } from '../core/base/limits/limits.ts';
import { parseJson } from '../core/base/parse-json.ts';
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

/** Holds a change of several documents until all of them are written. */
const JOURNAL = 'journal.json';
const journalSchema = z.record(z.string(), z.string());
type Documents = z.output<typeof journalSchema>;
/** One queue for the process, because several `Store` objects may share a directory. */
const changes = new SerialQueue();

/** Replaces documents that only work together, such as a key and its certificate: all or none. */
export function writeTogether(store: Store, documents: Documents): Promise<void> {
  return changes.run(async () => {
    await replayJournal(store);
    const changed: [string, string][] = [];
    for (const [name, text] of Object.entries(documents))
      if ((await readText(store, name).catch(() => null)) !== text) changed.push([name, text]);
    const needsJournal = changed.length > 1;
    if (needsJournal) await writeText(store, JOURNAL, JSON.stringify(documents));
    for (const [name, text] of changed) await writeText(store, name, text);
    if (needsJournal) await store.remove(JOURNAL);
  });
}

/** Reads the documents that exist, and never a half-written change. Writes nothing. */
export function readTogether(store: Store, names: readonly string[]): Promise<Documents> {
  return changes.run(async () => {
    const [journal, documents] = [await readJournal(store), {} as Documents];
    for (const name of names) {
      const text = journal?.[name] ?? (await readText(store, name));
      if (text !== null) documents[name] = text;
    }
    return documents;
  });
}

/** Completes a change that a power cut has interrupted. */
export function completeWrites(store: Store): Promise<void> {
  return changes.run(() => replayJournal(store));
}

async function replayJournal(store: Store): Promise<void> {
  const journal = await readJournal(store);
  if (!journal) return;
  for (const [name, text] of Object.entries(journal)) await writeText(store, name, text);
  await store.remove(JOURNAL);
}

async function readJournal(store: Store): Promise<Documents | undefined> {
  const content = await readEvenIfDamaged(store, JOURNAL);
  if (content === null) return undefined;
  return journalSchema.safeParse(parseJson(new TextDecoder().decode(content))).data;
}
