/** The conversations with a CA (RFC 8555): accounts, orders and revocations. */
import 'reflect-metadata'; // the X.509 library needs it
import { createPrivateKey, X509Certificate } from 'node:crypto';
import acme, { type Authorization, type Client, type Order } from 'acme-client';
import { makeKey } from '../../../adapters/tls/certificate-request.ts';
import { sleep } from '../../../async/sleep.ts';
import { backOffMs } from '../../../core/base/back-off.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { splitCertificates, toSafePem } from '../../../formats/public-keys.ts';
import type { ChallengeType } from '../core/schema.ts';
import type { PendingChallenge } from '../core/state.ts';
import {
  type AcmeConnection,
  AcmeFailure,
  type AcmeResponse,
  parseRetryAfter,
  readProblem,
  requestAcme,
} from './acme-transport.ts';
import { findRenewalInfoUrl } from './renewal-info.ts';

const POLL_MIN_MS = 500;
const POLL_MAX_MS = 10_000;
const TOKEN = /^[\w-]{16,128}$/;
/** RFC 5280, section 5.3.1. */
const KEY_COMPROMISE = 1;

/** Members of the library's client that its types omit. The tests with Pebble cover them. */
interface ClientInternals {
  readonly http: {
    getDirectory(): Promise<unknown>;
    request(url: string, method: string, options?: { data?: unknown }): Promise<AcmeResponse>;
  };
  readonly api: {
    apiResourceRequest(
      resource: 'revokeCert',
      payload: object,
      statuses: number[],
      options: { includeJwsKid: boolean },
    ): Promise<unknown>;
  };
}

export interface NewCertificate {
  readonly chain: string;
  readonly key: string;
  readonly leaf: X509Certificate;
  readonly notBeforeMs: number;
  readonly notAfterMs: number;
}

interface CertificateOrder {
  readonly host: string;
  readonly type: ChallengeType;
  /** The identifier of the host's current certificate. */
  readonly replaces: string | undefined;
}

export interface AcmeSessionInit {
  readonly directory: string;
  /** The key that signs the requests. */
  readonly key: string;
  readonly accountUrl?: string | undefined;
}

export class AcmeSession {
  readonly #connection: AcmeConnection;
  readonly #client: Client & ClientInternals;
  /** The `Retry-After` of the latest response. */
  #retryAfterMs = 0;

