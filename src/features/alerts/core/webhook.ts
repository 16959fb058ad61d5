/**
 * The address of a webhook. In many chat services, anyone who knows the path can post messages, so
 * the address is sealed like a secret, and views show only its beginning.
 */
import { must } from '../../../core/base/assert.ts';
import { hasLogin, parseUrl } from '../../../core/base/urls.ts';
import type { SecretCipher } from '../../../core/model/spec/secrets.ts';
import type { SealedWebhook } from './schema.ts';

export function isWebhookAddress(address: string): boolean {
  const protocol = parseUrl(address)?.protocol;
  return protocol === 'http:' || protocol === 'https:';
}

/** The placeholder that views show instead of a webhook's path and credentials. */
export const HIDDEN_PATH = '/...';

export function sealWebhook(address: string, cipher: SecretCipher): SealedWebhook {
  const url = must(parseUrl(address), 'a valid webhook');
  const isSecret = hasLogin(url) || `${url.pathname}${url.search}${url.hash}` !== '/';
  return {
    shown: `${url.origin}${isSecret ? HIDDEN_PATH : ''}`,
    digest: cipher.digest(address),
    text: cipher.seal(address),
  };
}
