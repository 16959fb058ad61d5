/**
 * A byte stream for MQTT over TLS, either to an orchestrator (`https://host:port`, with the broker
 * at `/mqtt`, or `wss://host:port/mqtt`) or to an external broker (`mqtts://host:port`). Also
 * explains connection failures in plain language.
 */
import type { IncomingMessage } from 'node:http';
import type { Duplex } from 'node:stream';
import type { ConnectionOptions, TLSSocket } from 'node:tls';
import { WebSocket } from 'ws';
import { limits } from '../../core/base/limits/limits.ts';
import { isServerAddress } from '../../core/base/urls.ts';
import { CodedError, ERRORS, type ErrorCode } from '../../core/model/errors.ts';
import { LEADER_HEADER } from '../../core/model/messages/leadership.ts';
import { certifiedRoleOf } from '../../formats/identity-name.ts';
import { addressOf, dial } from '../../io/dial.ts';
import { peerCertificateOf } from '../../io/peer-certificate.ts';
import { ProxyError } from '../../io/proxy-settings.ts';
import { streamOf } from './web-socket-stream.ts';

/** The authority, the client's certificate and key, and the check of the server's identity. */
export type TlsOptions = Pick<ConnectionOptions, 'ca' | 'cert' | 'key' | 'checkServerIdentity'>;

export interface BrokerTransport {
  readonly stream: Duplex;
  /** Whether the TCP connection was established. */
  reached(): boolean;
  /**
   * The leader's address, from the response of a replica that is not the leader. Null if unknown.
   */
  leader(): string | null;
  /** Why the connection has ended or failed, as far as is known. */
  explain(): string;
  /** Makes TCP probe the connection whenever it has been quiet for `intervalMs`. */
  setKeepalive(intervalMs: number): void;
  /** Null with an external broker. */
  readonly webSocket: WebSocket | null;
}

const PROTOCOLS: readonly string[] = ['https:', 'wss:', 'mqtts:'];

/** Throws `invalid_request` if the address is invalid. */
export function parseAddress(text: string): URL {
  const url = URL.canParse(text) ? new URL(text) : null;
  if (url === null || !PROTOCOLS.includes(url.protocol) || url.hostname === '')
    throw new CodedError(
      'invalid_request',
      `${text} is not an address such as https://host:7443 or mqtts://host:8883`,
    );
  return url.protocol === 'https:' ? new URL(`wss://${url.host}/mqtt`) : url;
}

export function openTransport(
  url: URL,
  tls: TlsOptions,
  headers: Record<string, string> = {},
): BrokerTransport {
  const isWebSocket = url.protocol === 'wss:';
  const socket = dial(addressOf(url, isWebSocket ? 443 : 8883), { ...tls, minVersion: 'TLSv1.3' });
  const faults = new ConnectionDiagnosis(url.host, socket);
  const webSocket = isWebSocket ? openWebSocket(url, socket, faults, headers) : null;
  const stream = webSocket ? streamOf(webSocket) : socket;
  // Without this the stream stays half open after the other side has closed it.
  webSocket?.once('close', () => stream.destroy());
  stream.on('error', (error) => faults.note(error));
  return {
    stream,
    reached: () => faults.reached,
    leader: () => faults.leader,
    explain: () => faults.explain(),
    setKeepalive: (intervalMs) => socket.setKeepAlive(true, intervalMs),
    webSocket,
  };
}

function openWebSocket(
  url: URL,
  socket: TLSSocket,
  faults: ConnectionDiagnosis,
  headers: Record<string, string>,
): WebSocket {
  const webSocket = new WebSocket(url, ['mqtt'], {
    headers,
    createConnection: () => socket,
    perMessageDeflate: false,
    maxPayload: limits.uplinkMessageBytes + 1024,
  });
  // A learner only redirects, so one that accepts or rejects a member has been stolen (ADR 0014).
  const mayBeLearner = () => {
    const certificate = peerCertificateOf(socket);
    return certificate === null || certifiedRoleOf(certificate) === 'learner';
  };
  webSocket.once('upgrade', () => {
    faults.isLearner = mayBeLearner();
    if (faults.isLearner) webSocket.terminate();
  });
  webSocket.once('unexpected-response', (_request, response) => {
    const isLearner = mayBeLearner();
    readRefusal(response, (code) => {
      const status = response.statusCode ?? 0;
      if (code === 'not_leading') faults.refused(status, code, leaderIn(response));
      else faults.refused(status, isLearner ? null : code, null);
      webSocket.terminate();
    });
  });
  return webSocket;
}

