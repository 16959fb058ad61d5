/** The artifacts of a worker, which it fetches from its orchestrator. */
import type { BlobReference } from '../../../core/model/spec/artifact.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { ParentMembership } from '../../../server/membership.ts';
import { ArtifactFiles, createParentSource } from './artifact-files.ts';

export interface NodeArtifactsComponents {
  readonly clock: Clock;
  readonly membership: Pick<ParentMembership, 'download'>;
  readonly used: () => Iterable<BlobReference>;
}

/** `directory` is the machine's data directory. */
export function openNodeArtifacts(
  { clock, membership, used }: NodeArtifactsComponents,
  directory: string,
): ArtifactFiles {
  const parent = createParentSource(membership);
  return new ArtifactFiles({ clock, used, sources: () => [parent] }, directory);
}
