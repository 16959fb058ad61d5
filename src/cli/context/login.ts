/**
 * Gets ID tokens from an OpenID Connect provider: the first one by the device flow (RFC 8628),
 * which also works on a machine without a browser, and later ones by a refresh token.
 */
import { setTimeout as delay } from 'node:timers/promises';
import * as z from 'zod/mini';
import { boundedString } from '../../core/base/length-checks.ts';
import { limits } from '../../core/base/limits/limits.ts';
import { parseJson } from '../../core/base/parse-json.ts';
import { CodedError } from '../../core/model/errors.ts';
import { type OidcClient, providerUrlSchema } from '../../core/model/oidc.ts';
import { askProvider, discoverProvider } from '../../io/oidc-provider.ts';
import { Exit } from '../exit-codes.ts';
import { printable, type Shell } from '../shell.ts';
import {
  type ConfigPlace,
  type Context,
  changeConfig,
  configPath,
  loadConfig,
  lock,
} from './config-file.ts';

const SCOPES = ['openid', 'email', 'groups', 'offline_access'];
const DEVICE_GRANT = 'urn:ietf:params:oauth:grant-type:device_code';
/** The default polling interval of the device flow, in seconds (RFC 8628, sections 3.2 and 3.5). */
const POLL_S = 5;
/**
 * Renew a token this long before it expires, so that it stays valid for the request that uses it.
 */
const RENEW_BEFORE_MS = 30_000;

const refusalSchema = z.object({ error: z.string(), error_description: z.optional(z.string()) });
const deviceCodeSchema = z.object({
  device_code: z.string(),
  user_code: z.string(),
  verification_uri: providerUrlSchema,
  verification_uri_complete: z.optional(providerUrlSchema),
  interval: z._default(z.number().check(z.minimum(1), z.maximum(60)), POLL_S),
});
const token = boundedString(limits.oidcTokenLength);
const tokensSchema = z.object({ id_token: token, refresh_token: z.optional(token) });
const tokenResponseSchema = z.union([refusalSchema, tokensSchema], 'expected an id_token');

type Login = Pick<Context, 'login' | 'token'>;

/** Tells the user where to sign in, and waits for it. */
export async function signIn(shell: Shell, client: OidcClient): Promise<Login> {
  const provider = await discoverProvider(client.issuer);
  const { device_authorization_endpoint: url, scopes_supported: known = SCOPES } = provider;
  if (url === undefined)
    throw new CodedError('provider_failed', `${client.issuer} does not offer the device flow`);
  const scope = SCOPES.filter((name) => name === 'openid' || known.includes(name)).join(' ');
  const form = { client_id: client.clientId };
  const code = await askProvider(z.union([refusalSchema, deviceCodeSchema]), url, {
    ...form,
    scope,
  });
  if ('error' in code) throw new CodedError('provider_failed', describe(code));
  const page = code.verification_uri_complete ?? code.verification_uri;
  shell.stderr.write(
    `Open ${printable(page)}\nand confirm the code ${printable(code.user_code)}.\n`,
  );
  const poll = { ...form, grant_type: DEVICE_GRANT, device_code: code.device_code };
  for (let pauseS = code.interval; ; ) {
    await delay(pauseS * 1000, undefined, { signal: shell.interrupted }).catch(() => {
      throw new Exit('interrupted');
    });
    const answer = await askProvider(tokenResponseSchema, provider.token_endpoint, poll);
    if (!('error' in answer))
      return { token: answer.id_token, login: { ...client, refreshToken: answer.refresh_token } };
    if (answer.error === 'slow_down') pauseS += POLL_S;
    else if (answer.error !== 'authorization_pending')
      throw new CodedError('login_refused', describe(answer));
  }
}

/** Returns the ID token of the context, and renews it when it is about to expire. */
export function tokenSource(place: ConfigPlace, context: Context): () => Promise<string> {
  let present = context.token;
  let renewal: Promise<string> | null = null;
  return async () => {
    if (remainingMs(present) > RENEW_BEFORE_MS) return present;
    renewal ??= renew(place, context).finally(() => {
      renewal = null;
    });
    present = await renewal.catch((error: unknown) => {
      if (remainingMs(present) > 0) return present;
      throw error;
    });
    return present;
  };
}

/**
 * Renews the ID token while holding a lock. Only one program may renew at a time, because a
 * provider revokes the login if a refresh token is used twice.
 */
async function renew(place: ConfigPlace, { caPem, name }: Context): Promise<string> {
  const isSame = (context: Context) => context.name === name && context.caPem === caPem;
  const unlock = await lock(`${configPath(place)}.login.lock`);
  try {
    const { login, token = '' } = (await loadConfig(place)).contexts.find(isSame) ?? {};
    if (remainingMs(token) > RENEW_BEFORE_MS) return token;
    if (login?.refreshToken === undefined) throw new CodedError('login_refused', 'it has expired');
    const { token_endpoint: url } = await discoverProvider(login.issuer);
    const answer = await askProvider(tokenResponseSchema, url, {
      client_id: login.clientId,
      grant_type: 'refresh_token',
      refresh_token: login.refreshToken,
    });
    if ('error' in answer) throw new CodedError('login_refused', describe(answer));
    const refreshToken = answer.refresh_token ?? login.refreshToken;
    const renewed: Login = { token: answer.id_token, login: { ...login, refreshToken } };
    await changeConfig(place, (config) => ({
      ...config,
      contexts: config.contexts.map((one) => (isSame(one) ? { ...one, ...renewed } : one)),
    }));
    return renewed.token;
  } finally {
    await unlock();
  }
}

/**
 * Returns the time until the ID token expires. The token is not verified here, because the
 * orchestrator does that.
 */
function remainingMs(idToken: string): number {
  const payload = Buffer.from(idToken.split('.')[1] ?? '', 'base64url').toString();
  const { data } = z.object({ exp: z.number() }).safeParse(parseJson(payload));
  return (data?.exp ?? 0) * 1000 - Date.now();
}

function describe({ error, error_description: text }: z.output<typeof refusalSchema>): string {
  return `the provider reports: ${printable(text ?? error).slice(0, limits.reasonLength)}`;
}
