/**
 * Requests to an OpenID Connect provider, from orchestrators and from the command line. They use
 * `node:https`, because `fetch` takes 20 MB more.
 */
import { once } from 'node:events';
import { request as httpRequest, type IncomingMessage } from 'node:http';
import { request as httpsRequest } from 'node:https';
import * as z from 'zod/mini';
import { limits } from '../core/base/limits/limits.ts';
import { parseJson } from '../core/base/parse-json.ts';
import { CodedError } from '../core/model/errors.ts';
import { providerUrlSchema } from '../core/model/oidc.ts';
import { validate } from '../core/model/validation.ts';

/** OpenID Connect Discovery 1.0, section 3, and RFC 8628, section 4. */
const metadataSchema = z.object({
  issuer: z.string(),
  jwks_uri: providerUrlSchema,
  token_endpoint: providerUrlSchema,
  device_authorization_endpoint: z.optional(providerUrlSchema),
  scopes_supported: z.optional(z.array(z.string())),
});
export type ProviderMetadata = z.output<typeof metadataSchema>;

/** Rejects with `provider_failed`. */
export async function discoverProvider(issuer: string): Promise<ProviderMetadata> {
  const url = `${issuer.replace(/\/$/, '')}/.well-known/openid-configuration`;
  const metadata = await askProvider(metadataSchema, url);
  if (metadata.issuer === issuer) return metadata;
  throw failure(url, `it calls its issuer ${metadata.issuer.slice(0, limits.addressLength)}`);
}

/**
 * With `form`, a POST. Returns the answer if it passes the schema, whatever its status: OAuth has
 * errors with status 400. Rejects with `provider_failed`.
 */
export async function askProvider<Answer>(
  schema: z.ZodMiniType<Answer>,
  url: string,
  form?: Readonly<Record<string, string>>,
): Promise<Answer> {
  const { status, text } = await send(url, form).catch((error: NodeJS.ErrnoException) => {
    throw failure(url, error.name === 'AbortError' ? 'no answer in time' : error.message);
  });
  const answer = validate(schema, parseJson(text));
  if (answer.ok) return answer.value;
  const [first] = answer.error;
  const problem = `unexpected answer (${first?.field || 'body'}: ${first?.message})`;
  throw failure(url, status === 200 ? problem : `status ${status}`);
}

async function send(url: string, form: Readonly<Record<string, string>> | undefined) {
  const request = (new URL(url).protocol === 'https:' ? httpsRequest : httpRequest)(url, {
    method: form ? 'POST' : 'GET',
    headers: {
      accept: 'application/json',
      ...(form && { 'content-type': 'application/x-www-form-urlencoded' }),
    },
    agent: false,
    signal: AbortSignal.timeout(limits.oidcAnswerMs),
  });
  // After the answer has begun, its reader gets the error.
  request.on('error', () => undefined).end(form && new URLSearchParams(form).toString());
  const [response] = (await once(request, 'response')) as [IncomingMessage];
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of response as AsyncIterable<Buffer>) {
    bytes += chunk.length;
    if (bytes > limits.oidcAnswerBytes) throw new Error('its answer is too large');
    chunks.push(chunk);
  }
  return { status: response.statusCode, text: Buffer.concat(chunks).toString() };
}

function failure(url: string, problem: string): CodedError {
  return new CodedError('provider_failed', `${url}: ${problem}`);
}
