/**
 * The child's side of joining and renewing. It writes no files: the caller stores the result once
 * everything is checked, so no child is left with half an identity. The caller must store the key
 * before joining, because if the response is lost, only the same key may request the same name
 * again.
 */

import { createPrivateKey, X509Certificate } from 'node:crypto';
import { setTimeout as delay } from 'node:timers/promises';
import type * as z from 'zod/mini';
import { CLOCK_SKEW_MAX_MS } from '../../core/base/clock-history.ts';
import { CodedError, type ErrorCode } from '../../core/model/errors.ts';
import {
  type CaHistory,
  caResponseSchema,
  type JoinRequest,
  type JoinResponse,
  joinResponseSchema,
  type ReplicaJoinRequest,
  type ReplicaJoinResponse,
  renewResponseSchema,
  replicaJoinResponseSchema,
} from '../../core/model/messages/join.ts';
import type { ChildKind } from '../../core/model/messages/membership.ts';
import { PROTOCOL_VERSION } from '../../core/model/protocol-version.ts';
import { isTokenOfLearner, parseToken } from '../../core/model/token.ts';
import { parseBounded } from '../../core/model/validation.ts';
import { childOf, replicaOf } from '../../formats/identity-name.ts';
import { lineageOf } from '../../formats/pinned-ca.ts';
import type { Clock } from '../../ports/clock.ts';
import { call, type HttpsCall } from './call.ts';
import { makeCertificateRequest } from './certificate-request.ts';
import type { ChildIdentity } from './dial.ts';
import { certificateFingerprint } from './fingerprint.ts';
import { identifyLearner } from './identify-replica.ts';
import { successionOf } from './key-ring.ts';

const LEADERLESS: readonly ErrorCode[] = ['unavailable', 'not_leading', 'no_quorum'];
const JOIN_TRIES = 20;
const JOIN_PAUSE_MS = 500;
/** Attempts after a dropped connection. With back-off, they take about one minute in total. */
const DROPPED_TRIES = 12;
const DROPPED_PAUSE_MS_MAX = 16_000;
/**
 * During a storm of joins, connections queue until the orchestrator accepts them. If nodes gave up
 * sooner, the orchestrator would spend all its time on handshakes with nodes that have already
 * left.
 */
const QUEUED_TIMEOUT_MS = 120_000;

type WallClock = Pick<Clock, 'nowMs'>;

export interface JoinInput {
  /** The parent's URL, such as `https://host:7443`. */
  readonly url: string;
  /** Empty for a member of a formation, whose key the parent knows. */
  readonly token: string;
  /**
   * The fingerprint of the parent's authority. Needed only without a token, because a token
   * contains it.
   */
  readonly caFingerprint?: string | undefined;
  readonly name: string;
  readonly kind: ChildKind;
  readonly keyPem: string;
  /** Read for each attempt, because retries can take longer than the tolerated clock skew. */
  readonly clock: WallClock;
}

export interface ReplicaJoinInput extends Omit<ReplicaJoinRequest, 'csrPem' | 'nowMs'> {
  /** The address of any replica. */
  readonly at: string;
  /** The only external broker that a learner may report. */
  readonly broker?: string | undefined;
  /** See `JoinInput`. */
  readonly caFingerprint?: string | undefined;
  readonly keyPem: string;
  /** See `JoinInput`. */
  readonly clock: WallClock;
}

/**
 * Joins the parent as a child. Throws `wrong_ca` or `clock_skew` before the secret is sent, or any
 * error that the parent returns.
 */
export async function joinParent(input: JoinInput): Promise<JoinResponse> {
  const { url, name, kind, keyPem, clock } = input;
  const { caPem } = await fetchAuthority(url, input, clock);
  const body: Omit<JoinRequest, 'nowMs'> = {
    token: input.token.trim(),
    name,
    kind,
    csrPem: makeCertificateRequest(keyPem, name),
  };
  const answer = await callPatiently(
    () => ({
      url,
      method: 'POST',
      path: '/v1/join',
      trust: { caPem },
      body: { ...body, nowMs: clock.nowMs() },
    }),
    body.token,
  );
  const response = readResponse(joinResponseSchema, answer);
  checkIssued({ caPem, keyPem, certificatePem: response.certificatePem }, name, kind);
  return { ...response, caPem };
}

/**
 * Joins as a replica of the orchestrator. Throws the same errors as `joinParent`, and
 * `invalid_request` instead of sending a voter's token to a learner (ADR 0014).
 */
export async function joinGroup({
  at,
  broker,
  caFingerprint,
  clock,
  keyPem,
  ...request
}: ReplicaJoinInput): Promise<ReplicaJoinResponse & CaHistory> {
  const { token } = request;
  const { caPem, formerCas } = await fetchAuthority(at, { caFingerprint, token }, clock);
  const learner = await identifyLearner(at, { caPem });
  if (learner !== null && !isTokenOfLearner(token))
    throw new CodedError(
      'invalid_request',
      `${at} is a learner, which may see only a learner's token; use a voter's address, or join ` +
        `with --role learner and a learner's token, and then run: tendril node promote ${request.name}`,
    );
  const body: Omit<ReplicaJoinRequest, 'nowMs'> = {
    ...request,
    protocol: PROTOCOL_VERSION,
    token: request.token.trim(),
    csrPem: makeCertificateRequest(keyPem, request.name),
  };
  const answer = await callPatiently(
    () => ({
      url: at,
      method: 'POST',
      path: '/v1/replicas/join',
      trust: learner === null ? { caPem } : { caPem, replica: learner },
      body: { ...body, nowMs: clock.nowMs() },
    }),
    body.token,
  );
  const response = readResponse(replicaJoinResponseSchema, answer);
  checkIssued({ caPem, keyPem, certificatePem: response.nodeCertificatePem }, request.name, 'node');
  if (replicaOf(new X509Certificate(response.certificatePem).subjectAltName)?.id !== request.id)
    throw new CodedError(
      'internal',
      'the orchestrator returned a certificate for a different node',
    );
  if (learner === null) return { ...response, caPem, formerCas };
  if (response.broker !== undefined && response.broker !== broker)
    throw new CodedError(
      'invalid_request',
      `the learner at ${at} reports an external broker; confirm its address with --broker`,
    );
  // A learner could list itself as a voter. The real voters prove their role with certificates.
  const group = response.group.map((one) => ({ ...one, role: 'learner' as const }));
  return { ...response, group, caPem, formerCas };
}

