/** Creates the next CA on the leader, and seals its key to the voters. */
import { X509Certificate } from 'node:crypto';
import { dialReplicaOptions } from '../../../adapters/tls/dial.ts';
import { fetchCertificate } from '../../../adapters/tls/identify-replica.ts';
import { sealFor } from '../../../adapters/tls/sealing.ts';
import { CodedError } from '../../../core/model/errors.ts';
import type { SealedSecrets } from '../../../core/model/messages/join.ts';
import type { Replica } from '../../../core/raft/membership.ts';
import type { ReplicaFeatureComponents } from '../../../server/orchestrator/replica-feature.ts';
import type { Profile } from '../../../server/up/profile.ts';
import type { PreparedRotation } from '../core/requests.ts';
import type { RotationOrder } from '../core/schema.ts';

type Components = Pick<ReplicaFeatureComponents, 'clock' | 'group' | 'identity'>;

/** Throws `conflict` if the orchestrator cannot rotate, or too few replicas are reachable. */
export async function prepareRotation(
  components: Components,
  { broker, formation, uid }: Profile,
  { now }: RotationOrder,
): Promise<Omit<PreparedRotation, 'offline'>> {
  if (formation !== undefined)
    throw new CodedError('conflict', 'a micro cloud cannot rotate its CA; form it again instead');
  if (broker !== undefined)
    throw new CodedError(
      'conflict',
      "after a rotation, members would refuse the external broker's certificate",
    );
  const { clock, group, identity } = components;
  const replicas = await Promise.all(
    group.membership.map(async (one) => ({ ...one, key: await fetchKey(components, one, uid) })),
  );
  const voters = replicas.filter(({ role }) => role === 'voter');
  const missing = (now ? replicas : voters).filter(({ key }) => !key).map(({ name }) => name);
  // After a compromise, a missing replica may be the stolen one, which could fetch the new key.
  if (missing.length >= (now ? 1 : voters.length / 2))
    throw new CodedError(
      'conflict',
      `the leader cannot reach ${missing.join(', ')}; start each replica, or remove it with tendril node remove`,
    );
  const { caKeyPem, history } = await identity.createNextAuthority(clock.nowMs());
  const sealedKeys: Record<string, SealedSecrets> = {};
  for (const { id, key } of voters) if (key) sealedKeys[id] = sealFor(key, caKeyPem);
  return { history, sealedKeys };
}

/** The log has only the fingerprint of a replica's key, so the key comes from a handshake. */
async function fetchKey({ group, identity }: Components, replica: Replica, ownId: string) {
  const own = identity.replica;
  const certificate =
    replica.id === ownId
      ? new X509Certificate(own.certificatePem)
      : await fetchCertificate(group.dialUrl(replica), dialReplicaOptions(own, replica.id));
  if (!certificate || !own.isKnownReplica?.(certificate)) return null;
  return certificate.publicKey.export({ type: 'spki', format: 'pem' }).toString();
}
