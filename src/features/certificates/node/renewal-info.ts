/** Asks a CA when to renew a certificate (RFC 9773). These requests need no account. */
import * as z from 'zod/mini';
import { identifyCertificate } from '../../../adapters/tls/certificate-id.ts';
import type { RenewalInfo } from '../core/renewal-advice.ts';
import { type AcmeConnection, parseRetryAfter, requestAcme } from './acme-transport.ts';

const directorySchema = z.object({ renewalInfo: z.string() });
const renewalInfoSchema = z.object({
  suggestedWindow: z.object({ start: z.string(), end: z.string() }),
});

/** The URL below which a CA with this directory object gives advice, if it does. */
export function findRenewalInfoUrl(directory: unknown): string | undefined {
  return directorySchema.safeParse(directory).data?.renewalInfo.replace(/\/$/, '');
}

/** Reads the directory once, for any number of certificates. */
export class RenewalInfoClient {
  readonly #connection: AcmeConnection;
  readonly #directory: string;
  #url: Promise<string | undefined> | undefined;

  constructor(connection: AcmeConnection, directory: string) {
    this.#connection = connection;
    this.#directory = directory;
  }

  /** Rejects if the CA gives no valid response. */
  async read(leafPem: string): Promise<RenewalInfo> {
    this.#url ??= this.#get(this.#directory).then(({ data }) => findRenewalInfoUrl(data));
    const url = await this.#url;
    const id = url && (await identifyCertificate(leafPem));
    if (!id) return { window: null, retryAfterMs: 0 };
    const { data, headers } = await this.#get(`${url}/${id}`);
    const { start = '', end = '' } = renewalInfoSchema.safeParse(data).data?.suggestedWindow ?? {};
    const window = { startMs: Date.parse(start), endMs: Date.parse(end) };
    if (!(window.startMs < window.endMs)) throw new Error('the CA suggests an invalid window');
    const nowMs = this.#connection.clock.nowMs();
    return { window, retryAfterMs: parseRetryAfter(headers['retry-after'], nowMs) };
  }

  #get(url: string) {
    return requestAcme(this.#connection, url, 'get', undefined);
  }
}
