/**
 * The API client for users' programs (docs/how-to/api.md): openapi-fetch, over connections that
 * authenticate the orchestrator as the command line does. library/tendril-api.d.mts has its types.
 */
import { Readable } from 'node:stream';
import createFetchClient from 'openapi-fetch';
import { sendRequest } from '../../io/http-client.ts';
import { checkServer } from '../context/target.ts';
import { type Connector, Exchange } from './exchange.ts';

/** For fetching the CA. Callers limit their own requests with a signal. */
const CA_TIMEOUTS = { connectMs: 5_000, answerMs: 30_000 };
const ORIGIN = 'createClient';

export function createClient({
  server = process.env.TENDRIL_SERVER,
  token = process.env.TENDRIL_TOKEN,
} = {}) {
  if (!server || !token)
    throw new Error(
      'The server or the token is missing. Pass both to createClient, or set TENDRIL_SERVER and TENDRIL_TOKEN.',
    );
  const baseUrl = checkServer(server, ORIGIN, 'invalid_request');
  const createExchange = () =>
    new Exchange({ origin: ORIGIN, token, caPem: null }, new AbortController().signal);
  let exchange = createExchange();
  return createFetchClient({
    baseUrl,
    fetch: async (request) => {
      try {
        return await send(request, await exchange.connectorFor(baseUrl, CA_TIMEOUTS));
      } catch (error) {
        // The CA may have been rotated, so the next request fetches it again.
        if (!request.signal.aborted) exchange = createExchange();
        throw error;
      }
    },
  });
}

async function send(request: Request, { agent, token }: Connector): Promise<Response> {
  const response = await sendRequest({
    to: new URL(request.url),
    method: request.method,
    headers: { ...Object.fromEntries(request.headers), authorization: `Bearer ${token}` },
    body: request.body ? new Uint8Array(await request.arrayBuffer()) : undefined,
    signal: request.signal,
    agent,
  });
  // The signal of a Request stops following the caller's once the Request is garbage collected.
  response.once('close', () => request);
  const { statusCode: status = 0 } = response;
  const headers = new Headers();
  for (const [name, value] of Object.entries(response.headers)) headers.set(name, String(value));
  const hasBody = status !== 204 && status !== 304;
  if (!hasBody) response.resume();
  return new Response(hasBody ? Readable.toWeb(response) : null, { status, headers });
}
