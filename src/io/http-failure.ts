/** Explains why a request to a server of the operator's, such as a webhook, has failed. */
import {
  CERTIFICATE_OUT_OF_DATE,
  UNTRUSTED_CERTIFICATE,
} from '../core/base/certificate-verdicts.ts';
import { NoResponse } from './http-client.ts';
import { ProxyError } from './proxy-settings.ts';
import { systemCode } from './system-code.ts';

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

/**
 * Describes a failed call by its error code. Node's own error message is not used, because it may
 * contain a secret address.
 */
export function describeHttpFailure(error: unknown): string {
  if (error instanceof NoResponse) return 'no response';
  if (error instanceof ProxyError) return error.message;
  const code = systemCode(error);
  if (UNTRUSTED_CERTIFICATE.has(code)) return 'its certificate is signed by an unknown CA';
  if (CERTIFICATE_OUT_OF_DATE.has(code)) return 'its certificate has expired or is not yet valid';
  if (code.startsWith('HPE_')) return 'the response is not HTTP';
  return PROBLEMS[code] ?? `it cannot be reached${code === '' ? '' : ` (${code})`}`;
}
