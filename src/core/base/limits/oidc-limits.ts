/** The limits of OpenID Connect: a part of limits.ts. */
export const oidcLimits = {
  /** Length of an ID token or a refresh token. Protects memory. HTTP headers have 16 KiB. */
  oidcTokenLength: 12_288,
  /** Groups in one ID token. Protects the requests to clusters, which contain them. */
  oidcGroups: 200,
  /** Checked ID tokens that an orchestrator remembers. Protects its memory. */
  oidcTokens: 4_096,
  /** Size of an answer of the identity provider. Protects memory. */
  oidcAnswerBytes: 256 * 1024,
  /** Time for an answer of the identity provider. Protects the requests that wait for it. */
  oidcAnswerMs: 3_000,
  /** Age at which the keys of the provider are fetched again. Protects from stolen keys. */
  oidcKeysMs: 10 * 60_000,
  /** Least time between two requests for these keys. Protects the provider from forged tokens. */
  oidcKeysPauseMs: 10_000,
} as const;
