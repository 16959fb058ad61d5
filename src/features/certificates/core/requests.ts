/**
 * Records the steps of the leader's conversations with the CA.
 *
 *  - certificates/committed-before-ordered: An order begins only after its attempt is in the log.
 *    So only a leader with a quorum orders, and the back-off also holds across crashes.
 *  - certificates/failure-keeps-certificate: A failed order changes neither the host's certificate
 *    nor any other host.
 */

import { limits } from '../../../core/base/limits/limits.ts';
import { ok } from '../../../core/base/result.ts';
import { toPrintableLine } from '../../../core/model/messages/unprintable.ts';
import {
  needsSystemWrite,
  notAudited,
  type RequestDefinitions,
} from '../../../core/orchestrator/requests/definition.ts';
import { refuseRequest } from '../../../core/orchestrator/requests/request-handler.ts';
import type { Changes, RequestResult } from '../../../core/orchestrator/state/changes.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { addHolders, retire } from './hosts.ts';
import { DAY_MS, isDistrusted, lifetimeOf, retryDelayMs } from './renewal.ts';
import {
  type CertificateRecord,
  CertificateTable,
  type IssuedCertificate,
  isManaged,
  type OrderProblem,
  type PendingChallenge,
  type RetryState,
  type SealedKey,
} from './state.ts';
import { explainProblem } from './views.ts';

export interface FailedAttempt {
  readonly problem: OrderProblem;
  /** The CA's `Retry-After`, or 0. */
  readonly retryAfterMs: number;
}

export type OrderStep =
  | { readonly do: 'begin'; readonly advisedAtMs?: number | undefined }
  | { readonly do: 'publish'; readonly challenge: PendingChallenge }
  | { readonly do: 'store'; readonly certificate: Omit<IssuedCertificate, 'holders'> }
  | ({ readonly do: 'fail' } & FailedAttempt);

export type AcmeRequest =
  | { readonly type: 'storeAcmeAccount'; readonly key: SealedKey }
  | { readonly type: 'advanceCertificateOrder'; readonly host: string; readonly step: OrderStep }
  | {
      readonly type: 'recordCertificateRevocation';
      readonly host: string;
      readonly serial: string;
      readonly failure: FailedAttempt | null;
    }
  | { readonly type: 'renewCertificate'; readonly host: string; readonly revoke: boolean };

const ofLeader = {
  since: 1,
  needs: needsSystemWrite,
  audit: notAudited,
  quota: null,
  createsIn: null,
};

const changed = (name: string): RequestResult => ok({ effect: 'changed', name });

export const CERTIFICATE_REQUESTS: RequestDefinitions<AcmeRequest> = {
  storeAcmeAccount: {
    ...ofLeader,
    apply(state, { key }) {
      const table = state.part(CertificateTable);
      if (!table.account || isDistrusted(state, table.account)) table.account = key;
      return changed(state.name);
    },
  },
  advanceCertificateOrder: {
    ...ofLeader,
    apply(state, { host, step }, changes, atMs) {
      const record = state.part(CertificateTable).records.get(host);
      if (!record || (!isManaged(record) && step.do !== 'store'))
        return refuseRequest('conflict', `${host} needs no certificate any more`);
      advanceOrder(state, record, step, changes, atMs);
      return changed(host);
    },
  },
  recordCertificateRevocation: {
    ...ofLeader,
    apply(state, { failure, host, serial }, changes, atMs) {
      const table = state.part(CertificateTable);
      const retired = table.retired.find((one) => one.host === host && one.serial === serial);
      if (!retired) return refuseRequest('not_found', `certificate ${serial}`);
      const subject = `service/${retired.service}`;
      if (failure) {
        retired.attempts += 1;
        const message = `${host}: certificate ${serial} not revoked: ${printable(failure.problem)}`;
        if (noteFailure(retired, failure, atMs)) changes.event(subject, message, 'warning');
      } else {
        table.retired = table.retired.filter((one) => one !== retired);
        changes.event(subject, `${host}: certificate ${serial} revoked`);
      }
      return changed(host);
    },
  },
  renewCertificate: {
    ...ofLeader,
    audit: ({ host, revoke }) => ({
      action: revoke ? 'revoke' : 'renew',
      subject: 'orchestrator/certificate',
      details: { host },
    }),
    apply(state, { host, revoke }, changes) {
      const { records, retired } = state.part(CertificateTable);
      const record = records.get(host);
      const known = [record?.issued ?? [], retired.filter((one) => one.host === host)].flat();
      const isOrdered = record !== undefined && isManaged(record);
      if (!isOrdered && !(revoke && known.length > 0))
        return record
          ? refuseRequest('conflict', `${host} is unused, or above the limit of its namespace`)
          : refuseRequest('not_found', `certificate ${host}`);
      for (const certificate of revoke ? known : []) certificate.isCondemned = true;
      if (isOrdered) [record.isRenewalRequested, record.wait] = [true, undefined];
      changes.hasNewCertificates = true;
      return changed(host);
    },
  },
};

