/**
 * Asks a program on this machine over HTTP. The request goes to the loopback address, so a lost
 * network does not look like a lost program.
 */
import { request } from 'node:http';
import { limits } from '../../core/base/limits/limits.ts';
import { ok, type Result, refused } from '../../core/base/result.ts';
import { CodedError } from '../../core/model/errors.ts';
import type { HttpProbe } from '../../ports/http-probe.ts';
import { ioErrorCode } from './io-errors.ts';

const HOST = '127.0.0.1';
/** Answers with a status below 200, such as "Early Hints", come before the real one. */
const EARLY_ANSWERS = 8;

const PROBLEMS: Readonly<Record<string, string>> = {
  ABORT_ERR: 'no answer in time',
  ECONNREFUSED: 'connection refused',
  ECONNRESET: 'connection closed without an answer',
  EPIPE: 'connection closed without an answer',
  HPE_HEADER_OVERFLOW: 'the headers of the answer are too long',
};

export const httpProbe: HttpProbe = {
  get(port, path, signal) {
    return new Promise<Result<number, string>>((resolve, reject) => {
      const headers = { 'user-agent': 'tendril' };
      const maxHeaderSize = limits.healthHeaderBytes;
      const sent = request({
        host: HOST,
        port,
        path,
        signal,
        headers,
        maxHeaderSize,
        agent: false,
      });
      let earlyAnswers = 0;
      sent.on('information', () => {
        earlyAnswers += 1;
        if (earlyAnswers > EARLY_ANSWERS) sent.destroy();
      });
      sent.once('response', (response) => {
        resolve(ok(response.statusCode ?? 0));
        response.on('error', () => undefined).destroy();
      });
      sent.on('error', (error) => {
        const code = ioErrorCode(error);
        const problem = PROBLEMS[code] ?? (code.startsWith('HPE_') ? 'the answer is not HTTP' : '');
        if (problem === '') reject(new CodedError('unavailable', error.message, [], error));
        else resolve(refused(problem));
      });
      // Without an error, for example after a switch to another protocol.
      sent.once('close', () => resolve(refused('no answer')));
      sent.end();
    });
  },
};
