/** Rotations on a replica: the routes, and the keys that the core cannot create. */

import type { TLSSocket } from 'node:tls';
import { issuerGenerationOf } from '../../../adapters/tls/ca-history.ts';
import { certificateFingerprint } from '../../../adapters/tls/fingerprint.ts';
import { must } from '../../../core/base/assert.ts';
import { ok } from '../../../core/base/result.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { type ChildPeer, isKeyOf, isMember } from '../../../core/model/messages/membership.ts';
import { replicaNamed } from '../../../core/orchestrator/state/apply-replicas.ts';
import { peerCertificateOf } from '../../../io/peer-certificate.ts';
import type {
  ReplicaFeature,
  ReplicaFeatureComponents,
} from '../../../server/orchestrator/replica-feature.ts';
import { createAuthorityApi } from '../api/routes.ts';
import type { Confirmation } from '../core/message-fields.ts';
import type { AuthorityView } from '../core/schema.ts';
import { advancesKey, authorityOf, generationOf, isPending } from '../core/state.ts';

export const authorityOnReplica: ReplicaFeature = {
  create: (components, { profile }) => ({
    api: createAuthorityApi({
      view: () => viewOf(components),
      confirm: (peer, socket) => confirmKey(components, peer, socket as TLSSocket),
    }),
    async prepareRequest(request) {
      const { state } = components.core;
      if (request.type !== 'rotateAuthority') return ok(request);
      if (request.generation !== generationOf(authorityOf(state).history)) return ok(request);
      const { prepareRotation } = await import('./prepare-rotation.ts');
      const keys = await prepareRotation(components, profile, request);
      const offline = [...state.children.keys()].filter(
        (name) => !components.core.hasSession(name),
      );
      return ok({ ...request, next: { ...keys, offline } });
    },
  }),
};

function viewOf(components: ReplicaFeatureComponents): AuthorityView {
  const {
    core: { state },
    group,
    identity,
  } = components;
  const { history, rotatedAtMs = null } = authorityOf(state);
  const pending: AuthorityView['pending'] = [];
  for (const { connected, id, name } of group.view().replicas) {
    const record = state.replicas.get(id);
    if (record && isPending(state, record))
      pending.push({ name, kind: 'replica', state: connected === false ? 'offline' : 'rotating' });
  }
  for (const [name, { record }] of state.children) {
    if (record.isRevoked || !isPending(state, record) || replicaNamed(state, name)) continue;
    const absence = record.isHeld ? 'held after a restore' : 'offline';
    const progress = components.core.hasSession(name) ? 'rotating' : absence;
    pending.push({
      name,
      kind: record.kind,
      state: record.needsApproval ? 'needs approval' : progress,
    });
  }
  const fingerprint = certificateFingerprint((history ?? identity).caPem);
  return { generation: generationOf(history), fingerprint, rotatedAtMs, pending };
}

async function confirmKey(
  { core, driver, identity }: ReplicaFeatureComponents,
  peer: ChildPeer,
  socket: TLSSocket,
): Promise<Confirmation> {
  const { formerKey, name, publicKeyFingerprint } = peer;
  const [replica, child] = [replicaNamed(core.state, name), core.state.children.get(name)?.record];
  const record = replica ?? child;
  if (!record || !(replica ? isKeyOf(replica, peer) : isMember(child, peer)))
    throw new CodedError('not_a_member', name);
  const certificate = must(peerCertificateOf(socket), "the peer's certificate");
  const generation = issuerGenerationOf(certificate, identity.replica);
  const key = { formerKey, publicKeyFingerprint };
  // Checked here too, or a member could make the orchestrator write to its log at will.
  const isAdvance = generation > 0 && advancesKey(record, key, generation);
  if (isAdvance) {
    const outcome = await driver.submit({ type: 'confirmKey', name, key, generation });
    if (!outcome.ok) throw new CodedError(outcome.error.code, outcome.error.what);
  }
  const confirmed = isAdvance ? generation : (record.rotation?.generation ?? 0);
  const isCurrent = confirmed >= generationOf(identity.replica);
  return { pendingCa: isCurrent ? null : certificateFingerprint(identity.caPem) };
}
