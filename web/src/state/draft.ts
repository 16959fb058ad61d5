/**
 * Keeps what the user has typed into a form until it is submitted, across closed dialogs, reloads
 * and expired sessions. Like the token, a draft stays in its tab. It is erased on signing out,
 * and when someone else signs in, because it may contain a secret.
 */
import { type Signal, useSignal, useSignalEffect } from '@preact/signals';
import { useRef } from 'preact/hooks';
import type { Whoami } from '../../../src/core/model/views/whoami.ts';
import { clusterPath } from './router.ts';

const PREFIX = 'tendril-draft';

/** Returns the form's value, and a function that forgets the stored copy once it is submitted. */
export function useDraft<Value>(name: string, initial: Value): [Signal<Value>, () => void] {
  const key = JSON.stringify([PREFIX, clusterPath.peek(), name]);
  const untouched = useRef(JSON.stringify(initial));
  const draft = useSignal<Value>(JSON.parse(sessionStorage.getItem(key) ?? untouched.current));
  const forget = () => sessionStorage.removeItem(key);
  useSignalEffect(() => {
    const text = JSON.stringify(draft.value);
    try {
      if (text === untouched.current) forget();
      else sessionStorage.setItem(key, text);
    } catch {
      forget(); // the storage is full, and an older draft would pass for the latest
    }
  });
  return [draft, forget];
}

/** Tokens without a user count as the same person if they have the same roles. */
export function claimDrafts({ name, roles, token, user }: Whoami): void {
  const key = JSON.stringify([PREFIX, clusterPath.peek()]);
  const owner = JSON.stringify([user ?? (token ? '' : name), roles]);
  if ((sessionStorage.getItem(key) ?? owner) !== owner) eraseDrafts();
  sessionStorage.setItem(key, owner);
}

export function eraseDrafts(): void {
  for (const key of Object.keys(sessionStorage))
    if (key.includes(PREFIX)) sessionStorage.removeItem(key);
}
