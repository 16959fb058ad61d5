/**
 * Decides which box of a pair may write (ADR 0049). DRBD acknowledges a write once both disks have
 * it, and freezes writes when it loses the other box. These rules say who may then continue alone.
 *
 * Time is divided into terms, which each box stores outside the mirror. In an *owned* term, the
 * active box may write alone, and the standby never takes over. In an *open* term, neither may
 * write alone, and one arbiter gives the next term to the first box that asks.
 *
 *  - pairs/one-writer: An open term ends in one of two ways: its arbiter grants the next term, or
 *    the standby yields to the active box. A box acts on a term only once it is on its disk.
 *  - pairs/open-only-in-sync: Only the owner opens a term or hands it over, and only if the other
 *    disk is current after the owner has given up writing alone. So both boxes of an open term have
 *    every acknowledged write. A disk's own claim to be up to date proves nothing.
 *  - pairs/keep-diverged: No rule discards a copy. If both boxes have written alone, which takes a
 *    person or the router as the arbiter, DRBD refuses to connect them.
 */

/** Identifies one box for as long as it is part of the pair. */
export type BoxId = number;

/** Who decides when the boxes lose each other. `active` makes the term an owned one. */
export type Arbiter =
  | { readonly type: 'active' }
  | { readonly type: 'router' }
  /** The id changes when the parent restarts, so that it cannot grant a term twice. */
  | { readonly type: 'parent'; readonly witness: string };

export interface Term {
  readonly epoch: number;
  readonly active: BoxId;
  readonly arbiter: Arbiter;
}

/** `outdated` is complete but old. `partial` is the target of an unfinished resync. */
export type DiskState = 'good' | 'outdated' | 'partial' | 'failed';

/** What DRBD says on this box. */
export interface MirrorState {
  /** `off` does not even try to connect. */
  readonly link: 'off' | 'waiting' | 'connected';
  readonly disk: DiskState;
  readonly isPrimary: boolean;
  /** Connected to a disk that has every write. */
  readonly isPeerCurrent: boolean;
  readonly isPeerPrimary: boolean;
  /** Whether DRBD continues instead of freezing when it loses the other box. */
  readonly mayWriteAlone: boolean;
}

/** What a box keeps telling the other one. */
export interface BoxReport {
  readonly term: Term;
  readonly wantsNewTerm: boolean;
  readonly hasGoodDisk: boolean;
  readonly isLinked: boolean;
}

export interface BoxFacts {
  readonly self: BoxId;
  readonly term: Term;
  readonly mirror: MirrorState;
  /** The latest report of the other box, or null if it is silent. */
  readonly peer: (BoxReport & { readonly id: BoxId; readonly canServe: boolean }) | null;
  /** The arbiter that the active box can reach now. */
  readonly reachable: Arbiter;
  readonly intent: 'serve' | 'switch' | 'stop';
  /** Set if, during this term, the agent has restarted or the router has been out of reach. */
  readonly hadGap: boolean;
  /** This box's request for the next term. It is forgotten with each new term. */
  readonly request: 'none' | 'pending' | 'granted' | 'denied';
  /** Whether the box has waited long enough for the mirror to connect. A standby waits longer. */
  readonly hasWaited: boolean;
}

export type BoxStep =
  | { readonly do: 'record'; readonly term: Term }
  /** `reset` restarts the machine at once, which is the only sure way to end frozen writes. */
  | { readonly do: 'allowAlone' | 'forbidAlone' | 'connect' | 'disconnect' | 'ask' | 'reset' }
  /** `promote` goes on to start Tendril, and `demote` first stops it and its instances. */
  | { readonly do: 'promote' | 'demote' };

const OWNED: Arbiter = { type: 'active' };

/** Returns the one step to take now, or null. The caller then reads the facts again. */
export function nextStep(facts: BoxFacts): BoxStep | null {
  const { mirror, peer, request, self, term } = facts;
  if (peer && outranks(peer.term, term)) return { do: 'record', term: peer.term };
  const isActive = term.active === self;
  if (mirror.isPrimary && (!isActive || request === 'denied')) return { do: 'reset' };
  if (isActive && !isOpen(term)) return stepOfOwner(facts);
  if (mirror.mayWriteAlone) return { do: 'forbidAlone' };
  const step = isOpen(term) ? stepInOpenTerm(facts) : null;
  // A standby that has asked stays away, so that it is not the target of a resync when it wins.
  const staysAway = !isActive && (request !== 'none' || shouldAsk(facts));
  return step ?? (mirror.link === 'off' && !staysAway ? { do: 'connect' } : null);
}

