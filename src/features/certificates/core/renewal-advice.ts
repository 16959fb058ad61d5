/**
 * What the CA suggests about renewing each certificate, and when to ask again (RFC 9773, sections
 * 4.2 and 4.3). Each replica asks for itself and keeps the advice in memory, so that checks need
 * neither leadership nor log entries.
 *
 *  - certificates/advice-only-hastens: The CA's advice can bring a renewal forward, at most once a
 *    day for each host, but never delays it.
 */
import type { Random } from '../../../core/base/prng.ts';
import { areAllHeld } from '../../../core/orchestrator/children/children.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { DAY_MS, renewalTimeOf } from './renewal.ts';
import { CertificateTable, type IssuedCertificate, isManaged, issuerOf } from './state.ts';

/** The time between two checks, which the CA chooses within these bounds. */
const CHECK_MS = { min: 60_000, default: DAY_MS / 4, max: DAY_MS / 2, afterFailure: DAY_MS / 24 };

export interface RenewalInfo {
  /** Null if the CA offers no advice. */
  readonly window: { readonly startMs: number; readonly endMs: number } | null;
  /** The CA's `Retry-After`, or 0. */
  readonly retryAfterMs: number;
}

interface HostAdvice {
  readonly serial: string;
  readonly renewAtMs: number | undefined;
  /** In monotonic time. */
  readonly nextCheckMs: number;
}

interface AdviceTime {
  readonly nowMs: number;
  readonly elapsedMs: number;
}

export class RenewalAdvice {
  readonly #random: Random;
  readonly #hosts = new Map<string, HostAdvice>();

  constructor(random: Random) {
    this.#random = random;
  }

  /** The certificates to ask about now. Those that are due anyway need no advice. */
  findUnchecked(state: OrchestratorState, { elapsedMs, nowMs }: AdviceTime): IssuedCertificate[] {
    const { records } = state.part(CertificateTable);
    for (const host of this.#hosts.keys()) if (!records.has(host)) this.#hosts.delete(host);
    if (areAllHeld(state)) return [];
    return [...records.values()]
      .flatMap((record) => (isManaged(record) && record.issued) || [])
      .filter((one) => one.directory === issuerOf(state).directory && nowMs < renewalTimeOf(one))
      .filter(({ host }) => (this.#hosts.get(host)?.nextCheckMs ?? 0) <= elapsedMs);
  }

  /** `info` is null if the check has failed. */
  note({ host, serial }: IssuedCertificate, info: RenewalInfo | null, time: AdviceTime): void {
    const wantedMs = info ? info.retryAfterMs || CHECK_MS.default : CHECK_MS.afterFailure;
    const waitMs = Math.min(Math.max(wantedMs, CHECK_MS.min), CHECK_MS.max);
    const { startMs = Infinity, endMs = Infinity } = info?.window ?? {};
    const chosenMs = Math.floor(startMs + this.#random.next() * (endMs - startMs));
    // A later time is not kept, because the next check may move the window.
    const renewAtMs = chosenMs < time.nowMs + waitMs ? Math.max(chosenMs, time.nowMs) : undefined;
    const pauseMs = renewAtMs === undefined ? waitMs : renewAtMs - time.nowMs + DAY_MS;
    this.#hosts.set(host, { serial, renewAtMs, nextCheckMs: time.elapsedMs + pauseMs });
  }

  /** When to renew the certificate, if that is before its next check. */
  timeFor({ host, serial }: IssuedCertificate): number | undefined {
    const advice = this.#hosts.get(host);
    return advice?.serial === serial ? advice.renewAtMs : undefined;
  }
}
