/**
 * Posts to webhooks over HTTP and HTTPS. The receiver may be hostile, and its address may contain a
 * secret.
 *
 *  - alerts/no-local-webhooks: Unless an administrator has allowed it, a webhook opens no
 *    connection to a loopback or link-local address, whatever its name resolves to.
 */
import { lookup as lookUpInSystem } from 'node:dns/promises';
import type { LookupFunction } from 'node:net';
import { setTimeout as delay } from 'node:timers/promises';
import { limits } from '../../../core/base/limits/limits.ts';
import { addressOf } from '../../../io/dial.ts';
import { sendRequest } from '../../../io/http-client.ts';
import { describeHttpFailure } from '../../../io/http-failure.ts';
import { findProxy } from '../../../io/proxy-settings.ts';
import { isLocalHost, LOCAL_PROBLEM } from '../core/webhook.ts';
import type { Webhook } from './webhook.ts';

type NameResolver = (host: string) => Promise<{ address: string; family: number }[]>;

/** Behind a proxy, the DNS server often does not respond for names on the internet. */
const PROXIED_LOOKUP_MS = 2_000;

class LocalAddressError extends Error {}

export function createWebhook(
  resolve: NameResolver = (host) => lookUpInSystem(host, { all: true }),
): Webhook {
  return {
    async post({ address, allowsLocal }, { body, parameters = {} }, signal) {
      try {
        const to = new URL(address);
        for (const [name, value] of Object.entries(parameters)) to.searchParams.set(name, value);
        const response = await sendRequest({
          to,
          isExternal: true,
          lookup: allowsLocal ? undefined : await guardAddress(to, resolve),
          method: 'POST',
          headers: { 'content-type': 'application/json', 'user-agent': 'tendril' },
          body,
          maxHeaderBytes: limits.healthHeaderBytes,
          signal,
        });
        const { statusCode: status = 0 } = response.destroy();
        return status >= 200 && status <= 299 ? null : `it responded with status ${status}`;
      } catch (error) {
        if (error instanceof LocalAddressError) return `its host ${LOCAL_PROBLEM}`;
        return describeHttpFailure(error);
      }
    },
  };
}

/**
 * Enforces alerts/no-local-webhooks, and returns the lookup that a direct connection has to use. A
 * proxy resolves the name itself, so only a name that is local from here can be refused.
 */
async function guardAddress(to: URL, resolve: NameResolver): Promise<LookupFunction | undefined> {
  const isSecure = to.protocol === 'https:';
  const destination = addressOf(to, isSecure ? 443 : 80);
  if (isLocalHost(destination.host)) throw new LocalAddressError();
  const resolveRemote = async () => {
    const found = await resolve(destination.host);
    if (found.some(({ address }) => isLocalHost(address))) throw new LocalAddressError();
    return found;
  };
  if (findProxy(isSecure ? 'https' : 'http', destination) === null)
    return (_host, _options, done) =>
      void resolveRemote().then(
        (found) => done(null, found),
        (error) => done(error, ''),
      );
  await Promise.race([resolveRemote(), delay(PROXIED_LOOKUP_MS, null, { ref: false })]).catch(
    (error: unknown) => {
      if (error instanceof LocalAddressError) throw error;
    },
  );
  return undefined;
}
