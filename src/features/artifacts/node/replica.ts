/**
 * Artifacts on a replica: the blob store, its routes, and the checks on requests that name blobs.
 */

import { ok, type Result, refused } from '../../../core/base/result.ts';
import type { ClientRequest, RequestRefusal } from '../../../core/model/requests.ts';
import { type BlobReference, contentsOf } from '../../../core/model/spec/artifact.ts';
import type { Replica } from '../../../core/raft/membership.ts';
import type {
  ReplicaFeature,
  ReplicaFeatureComponents,
  ReplicaHooks,
} from '../../../server/orchestrator/replica-feature.ts';
import { type ArtifactApi, createArtifactApi } from '../api/index.ts';
import { LiveObjects } from '../core/expiry.ts';
import { artifactKind } from '../core/kind/kind.ts';
import { namedBlobs } from '../core/used-blobs.ts';
import { ArtifactService } from './artifact-service.ts';
import { copyBlobs } from './copy-blobs.ts';

interface ArtifactHooks extends ReplicaHooks {
  readonly api: ArtifactApi;
  readonly service: ArtifactService;
}

export const artifactsOnReplica: ReplicaFeature<ArtifactHooks> = {
  create(components, { machine, profile }) {
    const { clock, core, pacer } = components;
    const service = new ArtifactService(components, profile.uid, machine.directory);
    const objects = () => core.local(LiveObjects);
    if (profile.works) service.expectNode();
    return {
      service,
      api: createArtifactApi({ blobs: service, clock, objects, pace: pacer.pace.bind(pacer) }),
      prepareRequest: async (request, context) =>
        context?.isDryRun ? ok(request) : storeContents(service, request),
      prepareVoter: (replica) => copyAllBlobs(components, replica),
      start: () => service.start(),
      stop: () => service.stop(),
    };
  },
};

/**
 * Copies the request's blobs to a majority of the voters before the request goes to the log
 * (artifacts/stored-on-majority).
 */
async function storeContents(
  service: ArtifactService,
  request: ClientRequest,
): Promise<Result<ClientRequest, RequestRefusal>> {
  if (request.type === 'setObjects') {
    const blobs = request.objects.map(({ bytes, sha256 }) => ({ sha256, bytes, folder: false }));
    const refusal = await service.copyToMajority(request.objects[0]?.key ?? '', blobs);
    return refusal ? refused(refusal) : ok(request);
  }
  if (request.type !== 'applyResource' || request.kind !== artifactKind.kind) return ok(request);
  const blob = request.spec as BlobReference; // parsed with the schema of its kind
  const refusal = await service.copyToMajority(request.name, [contentsOf(blob)]);
  if (refusal) return refused(refusal);
  // The size of a folder goes into the log, so that all replicas count the same for quotas.
  return ok(blob.folder ? { ...request, folderBytes: await service.sizeOf(blob) } : request);
}

/**
 * Makes a replica copy all artifacts, which it must have on disk before it may vote
 * (artifacts/stored-on-majority).
 */
async function copyAllBlobs(
  { core, group, identity, logger }: ReplicaFeatureComponents,
  replica: Replica,
): Promise<boolean> {
  try {
    await copyBlobs(group.dialUrl(replica), namedBlobs(core.state), identity.replica);
    return true;
  } catch (error) {
    const details = { replica: replica.name, problem: String(error) };
    logger.info(details, 'this replica becomes a voter once it has copied all artifacts');
    return false;
  }
}
