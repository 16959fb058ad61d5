/** A change: the requests that a person has sent together, with what that person has agreed to. */
import type { ClientRequest } from '../../core/model/requests.ts';

export interface ApplyChange {
  readonly type: 'applyChange';
  /** Applied in this order, all or none. */
  readonly parts: readonly ClientRequest[];
  /** The conversions of per-site projects that the parts make necessary. Each may be outdated. */
  readonly conversions?: readonly ClientRequest[] | undefined;
  /** The services that a Compose file still has, in a profile that is not active. */
  readonly inactive?: readonly string[] | undefined;
  /** The sites of each harm that the sender has accepted, by the name of the harm. */
  readonly accepted?: readonly { readonly name: string; readonly sites: string[] }[] | undefined;
  /** The `basisOf` the parts when they were previewed. */
  readonly basis?: string | undefined;
  /** The state's `changeCount` at which the leader has found that all parts succeed. */
  readonly triedAt?: number | undefined;
}

/** The header in which a repeated request names the harms that it accepts. */
export const ACCEPT_HEADER = 'tendril-accept';

const DECLARING: ReadonlySet<ClientRequest['type']> = new Set([
  'applyApplication',
  'applyResource',
  'applyService',
  'deleteResource',
  'labelNode',
  'pinSite',
  'rollbackApplication',
  'rollbackService',
  'steerRollout',
  'unpinSite',
]);

/** Whether the request can do more to a site than it says, so that it has to be part of a change. */
export function isDeclaring({ type }: ClientRequest): boolean {
  return DECLARING.has(type);
}
