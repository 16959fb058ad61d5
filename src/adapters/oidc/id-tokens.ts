/**
 * Verifies ID tokens (OpenID Connect Core 1.0, section 3.1.3.7). Verification may have to wait for
 * the provider, so it runs when a request arrives, and later steps look up the result.
 *
 *  - oidc/unverified-is-label: A name that the provider has not verified matches no binding, and
 *    comes with the subject, which tells its bearers apart.
 */
import { createHash } from 'node:crypto';
import { errors, type JWTPayload, jwtVerify } from 'jose';
import { remember } from '../../core/base/collections/remember.ts';
import { limits } from '../../core/base/limits/limits.ts';
import { ok, type Result, refused } from '../../core/base/result.ts';
import { CodedError } from '../../core/model/errors.ts';
import { type OidcSettings, type OidcUser, parseEmail } from '../../core/model/oidc.ts';
import type { RequestRefusal } from '../../core/model/requests.ts';
import { type OidcComponents, ProviderKeys } from './provider-keys.ts';

/** Only algorithms with public keys: neither `none` nor a shared secret. */
const ALGORITHMS = [
  ...['RS', 'PS', 'ES'].flatMap((family) => [256, 384, 512].map((bits) => `${family}${bits}`)),
  ...['EdDSA', 'Ed25519'],
];
/** The tolerated skew between the clocks of the provider and the orchestrator. */
const CLOCK_TOLERANCE_S = 30;
const NAME_LENGTH = 128;

export class IdTokens {
  readonly #settings: OidcSettings;
  readonly #keys: ProviderKeys;
  // Keyed by the hash of the token. There are two maps, so that forged tokens cannot evict valid
  // ones.
  readonly #users = new Map<string, OidcUser>();
  readonly #refusals = new Map<string, RequestRefusal>();

  constructor(components: OidcComponents, settings: OidcSettings) {
    this.#settings = settings;
    this.#keys = new ProviderKeys(components, settings.issuer);
  }

  /** Verifies the token and caches the result, which `userOf` returns. Never rejects. */
  async verify(token: string): Promise<void> {
    const key = keyOf(token);
    try {
      remember(this.#users, key, await this.#read(token), limits.oidcTokens);
    } catch (error) {
      this.#users.delete(key);
      remember(this.#refusals, key, refusalOf(error), limits.oidcTokens);
    }
  }

  userOf(token: string): Result<OidcUser, RequestRefusal> {
    const key = keyOf(token);
    const user = this.#users.get(key);
    if (!user)
      return refused(this.#refusals.get(key) ?? loginRefusal('the ID token could not be verified'));
    const isValid = this.#keys.nowMs() < user.expiresAtMs;
    return isValid ? ok(user) : refused(loginRefusal(EXPIRED));
  }

  async #read(token: string): Promise<OidcUser> {
    const { clientId, groupsClaim, issuer } = this.#settings;
    if (token.length > limits.oidcTokenLength) throw new Error('the ID token is too long');
    const { payload } = await jwtVerify(token, (header) => this.#keys.find(header), {
      // Google also spells its issuer without the scheme.
      issuer: [issuer, issuer.replace(/^https?:\/\//, '')],
      audience: clientId,
      algorithms: ALGORITHMS,
      requiredClaims: ['exp', 'sub'],
      clockTolerance: CLOCK_TOLERANCE_S,
      currentDate: new Date(this.#keys.nowMs()),
    });
    if ((payload.azp ?? clientId) !== clientId) throw new Error(OTHER_CLIENT);
    const expiresAtMs = ((payload.exp ?? 0) + CLOCK_TOLERANCE_S) * 1000;
    return { ...namesOf(payload), groups: groupsOf(payload, groupsClaim), expiresAtMs };
  }
}

const EXPIRED = 'it has expired';
const OTHER_CLIENT = 'the ID token is for a different client';

function groupsOf(payload: JWTPayload, claim: string): string[] {
  // Entra refers to its own API instead of listing more than 200 groups (OpenID Connect Core 1.0,
  // section 5.6.2).
  const isElsewhere =
    Object.hasOwn(payload._claim_names ?? {}, claim) || (claim === 'groups' && payload.hasgroups);
  if (isElsewhere && payload[claim] === undefined)
    throw new Error(
      "the provider has left the user's groups out of the ID token (group overage); configure it to send only the groups that are assigned to the application",
    );
  const groups = [payload[claim]].flat().filter((group) => typeof group === 'string');
  if (groups.length > limits.oidcGroups)
    throw new Error(`the ID token has more than ${limits.oidcGroups} groups`);
  return groups;
}

/**
 * Names the user by a verified email address, and otherwise by the subject. If the provider does
 * not say whether it verifies addresses, as Entra does not, the address or the user name is a label
 * (oidc/unverified-is-label).
 */
function namesOf(payload: JWTPayload): Pick<OidcUser, 'email' | 'name' | 'subject'> {
  const { email, email_verified: verdict, preferred_username: userName, sub } = payload;
  const shown = (text: unknown) => String(text).replace(/[^!-~]/g, '?');
  const nameOf = (text: unknown) => `oidc:${shown(text)}`.slice(0, NAME_LENGTH);
  // Some providers send the boolean as a string.
  if (typeof email === 'string' && String(verdict) === 'true')
    return { name: nameOf(email), email: parseEmail(email) };
  const label = [email, userName].find((text) => typeof text === 'string' && text !== '');
  if (verdict !== undefined || label === undefined) return { name: nameOf(sub) };
  return { name: nameOf(label), subject: shown(sub).slice(0, NAME_LENGTH) };
}

function refusalOf(error: unknown): RequestRefusal {
  if (error instanceof CodedError)
    return {
      code: error.code,
      what: "the orchestrator cannot fetch the provider's keys",
      details: [],
    };
  if (error instanceof errors.JWTExpired) return loginRefusal(EXPIRED);
  if (error instanceof errors.JWTClaimValidationFailed)
    return loginRefusal(
      error.claim === 'aud' ? OTHER_CLIENT : `the ID token has an invalid ${error.claim} claim`,
    );
  if (error instanceof errors.JOSEError)
    return loginRefusal('the ID token was not signed by the provider');
  return loginRefusal(error instanceof Error ? error.message : String(error));
}

function loginRefusal(what: string): RequestRefusal {
  return { code: 'login_refused', what, details: [] };
}

function keyOf(token: string): string {
  return createHash('sha256').update(token).digest('base64');
}
