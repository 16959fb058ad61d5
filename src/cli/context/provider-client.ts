/**
 * Gets ID tokens from an OpenID Connect provider: the first one by the device flow (RFC 8628),
 * which also works on a machine without a browser, and later ones by a refresh token.
 */
import { setTimeout as delay } from 'node:timers/promises';
import * as oauth from 'oauth4webapi';
import * as z from 'zod/mini';
import { boundedString } from '../../core/base/length-checks.ts';
import { limits } from '../../core/base/limits/limits.ts';
import { CodedError } from '../../core/model/errors.ts';
import { providerUrlSchema } from '../../core/model/oidc.ts';
import { askProvider, discoverProvider } from '../../io/oidc-provider.ts';
import { Exit } from '../exit-codes.ts';
import { HintedError } from '../hinted-error.ts';
import { printable, type Shell } from '../shell.ts';
import type { Context } from './config-file.ts';

const SCOPES = ['email', 'groups', 'offline_access'];
/** The default polling interval, and what `slow_down` adds to it (RFC 8628, section 3.5). */
const POLL_MS = 5_000;
const POLL_MAX_MS = 60_000;

const token = z.optional(boundedString(limits.oidcTokenLength));
const page = z.optional(providerUrlSchema);
const responseSchema = z.looseObject({
  id_token: token,
  refresh_token: token,
  verification_uri: page,
  verification_uri_complete: page,
  verification_url: page,
});

type Login = NonNullable<Context['login']>;
type SignedIn = Pick<Context, 'login' | 'token'>;
type Provider = Awaited<ReturnType<typeof openProvider>>;

/** Tells the user where to sign in, and waits for it. */
export async function signIn(shell: Pick<Shell, 'interrupted' | 'stderr'>, login: Login) {
  try {
    const provider = await openProvider(login, shell.interrupted);
    const code = await requestCode(provider);
    const url = code.verification_uri_complete ?? code.verification_uri;
    shell.stderr.write(
      `Open ${printable(url)}\nand confirm the code ${printable(code.user_code)}.\n`,
    );
    return signedIn(login, await pollForTokens(shell, provider, code));
  } catch (error) {
    throw shell.interrupted.aborted ? new Exit('interrupted') : explain(error);
  }
}

export async function refreshLogin(login: Login, refreshToken: string): Promise<SignedIn> {
  try {
    const { auth, client, options, server } = await openProvider(login);
    const sent = oauth.refreshTokenGrantRequest(server, client, auth, refreshToken, options);
    return signedIn(login, await oauth.processRefreshTokenResponse(server, client, await sent));
  } catch (error) {
    throw explain(error);
  }
}

function signedIn(login: Login, tokens: oauth.TokenEndpointResponse): SignedIn {
  const refreshToken = tokens.refresh_token ?? login.refreshToken;
  return { token: tokens.access_token, login: { ...login, refreshToken } };
}

async function openProvider({ clientId, clientSecret, issuer }: Login, signal?: AbortSignal) {
  const limit = { signal, timeoutMs: limits.oidcLoginResponseMs };
  // The cast is safe: a parsed field is absent, and never undefined.
  const server = (await discoverProvider(issuer, limit)) as oauth.AuthorizationServer;
  const canPost = server.token_endpoint_auth_methods_supported?.includes('client_secret_post');
  const withSecret = canPost === false ? oauth.ClientSecretBasic : oauth.ClientSecretPost;
  const options: oauth.HttpRequestOptions<'POST', URLSearchParams> = {
    // `discoverProvider` allows plain HTTP only on loopback.
    [oauth.allowInsecureRequests]: true,
    async [oauth.customFetch](url, { body, headers, method }) {
      const request = { ...limit, method, headers, body: body.toString() };
      const { status, value } = await askProvider(responseSchema, url, request);
      return Response.json(standardise(value), { status: value.error || status > 200 ? 400 : 200 });
    },
  };
  const auth = clientSecret ? withSecret(clientSecret) : oauth.None();
  return { server, client: { client_id: clientId }, auth, options };
}

