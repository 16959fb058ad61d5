/** What users and the kernel learn about automatic certificates. */
import type { StateQueries } from '../../../core/orchestrator/state/queries.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { hasCapacity } from './hosts.ts';
import { certificateLimits } from './limits.ts';
import { DAY_MS, isExposed, lifetimeOf, orderTimeOf, renewalTimeOf } from './renewal.ts';
import type { CertificateView } from './schema.ts';
import { type CertificateRecord, CertificateTable, isManaged, issuerOf } from './state.ts';

export const certificateQueries: StateQueries = {
  automaticCertificate(state, host, namespace) {
    const record = state.part(CertificateTable).records.get(host);
    // Most hosts above the limits have no record (certificates/bounded-records).
    if (record?.namespace !== namespace)
      return hasCapacity(state, namespace)
        ? undefined
        : { problem: `certificate not issued: ${explainLimit(state, namespace)}` };
    const { issued, pending } = record;
    return {
      certificate: issued?.sealed,
      challenges:
        pending?.type === 'http-01' ? [{ token: pending.token, response: pending.response }] : [],
      problem: explainProblem(state, record),
    };
  },

  dnsChallenges: (state) =>
    [...state.part(CertificateTable).records.values()].flatMap(({ pending }) =>
      pending?.type === 'dns-01' ? pending.response : [],
    ),

  failedCertificates(state, nowMs) {
    const { records, retired } = state.part(CertificateTable);
    const unrevoked = retired.flatMap(({ host, notAfterMs, problem, serial, service }) => {
      if (!problem || notAfterMs < nowMs) return [];
      const reason = `its key may be stolen; certificate ${serial} not revoked: ${problem.reason}`;
      return { service, host, reason, isNew: true };
    });
    const failed = [...records.values()].flatMap((record) => {
      const reason = record.unusedSinceMs === undefined ? findAlarm(state, record, nowMs) : '';
      if (reason === '') return [];
      const { host, issued, usage } = record;
      return usage.services.map((service) => ({ service, host, reason, isNew: !issued }));
    });
    return [...failed, ...unrevoked];
  },
};

/** Why the host has no certificate, or no new one. May be empty. */
export function explainProblem(state: OrchestratorState, record: CertificateRecord): string {
  const cause = explainCause(state, record);
  return cause && `certificate not ${record.issued ? 'renewed' : 'issued'}: ${cause}`;
}

function explainCause(state: OrchestratorState, record: CertificateRecord): string {
  const { isAdmitted, namespace, otherReason, problem } = record;
  const reasons = isAdmitted ? [problem?.reason, otherReason] : [explainLimit(state, namespace)];
  return reasons.filter(Boolean).join('. ');
}

function explainLimit(state: OrchestratorState, namespace: string): string {
  const max = issuerOf(state).hostsPerNamespace;
  return state.part(CertificateTable).admitted.of(namespace) >= max
    ? `namespace ${namespace} has reached its limit of hosts (${max}); raise hostsPerNamespace in the CertificateIssuer`
    : `an orchestrator orders certificates for at most ${certificateLimits.certificateHosts} hosts`;
}

/** A renewal may fail for a day before an operator has to act. Empty until then. */
function findAlarm(state: OrchestratorState, record: CertificateRecord, nowMs: number): string {
  const { issued } = record;
  const problem = explainProblem(state, record);
  if (!issued) return problem;
  if (problem !== '' && isExposed(state, issued)) return `its key may be stolen; ${problem}`;
  const patienceMs = Math.min(DAY_MS, lifetimeOf(issued) / 10);
  if (nowMs < renewalTimeOf(issued) + patienceMs) return '';
  const verb = nowMs < issued.notAfterMs ? 'expires' : 'expired';
  const day = new Date(issued.notAfterMs).toISOString().slice(0, 10);
  const advice = issued.advisedAtMs === undefined ? '' : 'the CA has asked for its replacement; ';
  return `${advice}${verb} on ${day}; ${problem || 'its renewal is overdue'}`;
}

export function certificateViews(state: OrchestratorState, nowMs: number): CertificateView[] {
  return [...state.part(CertificateTable).records.values()]
    .map((record) => certificateView(state, record, nowMs))
    .sort((a, b) => (a.host < b.host ? -1 : 1));
}

function certificateView(
  state: OrchestratorState,
  record: CertificateRecord,
  nowMs: number,
): CertificateView {
  const { host, issued, unusedSinceMs, usage } = record;
  const reason = unusedSinceMs === undefined ? explainCause(state, record) : '';
  const withoutCertificate = reason === '' ? 'pending' : 'failed';
  const inUse = issued ? (nowMs < issued.notAfterMs ? 'valid' : 'expired') : withoutCertificate;
  return {
    host,
    service: usage.services[0] ?? '',
    state: unusedSinceMs === undefined ? inUse : 'unused',
    reason,
    nextOrderAtMs: isManaged(record) ? Math.max(nowMs, orderTimeOf(state, record, nowMs)) : null,
    issued: issued && {
      serial: issued.serial,
      directory: issued.directory,
      challenge: issued.challenge,
      notBeforeMs: issued.notBeforeMs,
      notAfterMs: issued.notAfterMs,
      sites: [...new Set(issued.holders.map(({ name }) => name))],
    },
  };
}
