/**
 * Posts to webhooks over HTTP and HTTPS. The receiver may be hostile, and its address may contain a
 * secret.
 */
import {
  CERTIFICATE_OUT_OF_DATE,
  UNTRUSTED_CERTIFICATE,
} from '../../../core/base/certificate-verdicts.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { NoResponse, sendRequest } from '../../../io/http-client.ts';
import { systemCode } from '../../../io/system-code.ts';
import type { Webhook } from './webhook.ts';

const PROBLEMS: Readonly<Record<string, string>> = {
  ABORT_ERR: 'timed out waiting for a response',
  ECONNREFUSED: 'connection refused',
  ECONNRESET: 'connection closed without a response',
  EPIPE: 'connection closed without a response',
  EAI_AGAIN: 'the DNS server is not responding',
  ENOTFOUND: 'host not found',
  ERR_INVALID_URL: 'the address is not valid',
  ERR_TLS_CERT_ALTNAME_INVALID: 'its certificate is for a different host name',
};

export const webhook: Webhook = {
  async post(address, body, signal) {
    try {
      const response = await sendRequest({
        to: new URL(address),
        method: 'POST',
        headers: { 'content-type': 'application/json', 'user-agent': 'tendril' },
        body,
        maxHeaderBytes: limits.healthHeaderBytes,
        signal,
      });
      const { statusCode: status = 0 } = response.destroy();
      return status >= 200 && status <= 299 ? null : `it responded with status ${status}`;
    } catch (error) {
      return problemOf(error);
    }
  },
};

/**
 * Describes a failed call by its error code. Node's own error message is not used, because it may
 * contain the secret address.
 */
function problemOf(error: unknown): string {
  if (error instanceof NoResponse) return 'no response';
  const code = systemCode(error);
  if (UNTRUSTED_CERTIFICATE.has(code)) return 'its certificate is signed by an unknown CA';
  if (CERTIFICATE_OUT_OF_DATE.has(code)) return 'its certificate has expired or is not yet valid';
  if (code.startsWith('HPE_')) return 'the response is not HTTP';
  return PROBLEMS[code] ?? `it cannot be reached${code === '' ? '' : ` (${code})`}`;
}
