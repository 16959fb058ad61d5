/** Finds out with a TLS handshake which replica of an authority is at an address. */
import type { X509Certificate } from 'node:crypto';
import type { ReplicaId } from '../../core/raft/membership.ts';
import { certifiedRoleOf, replicaOf } from '../../formats/identity-name.ts';
import { addressOf, dial } from '../../io/dial.ts';
import { peerCertificateOf } from '../../io/peer-certificate.ts';
import { type DialOptions, dialAnyReplicaOptions, type Trust } from './dial.ts';

const TIMEOUT_MS = 4_000;

/** Resolves to null if the address is unreachable, or if another server responds there. */
export async function identifyReplica(url: string, trust: Trust): Promise<ReplicaId | null> {
  return (
    replicaOf((await fetchCertificate(url, dialAnyReplicaOptions(trust)))?.subjectAltName)?.id ??
    null
  );
}

/** Like `identifyReplica`, but also resolves to null for a voter. */
export async function identifyLearner(url: string, trust: Trust): Promise<ReplicaId | null> {
  const certificate = await fetchCertificate(url, dialAnyReplicaOptions(trust));
  if (certifiedRoleOf(certificate) !== 'learner') return null;
  return replicaOf(certificate?.subjectAltName)?.id ?? null;
}

/** Resolves to null if the handshake fails. */
export function fetchCertificate(
  url: string,
  options: DialOptions,
): Promise<X509Certificate | null> {
  return new Promise((resolve) => {
    const socket = dial(addressOf(new URL(url), 443), options);
    const timer = setTimeout(() => socket.destroy(), TIMEOUT_MS).unref();
    socket.on('error', () => socket.destroy());
    socket.once('secureConnect', () => {
      resolve(peerCertificateOf(socket));
      socket.resume().end();
    });
    socket.once('close', () => {
      clearTimeout(timer);
      resolve(null);
    });
  });
}
