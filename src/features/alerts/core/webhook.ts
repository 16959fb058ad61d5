/**
 * The address of a webhook. In many chat services, anyone who knows the path can post messages, so
 * the address is sealed like a secret, and views show only its beginning.
 */
import { must } from '../../../core/base/assert.ts';
import { addressBytes, addressText } from '../../../core/base/networks.ts';
import { subnetContains } from '../../../core/base/subnets.ts';
import { hasLogin, parseUrl, withoutBrackets } from '../../../core/base/urls.ts';
import type { SecretCipher } from '../../../core/model/spec/secrets.ts';
import type { SealedWebhook, StoredAlertSpec } from './schema.ts';

export function isWebhookAddress(address: string): boolean {
  const protocol = parseUrl(address)?.protocol;
  return protocol === 'http:' || protocol === 'https:';
}

/** Unspecified, loopback and link-local addresses. `::/96` contains `::` and `::1`. */
const LOCAL_SUBNETS = ['0.0.0.0/8', '127.0.0.0/8', '169.254.0.0/16', '::/96', 'fe80::/10'];

export const LOCAL_PROBLEM =
  'is a loopback or link-local address; an administrator can allow it with allowLocal: true';

/** Whether an address or a name leads to this machine or its link, as far as its text shows. */
export function isLocalHost(host: string): boolean {
  const bytes = addressBytes(withoutBrackets(host));
  if (bytes === null) return `.${host.replace(/\.$/, '')}`.endsWith('.localhost');
  const address = addressText(bytes); // an IPv4-mapped address becomes IPv4
  return LOCAL_SUBNETS.some((subnet) => subnetContains(subnet, address));
}

/** An alert that 0.1.0 has stored has no such field, and reaches every address. */
export function allowsLocal({ allowLocal = true, webhook }: StoredAlertSpec): boolean {
  return allowLocal && webhook !== undefined;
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
