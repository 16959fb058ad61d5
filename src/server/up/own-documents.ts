/** The settings and the identity of a node, which the parent cannot send again. */
import { restoreFromSpare, updateSpare } from '../../ports/spare-copies.ts';
import type { Store } from '../../ports/store.ts';
import { IDENTITY_CHECKS } from '../membership.ts';
import { PROFILE_CHECKS } from './profile.ts';

const CHECKS = { ...PROFILE_CHECKS, ...IDENTITY_CHECKS };

/** Restores the damaged documents from their spares, and returns their names. */
export async function restoreOwnDocuments(store: Store): Promise<string[]> {
  const restored: string[] = [];
  for (const [name, check] of Object.entries(CHECKS))
    if (await restoreFromSpare(store, name, check)) restored.push(name);
  return restored;
}

export async function updateOwnSpares(store: Store): Promise<void> {
  for (const name of Object.keys(CHECKS)) await updateSpare(store, name);
}
