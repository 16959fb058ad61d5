/** A rate limit per network. Only the most recently seen networks are tracked. */
import { limits } from '../../core/base/limits/limits.ts';
import { networkOf } from '../../core/base/networks.ts';
import { TokenBucket } from '../../core/base/token-bucket.ts';

export class NetworkRates {
  readonly #buckets = new Map<string, TokenBucket>();
  readonly #groupOf: (address: string) => string | null;

  /** `groupOf` maps an address to its group. Addresses in the same group share one limit. */
  constructor(groupOf = networkOf) {
    this.#groupOf = groupOf;
  }

  /** Whether the limit allows one more event from this address now. */
  take(address: string, nowMs: number): boolean {
    const network = this.#groupOf(address) ?? address;
    const bucket =
      this.#buckets.get(network) ??
      new TokenBucket({
        burst: limits.dnsQueriesPerNetwork,
        oneEachMs: limits.dnsQueryPerNetworkMs,
        nowMs,
      });
    this.#buckets.delete(network);
    this.#buckets.set(network, bucket);
    for (const oldest of this.#buckets.keys()) {
      if (this.#buckets.size <= limits.dnsNetworks) break;
      this.#buckets.delete(oldest);
    }
    return bucket.take(nowMs);
  }
}
