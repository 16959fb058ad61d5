/** Carries out one order or revocation, and records each of its steps in the log. */
import { identifyCertificate } from '../../../adapters/tls/certificate-id.ts';
import { makeKey } from '../../../adapters/tls/certificate-request.ts';
import { SerialQueue } from '../../../async/serial-queue.ts';
import { sleep } from '../../../async/sleep.ts';
import { must } from '../../../core/base/assert.ts';
import { backOffMs } from '../../../core/base/back-off.ts';
import type { SecretCipher } from '../../../core/model/spec/secrets.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import type { Clock } from '../../../ports/clock.ts';
import { authorityOf, generationOf } from '../../../services/authority/core/state.ts';
import type { AcmeJob } from '../core/job-queue.ts';
import { certificateLimits } from '../core/limits.ts';
import { chooseChallenge, isDistrusted } from '../core/renewal.ts';
import type { AcmeRequest, FailedAttempt, OrderStep } from '../core/requests.ts';
import type { ChallengeType } from '../core/schema.ts';
import {
  CertificateTable,
  type IssuedCertificate,
  issuerOf,
  type SealedKey,
} from '../core/state.ts';
import { AcmeSession, type AcmeSessionInit, type NewCertificate } from './acme-session.ts';
import { AcmeFailure } from './acme-transport.ts';
import type { JobOutcome } from './job-runner.ts';

/**
 * The time for a committed challenge to reach the other replicas and the sites, and for resolvers
 * to drop the previous TXT record. It doubles with each failed attempt, for slow links.
 */
const SPREAD_MIN_MS = 2_000;
const SPREAD_MAX_MS = 30_000;

export interface AcmeJobsComponents {
  readonly clock: Clock;
  readonly state: OrchestratorState;
  readonly cipher: () => SecretCipher | null;
  readonly submit: (request: AcmeRequest) => Promise<{ readonly ok: boolean }>;
}

export interface AcmeJobsInit {
  /** Undefined unless this replica serves DNS. */
  readonly dnsZone: string | undefined;
  readonly allowedHosts: string | undefined;
}

export class AcmeJobs {
  readonly #components: AcmeJobsComponents;
  readonly #init: AcmeJobsInit;
  /** Two first orders would otherwise create two accounts. */
  readonly #registrations = new SerialQueue();

  constructor(components: AcmeJobsComponents, init: AcmeJobsInit) {
    this.#components = components;
    this.#init = init;
  }

