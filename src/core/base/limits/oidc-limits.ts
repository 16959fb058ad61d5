/** Limits on OpenID Connect. They are part of `limits`. */
export const oidcLimits = {
  /**
   * Length of an ID token or a refresh token. Protects memory. HTTP headers are limited to 16 KiB.
   */
  oidcTokenLength: 12_288,
  /** Groups in one ID token. Protects the requests to clusters, which contain them. */
  oidcGroups: 200,
  /** Verified ID tokens that an orchestrator caches. Protects its memory. @internal */
  oidcTokens: 4_096,
  /** Size of a response from the identity provider. Protects memory. */
  oidcResponseBytes: 256 * 1024,
  /** Time for the identity provider to send its keys. Protects the requests that wait for them. */
  oidcResponseMs: 3_000,
  /**
   * Time for the identity provider to respond to the command line. Protects commands from hanging.
   * It is long, because a lost response can end the login.
   */
  oidcLoginResponseMs: 15_000,
  /** Age at which the keys of the provider are fetched again. Protects against stolen keys. */
  oidcKeysMs: 10 * 60_000,
  /**
   * Minimum time between two requests for the provider's keys. Protects the provider from requests
   * triggered by forged tokens.
   */
  oidcKeysPauseMs: 10_000,
} as const;