  constructor(connection: AcmeConnection, { accountUrl, directory, key }: AcmeSessionInit) {
    this.#connection = connection;
    const options = { directoryUrl: directory, accountKey: key, ...(accountUrl && { accountUrl }) };
    this.#client = new acme.Client(options) as Client & ClientInternals;
    this.#client.http.request = async (url, method, { data } = {}) => {
      const response = await requestAcme(connection, url, method, data);
      const { clock } = connection;
      this.#retryAfterMs = parseRetryAfter(response.headers['retry-after'], clock.nowMs());
      return response;
    };
  }

  /** Creates the key's account, or finds and updates it. Resolves to its URL. */
  async register(email: string | undefined): Promise<string> {
    const contact = email === undefined ? [] : [`mailto:${email}`];
    await this.#client.createAccount({ termsOfServiceAgreed: true, contact });
    return this.#client.getAccountUrl();
  }

  async deactivate(): Promise<void> {
    await this.register(undefined);
    await this.#client.updateAccount({ status: 'deactivated' });
  }

  /** `publish` resolves once the CA can fetch the response to the challenge. */
  async order(
    { host, replaces, type }: CertificateOrder,
    publish: (challenge: PendingChallenge) => Promise<void>,
  ): Promise<NewCertificate> {
    const client = this.#client;
    const created = await this.#createOrder(host, replaces);
    if (created.authorizations.length > 1)
      throw new AcmeFailure('refused', 'the CA asks for several authorisations for one host');
    await this.#authorise(created, type, publish);
    const read = () => client.getOrder(created);
    const ready = await this.#pollWhile('pending', read);
    if (ready.status !== 'ready') throw failureOf(ready);
    const key = await makeKey();
    const [, request] = await acme.crypto.createCsr({ altNames: [host] }, key);
    await client.finalizeOrder(ready, request);
    const finished = await this.#pollWhile('processing', read);
    if (finished.status !== 'valid') throw failureOf(finished);
    return checkChain(await client.getCertificate(finished), key, host);
  }

  /**
   * The session's key must be the certificate's. That proves the compromise to the CA, and works
   * without the account that has ordered the certificate (RFC 8555, section 7.6).
   */
  async revoke(leafPem: string): Promise<void> {
    const certificate = new X509Certificate(leafPem).raw.toString('base64url');
    const payload = { certificate, reason: KEY_COMPROMISE };
    await this.#client.api
      .apiResourceRequest('revokeCert', payload, [200], { includeJwsKid: false })
      .catch((error: unknown) => {
        if (!(error instanceof AcmeFailure && error.type === 'alreadyRevoked')) throw error;
      });
  }

  /**
   * Tells the CA which certificate is replaced (RFC 9773, section 5). The CA refuses that if
   * another account has ordered the certificate, or if an interrupted order has already named it.
   */
  async #createOrder(host: string, replaces: string | undefined): Promise<Order> {
    const plain = { identifiers: [{ type: 'dns', value: host }] };
    const replacing = { ...plain, replaces };
    if (replaces && findRenewalInfoUrl(await this.#client.http.getDirectory()))
      try {
        return await this.#client.createOrder(replacing);
      } catch (error) {
        if (!(error instanceof AcmeFailure && error.kind === 'refused')) throw error;
      }
    return this.#client.createOrder(plain);
  }

  async #authorise(
    order: Order,
    type: ChallengeType,
    publish: (challenge: PendingChallenge) => Promise<void>,
  ): Promise<void> {
    const read = async (): Promise<Authorization> => {
      const [authorization] = await this.#client.getAuthorizations(order);
      if (authorization) return authorization;
      throw new AcmeFailure('refused', 'the order of the CA has no authorisation');
    };
    const { challenges, status } = await read();
    if (status === 'valid') return; // the CA remembers an earlier validation
    const challenge = challenges.find((one) => one.type === type);
    if (!challenge || !TOKEN.test(challenge.token))
      throw new AcmeFailure('validation', `the CA does not offer ${type}`);
    const response = await this.#client.getChallengeKeyAuthorization(challenge);
    await publish({ type, token: challenge.token, response });
    // A former leader may already have asked for the validation.
    if (challenge.status === 'pending') await this.#client.completeChallenge(challenge);
    const result = await this.#pollWhile('pending', read);
    if (result.status === 'valid') return;
    const { detail } = readProblem(result.challenges.find(({ error }) => error)?.error);
    throw new AcmeFailure('validation', detail || `the authorisation is ${result.status}`);
  }

  /** The library's own polling cannot be aborted, and drops the reason of a failed validation. */
  async #pollWhile<T extends { readonly status: string }>(status: string, read: () => Promise<T>) {
    const { clock, signal } = this.#connection;
    for (let polls = 0; ; polls += 1) {
      const current = await read();
      if (current.status !== status) return current;
      const pauseMs = Math.max(this.#retryAfterMs, backOffMs(polls, POLL_MIN_MS, POLL_MAX_MS));
      await sleep(clock, pauseMs, signal);
    }
  }
}

function failureOf({ error, status }: Order): AcmeFailure {
  const detail = readProblem(error).detail || `the order is ${status}`;
  return new AcmeFailure('refused', `the CA refused: ${detail}`);
}

/** An unusable certificate must not replace the one that is in use. */
export function checkChain(chain: unknown, key: string, host: string): NewCertificate {
  if (typeof chain !== 'string' || chain.length > limits.pemBytes)
    throw new AcmeFailure('refused', 'the CA has not sent a certificate chain of a usable size');
  const certificates = splitCertificates(chain).map((der) => new X509Certificate(toSafePem(der)));
  const [leaf] = certificates;
  if (!leaf?.checkHost(host) || !leaf.checkPrivateKey(createPrivateKey(key)))
    throw new AcmeFailure('refused', 'the CA has sent a certificate for another host or key');
  const [notBeforeMs, notAfterMs] = [Date.parse(leaf.validFrom), Date.parse(leaf.validTo)];
  // The dates are not compared with this machine's clock, which may be wrong.
  if (!Number.isFinite(notAfterMs - notBeforeMs) || notAfterMs <= notBeforeMs)
    throw new AcmeFailure('refused', 'the CA has sent a certificate with invalid dates');
  return { chain: certificates.join(''), key, leaf, notBeforeMs, notAfterMs };
}
