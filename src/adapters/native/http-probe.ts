/**
 * Probes a local program over HTTP. The request goes to the loopback address, so that a network
 * outage does not look like a failed program.
 */
import { limits } from '../../core/base/limits/limits.ts';
import { ok, refused } from '../../core/base/result.ts';
import { CodedError } from '../../core/model/errors.ts';
import { NoResponse, sendRequest } from '../../io/http-client.ts';
import type { HttpProbe } from '../../ports/http-probe.ts';
import { ioErrorCode } from '../shared/linux/io-errors.ts';

const HOST = '127.0.0.1';

const PROBLEMS: Readonly<Record<string, string>> = {
  ABORT_ERR: 'timed out waiting for a response',
  ECONNREFUSED: 'connection refused',
  ECONNRESET: 'connection closed without a response',
  EPIPE: 'connection closed without a response',
  HPE_HEADER_OVERFLOW: 'the response headers are too long',
};

export const httpProbe: HttpProbe = {
  async get(port, path, signal) {
    try {
      const response = await sendRequest({
        to: new URL(`http://${HOST}:${port}`),
        path,
        headers: { 'user-agent': 'tendril' },
        maxHeaderBytes: limits.healthHeaderBytes,
        signal,
      });
      return ok(response.destroy().statusCode ?? 0);
    } catch (error) {
      if (error instanceof NoResponse) return refused('no response');
      const code = ioErrorCode(error);
      const problem = PROBLEMS[code] ?? (code.startsWith('HPE_') ? 'the response is not HTTP' : '');
      if (problem !== '') return refused(problem);
      throw new CodedError('unavailable', (error as Error).message, [], error);
    }
  },
};
