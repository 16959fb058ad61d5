/**
 * Keeps the link busy while a person waits for a snapshot. A scheduled snapshot sends nothing
 * early, because it may yet be discarded or exceed its allowance.
 */
import { sleep } from '../../../async/sleep.ts';
import type { LocalApplication } from './application.ts';

const POLL_MS = 200;
/** A smaller pack is the last one of a pass. */
const FULL_PACK_BYTES = 4 * 1024 ** 2;

/** Sends the packs that `take` writes to the store. The upload reports any failure again. */
export async function whileSendingAhead<T>(
  { components, name: application, snapshots }: LocalApplication,
  take: () => Promise<T>,
): Promise<T> {
  const known = new Set<string>();
  const findNewPacks = async () => {
    const repository = snapshots.index.current;
    if (repository === undefined) return undefined;
    const opened = await snapshots.openRepository(repository);
    // restic renames its temporary files while they are being listed.
    const files = (await opened.listFiles().catch(() => [])).filter(
      ({ bytes, path }) => path.startsWith('data/') && bytes >= FULL_PACK_BYTES && !known.has(path),
    );
    for (const { path } of files) known.add(path);
    return files.length > 0 ? { directory: opened.directory, files, repository } : undefined;
  };
  await findNewPacks();
  const taken = new AbortController();
  const { signal } = taken;
  const send = async () => {
    while (!signal.aborted) {
      const packs = await findNewPacks();
      if (!packs) await sleep(components.clock, POLL_MS, signal);
      else {
        const store = await components.openCopies();
        await store.sendAhead({ ...packs, application }, { directory: packs.directory, signal });
      }
    }
  };
  const sending = send().catch(() => undefined);
  try {
    return await take();
  } finally {
    taken.abort();
    await sending;
  }
}
