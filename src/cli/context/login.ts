/** Keeps the ID token of a context from `tendril login` valid. */
import * as z from 'zod/mini';
import { parseJson } from '../../core/base/parse-json.ts';
import { CodedError } from '../../core/model/errors.ts';
import {
  type ConfigPlace,
  type Context,
  changeConfig,
  configPath,
  loadConfig,
  lock,
} from './config-file.ts';

/**
 * Renew a token this long before it expires, so that it stays valid for the request that uses it.
 */
const RENEW_BEFORE_MS = 30_000;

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
    const { refreshLogin } = await import('./provider-client.ts');
    const renewed = await refreshLogin(login, login.refreshToken);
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
