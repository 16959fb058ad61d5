/** Serves packages from the blob store of a replica. */
import { hashSecret } from '../../../adapters/tls/token-secret.ts';
import { ok, refused } from '../../../core/base/result.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { blobOf } from '../../../core/model/spec/artifact.ts';
import { parseToken } from '../../../core/model/token.ts';
import { isLoginToken } from '../../../core/orchestrator/access/token-requests.ts';
import { checkToken, timeForToken } from '../../../core/orchestrator/children/admission.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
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
        checkJoinToken: (text) => checkJoinToken(core.state, text, clock.nowMs()),
      }),
      async prepareRequest(request) {
        if (request.type !== 'putInstallPackage') return ok(request);
        const refusal = await blobs.copyToMajority(request.file.platform, [blobOf(request.file)]);
        return refusal ? refused(refusal) : ok(request);
      },
    };
  },
};

function checkJoinToken(state: OrchestratorState, text: string, nowMs: number): void {
  const parsed = parseToken(text);
  const record = parsed.ok ? state.tokens.get(parsed.value.id) : undefined;
  if (!parsed.ok || !record || isLoginToken(record)) throw new CodedError('token_unknown');
  const checked = checkToken(
    record,
    hashSecret(parsed.value.secret),
    timeForToken(state, record, nowMs),
  );
  if (!checked.ok) throw new CodedError(checked.error);
  if (record.usesLeft === 0) throw new CodedError('token_used_up');
}
