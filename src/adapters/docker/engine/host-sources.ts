/** If tendril itself runs in a container, its engine knows the data directory by another path. */
import * as z from 'zod/mini';
import { parseMountTable } from '../../../formats/mount-table.ts';
import type { BindMount } from '../../shared/containers/container-mounts.ts';
import { readMountLines } from '../../shared/linux/mount-lines.ts';
import type { EngineApi } from './engine-api.ts';
import { found, parseReply } from './engine-http.ts';

const mountsSchema = z.looseObject({
  Mounts: z.array(z.looseObject({ Source: z.string(), Destination: z.string() })),
});

/** Returns the mounts with the sources at which the engine finds them. */
export async function withHostSources(
  { calls }: EngineApi,
  mounts: readonly BindMount[],
): Promise<readonly BindMount[]> {
  const id = mounts.length > 0 ? await findOwnContainer() : undefined;
  if (id === undefined) return mounts;
  const reply = await calls.call({ method: 'GET', path: `/containers/${id}/json` });
  if (!found(reply)) return mounts;
  const innermostFirst = parseReply(mountsSchema, reply.text).Mounts.toSorted(
    (a, b) => b.Destination.length - a.Destination.length,
  );
  return mounts.map((mount) => {
    const own = innermostFirst.find((one) => mount.Source.startsWith(`${one.Destination}/`));
    return own
      ? { ...mount, Source: own.Source + mount.Source.slice(own.Destination.length) }
      : mount;
  });
}

/** Engines mount /etc/hostname from a folder that is named after the container. */
async function findOwnContainer(): Promise<string | undefined> {
  for await (const { text } of readMountLines('self')) {
    const [entry] = parseMountTable(text);
    if (entry?.point === '/etc/hostname') return /\/([0-9a-f]{64})\//.exec(entry.root)?.[1];
  }
  return undefined;
}
