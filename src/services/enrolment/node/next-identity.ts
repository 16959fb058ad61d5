/**
 * Returns a box to the waiting list while its parent refuses it (ADR 0015).
 *
 *  - enrolment/refusal-changes-nothing: A refused box keeps its identity and its services until it
 *    has joined with a new approval, because a restored parent also refuses rightful members.
 */
import { existsSync } from 'node:fs';
import { rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { makePrivateDirectory } from '../../../adapters/file-store/files.ts';
import { FileStore } from '../../../adapters/file-store/store.ts';
import { setVolumesAside } from '../../../adapters/native/used-volumes.ts';
import { syncFolder } from '../../../io/replace-file.ts';
import { readEvenIfDamaged } from '../../../ports/store.ts';
import { type Profile, readProfile } from '../../../server/up/profile.ts';
import type { ProcessControl } from '../../../server/up/up-feature.ts';
import type { UpOptions } from '../../../server/up/update-profile.ts';
import { MARKS_DOCUMENT } from '../../volume-moves/core/names.ts';
import type { EnrolComponents } from './enrol.ts';

const NEXT_DOCUMENTS = 'next-documents';
/** The documents that describe the machine and its files, whatever its name. */
const MACHINE_DOCUMENTS = ['upgrade-key.json', 'contents.json', MARKS_DOCUMENT];
/** What a box with another name must not inherit, besides `documents`. */
const FILES_OF_NAME = [
  'log',
  'audit-outbox.json',
  'backups',
  'blobs',
  'cluster',
  'events.jsonl',
  'known-packages',
  'migration',
  'parent-objects',
  'recent-uploads',
  'telemetry',
];

/** Returns the listener for the uplink, or undefined for a node without `--enrol`. */
export function enrolWhileRefused(
  components: EnrolComponents & { readonly control: ProcessControl },
  options: UpOptions,
  profile: Profile,
): ((isRefused: boolean) => void) | undefined {
  const { directory, enrol: url } = options;
  if (url === undefined) return undefined;
  let waiting: AbortController | null = null;
  components.signal.addEventListener('abort', () => waiting?.abort(), { once: true });

  const enrolAgain = async (signal: AbortSignal) => {
    await components.control.untilStarted();
    const { enrol } = await import('./enrol.ts');
    const { replaceProcess } = await import('../../../adapters/versions/replace-process.ts');
    const next = join(directory, NEXT_DOCUMENTS);
    const store = new FileStore(next);
    await enrol({ ...components, store, signal }, url, options, {
      profile,
      store: components.store,
    });
    // A box that has kept its identity has left only its used secret there.
    if ((await readProfile(store)) === null) await rm(next, { recursive: true });
    components.control.restart(() => replaceProcess(process.env));
  };

  return (isRefused) => {
    if (!isRefused) {
      waiting?.abort();
      waiting = null;
    } else if (waiting === null && !components.signal.aborted) {
      waiting = new AbortController();
      const { signal } = waiting;
      enrolAgain(signal).catch((error: unknown) => {
        if (signal.aborted) return;
        components.loggerOf(profile.name).warn({ problem: String(error) }, 'cannot enrol again');
        waiting = null; // the next refusal retries
      });
    }
  };
}

/**
 * Switches to the identity with which the box has joined again, if there is one. Deletes nothing.
 * The last rename completes the switch, so a start after a power cut repeats the other steps.
 */
export async function adoptNextIdentity(directory: string): Promise<void> {
  const pathOf = (name: string) => join(directory, name);
  if (!existsSync(pathOf(NEXT_DOCUMENTS))) return;
  const next = new FileStore(pathOf(NEXT_DOCUMENTS));
  const id = (await readProfile(next))?.parent?.joinedWith;
  if (id === undefined) return;
  const current = new FileStore(pathOf('documents'));
  for (const name of MACHINE_DOCUMENTS.flatMap((one) => [one, `${one}.spare`])) {
    const content = await readEvenIfDamaged(current, name);
    if (content !== null) await next.write(name, content);
  }
  await setVolumesAside(directory, { id, nextStore: next, store: current });
  const former = pathOf(`former-${id}`);
  await makePrivateDirectory(former);
  for (const name of [...FILES_OF_NAME, 'documents'])
    if (existsSync(pathOf(name))) await rename(pathOf(name), join(former, name));
  for (const folder of [former, directory]) await syncFolder(folder);
  await rename(pathOf(NEXT_DOCUMENTS), pathOf('documents'));
  await syncFolder(directory);
}
