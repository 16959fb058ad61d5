/**
 * The blobs that an orchestrator needs: artifacts/keep-used-blobs (ADR 0034).
 */
import { type BlobReference, contentsOf } from '../../../core/model/spec/artifact.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { keptSpecsOf } from '../../../services/rollouts/core/kept-specs.ts';
import { ObjectTable } from './object-table.ts';

/** The blobs of the orchestrator's own artifacts and objects. Every replica holds them. */
export function namedBlobs(state: OrchestratorState): readonly BlobReference[] {
  return [
    ...state.resourcesOf('Artifact').map(({ spec }) => contentsOf(spec as BlobReference)),
    ...[...state.part(ObjectTable).all()].map(({ bytes, sha256 }) => ({
      sha256,
      bytes,
      folder: false,
    })),
  ];
}

/**
 * The named blobs, plus those that children may need again, including for instances of the parent.
 * With `only`, the services of the parent are left out.
 */
export function* usedBlobs(state: OrchestratorState, only?: 'user'): Generator<BlobReference> {
  yield* namedBlobs(state);
  for (const service of state.services.values())
    if (service.owner === (only ?? service.owner))
      for (const { blobs = [] } of keptSpecsOf(state, service)) yield* blobs;
  for (const feature of state.queries) yield* feature.blobsInUse?.(state) ?? [];
}