function advanceOrder(
  state: OrchestratorState,
  record: CertificateRecord,
  step: OrderStep,
  changes: Changes,
  atMs: number,
): void {
  if (step.do === 'begin') {
    if (record.issued && step.advisedAtMs !== undefined)
      record.issued.advisedAtMs = step.advisedAtMs;
    record.attempts += 1;
    record.wait = { fromMs: atMs, forMs: retryDelayMs(record.problem?.kind, record.attempts) };
    return;
  }
  changes.hasNewCertificates = true;
  record.pending = step.do === 'publish' ? step.challenge : undefined;
  const announce = (message: string, level?: 'warning') => {
    for (const service of record.usage.services)
      changes.event(`service/${service}`, `${record.host}: ${message}`, level);
  };
  if (step.do === 'store') {
    const { challenge, notAfterMs } = step.certificate;
    const verb = record.issued ? 'renewed' : 'issued';
    storeCertificate(state, record, { ...step.certificate, holders: [] }, atMs);
    const until = new Date(notAfterMs).toISOString().slice(0, 10);
    announce(`certificate ${verb} with ${challenge}, valid until ${until}`);
  } else if (step.do === 'fail') {
    const { problem: before } = record;
    if (before?.challenge !== step.problem.challenge)
      record.otherReason = before?.challenge && step.problem.challenge && before.reason;
    if (noteFailure(record, step, atMs)) announce(explainProblem(state, record), 'warning');
  }
}

function storeCertificate(
  state: OrchestratorState,
  record: CertificateRecord,
  certificate: IssuedCertificate,
  atMs: number,
): void {
  retire(state, record);
  record.issued = certificate;
  addHolders(state, record);
  record.attempts = 0;
  // With a clock that is far ahead, each new certificate would be due at once.
  record.wait = { fromMs: atMs, forMs: Math.min(DAY_MS, lifetimeOf(certificate) / 6) };
  record.problem = record.otherReason = record.isRenewalRequested = undefined;
}

/** Begins the back-off, and returns whether the kind of problem is new. */
function noteFailure(retry: RetryState, failure: FailedAttempt, atMs: number): boolean {
  const { problem, retryAfterMs } = failure;
  const isNew = retry.problem?.kind !== problem.kind;
  if (isNew) retry.attempts = 1;
  retry.problem = { ...problem, reason: printable(problem) };
  // A CA that says when to return is believed, but not if it keeps refusing.
  const kind = problem.kind === 'rate-limit' && retryAfterMs > 0 ? 'outage' : problem.kind;
  retry.wait = { fromMs: atMs, forMs: Math.max(retryAfterMs, retryDelayMs(kind, retry.attempts)) };
  return isNew;
}

/** A reason quotes the CA, which in turn quotes whatever server the host points to. */
function printable({ reason }: OrderProblem): string {
  return toPrintableLine(reason).slice(0, limits.reasonLength);
}
