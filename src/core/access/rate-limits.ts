/**
 * The rate limits of namespaces, as token buckets in the memory of one replica (ADR 0017).
 *
 *  - rate-limit/bound-users-only: Only users who are bound to a namespace consume its tokens, so
 *    other users cannot use them up.
 *  - rate-limit/refusals-are-free: A refused request consumes no token.
 *  - rate-limit/administrators-exempt: A user with a grant for everything has no limit, and can
 *    always change the limits.
 */
import { isEqual } from '../base/equal.ts';
import { TokenBucket } from '../base/token-bucket.ts';
import type { RateLimit } from '../model/quota.ts';
import type { Principal } from './principal.ts';

/** By default, a bucket holds this many seconds' worth of requests. */
const BURST_S = 10;

export interface RateRefusal {
  readonly namespace: string;
  readonly requestsPerSecond: number;
  /** The time until the bucket has a token again. */
  readonly waitMs: number;
}

export class RateLimits {
  readonly #limitOf: (namespace: string) => RateLimit | undefined;
  readonly #buckets = new Map<string, { limit: RateLimit; bucket: TokenBucket }>();

  constructor(limitOf: (namespace: string) => RateLimit | undefined) {
    this.#limitOf = limitOf;
  }

  /**
   * Charges a request to the rate limits, and returns null if it may proceed. `named` returns the
   * namespaces that the request refers to. If none of them is one of the user's, the request counts
   * against all of the user's namespaces.
   */
  take({ grants }: Principal, named: () => readonly string[], nowMs: number): RateRefusal | null {
    if (grants.some(({ namespaces }) => namespaces === null)) return null;
    const bound = [...new Set(grants.flatMap(({ namespaces }) => namespaces ?? []))];
    const names = bound.length > 1 ? named() : [];
    const own = bound.filter((namespace) => names.includes(namespace));
    const limited = (own.length > 0 ? own : bound).flatMap((namespace) => {
      const found = this.#bucketOf(namespace, nowMs);
      return found ? { namespace, ...found } : [];
    });
    for (const { bucket, limit, namespace } of limited) {
      const waitMs = bucket.waitMs(nowMs);
      if (waitMs > 0) return { namespace, requestsPerSecond: limit.requestsPerSecond, waitMs };
    }
    for (const { bucket } of limited) bucket.take(nowMs);
    return null;
  }

  #bucketOf(namespace: string, nowMs: number) {
    const limit = this.#limitOf(namespace);
    const known = this.#buckets.get(namespace);
    if (known && isEqual(known.limit, limit)) return known;
    this.#buckets.delete(namespace);
    if (limit === undefined) return null;
    const { requestsPerSecond, burst = Math.ceil(BURST_S * requestsPerSecond) } = limit;
    const bucket = new TokenBucket({ burst, oneEachMs: 1_000 / requestsPerSecond, nowMs });
    this.#buckets.set(namespace, { limit, bucket });
    return { limit, bucket };
  }
}
