/** What the command line and the dashboard check before they replace the box of a site. */
import type { Whoami } from '../../../core/model/views/whoami.ts';

/** A new box may have to be shipped first. */
export const REPLACEMENT_TOKEN_MS = 7 * 24 * 3_600_000;

/**
 * Why the user may not replace a site, or null if they may. Without this check, a user could lock
 * the box out and then be refused the token for its replacement.
 */
export function whyNotReplace({ grants }: Pick<Whoami, 'grants'>): string | null {
  const held = grants.flatMap(({ namespaces, permissions }) => (namespaces ? [] : permissions));
  const missing = ['nodes.write', 'objects.read'].filter((one) => !held.includes(one));
  return missing.length > 0
    ? `replacing a site needs ${missing.join(' and ')} for all namespaces`
    : null;
}

/** A mistyped name would cut off a working shop until someone visits it. */
export function describeReplacement(name: string, isOnline: boolean): string[] {
  return [
    isOnline ? `${name} is online.` : `${name} is offline, but its box may still be working.`,
    'Replacing it locks its current box out until someone enters a token there.',
  ];
}
