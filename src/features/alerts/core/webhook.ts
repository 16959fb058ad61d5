/**
 * The address of a webhook. In many chat programs, all who know the path can write messages. So the
 * address is sealed like a secret, and views have only its beginning.
 */
import { must } from '../../../core/base/assert.ts';
import { hasLogin, parseUrl } from '../../../core/base/urls.ts';
import type { SecretCipher } from '../../../core/model/spec/secrets.ts';
import type { SealedWebhook } from './schema.ts';

export function isWebhookAddress(address: string): boolean {
  const protocol = parseUrl(address)?.protocol;
  return protocol === 'http:' || protocol === 'https:';
}

/** In views, it stands for the path and the login. */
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