  async run(job: AcmeJob, cancelled: AbortSignal): Promise<JobOutcome> {
    const { host, serial } = job;
    const abort = new AbortController();
    const end = () => abort.abort();
    cancelled.addEventListener('abort', end);
    const cancelTimer = this.#components.clock.startTimer(
      certificateLimits.certificateOrderMs,
      end,
    );
    try {
      return serial === undefined
        ? await this.#order(job, abort.signal, cancelled)
        : await this.#revoke(host, serial, abort.signal, cancelled);
    } finally {
      cancelTimer();
      cancelled.removeEventListener('abort', end);
    }
  }

  async #order(job: AcmeJob, signal: AbortSignal, cancelled: AbortSignal): Promise<JobOutcome> {
    const { advisedAtMs, host } = job;
    const { clock, state, submit } = this.#components;
    const advance = async (step: OrderStep) =>
      (await submit({ type: 'advanceCertificateOrder', host, step })).ok;
    const isBegun = !cancelled.aborted && (await advance({ do: 'begin', advisedAtMs }));
    const record = state.part(CertificateTable).records.get(host);
    if (!isBegun || !record) return { hasOrdered: false, isRecorded: false };
    const { directory, challenge } = issuerOf(state);
    const type = chooseChallenge(record, { challenge }, this.#init.dnsZone !== undefined);
    let hasOrdered = false;
    let step: OrderStep;
    try {
      if (type === null) throw new AcmeFailure('validation', NO_CHALLENGE);
      const session = await this.#registrations.run(() => this.#register(directory, signal));
      hasOrdered = true;
      const former = record.issued?.directory === directory ? record.issued : undefined;
      const replaces = former && (await this.#identify(former).catch(() => undefined));
      const issued = await session.order({ host, replaces, type }, async (pending) => {
        if (!(await advance({ do: 'publish', challenge: pending })))
          throw new AcmeFailure('outage', 'the challenge could not be stored');
        await sleep(clock, backOffMs(record.attempts - 1, SPREAD_MIN_MS, SPREAD_MAX_MS), signal);
      });
      step = {
        do: 'store',
        certificate: { ...this.#seal(issued), host, directory, challenge: type },
      };
    } catch (error) {
      if (cancelled.aborted) return { hasOrdered, isRecorded: true };
      step = { do: 'fail', ...this.#explain(failureOf(error), host, type) };
    }
    return { hasOrdered, isRecorded: await advance(step) };
  }

  async #revoke(host: string, serial: string, signal: AbortSignal, cancelled: AbortSignal) {
    const { state, submit } = this.#components;
    const { retired } = state.part(CertificateTable);
    let failure: FailedAttempt | null = null;
    try {
      const found = retired.find((one) => one.host === host && one.serial === serial);
      const { directory, proof } = must(found, `certificate ${serial}`);
      const { key, leaf } = JSON.parse(this.#cipher.open(proof.text)); // see `#seal`
      await this.#open({ directory, key }, signal).revoke(leaf);
    } catch (error) {
      if (cancelled.aborted) return { hasOrdered: false, isRecorded: true };
      failure = failureOf(error);
    }
    const { ok } = await submit({ type: 'recordCertificateRevocation', host, serial, failure });
    return { hasOrdered: false, isRecorded: ok };
  }

  async #identify({ proof }: IssuedCertificate): Promise<string | undefined> {
    return identifyCertificate(JSON.parse(this.#cipher.open(proof.text)).leaf);
  }

  /** The key is committed before the CA sees it. The CA finds the account by the key. */
  async #register(directory: string, signal: AbortSignal): Promise<AcmeSession> {
    const { state, submit } = this.#components;
    const table = state.part(CertificateTable);
    const openAccount = ({ text }: SealedKey) =>
      this.#open({ directory, key: this.#cipher.open(text) }, signal);
    if (!table.account || isDistrusted(state, table.account)) {
      // A thief could order with the validations that the CA remembers for the old account.
      if (table.account) await openAccount(table.account).deactivate().catch(ignoreRefusal);
      const { ok } = await submit({
        type: 'storeAcmeAccount',
        key: this.#sealKey(await makeKey()),
      });
      if (!ok) throw new AcmeFailure('outage', 'the key of the account could not be stored');
    }
    const session = openAccount(must(table.account, 'an ACME account'));
    await session.register(issuerOf(state).email);
    return session;
  }

  #open(init: AcmeSessionInit, signal: AbortSignal): AcmeSession {
    const { clock, state } = this.#components;
    const { allowedHosts } = this.#init;
    return new AcmeSession({ allowedHosts, ca: issuerOf(state).ca, clock, signal }, init);
  }

  get #cipher() {
    return must(this.#components.cipher(), 'the key for secrets');
  }

  #sealKey(text: string): SealedKey {
    const generation = generationOf(authorityOf(this.#components.state).history);
    return { text: this.#cipher.seal(text), generation };
  }

  #seal({ chain, key, leaf, notAfterMs, notBeforeMs }: NewCertificate) {
    const values = JSON.stringify([{ certificate: chain, key }]);
    return {
      serial: leaf.serialNumber.toLowerCase(),
      notBeforeMs,
      notAfterMs,
      sealed: { digest: this.#cipher.digest(values), text: this.#cipher.seal(values) },
      proof: this.#sealKey(JSON.stringify({ leaf: leaf.toString(), key })),
    };
  }

  /** Adds what to do about a failed validation. */
  #explain(failure: FailedAttempt, host: string, type: ChallengeType | null): FailedAttempt {
    const { kind, reason } = failure.problem;
    if (kind !== 'validation' || type === null) return failure;
    const hint =
      type === 'http-01'
        ? `${host} must point to where it is published, with port 80 open`
        : `_acme-challenge.${host} must be a CNAME for _acme-challenge.${this.#init.dnsZone ?? 'ZONE'}`;
    // The URL of a challenge is long, and differs with every attempt.
    const cause = reason.replace(/\/\.well-known\/acme-challenge\/[\w-]+/g, '/…');
    const problem = { kind, reason: `${type} failed: ${hint} (${cause})`, challenge: type };
    return { ...failure, problem };
  }
}

const NO_CHALLENGE =
  'no challenge is possible: http-01 needs an httpPort, and dns-01 needs tendril up --dns';

function failureOf(error: unknown): FailedAttempt {
  const message = error instanceof Error ? error.message : String(error);
  // The library throws plain errors for responses that it does not understand.
  const {
    kind,
    retryAfterMs,
    message: reason,
  } = error instanceof AcmeFailure
    ? error
    : new AcmeFailure('refused', `the exchange with the CA failed: ${message}`);
  return { problem: { kind, reason }, retryAfterMs };
}

/** The CA refuses to deactivate an account twice. */
function ignoreRefusal(error: unknown): void {
  if (!(error instanceof AcmeFailure && error.kind === 'refused')) throw error;
}
