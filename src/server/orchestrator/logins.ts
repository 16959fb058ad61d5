/**
 * Authenticates OpenID Connect users. The verification code is loaded when the first ID token
 * arrives.
 */
import type { IdTokens } from '../../adapters/oidc/id-tokens.ts';
import type { OidcComponents } from '../../adapters/oidc/provider-keys.ts';
import type { Result } from '../../core/base/result.ts';
import { isIdToken, type OidcSettings, type OidcUser } from '../../core/model/oidc.ts';
import type { RequestRefusal } from '../../core/model/requests.ts';
import { refuseRequest } from '../../core/orchestrator/requests/request-handler.ts';

export class Logins {
  readonly #components: OidcComponents;
  readonly #settings: OidcSettings | undefined;
  #tokens: IdTokens | null = null;

  constructor(components: OidcComponents, settings: OidcSettings | undefined) {
    this.#components = components;
    this.#settings = settings;
  }

  /**
   * Verifies an ID token, and resolves once `userOf` can return the result. Returns null if OpenID
   * Connect is off or this is not an ID token.
   */
  verify(token: string | undefined): Promise<void> | null {
    const settings = this.#settings;
    if (!settings || token === undefined || !isIdToken(token)) return null;
    return import('../../adapters/oidc/id-tokens.ts').then(({ IdTokens }) => {
      this.#tokens ??= new IdTokens(this.#components, settings);
      return this.#tokens.verify(token);
    });
  }

  userOf(token: string): Result<OidcUser, RequestRefusal> {
    return (
      this.#tokens?.userOf(token) ??
      refuseRequest(
        'unauthenticated',
        'this orchestrator or replica accepts no logins, because it was started without --oidc-issuer',
      )
    );
  }
}
