/** Turns tokens into principals, and records where each token was last used. */

import type { UserToken } from '../../core/access/access-index.ts';
import { type Identity, type Principal, principalOfRole } from '../../core/access/principal.ts';
import { ok, type Result, refused } from '../../core/base/result.ts';
import type { TokenRecord } from '../../core/model/messages/membership.ts';
import { isIdToken, type OidcUser } from '../../core/model/oidc.ts';
import type { ClientRequest, RequestRefusal } from '../../core/model/requests.ts';
import { hasExpired, parseToken, type Token } from '../../core/model/token.ts';
import type { TokenView } from '../../core/model/views/views.ts';
import { accessIndexOf } from '../../core/orchestrator/access/access-state.ts';
import { refuseBeyondRights } from '../../core/orchestrator/access/sender-rights.ts';
import { tokenViews } from '../../core/orchestrator/access/token-views.ts';
import {
  checkToken,
  type TokenRefusal,
  timeForToken,
} from '../../core/orchestrator/children/admission.ts';
import type { Orchestrator } from '../../core/orchestrator/orchestrator.ts';
import { refuseRequest } from '../../core/orchestrator/requests/request-handler.ts';
import type { Clock } from '../../ports/clock.ts';
import { TokenUses } from './token-uses.ts';

export interface AuthenticatorComponents {
  readonly clock: Clock;
  /**
   * Verifies an OIDC ID token and returns its user. If absent, this orchestrator accepts no ID
   * tokens.
   */
  readonly oidcUserOf?: (token: string) => Result<OidcUser, RequestRefusal>;
  /**
   * Checks whether the token was signed for this cluster. If absent, users declared at higher
   * levels are not accepted.
   */
  readonly verifySiteToken?: (token: Token, siteKey: string) => boolean;
  readonly driver: { readonly core: Pick<Orchestrator, 'isInformed' | 'local' | 'state'> };
}

export class Authenticator {
  readonly #components: AuthenticatorComponents;

  constructor(components: AuthenticatorComponents) {
    this.#components = components;
  }

  /**
   * Resolves a token to its principal. If the client's `address` is given, the call is recorded as
   * a use of the token.
   */
  authenticate(tokenText: string, address?: string): Result<Principal, RequestRefusal> {
    const { clock, driver, oidcUserOf } = this.#components;
    if (oidcUserOf && isIdToken(tokenText)) {
      const user = oidcUserOf(tokenText);
      if (!user.ok) return user;
      const { email, groups, name, subject } = user.value;
      return ok(this.principalOf({ name, level: 0, groups, email, subject }));
    }
    const parsed = parseToken(tokenText);
    if (!parsed.ok) return refuseRequest(parsed.error, '');
    const { id } = parsed.value;
    const checked = this.#check(parsed.value);
    if (!checked.ok)
      return checked.error === 'token_unknown' && !driver.core.isInformed
        ? refuseRequest('no_quorum', 'this replica has not heard from a leader since it started')
        : refuseRequest(checked.error, '');
    const found = checked.value;
    const token = { id, expiresAtMs: found.expiresAtMs };
    if (address !== undefined) this.#uses.add(id, { address, atMs: clock.nowMs() });
    if ('owner' in found) return ok({ ...this.principalOf(found.owner), token });
    if (found.role === 'admin' || found.role === 'viewer')
      return ok({ ...principalOfRole(`token ${id}`, found.role), token });
    return refuseRequest(
      'forbidden',
      `a token with the role ${found.role} can only be used to join`,
    );
  }

  principalOf(identity: Identity): Principal {
    return accessIndexOf(this.#state).principalOf(identity);
  }

  refuseEscalation(principal: Principal, request: ClientRequest): RequestRefusal | null {
    return refuseBeyondRights(this.#state, principal, request);
  }

  /** All tokens, the most recently used first. */
  tokens(): readonly TokenView[] {
    const lastUseMs = ({ lastUses }: TokenView) => lastUses?.[0]?.atMs ?? 0;
    return tokenViews(this.#state)
      .map((view) => ({ ...view, lastUses: this.#uses.list(view.id) }))
      .sort((a, b) => lastUseMs(b) - lastUseMs(a));
  }

  /**
   * Validates a token. Users declared at a higher level must present a site token, because their
   * own token would also work at the parent (site-token/reveals-no-token).
   */
  #check(token: Token): Result<UserToken | TokenRecord, TokenRefusal> {
    const { clock, verifySiteToken } = this.#components;
    const state = this.#state;
    const ofUser = accessIndexOf(state).tokens.get(token.id);
    const nowMs = timeForToken(state, this.#find(token.id), clock.nowMs());
    if (ofUser === undefined || ofUser.owner.level === 0) {
      const own = checkToken(state.tokens.get(token.id), state.hash(token.secret), nowMs);
      return own.ok ? ok(ofUser ?? own.value) : own;
    }
    if (ofUser.siteKey === undefined || !verifySiteToken?.(token, ofUser.siteKey))
      return refused('token_unknown');
    return hasExpired(ofUser, nowMs) ? refused('token_expired') : ok(ofUser);
  }

  #find(id: string) {
    const ofUser: UserToken | undefined = accessIndexOf(this.#state).tokens.get(id);
    return ofUser ?? this.#state.tokens.get(id);
  }

  get #uses() {
    return this.#components.driver.core.local(TokenUses);
  }

  get #state() {
    return this.#components.driver.core.state;
  }
}