function stepOfOwner(facts: BoxFacts): BoxStep | null {
  const { intent, mirror, peer, reachable, self, term } = facts;
  const isMirrored = mirror.isPeerCurrent && peer?.isLinked && agrees(facts);
  const partner = isMirrored && peer.canServe ? peer.id : null;
  const startTerm = (active: BoxId): BoxStep =>
    // The next facts show whether the other disk is still current (pairs/open-only-in-sync).
    mirror.mayWriteAlone
      ? { do: 'forbidAlone' }
      : { do: 'record', term: { epoch: term.epoch + 1, active, arbiter: reachable } };
  const isLeaving = partner !== null && intent === 'switch';
  // A failed disk misses each write, so the other box gets an owned term, and gets it at once.
  // DRBD checks that the other disk is current only for a box that was running on the failed one.
  if (partner !== null && mirror.disk === 'failed' && (mirror.isPrimary || isLeaving))
    return endTerm(term, partner);
  if (isLeaving && !mirror.isPrimary) return startTerm(partner);
  const isOpening = !isLeaving && intent === 'serve' && reachable.type !== 'active';
  if (partner !== null && isOpening && mirror.isPrimary) return startTerm(self);
  // Also before a demotion, which takes a while and would hang if the other box died meanwhile.
  if (!mirror.mayWriteAlone) return { do: 'allowAlone' };
  if (isLeaving) return { do: 'demote' };
  if (!mirror.isPrimary && intent !== 'stop' && mayStart(facts)) return { do: 'promote' };
  return mirror.link === 'off' ? { do: 'connect' } : null;
}

function mayStart({ hadGap, hasWaited, mirror, peer }: BoxFacts): boolean {
  if (mirror.link === 'connected') return mirror.disk === 'good' && !mirror.isPeerPrimary;
  // If this disk has failed for a while before a restart, only DRBD's handshake shows it. Only a
  // person can have made a box with an outdated disk the owner.
  return isComplete(mirror.disk) && !(hadGap && peer && !hasWaited);
}

function stepInOpenTerm(facts: BoxFacts): BoxStep | null {
  const { intent, mirror, peer, request, self, term } = facts;
  const isActive = term.active === self;
  // Only on request, because the standby must not yield to a box that has just died.
  if (!isActive && agrees(facts) && peer?.wantsNewTerm && peer.hasGoodDisk)
    return endTerm(term, term.active);
  if (request === 'granted') return endTerm(term, self);
  if (request === 'none' && shouldAsk(facts))
    return isActive || mirror.link === 'off' ? { do: 'ask' } : { do: 'disconnect' };
  const isReady = !isInDoubt(facts) && agrees(facts) && !mirror.isPeerPrimary;
  return isActive && isReady && !mirror.isPrimary && mirror.disk === 'good' && intent === 'serve'
    ? { do: 'promote' }
    : null;
}

function endTerm({ epoch }: Term, owner: BoxId): BoxStep {
  return { do: 'record', term: { epoch: epoch + 1, active: owner, arbiter: OWNED } };
}

function shouldAsk(facts: BoxFacts): boolean {
  const { hadGap, hasWaited, intent, mirror, peer, self, term } = facts;
  if (!isInDoubt(facts) || !hasWaited || mirror.disk !== 'good' || intent === 'stop') return false;
  // The router remembers nothing, so it speaks only for a box that has never lost sight of it.
  if (term.arbiter.type === 'router' && hadGap) return false;
  return term.active === self || !peer?.hasGoodDisk;
}

export function isInDoubt({ mirror, term }: Pick<BoxFacts, 'mirror' | 'term'>): boolean {
  return isOpen(term) && !mirror.isPeerCurrent;
}

export function reportOf(facts: BoxFacts): BoxReport {
  const { hadGap, intent, mirror, peer, reachable, request, self, term } = facts;
  // A request whose response was lost may have used the term up, and a restart forgets requests.
  const isWorn = hadGap || request !== 'none' || isInDoubt(facts) || intent !== 'serve';
  const isUnsuitable =
    !isSameArbiter(term.arbiter, reachable) ||
    (peer !== null && agrees(facts) && (peer.wantsNewTerm || !peer.canServe));
  return {
    term,
    wantsNewTerm: isOpen(term) && (isWorn || (term.active === self && isUnsuitable)),
    hasGoodDisk: mirror.disk === 'good',
    isLinked: mirror.link === 'connected',
  };
}

/**
 * The term with which a person makes this box the owner. Without hearing from this box, the other
 * can have opened one term and been granted the next, and must give way when it returns.
 */
export function forceTerm({ epoch }: Term, self: BoxId): Term {
  return { epoch: epoch + 3, active: self, arbiter: OWNED };
}

export function isOpen({ arbiter }: Term): boolean {
  return arbiter.type !== 'active';
}

export function isComplete(disk: DiskState): boolean {
  return disk === 'good' || disk === 'outdated';
}

/** Two terms have the same epoch only if both boxes have claimed it. */
export function outranks(one: Term, other: Term): boolean {
  return one.epoch === other.epoch ? one.active < other.active : one.epoch > other.epoch;
}

function agrees({ peer, term }: BoxFacts): boolean {
  return peer?.term.epoch === term.epoch && peer.term.active === term.active;
}

function isSameArbiter(one: Arbiter, other: Arbiter): boolean {
  if (one.type === 'parent' && other.type === 'parent') return one.witness === other.witness;
  return one.type === other.type;
}

/** The latest grant of a witness. `epoch` is that of the open term that it has ended. */
export interface TermGrant {
  readonly epoch: number;
  readonly box: BoxId;
}

/** The witness's rule: the first box to ask gets the next term, and the decision is repeated. */
export function grantTerm(latest: TermGrant | undefined, asked: TermGrant): TermGrant {
  return latest && latest.epoch >= asked.epoch ? latest : asked;
}
