/**
 * Keeps a second copy, `NAME.spare`, of documents that the parent cannot send again, such as a
 * node's key. A failing card damages single blocks, so it rarely takes both.
 *
 *  - spares/only-replace-damage: A spare replaces only a document that exists and is unreadable.
 *    An edited or deleted document stays as it is.
 */
import type { Logger } from './logger.ts';
import { readEvenIfDamaged, type Store } from './store.ts';

/** Throws if the content is damaged. */
export type DocumentCheck = (text: string) => unknown;

const spareOf = (name: string) => `${name}.spare`;

/** Returns whether the document was damaged and has been restored. Keeps it as `NAME.damaged`. */
export async function restoreFromSpare(
  store: Store,
  name: string,
  check: DocumentCheck,
): Promise<boolean> {
  const content = await readEvenIfDamaged(store, name);
  if (content === null || passes(check, content)) return false;
  const spare = await readEvenIfDamaged(store, spareOf(name));
  if (spare === null || !passes(check, spare)) return false;
  await store.write(`${name}.damaged`, content).catch(() => undefined);
  await store.write(name, spare);
  return true;
}

export function warnOfRestored(logger: Pick<Logger, 'warn'>, document: string): void {
  logger.warn({ document }, 'a document was damaged and has been restored; check the disk');
}

/**
 * Makes the spare equal to the document, unless the document fails `check`. Writes nothing if they
 * are equal, and never rejects.
 */
export async function updateSpare(
  store: Store,
  name: string,
  check?: DocumentCheck,
): Promise<void> {
  await orDropSpare(store, name, async () => {
    const content = await store.read(name);
    const spare = await readEvenIfDamaged(store, spareOf(name));
    if (content === null) {
      if (spare !== null) await store.remove(spareOf(name));
    } else if (spare === null || !isSame(content, spare)) {
      if (!check || passes(check, content)) await store.write(spareOf(name), content);
    }
  });
}

/** Like `store.write`. Only a failure to write the document itself rejects. */
export async function writeWithSpare(store: Store, name: string, content: Uint8Array) {
  await Promise.all([
    store.write(name, content),
    orDropSpare(store, name, () => store.write(spareOf(name), content)),
  ]);
}

/** A full disk must not stop the node, and no spare is better than an outdated one. */
async function orDropSpare(store: Store, name: string, update: () => Promise<void>) {
  await update().catch(() => store.remove(spareOf(name)).catch(() => undefined));
}

function isSame(one: Uint8Array, other: Uint8Array): boolean {
  return one.length === other.length && one.every((byte, at) => byte === other[at]);
}

function passes(check: DocumentCheck, content: Uint8Array): boolean {
  try {
    check(new TextDecoder().decode(content));
    return true;
  } catch {
    return false;
  }
}
