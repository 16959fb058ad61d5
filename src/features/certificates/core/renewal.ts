/**
 * When a certificate is ordered, and how a failed order is retried (ADR 0042).
 *
 *  - certificates/month-in-reserve: A certificate that lasts six weeks or longer is renewed while
 *    it has 35 days left, so a site can be offline for a month at any moment.
 *  - certificates/lost-key-replaced: A key that a revoked or removed site has held, at any level,
 *    or that a distrusted authority has sealed, is replaced, and its certificate is revoked.
 */
import { backOffMs } from '../../../core/base/back-off.ts';
import { CLOCK_SKEW_MAX_MS } from '../../../core/base/clock-history.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { authorityOf } from '../../../services/authority/core/state.ts';
import { findEndedKey } from '../../../services/sites/core/ended-sites.ts';
import type { ChallengeType, IssuerSpec } from './schema.ts';
import {
  type CertificateRecord,
  type DistantHolder,
  type IssuedCertificate,
  issuerOf,
  type KeyHolder,
  type OrderProblem,
  type RetryState,
  type RevocableCertificate,
  type SealedKey,
} from './state.ts';

const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;
export const DAY_MS = 24 * HOUR_MS;
const RESERVE_MS = 35 * DAY_MS;
/** Let's Encrypt pauses a host that keeps failing, so retries slow down after about a day. */
const PATIENT_ATTEMPTS = 30;

type Validity = Pick<IssuedCertificate, 'advisedAtMs' | 'notAfterMs' | 'notBeforeMs'>;

export function lifetimeOf({ notAfterMs, notBeforeMs }: Validity): number {
  return notAfterMs - notBeforeMs;
}

/**
 * After a third of the lifetime, or up to the first week if that keeps the reserve, unless the CA
 * has advised an earlier time.
 */
export function renewalTimeOf(validity: Validity): number {
  const lifetimeMs = lifetimeOf(validity);
  const ageMs = Math.min(lifetimeMs / 3, Math.max(7 * DAY_MS, lifetimeMs - RESERVE_MS));
  return Math.min(validity.notBeforeMs + Math.round(ageMs), validity.advisedAtMs ?? Infinity);
}

/** `kind` is undefined for an attempt that has no outcome, as when the leader fails. */
export function retryDelayMs(kind: OrderProblem['kind'] | undefined, attempts: number): number {
  if (kind === undefined || kind === 'outage') return backOffMs(attempts - 1, 5_000, HOUR_MS);
  // Let's Encrypt allows five failed validations of a host in an hour.
  return backOffMs(
    attempts - 1,
    2 * MINUTE_MS,
    attempts > PATIENT_ATTEMPTS ? 12 * HOUR_MS : HOUR_MS,
  );
}

/** A back-off that begins in the future comes from a wrong clock, and does not count. */
export function retryTimeOf({ wait }: RetryState, nowMs: number): number {
  return wait && wait.fromMs <= nowMs + CLOCK_SKEW_MAX_MS ? wait.fromMs + wait.forMs : 0;
}

export function orderTimeOf(
  state: OrchestratorState,
  record: CertificateRecord,
  nowMs: number,
): number {
  const { attempts, isRenewalRequested, issued } = record;
  const retryMs = retryTimeOf(record, nowMs);
  const isUsable = issued?.directory === issuerOf(state).directory && !isExposed(state, issued);
  if (isUsable && !isRenewalRequested) return Math.max(renewalTimeOf(issued), retryMs);
  return attempts > 0 ? retryMs : 0;
}

export function isDistrusted(state: OrchestratorState, { generation }: SealedKey): boolean {
  return generation <= (authorityOf(state).distrusted ?? 0);
}

export function isExposed(state: OrchestratorState, certificate: RevocableCertificate): boolean {
  const { distantHolders = [], holders, isCondemned, proof } = certificate;
  const isLost = ({ joinedAtMs, name }: KeyHolder) =>
    holderNamed(state, name)?.joinedAtMs !== joinedAtMs;
  if (isCondemned === true || isDistrusted(state, proof) || holders.some(isLost)) return true;
  return distantHolders.some((holder) => hasEnded(state, holder));
}

export function hasEnded(state: OrchestratorState, { endedKey, path }: DistantHolder): boolean {
  return (findEndedKey(state, path) ?? endedKey) !== endedKey;
}

/** Undefined unless the child is a member that may connect. */
export function holderNamed(state: OrchestratorState, name: string): KeyHolder | undefined {
  const record = state.children.get(name)?.record;
  return record && !record.isRevoked ? { name, joinedAtMs: record.joinedAtMs } : undefined;
}

/**
 * Keeps to the challenge that has worked, and alternates after a failed validation. A host that
 * only sites open is probably unreachable, so it begins with DNS-01. Null if neither is possible.
 */
export function chooseChallenge(
  { issued, problem, usage: { http } }: CertificateRecord,
  { challenge }: Pick<IssuerSpec, 'challenge'>,
  servesDns: boolean,
): ChallengeType | null {
  const order: ChallengeType[] = http === 'here' ? ['http-01', 'dns-01'] : ['dns-01', 'http-01'];
  const possible = order
    .filter((type) => challenge === 'auto' || challenge === type)
    // With `dns-01`, the operator says that other replicas serve DNS.
    .filter((type) => (type === 'http-01' ? http !== 'nowhere' : servesDns || challenge === type));
  const failed = problem?.challenge;
  const wanted = possible.find((type) => (failed ? type !== failed : type === issued?.challenge));
  return wanted ?? possible[0] ?? null;
}
