/**
 * The settings of an OpenID Connect provider that both the orchestrator and the command line need.
 */

import * as z from 'zod/mini';
import { boundedString } from '../base/length-checks.ts';
import { limits } from '../base/limits/limits.ts';
import { hasLogin, parseUrl } from '../base/urls.ts';

/**
 * Whether the URL is acceptable for a provider. It must use HTTPS or loopback, because otherwise
 * others on the network could replace the keys or read the tokens.
 */
function isProviderUrl(text: string): boolean {
  const url = parseUrl(text);
  if (url === null || hasLogin(url)) return false;
  const isLoopback = ['127.0.0.1', 'localhost', '[::1]'].includes(url.hostname);
  return url.protocol === 'https:' || (url.protocol === 'http:' && isLoopback);
}

export const providerUrlSchema = boundedString(limits.addressLength).check(
  z.refine(isProviderUrl, 'expected an https:// address'),
);

/** The response to `GET /v1/login`. */
export const oidcClientSchema = z.object({
  issuer: providerUrlSchema,
  clientId: boundedString(256).check(z.minLength(1)),
});
export type OidcClient = z.output<typeof oidcClientSchema>;

/**
 * The client id of an orchestrator without `--oidc-client-id`. It names the orchestrator's CA, so
 * no other orchestrator accepts an ID token with this audience.
 */
export function defaultClientId(caFingerprint: string): string {
  return `tendril-${caFingerprint.slice(0, 32)}`;
}

export interface OidcSettings extends OidcClient {
  /** The claim of an ID token that lists the groups of its user. */
  readonly groupsClaim: string;
}

export interface OidcUser {
  /**
   * The user's name, such as `oidc:ada@example.org`. The prefix keeps it distinct from the names of
   * tendril's own users.
   */
  readonly name: string;
  readonly groups: readonly string[];
  /** The address from `parseEmail`, if the provider has verified it. */
  readonly email?: string | undefined;
  /** The `sub` claim, if the provider does not vouch for `name`, so that others could have it. */
  readonly subject?: string | undefined;
  readonly expiresAtMs: number;
}

/**
 * Returns an email address in the form in which it is compared, or undefined if it is none. Only
 * ASCII counts, because other letters, such as the Kelvin sign, have an ASCII lower case.
 */
export function parseEmail(text: string): string | undefined {
  const isEmail = text.length <= limits.bindingNameLength && /^[!-?A-~]+@[\w.-]+$/.test(text);
  return isEmail ? text.toLowerCase() : undefined;
}

/**
 * Whether the string is an OpenID Connect ID token. A JSON Web Token begins with `{"` in base64,
 * whereas a tendril token begins with `tdl1`.
 */
export function isIdToken(text: string): boolean {
  return text.startsWith('eyJ');
}
