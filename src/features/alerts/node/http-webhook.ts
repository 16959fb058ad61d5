/**
 * Posts to webhooks over HTTP and HTTPS. The receiver may be hostile, and its address may contain a
 * secret.
 */
import { type ClientRequest, request as httpRequest } from 'node:http';
import { request as httpsRequest } from 'node:https';
import {
  CERTIFICATE_OUT_OF_DATE,
  UNTRUSTED_CERTIFICATE,
} from '../../../core/base/certificate-verdicts.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import type { Webhook } from './webhook.ts';

/** Answers with a status below 200 come before the real one. */
const EARLY_ANSWERS = 8;

const PROBLEMS: Readonly<Record<string, string>> = {
  ABORT_ERR: 'no answer in time',
  ECONNREFUSED: 'connection refused',
  ECONNRESET: 'connection closed without an answer',
  EPIPE: 'connection closed without an answer',
  EAI_AGAIN: 'the name server does not answer',
  ENOTFOUND: 'no machine has this name',
  ERR_INVALID_URL: 'the address is not valid',
  ERR_TLS_CERT_ALTNAME_INVALID: 'its certificate is for another name',
};

export const webhook: Webhook = {
  post(address, body, signal) {
    return new Promise<string | null>((resolve) => {
      const failed = (error: Error) => resolve(problemOf(error));
      try {
        const sent = open(address, signal);
        let earlyAnswers = 0;
        sent.on('information', () => {
          earlyAnswers += 1;
          if (earlyAnswers > EARLY_ANSWERS) sent.destroy();
        });
        sent.once('response', (response) => {
          const { statusCode: status = 0 } = response;
          resolve(status >= 200 && status <= 299 ? null : `it answered with status ${status}`);
          response.on('error', () => undefined).destroy();
        });
        sent.on('error', failed);
        // Without an error, for example after a switch to another protocol.
        sent.once('close', () => resolve('no answer'));
        sent.end(body);
      } catch (error) {
        failed(error as Error); // of `new URL`, or of a port above 65535
      }
    });
  },
};

function open(address: string, signal: AbortSignal): ClientRequest {
  const url = new URL(address);
  return (url.protocol === 'https:' ? httpsRequest : httpRequest)(url, {
    method: 'POST',
    headers: { 'content-type': 'application/json', 'user-agent': 'tendril' },
    maxHeaderSize: limits.healthHeaderBytes,
    agent: false,
    signal,
  });
}

/** The messages of Node may contain the address. */
function problemOf(error: Error): string {
  const code = 'code' in error ? String(error.code) : '';
  if (UNTRUSTED_CERTIFICATE.has(code)) return 'no known authority has signed its certificate';
  if (CERTIFICATE_OUT_OF_DATE.has(code)) return 'its certificate is out of date';
  if (code.startsWith('HPE_')) return 'the answer is not HTTP';
  return PROBLEMS[code] ?? `it cannot be reached${code === '' ? '' : ` (${code})`}`;
}
