/**
 * The TLS options with which children and the CLI connect to an orchestrator: TLS 1.3, trusting
 * only the authority that they have joined. HTTPS calls, MQTT over WebSocket and streams all use
 * them (`ws` accepts them as options of an https.Agent). This module loads only Node's own TLS.
 *
 * Invariant:
 *  - tls/distrust-own-clock: If a member's own certificate looks out of date, its clock may be
 *    wrong. It then accepts an expired server certificate that was valid when its own was issued.
 *    While its clock is not set, it also refuses one that had expired by then.
 */

import { X509Certificate } from 'node:crypto';
import { checkServerIdentity, type PeerCertificate, type TLSSocket } from 'node:tls';
import { CERTIFICATE_OUT_OF_DATE } from '../../core/base/certificate-verdicts.ts';
import { isClockSet } from '../../core/base/clock-history.ts';
import type { CaHistory } from '../../core/model/messages/join.ts';
import type { ReplicaId } from '../../core/raft/membership.ts';
import { certifiedRoleOf, isOrchestrator, replicaOf } from '../../formats/identity-name.ts';
import type { ClientTlsOptions } from '../../io/dial.ts';
import { parseDerCertificate, peerCertificateOf } from '../../io/peer-certificate.ts';
import { chainOf, isFromFormerCa } from './ca-history.ts';
import { validityOf } from './fingerprint.ts';

/** The extended key usage of servers (RFC 5280, 4.2.1.12). */
const SERVER_AUTHENTICATION = '1.3.6.1.5.5.7.3.1';

export interface Trust {
  readonly caPem: string;
  /** The replica that the server must be. Default: any voter. */
  readonly replica?: ReplicaId;
}

/** The key and certificates of a child or a replica that has joined. */
export interface ChildIdentity extends CaHistory, Pick<Trust, 'replica'> {
  readonly certificatePem: string;
  readonly keyPem: string;
  /** Set on a replica: whether the log has this certificate's key for the replica that it names. */
  readonly isKnownReplica?: (certificate: X509Certificate) => boolean;
  /** Set on a replica: whether the named replica has confirmed another key under the same CA. */
  readonly isImpostor?: (certificate: X509Certificate) => boolean;
}

export type DialOptions = Pick<
  ClientTlsOptions,
  'ca' | 'cert' | 'key' | 'minVersion' | 'rejectUnauthorized' | 'reviewRefusal'
> & { readonly checkServerIdentity: ServerCheck };

type ServerCheck = (host: string, certificate: PeerCertificate) => Error | undefined;

/**
 * Returns the TLS options for connecting to an orchestrator. Without a certificate the client is
 * anonymous, which is the case for joining nodes and for users, who send a token instead.
 * A learner is refused unless `trust` names it, because clients obey the server (ADR 0014).
 */
export function dialOptions(trust: Trust | ChildIdentity): DialOptions {
  return optionsWith(trust, (host, server) =>
    trust.replica === undefined
      ? (refuseLearner(trust, server) ?? checkOrchestrator(host, server))
      : checkReplica(trust.replica, server),
  );
}

/** Also accepts learners, for a client that checks the server's certificate itself. */
export function dialAnyReplicaOptions(trust: Trust | ChildIdentity): DialOptions {
  return optionsWith(trust, checkOrchestrator);
}

/** The node in a learner's process has the learner's key, and may use its port. */
function refuseLearner(client: Trust | ChildIdentity, server: PeerCertificate): Error | undefined {
  const { subjectaltname: subjectAltName, valid_to: validTo } = server;
  if (certifiedRoleOf({ subjectAltName, validTo }) !== 'learner') return undefined;
  const ownKey = 'keyPem' in client ? new X509Certificate(client.certificatePem).publicKey : null;
  if (ownKey?.equals(parseDerCertificate(server.raw).publicKey)) return undefined;
  return new Error("this replica is a learner; use a voter's address");
}

function optionsWith(trust: Trust | ChildIdentity, checkName: ServerCheck): DialOptions {
  const own = 'keyPem' in trust ? ownOptions(trust, checkName) : {};
  return {
    ca: trust.caPem,
    minVersion: 'TLSv1.3',
    rejectUnauthorized: true,
    checkServerIdentity: checkName,
    ...own,
  };
}

function ownOptions(identity: ChildIdentity, checkName: ServerCheck) {
  const { caPem, certificatePem, keyPem } = identity;
  const reviewRefusal: DialOptions['reviewRefusal'] = (host) => {
    const { issuedAtMs, notAfterMs } = validityOf(certificatePem);
    const nowMs = Date.now(); // the clock that OpenSSL reads
    if (!isClockSet(issuedAtMs) || (issuedAtMs <= nowMs && nowMs <= notAfterMs)) return undefined;
    return (socket) =>
      checkWithoutClock(socket, caPem, issuedAtMs) ?? checkName(host, socket.getPeerCertificate());
  };
  // In 1970, OpenSSL accepts every certificate that has ever expired. A clock that is set has the
  // last word, because the issuer's clock may have been ahead.
  const checkServer: ServerCheck = (host, server) =>
    !isClockSet(Date.now()) && Date.parse(server.valid_to) < validityOf(certificatePem).issuedAtMs
      ? refusalOf('CERT_HAS_EXPIRED')
      : checkName(host, server);
  return { cert: chainOf(identity), key: keyPem, reviewRefusal, checkServerIdentity: checkServer };
}

/**
 * Accepts a certificate that Node has refused for its dates, if it is valid until `earliestMs` or
 * later. OpenSSL reports only its last error, so the signature and the purpose are checked again.
 */
function checkWithoutClock(socket: TLSSocket, caPem: string, earliestMs: number) {
  const code = String(socket.authorizationError); // typed as an Error, but a code or a message
  const certificate = CERTIFICATE_OUT_OF_DATE.has(code) ? peerCertificateOf(socket) : null;
  const isAccepted =
    certificate?.verify(new X509Certificate(caPem).publicKey) &&
    (certificate.keyUsage?.includes(SERVER_AUTHENTICATION) ?? true) &&
    Date.parse(certificate.validTo) >= earliestMs;
  return isAccepted ? undefined : refusalOf(code);
}

function refusalOf(code: string): Error {
  return Object.assign(new Error(`the server's certificate was refused: ${code}`), { code });
}

/**
 * The options for a connection to another replica. The server must prove that it is that replica,
 * not merely that it has the replica's address.
 */
export function dialReplicaOptions(identity: ChildIdentity, id: ReplicaId): DialOptions {
  return {
    ...dialOptions(identity),
    checkServerIdentity: (_host, certificate) => checkReplica(id, certificate),
    // Dates add nothing, because only members of the group are dialled (tls/ignore-validity-dates).
    reviewRefusal: () => (socket) =>
      (isLagging(socket, identity)
        ? undefined
        : checkWithoutClock(socket, identity.caPem, -Infinity)) ??
      checkReplica(id, socket.getPeerCertificate()),
  };
}

function checkReplica(id: ReplicaId, certificate: PeerCertificate): Error | undefined {
  const found = replicaOf(certificate.subjectaltname);
  if (found?.id === id) return undefined;
  const peer = found ? `replica ${found.id}` : 'not a replica';
  return new Error(`the peer is ${peer}, but replica ${id} was expected`);
}

/** Whether the server is a replica that has missed a rotation, and needs the log to learn of it. */
function isLagging(socket: TLSSocket, identity: ChildIdentity): boolean {
  const certificate = peerCertificateOf(socket);
  if (!certificate) return false;
  return isFromFormerCa(certificate, identity) && identity.isKnownReplica?.(certificate) === true;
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
