/** Explains the state of a pair, as one of its boxes sees it. */
import type { PairStatus } from '../../../core/model/sites/pair.ts';
import type { BoxFacts, DiskState } from './rules.ts';

export interface StatusFacts extends Pick<BoxFacts, 'mirror' | 'peer' | 'self' | 'term'> {
  readonly names: { readonly own: string; readonly partner: string | null };
  /** Null while DRBD is not connected. */
  readonly peerDisk: DiskState | null;
  readonly isDiverged: boolean;
  /** Why the standby says that it could not take over. */
  readonly standbyProblem: string;
  /** Why the active box has no witness. */
  readonly witnessProblem: string;
}

export function statusOf(facts: StatusFacts): Omit<PairStatus, 'sinceMs'> {
  const { names, self, term } = facts;
  const isActive = term.active === self;
  const [state, problem] = judge(facts);
  return {
    state,
    active: isActive ? names.own : (names.partner ?? ''),
    standby: isActive ? names.partner : names.own,
    takeover: term.arbiter.type === 'active' || state !== 'mirrored' ? 'manual' : term.arbiter.type,
    problem,
  };
}

function judge(facts: StatusFacts): [PairStatus['state'], problem: string] {
  const { isDiverged, mirror, names, peer, peerDisk, self, standbyProblem, term } = facts;
  const { own, partner } = names;
  if (partner === null) return ['alone', 'no second box has joined'];
  const standby = term.active === self ? partner : own;
  if (isDiverged)
    return ['diverged', `both boxes have written alone; the copy on ${standby} is kept`];
  if (mirror.disk === 'failed') return ['alone', `the disk of ${own} has failed`];
  if (peerDisk === 'failed') return ['alone', `the disk of ${partner} has failed`];
  if (peerDisk === null)
    return ['alone', peer ? `the mirror does not reach ${partner}` : `${partner} does not respond`];
  if (peerDisk !== 'good' || mirror.disk !== 'good')
    return ['resyncing', `${standby} does not have all data yet`];
  if (!peer) return ['mirrored', `Tendril on ${partner} does not respond`];
  if (standbyProblem) return ['mirrored', `${standby} ${standbyProblem}`];
  if (term.arbiter.type !== 'active') return ['mirrored', ''];
  return [
    'mirrored',
    `a takeover needs a person: ${facts.witnessProblem || 'the pair is settling'}`,
  ];
}
