/** Serves packages from the blob store of a replica. */
import { ok, refused } from '../../../core/base/result.ts';
import { blobOf } from '../../../core/model/spec/artifact.ts';
import { authenticateMachine } from '../../../drivers/orchestrator/join-request.ts';
import type { ReplicaFeature } from '../../../server/orchestrator/replica-feature.ts';
import { artifactsOnReplica } from '../../artifacts/node/replica.ts';
import { createInstallApi } from '../api/index.ts';
import { InstallPackages } from '../core/packages.ts';

export const installOnReplica: ReplicaFeature = {
  create({ clock, core, features }) {
    const blobs = features.get(artifactsOnReplica).service;
    return {
      api: createInstallApi({
        blobs,
        packages: () => core.state.part(InstallPackages).all,
        checkJoinToken: (text, address) =>
          authenticateMachine(core, text, { address, atMs: clock.nowMs() }),
      }),
      async prepareRequest(request) {
        if (request.type !== 'putInstallPackage') return ok(request);
        const refusal = await blobs.copyToMajority(request.file.platform, [blobOf(request.file)]);
        return refusal ? refused(refusal) : ok(request);
      },
    };
  },
};
