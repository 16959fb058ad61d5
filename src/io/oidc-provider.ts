/** Requests to an OpenID Connect provider, from orchestrators and from the command line. */
import * as z from 'zod/mini';
import { limits } from '../core/base/limits/limits.ts';
import { parseJson } from '../core/base/parse-json.ts';
import { CodedError } from '../core/model/errors.ts';
import { providerUrlSchema } from '../core/model/oidc.ts';
import { validate } from '../core/model/validation.ts';
import { BodyTooLarge, type HttpRequest, readBody, sendRequest } from './http-client.ts';

/** OpenID Connect Discovery 1.0, section 3, and RFC 8628, section 4. */
const metadataSchema = z.object({
  issuer: z.string(),
  jwks_uri: providerUrlSchema,
  token_endpoint: providerUrlSchema,
  token_endpoint_auth_methods_supported: z.optional(z.array(z.string())),
  device_authorization_endpoint: z.optional(providerUrlSchema),
  scopes_supported: z.optional(z.array(z.string())),
});
export type ProviderMetadata = z.output<typeof metadataSchema>;

interface ProviderRequest extends Pick<HttpRequest, 'body' | 'headers' | 'method' | 'signal'> {
  readonly timeoutMs: number;
}

/** Fetches the provider's discovery document. Rejects with `provider_failed`. */
export async function discoverProvider(
  issuer: string,
  request: ProviderRequest,
): Promise<ProviderMetadata> {
  const url = `${issuer.replace(/\/$/, '')}/.well-known/openid-configuration`;
  const { value: metadata } = await askProvider(metadataSchema, url, request);
  if (metadata.issuer === issuer) return metadata;
  throw failure(url, `it reports its issuer as ${metadata.issuer.slice(0, limits.addressLength)}`);
}

/**
 * Returns the response if it matches the schema, even with status 4xx, which OAuth errors have.
 * `dateMs` is its `Date` header, or NaN without a valid one. Rejects with `provider_failed`.
 */
export async function askProvider<Answer>(
  schema: z.ZodMiniType<Answer>,
  url: string,
  request: ProviderRequest,
): Promise<{ readonly value: Answer; readonly status: number; readonly dateMs: number }> {
  const { date, status, text } = await send(url, request).catch((error: Error) => {
    if (error instanceof BodyTooLarge) throw failure(url, 'its response is too large');
    throw failure(
      url,
      error.name === 'AbortError' ? 'timed out waiting for a response' : error.message,
    );
  });
  const answer = validate(schema, parseJson(text));
  if (answer.ok && status < 500) return { value: answer.value, status, dateMs: Date.parse(date) };
  if (answer.ok || status !== 200) throw failure(url, `status ${status}`);
  const [first] = answer.error;
  throw failure(url, `unexpected response (${first?.field || 'body'}: ${first?.message})`);
}

async function send(url: string, { timeoutMs, ...request }: ProviderRequest) {
  const abort = new AbortController();
  const timer = setTimeout(() => abort.abort(), timeoutMs);
  try {
    const response = await sendRequest({
      headers: { accept: 'application/json' },
      ...request,
      to: new URL(url),
      isExternal: true,
      signal: request.signal ? AbortSignal.any([request.signal, abort.signal]) : abort.signal,
    });
    const text = (await readBody(response, limits.oidcResponseBytes)).toString();
    return { date: response.headers.date ?? '', status: response.statusCode ?? 0, text };
  } finally {
    clearTimeout(timer);
  }
}

function failure(url: string, problem: string): CodedError {
  return new CodedError('provider_failed', `${url}: ${problem}`);
}
