/** Sends requests about copies to the parent, on connections that carry nothing else. */
import { Readable } from 'node:stream';
import { parseUrl, tlsOf } from '../../../../adapters/tls/call.ts';
import { limits } from '../../../../core/base/limits/limits.ts';
import { CodedError, type ErrorCode } from '../../../../core/model/errors.ts';
import { asCoded, readResponse } from '../../../../io/api-responses.ts';
import { createAgent, readBody, sendRequest } from '../../../../io/http-client.ts';
import { systemCode } from '../../../../io/system-code.ts';
import type { ParentEndpoint } from '../../../../server/membership.ts';
import {
  COPY_CONTENT_TYPE,
  COPY_PATH,
  COPY_TIMEOUT_MS,
  type CopyReply,
  copyReplySchema,
} from '../../core/copies/messages.ts';
import { decodeFrame, type SendCopyCall, splitFrame } from './frames.ts';

/** After these errors, another replica of the parent may succeed. */
const REPLICA_ERRORS: readonly ErrorCode[] = [
  'not_leading',
  'no_quorum',
  'unreachable',
  'wrong_ca',
];

export function createParentChannel(endpoint: () => ParentEndpoint): SendCopyCall {
  const agent = createAgent('https:', { keepAlive: true, keepAliveMsecs: 20_000 });
  /** Tried first, so that each chunk crosses the link only once. */
  let workingUrl = '';

  async function post(
    to: URL,
    body: readonly Uint8Array[],
    signal: AbortSignal,
  ): Promise<CopyReply> {
    let isPooled = false;
    try {
      const response = await sendRequest({
        to,
        method: 'POST',
        path: COPY_PATH,
        headers: {
          'content-type': COPY_CONTENT_TYPE,
          'content-length': body.reduce((sum, { length }) => sum + length, 0),
        },
        body: Readable.from(body),
        tls: tlsOf(endpoint().identity),
        agent,
        signal,
        idleTimeoutMs: COPY_TIMEOUT_MS,
        onSocket: (_socket, isReused) => {
          isPooled = isReused;
        },
      });
      if (response.statusCode !== 200) await readResponse(response, to.host); // throws
      return decodeFrame(copyReplySchema, await readBody(response, limits.responseBodyBytes));
    } catch (error) {
      if (signal.aborted) throw new CodedError('unreachable', `${to.host} (no response in time)`);
      // The parent may have just closed an idle connection.
      if (isPooled && systemCode(error) === 'ECONNRESET') return post(to, body, signal);
      throw asCoded(error, to.host);
    }
  }

  return async (call, signal) => {
    const { urls } = endpoint();
    const body = splitFrame(call);
    const errors: CodedError[] = [];
    for (const url of new Set([...urls.filter((one) => one === workingUrl), ...urls])) {
      try {
        const reply = await post(parseUrl(url), body, signal);
        workingUrl = url;
        return reply;
      } catch (error) {
        if (!(error instanceof CodedError && REPLICA_ERRORS.includes(error.code))) throw error;
        errors.push(error);
      }
    }
    throw errors.find(({ code }) => code !== 'not_leading') ?? new CodedError('not_leading');
  };
}
