/** Decides whether the dialog that locks out a site's box may send its request. */
import type { SiteView } from '../../../../src/services/sites/core/schema.ts';

type SiteState = Pick<SiteView, 'name' | 'reason'>;

/**
 * `opened` is the site as it was when the dialog opened. If the new box has joined since, the
 * request would lock it out, so it needs the typed name again.
 */
export function judgeLockOut(opened: SiteState, current: SiteState, typed: string) {
  const isRevoked = opened.reason === 'revoked' && current.reason === 'revoked';
  return { isRevoked, isConfirmed: isRevoked || typed.trim() === opened.name };
}
