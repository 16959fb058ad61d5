/** Requests to an OpenID Connect provider, from orchestrators and from the command line. */
import * as z from 'zod/mini';
import { limits } from '../core/base/limits/limits.ts';
import { parseJson } from '../core/base/parse-json.ts';
import { CodedError } from '../core/model/errors.ts';
import { providerUrlSchema } from '../core/model/oidc.ts';
import { validate } from '../core/model/validation.ts';
import { BodyTooLarge, readBody, sendRequest } from './http-client.ts';

/** OpenID Connect Discovery 1.0, section 3, and RFC 8628, section 4. */
const metadataSchema = z.object({
  issuer: z.string(),
  jwks_uri: providerUrlSchema,
  token_endpoint: providerUrlSchema,
  device_authorization_endpoint: z.optional(providerUrlSchema),
  scopes_supported: z.optional(z.array(z.string())),
});
export type ProviderMetadata = z.output<typeof metadataSchema>;

/** Fetches the provider's discovery document. Rejects with `provider_failed`. */
export async function discoverProvider(issuer: string): Promise<ProviderMetadata> {
  const url = `${issuer.replace(/\/$/, '')}/.well-known/openid-configuration`;
  const metadata = await askProvider(metadataSchema, url);
  if (metadata.issuer === issuer) return metadata;
  throw failure(url, `it reports its issuer as ${metadata.issuer.slice(0, limits.addressLength)}`);
}

/**
 * Sends a POST if `form` is given. Returns the response if it matches the schema, whatever its
 * status, because OAuth errors have status 400. Rejects with `provider_failed`.
 */
export async function askProvider<Answer>(
  schema: z.ZodMiniType<Answer>,
  url: string,
  form?: Readonly<Record<string, string>>,
): Promise<Answer> {
  return (await askProviderWithDate(schema, url, form)).value;
}

/** Like `askProvider`. `dateMs` is the response's `Date` header, or NaN without a valid one. */
export async function askProviderWithDate<Answer>(
  schema: z.ZodMiniType<Answer>,
  url: string,
  form?: Readonly<Record<string, string>>,
): Promise<{ readonly value: Answer; readonly dateMs: number }> {
  const {
    date = '',
    status,
    text,
  } = await send(url, form).catch((error: NodeJS.ErrnoException) => {
    if (error instanceof BodyTooLarge) throw failure(url, 'its response is too large');
    throw failure(
      url,
      error.name === 'AbortError' ? 'timed out waiting for a response' : error.message,
    );
  });
  const answer = validate(schema, parseJson(text));
  if (answer.ok) return { value: answer.value, dateMs: Date.parse(date) };
  const [first] = answer.error;
  const problem = `unexpected response (${first?.field || 'body'}: ${first?.message})`;
  throw failure(url, status === 200 ? problem : `status ${status}`);
}

async function send(url: string, form: Readonly<Record<string, string>> | undefined) {
  const response = await sendRequest({
    to: new URL(url),
    isExternal: true,
    method: form ? 'POST' : 'GET',
    headers: {
      accept: 'application/json',
      ...(form && { 'content-type': 'application/x-www-form-urlencoded' }),
    },
    body: form && new URLSearchParams(form).toString(),
    signal: AbortSignal.timeout(limits.oidcResponseMs),
  });
  const body = await readBody(response, limits.oidcResponseBytes);
  return { date: response.headers.date, status: response.statusCode, text: body.toString() };
}

function failure(url: string, problem: string): CodedError {
  return new CodedError('provider_failed', `${url}: ${problem}`);
}
