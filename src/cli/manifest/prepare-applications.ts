/** Completes applications with what depends on their deployed version, before they are sent. */

import { CodedError } from '../../core/model/errors.ts';
import { completeProject } from '../../features/cli.ts';
import { readApplication } from '../../services/applications/cli/application-client.ts';
import type { ApplicationView } from '../../services/applications/core/view-schema.ts';
import type { HookContext } from '../feature.ts';
import type { Manifest } from './parse-manifests.ts';

export interface PreparationFlags {
  /** Nothing is pushed, and a question becomes a note. */
  readonly dryRun?: boolean;
  readonly yes?: boolean;
  /** False with `--no-build`. */
  readonly build?: boolean;
  /** False with `--no-seed`. `always` skips the question. */
  readonly seed?: boolean | 'always';
}

export interface Preparation extends HookContext {
  readonly flags: PreparationFlags;
  /** The deployed application, or null if there is none. */
  readonly current: ApplicationView | null;
}

/** Calls `send` with the completed manifests. */
export async function withPrepared<T>(
  context: HookContext,
  manifests: readonly Manifest[],
  flags: PreparationFlags,
  send: (prepared: readonly Manifest[]) => Promise<T>,
): Promise<T> {
  const prepared: Manifest[] = [];
  for (const manifest of manifests)
    if (manifest.localWork) {
      const current = await readCurrent(context, manifest.resource.metadata.name);
      prepared.push(await completeProject({ ...context, flags, current }, manifest));
    } else prepared.push(manifest);
  return send(prepared);
}

async function readCurrent({ client }: HookContext, name: string) {
  try {
    const view = await readApplication(client, name);
    // At a site, the name may lead to an application of the parent.
    return view.owner === 'user' ? view : null;
  } catch (error) {
    if (error instanceof CodedError && error.code === 'not_found') return null;
    throw error;
  }
}