/**
 * How much of an error response is read. An orchestrator's error responses are only a few hundred
 * bytes long.
 */
const REFUSAL_BYTES = 4096;

/**
 * Calls `done` once, with the error code if the response has one. The response may be incomplete.
 */
function readRefusal(response: IncomingMessage, done: (code: ErrorCode | null) => void): void {
  let text = '';
  response.setEncoding('utf8');
  response.on('error', () => undefined);
  response.on('data', (part: string) => {
    text += part;
    if (text.length > REFUSAL_BYTES) response.destroy();
  });
  response.once('close', () => done(codeOf(text)));
}

function codeOf(text: string): ErrorCode | null {
  const code = /"code": ?"([a-z_]+)"/.exec(text)?.[1] ?? '';
  return Object.hasOwn(ERRORS, code) ? (code as ErrorCode) : null;
}

function leaderIn({ headers }: IncomingMessage): string | null {
  const leader = headers[LEADER_HEADER];
  return typeof leader === 'string' && isServerAddress(leader) ? leader : null;
}

/** The TLS alerts for a refused client certificate (RFC 8446, section 6.2). */
const REFUSAL_ALERT =
  /ALERT_(BAD_CERTIFICATE|UNSUPPORTED_CERTIFICATE|CERTIFICATE|UNKNOWN_CA|ACCESS_DENIED|DECRYPT_ERROR)|CERTIFICATE_REQUIRED/;
const UNREACHABLE: Readonly<Record<string, string>> = {
  ECONNREFUSED: 'nothing is listening on that port',
  ENOTFOUND: 'host not found',
  EAI_AGAIN: 'DNS lookup failed',
  EHOSTUNREACH: 'no route to the host',
  ENETUNREACH: 'the network is unreachable',
  ETIMEDOUT: 'the host is not responding',
};

class ConnectionDiagnosis {
  readonly #where: string;
  readonly #socket: TLSSocket;
  reached = false;
  isLearner = false;
  leader: string | null = null;
  #secured = false;
  #first: NodeJS.ErrnoException | null = null;
  #refusal = '';

  constructor(where: string, socket: TLSSocket) {
    this.#where = where;
    this.#socket = socket;
    socket.once('connect', () => {
      this.reached = true;
    });
    socket.once('secureConnect', () => {
      this.#secured = true;
    });
    socket.on('error', (error) => this.note(error));
  }

  note(error: NodeJS.ErrnoException): void {
    this.#first ??= error;
  }

  /** Records that the server responded and refused the link. */
  refused(status: number, code: ErrorCode | null, leader: string | null): void {
    this.leader = leader;
    const reason = code === null ? '' : ` (${code}): ${ERRORS[code].message}. ${ERRORS[code].hint}`;
    this.#refusal = `with HTTP status ${status}${reason}`;
  }

  explain(): string {
    if (this.isLearner) return `${this.#where} acts as a voter, but has a learner's certificate`;
    if (this.#refusal) return `${this.#where} refused the link ${this.#refusal}`;
    const code = this.#first?.code ?? '';
    const message = this.#first?.message ?? '';
    if (this.#first instanceof ProxyError) return `${this.#where} cannot be reached: ${message}`;
    const unreachable = UNREACHABLE[code];
    if (unreachable !== undefined && !this.#secured)
      return `${this.#where} cannot be reached: ${unreachable} (${code})`;
    if (REFUSAL_ALERT.test(code)) return `${this.#where} refused this node's certificate (${code})`;
    // Node sets this when it rejects the server's certificate. The error itself may have another
    // code.
    const untrusted = this.#socket.authorizationError;
    if (!this.#secured && untrusted)
      return `the certificate of ${this.#where} is not trusted: ${message || String(untrusted)}`;
    // With TLS 1.3 the client completes the handshake before the server has checked its
    // certificate. So a refusal looks like a close.
    if (this.#secured) return `${this.#where} closed the connection${code ? ` (${code})` : ''}`;
    return `no TLS connection to ${this.#where}${code || message ? `: ${message} (${code})` : ''}`;
  }
}
