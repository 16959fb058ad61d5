/**
 * The public keys of an OpenID Connect provider. They are fetched when a token needs them, so an
 * idle orchestrator sends nothing.
 *
 *  - oidc/refresh-keys: An unknown key id, or keys older than `oidcKeysMs`, trigger a new request.
 *  - oidc/throttle-refresh: Two requests are at least `oidcKeysPauseMs` apart.
 *  - oidc/keep-keys-offline: While the provider does not respond, its last keys stay valid.
 *  - oidc/provider-time: A login that has expired by the provider's clock is refused, even if this
 *    machine's clock is behind.
 */
import { createLocalJWKSet, errors, type JWSHeaderParameters } from 'jose';
import * as z from 'zod/mini';
import { limits } from '../../core/base/limits/limits.ts';
import { CodedError } from '../../core/model/errors.ts';
import { askProvider, discoverProvider } from '../../io/oidc-provider.ts';
import type { Clock } from '../../ports/clock.ts';
import type { Logger } from '../../ports/logger.ts';

const keySetSchema = z.object({ keys: z.array(z.looseObject({ kty: z.string() })) });

export interface OidcComponents {
  readonly clock: Clock;
  readonly logger: Logger;
}

export class ProviderKeys {
  readonly #components: OidcComponents;
  readonly #issuer: string;
  #keys = createLocalJWKSet({ keys: [] });
  #fetchedMs = Number.NEGATIVE_INFINITY;
  #askedMs = Number.NEGATIVE_INFINITY;
  /** The provider's time minus the monotonic time, as of the last response. */
  #offsetMs = Number.NEGATIVE_INFINITY;
  #request = Promise.resolve();
  /** The error of the last request, if it failed. */
  #failure: CodedError | null = null;

  constructor(components: OidcComponents, issuer: string) {
    this.#components = components;
    this.#issuer = issuer;
  }

  /** The later of this machine's time and the provider's, which arrives with the keys. */
  nowMs(): number {
    const { clock } = this.#components;
    return Math.max(clock.nowMs(), clock.elapsedMs() + this.#offsetMs);
  }

  /**
   * Returns the public key for a token's header. Rejects with `provider_failed`, or with an error
   * from the jose library.
   */
  async find(header: JWSHeaderParameters) {
    if (this.#components.clock.elapsedMs() - this.#fetchedMs >= limits.oidcKeysMs) {
      const refreshed = this.#refresh();
      // Wait for the refresh only if the last one succeeded, so that a hanging provider does not
      // delay every request.
      if (this.#failure === null) await refreshed;
    }
    try {
      return await this.#keys(header);
    } catch (error) {
      if (!(error instanceof errors.JWKSNoMatchingKey)) throw error;
    }
    await this.#refresh();
    if (this.#failure) throw this.#failure;
    return this.#keys(header);
  }

  #refresh(): Promise<void> {
    const nowMs = this.#components.clock.elapsedMs();
    if (nowMs - this.#askedMs < limits.oidcKeysPauseMs) return this.#request;
    this.#askedMs = nowMs;
    this.#request = this.#fetch();
    return this.#request;
  }

  async #fetch(): Promise<void> {
    const { clock, logger } = this.#components;
    try {
      const request = { timeoutMs: limits.oidcResponseMs };
      const { jwks_uri: url } = await discoverProvider(this.#issuer, request);
      const { dateMs, value } = await askProvider(keySetSchema, url, request);
      this.#keys = createLocalJWKSet(value);
      this.#fetchedMs = clock.elapsedMs();
      if (!Number.isNaN(dateMs)) this.#offsetMs = dateMs - this.#fetchedMs;
      this.#failure = null;
    } catch (error) {
      const failure =
        error instanceof CodedError ? error : new CodedError('provider_failed', String(error));
      if (this.#failure === null)
        logger.warn({ problem: failure.message }, "cannot fetch the identity provider's keys");
      this.#failure = failure;
    }
  }
}
