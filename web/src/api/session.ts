/**
 * The credential of the page: a token that the user has entered, or the key of a session with
 * `tendril dashboard`.
 *
 *  - dashboard/no-token-leak: No token or key is in a URL, a cookie or a log line.
 */
import { signal } from '@preact/signals';
import { type RequestError, readError, toRequestError } from './error.ts';

const KEY = 'tendril-key';
const TOKEN = 'tendril-token';

/** Null if the user has to sign in. */
export const credential = signal<string | null>(null);
/** Why the last credential was refused. */
export const signInError = signal<RequestError | null>(null);
/** Whether `tendril dashboard` serves the page, in which case tokens are not accepted. */
export const isProxied = signal(false);

export async function startSession(): Promise<void> {
  // Opening a new sign-in link in the same tab only changes the fragment, and does not reload the
  // page.
  addEventListener('hashchange', () => void exchangeCode());
  isProxied.value = localStorage.getItem(KEY) !== null;
  credential.value = sessionStorage.getItem(TOKEN) ?? localStorage.getItem(KEY);
  await exchangeCode();
}

async function exchangeCode(): Promise<void> {
  const code = new URLSearchParams(location.hash.slice(1)).get('code');
  // Only accept a code over plain HTTP, as served by `tendril dashboard`. On the TLS port, a third
  // party's link could otherwise hide the sign-in form and the sign-out button.
  if (code === null || location.protocol !== 'http:') return;
  history.replaceState(null, '', '#/');
  isProxied.value = true;
  try {
    const response = await fetch('session', {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ code }),
    });
    if (!response.ok) throw await readError(response);
    const { key }: { key: string } = await response.json();
    localStorage.setItem(KEY, key);
    credential.value = key;
  } catch (error) {
    // Show the error but keep the stored key, because a key from an earlier visit may still be
    // valid.
    signInError.value = toRequestError(error);
  }
}

export async function signIn(token: string): Promise<void> {
  try {
    const response = await fetch('v1/status', { headers: { authorization: `Bearer ${token}` } });
    if (!response.ok) throw await readError(response);
    await response.json();
    sessionStorage.setItem(TOKEN, token);
    signInError.value = null;
    credential.value = token;
  } catch (error) {
    signInError.value = toRequestError(error);
  }
}

/** Discards the credential. `error` is the reason, or null if the user asked to sign out. */
export function signOut(error: RequestError | null): void {
  sessionStorage.removeItem(TOKEN);
  signInError.value = error;
  credential.value = null;
}
