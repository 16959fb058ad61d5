/**
 * The TLS options with which children and the CLI connect to an orchestrator: TLS 1.3, trusting
 * only the authority that they have joined. HTTPS calls, MQTT over WebSocket and streams all use
 * them (`ws` accepts them as options of an https.Agent). This module loads only Node's own TLS.
 */
import { type ConnectionOptions, checkServerIdentity, type PeerCertificate } from 'node:tls';
import type { ReplicaId } from '../../core/raft/membership.ts';
import { isOrchestrator, replicaOf } from './identity-name.ts';

export interface Trust {
  readonly caPem: string;
}

/** The key and certificates of a child or a replica that has joined. */
export interface ChildIdentity extends Trust {
  readonly certificatePem: string;
  readonly keyPem: string;
}

export type DialOptions = Pick<
  ConnectionOptions,
  'ca' | 'cert' | 'key' | 'minVersion' | 'rejectUnauthorized'
> & {
  readonly checkServerIdentity: (host: string, certificate: PeerCertificate) => Error | undefined;
};

/**
 * Returns the TLS options for connecting to an orchestrator. Without a certificate the client is
 * anonymous, which is the case for joining nodes and for users, who send a token instead.
 */
export function dialOptions(trust: Trust | ChildIdentity): DialOptions {
  const own = 'keyPem' in trust ? { cert: trust.certificatePem, key: trust.keyPem } : {};
  return {
    ...own,
    ca: trust.caPem,
    minVersion: 'TLSv1.3',
    rejectUnauthorized: true,
    checkServerIdentity: checkOrchestrator,
  };
}

/**
 * The options for a connection to another replica. The server must prove that it is that replica,
 * not merely that it has the replica's address.
 */
export function dialReplicaOptions(identity: ChildIdentity, id: ReplicaId): DialOptions {
  return {
    ...dialOptions(identity),
    checkServerIdentity: (_host, certificate) => {
      const found = replicaOf(certificate.subjectaltname);
      return found?.id === id
        ? undefined
        : new Error(
            `the peer is ${found ? `replica ${found.id}` : 'not a replica'}, but replica ${id} was expected`,
          );
    },
  };
}

/**
 * The authority signs `tendril://orchestrator` only for orchestrators, so that name proves the
 * server's identity at any address and behind any NAT. An external broker is identified by its host
 * name instead.
 */
function checkOrchestrator(host: string, certificate: PeerCertificate): Error | undefined {
  return isOrchestrator(certificate.subjectaltname)
    ? undefined
    : checkServerIdentity(host, certificate);
}
