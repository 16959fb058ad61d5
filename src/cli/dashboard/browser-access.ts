/**
 * Decides which requests the proxy of the dashboard accepts (ADR 0044). Every user of the machine
 * can connect to it, and so can every web page in the user's browser.
 *
 *  - dashboard/single-use-code: A code is accepted once.
 *  - dashboard/cookie-and-key: A request to the API needs the cookie and the key. Browsers also
 *    send the cookie to other ports of the host, but only the page has the key.
 */
import { createHash, randomBytes, timingSafeEqual } from 'node:crypto';
import type { IncomingHttpHeaders } from 'node:http';
import { CodedError } from '../../core/model/errors.ts';
import { HintedError } from '../hinted-error.ts';

/** Any port is allowed, because `ssh -L` may change it. */
const LOOPBACK_HOST = /^(?:127\.0\.0\.1|localhost|\[::1\])(?::\d+)?$/;
const NEW_LINK_HINT = 'Open the newest link in the terminal where the dashboard was started.';

export class BrowserAccess {
  readonly #cookie: string;
  readonly #key = newSecret();
  /** Replaced by a new code as soon as it is used. */
  code = newSecret();

  /**
   * `port` becomes part of the cookie's name, because browsers share cookies between all ports of a
   * host.
   */
  constructor(port: number) {
    this.#cookie = `tendril-${port}=${newSecret()}`;
  }

  /**
   * Exchanges a single-use code for a session, and returns its key and the value for `Set-Cookie`.
   * Throws `unauthenticated`.
   */
  redeemCode(code: string): { readonly key: string; readonly setCookie: string } {
    if (!isSame(code, this.code))
      throw new HintedError(
        'unauthenticated',
        'the link has expired or was already used',
        [],
        NEW_LINK_HINT,
      );
    this.code = newSecret();
    return { key: this.#key, setCookie: `${this.#cookie}; HttpOnly; SameSite=Strict; Path=/` };
  }

  /** Throws `unauthenticated` unless the request has both the session's cookie and its key. */
  checkSession({ authorization = '', cookie = '' }: IncomingHttpHeaders): void {
    const hasCookie = cookie.split('; ').some((sent) => isSame(sent, this.#cookie));
    if (!hasCookie || !isSame(authorization, `Bearer ${this.#key}`))
      throw new HintedError('unauthenticated', 'this browser has no session', [], NEW_LINK_HINT);
  }
}

/** Refuses requests from other sites, even if their name resolves to loopback (DNS rebinding). */
export function checkOrigin({ host = '', origin }: IncomingHttpHeaders): void {
  if (!LOOPBACK_HOST.test(host) || (origin !== undefined && origin !== `http://${host}`))
    throw new CodedError(
      'invalid_request',
      'the dashboard accepts requests only from its own page',
    );
}

function newSecret(): string {
  return randomBytes(18).toString('base64url');
}

function isSame(sent: string, secret: string): boolean {
  const hash = (text: string) => createHash('sha256').update(text).digest();
  return timingSafeEqual(hash(sent), hash(secret));
}
