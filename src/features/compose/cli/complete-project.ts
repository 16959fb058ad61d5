/** Does the work for a Compose project that needs both this machine and the orchestrator. */
import type { Manifest } from '../../../cli/manifest/parse-manifests.ts';
import type { Preparation } from '../../../cli/manifest/prepare-applications.ts';
import { addImages } from './built-images.ts';
import { type ComposeWork, ProjectMembers } from './project-members.ts';
import { addSeeds } from './seeds.ts';

export async function completeCompose(
  preparation: Preparation,
  manifest: Manifest,
): Promise<Manifest> {
  const work = manifest.localWork as ComposeWork; // `composeFormat` has written it
  const members = new ProjectMembers(manifest, preparation.current);
  // Ask about seeds before a build makes the user wait.
  await addSeeds(preparation, work, members);
  await addImages(preparation, work, members);
  return members.toManifest();
}
