/** The artifacts of a worker, which it fetches from its orchestrator. */
import type { Clock } from '../../../ports/clock.ts';
import type { ParentMembership } from '../../../server/membership.ts';
import { ArtifactFiles, createParentSource } from './artifact-files.ts';
import type { BlobUsers } from './blob-space.ts';

export interface NodeArtifactsComponents extends BlobUsers {
  readonly clock: Clock;
  readonly membership: Pick<ParentMembership, 'download'>;
}

/** `directory` is the machine's data directory. */
export function openNodeArtifacts(
  { membership, ...components }: NodeArtifactsComponents,
  directory: string,
): ArtifactFiles {
  const parent = createParentSource(membership);
  return new ArtifactFiles({ ...components, sources: () => [parent] }, directory);
}
