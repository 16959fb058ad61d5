/**
 * When a certificate is renewed: after two thirds of its lifetime. The last third is for retries
 * while the parent cannot be reached.
 */
export interface Validity {
  /** When the certificate was issued, by the issuer's clock. */
  readonly issuedAtMs: number;
  readonly notAfterMs: number;
}

/**
 * Returns when a certificate should be renewed. `jitter`, in [0, 1), spreads the renewals of
 * children that joined together over a twelfth of the lifetime.
 */
export function renewAtMs(validity: Validity, jitter: number): number {
  const lifetimeMs = validity.notAfterMs - validity.issuedAtMs;
  return validity.issuedAtMs + lifetimeMs * (2 / 3 + jitter / 12);
}

/**
 * The back-off after a failed renewal: an hour, but at most a tenth of the remaining lifetime,
 * which leaves time for several attempts. Once the certificate has expired, the back-off grows with
 * the number of consecutive `failures`, up to a minute.
 */
export function renewRetryDelayMs(
  validity: Validity,
  nowMs: number,
  jitter: number,
  failures = 0,
): number {
  const remainingMs = validity.notAfterMs - nowMs;
  const pauseMs =
    remainingMs > 0 ? Math.min(3_600_000, remainingMs / 10) : Math.min(60_000, failures * 1_000);
  return Math.max(1_000, pauseMs) * (0.75 + jitter / 2);
}