/**
 * Google says `verification_url`. And the bearer token for Tendril is the ID token, which only the
 * orchestrator verifies: under its own name, the library would check it against this machine's
 * clock, and refuse Google's second spelling of its issuer.
 */
function standardise({ id_token, verification_url, ...fields }: z.output<typeof responseSchema>) {
  const verification_uri = fields.verification_uri ?? verification_url;
  return { ...fields, verification_uri, access_token: id_token, token_type: 'bearer' };
}

async function requestCode({ auth, client, options, server }: Provider) {
  if (server.device_authorization_endpoint === undefined)
    throw new CodedError('provider_failed', `${server.issuer} does not offer the device flow`);
  const request = async (wanted: readonly string[]) => {
    const known = wanted.filter((name) => server.scopes_supported?.includes(name) ?? true);
    const scope = ['openid', ...known].join(' ');
    const sent = oauth.deviceAuthorizationRequest(server, client, auth, { scope }, options);
    return oauth.processDeviceAuthorizationResponse(server, client, await sent);
  };
  // Entra names a user without a mailbox only with `profile`, which a client may be denied.
  return request([...SCOPES, 'profile']).catch((error: unknown) => {
    if (refusalOf(error) === 'invalid_scope') return request(SCOPES);
    throw error;
  });
}

/** Polls until the provider grants or refuses the login, or the code expires. */
async function pollForTokens(
  shell: Pick<Shell, 'interrupted' | 'stderr'>,
  { auth, client, options, server }: Provider,
  { device_code: code, expires_in: lifeS, interval: intervalS }: oauth.DeviceAuthorizationResponse,
) {
  const endMs = performance.now() + lifeS * 1000;
  let intervalMs = intervalS === undefined ? POLL_MS : Math.max(intervalS, 1) * 1000;
  for (let hasFailed = false; ;) {
    const pauseMs = Math.min(hasFailed ? 2 * intervalMs : intervalMs, POLL_MAX_MS);
    await delay(pauseMs, undefined, { signal: shell.interrupted });
    try {
      const response = await oauth.deviceCodeGrantRequest(server, client, auth, code, options);
      return await oauth.processDeviceCodeResponse(server, client, response);
    } catch (error) {
      const refusal = refusalOf(error);
      const isPending = refusal === 'authorization_pending' || refusal === 'slow_down';
      if (shell.interrupted.aborted || !(isPending || isOutage(error))) throw error;
      if (performance.now() >= endMs)
        throw isPending ? new CodedError('login_refused', 'the code has expired') : error;
      if (!isPending && !hasFailed)
        shell.stderr.write(`${printable(explain(error).message)}; trying again\n`);
      if (refusal === 'slow_down') intervalMs += POLL_MS;
      hasFailed = !isPending;
    }
  }
}

function refusalOf(error: unknown): string | undefined {
  return error instanceof oauth.ResponseBodyError ? error.error : undefined;
}

/** Whether the request has failed without the provider's decision about the login. */
function isOutage(error: unknown): boolean {
  if (error instanceof oauth.OperationProcessingError)
    return error.code === oauth.RESPONSE_IS_NOT_CONFORM;
  const isBusy = /^(server_error|temporarily_unavailable|too_many_requests)$/;
  return error instanceof CodedError || isBusy.test(refusalOf(error) ?? '');
}

function explain(error: unknown): Error {
  if (error instanceof oauth.OperationProcessingError)
    return new CodedError('provider_failed', error.message.replace('access_token', 'id_token'));
  if (!(error instanceof oauth.ResponseBodyError)) return error as Error; // only errors are thrown
  const text = String(error.error_description ?? error.error);
  const what = `the provider reports: ${printable(text).slice(0, limits.reasonLength)}`;
  if (error.error !== 'invalid_client' && !text.includes('client_secret'))
    return new CodedError(isOutage(error) ? 'provider_failed' : 'login_refused', what);
  const hint = 'If the client has a secret, pass it: tendril login --client-secret SECRET';
  return new HintedError('login_refused', what, [], hint);
}