/**
 * Retries while the group elects a leader, and while the orchestrator drops connections because too
 * many nodes join at once. Joining twice with the same key has the same effect as joining once.
 * A member of a formation has no token. It does not wait for a busy orchestrator here, because its
 * formation may change meanwhile.
 */
async function callPatiently(makeRequest: () => HttpsCall, token: string): Promise<unknown> {
  const waits = token !== '';
  let [elections, drops] = [0, 0];
  for (;;) {
    const request = makeRequest();
    try {
      return await call(waits ? { ...request, connectedTimeoutMs: QUEUED_TIMEOUT_MS } : request);
    } catch (error) {
      if (!(error instanceof CodedError)) throw error;
      if (LEADERLESS.includes(error.code) && ++elections < JOIN_TRIES) await delay(JOIN_PAUSE_MS);
      // Random back-off, so that the dropped nodes do not all return at once.
      else if (waits && isDropped(error) && ++drops < DROPPED_TRIES)
        await delay(Math.random() * Math.min(JOIN_PAUSE_MS * 2 ** drops, DROPPED_PAUSE_MS_MAX));
      else throw error;
    }
  }
}

/**
 * Whether the server dropped the connection. A wrong address fails differently: the connection is
 * refused or times out.
 */
function isDropped({ cause }: CodedError): boolean {
  const code = cause instanceof Error ? (cause as NodeJS.ErrnoException).code : undefined;
  return code === 'ECONNRESET' || code === 'EPIPE';
}

/**
 * Returns the authority at `url`. Checks that it is the expected one or has replaced it, and that
 * the clocks agree unless `clock` is null.
 */
export async function fetchAuthority(
  url: string,
  pin: Pick<JoinInput, 'caFingerprint' | 'token'>,
  clock: WallClock | null,
): Promise<CaHistory> {
  const expected = pin.caFingerprint ?? fingerprintIn(pin.token);
  const server = readResponse(
    caResponseSchema,
    await callPatiently(() => ({ url, method: 'GET', path: '/v1/ca', trust: null }), pin.token),
  );
  if (!lineageOf(server).includes(expected)) throw new CodedError('wrong_ca', url);
  const nowMs = clock?.nowMs();
  if (nowMs !== undefined && Math.abs(server.nowMs - nowMs) > CLOCK_SKEW_MAX_MS)
    throw new CodedError(
      'clock_skew',
      `this machine's time is ${timeText(nowMs)}, the orchestrator's is ${timeText(server.nowMs)}`,
    );
  return server;
}

function fingerprintIn(tokenText: string): string {
  const token = parseToken(tokenText);
  if (!token.ok) throw new CodedError(token.error);
  return token.value.caFingerprint;
}

/**
 * Returns a new certificate for `keyPem`, with the parent's current CA. Throws `not_a_member` if
 * the child was removed.
 */
export async function renewAtParent(
  url: string,
  identity: ChildIdentity,
  keyPem = identity.keyPem,
): Promise<ChildIdentity> {
  const child = childOf(new X509Certificate(identity.certificatePem));
  if (child === null)
    throw new CodedError(
      'data_dir_corrupt',
      'the certificate does not identify a node or a cluster',
    );
  const body = {
    csrPem: makeCertificateRequest(keyPem, child.name),
    succession: successionOf(keyPem),
  };
  const answer = await call({ url, method: 'POST', path: '/v1/renew', trust: identity, body });
  const { certificatePem, ...history } = readResponse(renewResponseSchema, answer);
  // A learner has an orchestrator's certificate too, but must not introduce a CA of its own.
  if (!lineageOf(history).includes(certificateFingerprint(identity.caPem)))
    throw new CodedError('wrong_ca', url);
  const renewed = { caPem: history.caPem, certificatePem, keyPem };
  checkIssued(renewed, child.name, child.kind);
  return renewed;
}

/** Throws `unreachable` if the response does not match. */
export function readResponse<T extends z.core.$ZodType>(schema: T, answer: unknown): z.output<T> {
  const parsed = parseBounded(schema, answer);
  if (!parsed.success)
    throw new CodedError('unreachable', 'the server is not a tendril orchestrator');
  return parsed.data;
}

/**
 * Throws if the issued certificate is invalid, because it would leave the child with an unusable
 * identity.
 */
function checkIssued(identity: ChildIdentity, name: string, kind: ChildKind): void {
  try {
    const certificate = new X509Certificate(identity.certificatePem);
    const child = childOf(certificate);
    const issued = certificate.verify(new X509Certificate(identity.caPem).publicKey);
    const ours = certificate.checkPrivateKey(createPrivateKey(identity.keyPem));
    if (issued && ours && child?.name === name && child.kind === kind) return;
  } catch (error) {
    throw new CodedError('internal', 'the parent did not return a certificate', [], error);
  }
  throw new CodedError('internal', 'the parent returned a certificate for a different node');
}

function timeText(timeMs: number): string {
  return new Date(timeMs).toISOString();
}
