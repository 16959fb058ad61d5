/**
 * Explores every state of a small shop: two members, two further releases of any kind, a gate
 * that changes at any time, an image that is lost, and a power cut before and after each step.
 */
import { describe, expect, test } from 'vitest';
import { type SiteStep, type SwitchFacts, stepSite } from './site.ts';

/** Revision 0 is the first good one. A revision that migrates does so with its first member. */
const KINDS = ['works', 'fails', 'migrates'];
const START = {
  kinds: ['works'],
  wanted: 0,
  staged: null as number | null,
  active: 0,
  good: 0,
  rejection: null as 'failure' | 'request' | null,
  hasRetreated: false,
  gate: 'open' as SwitchFacts['gate'],
  running: [0, 0],
  /** Whether the staged revision, and the active one, are on the disk. */
  hasStaged: false,
  hasActive: true,
  isMigrating: false,
  /** A deadline has passed since the last step. */
  isLate: false,
  /** False after a power cut, until the node has reported. */
  isReported: true,
};
type Shop = typeof START;
type Rule = (shop: Shop, facts: SwitchFacts) => SiteStep | null;

const runsOnly = ({ running }: Shop, revision: number) => running.every((one) => one === revision);
const isFailing = ({ kinds, running }: Shop) => running.some((one) => kinds[one] === 'fails');

function observe(shop: Shop): SwitchFacts {
  const { active, gate, good, hasActive, isLate, isReported, kinds, running, staged } = shop;
  const isJudged = isReported && staged === null && active !== good;
  const hasFailed = kinds[active] === 'fails' && running.includes(active);
  const hasWorked = runsOnly(shop, active) && !shop.isMigrating;
  let progress: SwitchFacts['progress'] = 'returning';
  if (shop.isMigrating) progress = 'migrating';
  else if (active !== good) progress = 'trial';
  else if (runsOnly(shop, active)) progress = 'settled';
  else if (!hasActive) progress = isLate ? 'stalled' : 'downloading';
  const isWhole = runsOnly(shop, active) && !isFailing(shop);
  return {
    verdict: isJudged && hasFailed ? 'failed' : isJudged && hasWorked ? 'worked' : 'open',
    progress,
    gate,
    isPrepared: isReported && shop.hasStaged && (!shop.isMigrating || gate === 'urgent'),
    isStranded: isReported && isLate && !isWhole,
  };
}

function take(shop: Shop, step: SiteStep): Shop[] {
  const { active, good, rejection, staged, wanted } = shop;
  const next = { ...shop, isLate: false, hasStaged: false, staged: null };
  if (step === 'stage') return [{ ...next, staged: wanted === active ? null : wanted }];
  if (step === 'accept') return [{ ...next, good: active }];
  if (step === 'switch') return [{ ...next, active: staged ?? active, hasActive: true }];
  const outcome =
    step === 'retreat'
      ? { hasRetreated: true }
      : { rejection: rejection ?? (wanted === (staged ?? active) ? ('failure' as const) : null) };
  // The engine may have deleted the image of the good revision.
  const disks = active === good ? [shop.hasActive] : [true, false];
  return disks.map((hasActive) => ({ ...next, ...outcome, active: good, hasActive }));
}

/** What the box does by itself. A switch need not continue once another revision is staged. */
function work(shop: Shop, isOnline: boolean): Shop[] {
  const { staged } = shop;
  const moves = [
    { ...shop, isReported: true },
    { ...shop, isLate: true },
    { ...shop, isMigrating: false },
  ];
  if (isOnline)
    moves.push({ ...shop, ...(staged === null ? { hasActive: true } : { hasStaged: true }) });
  return staged === null ? [...moves, ...startNext(shop)] : moves;
}

function startNext(shop: Shop): Shop[] {
  const { active, good, hasActive, kinds, running } = shop;
  const member = running.findIndex((one) => one !== active);
  if (member < 0 || !hasActive || (member === 1 && shop.isMigrating)) return [];
  const isMigrating = member === 0 && kinds[active] === 'migrates' && active !== good;
  return [{ ...shop, running: running.with(member, active), isMigrating }];
}

/** What the parent, an operator or the mains can do at any time. */
function disturb(shop: Shop): Shop[] {
  const { active, good, kinds, staged, wanted } = shop;
  const moves: Shop[] = [{ ...shop, isReported: false, isLate: false }];
  for (const gate of ['closed', 'open', 'urgent'] as const) moves.push({ ...shop, gate });
  const order = { ...shop, rejection: null, hasRetreated: false };
  if (kinds.length <= 2)
    for (const kind of KINDS)
      moves.push({ ...order, kinds: [...kinds, kind], wanted: kinds.length });
  if (wanted > 0) {
    // The parent returns to the previous release, which may be one that has failed here.
    const isRejected = kinds[wanted - 1] === 'fails' && ![active, staged].includes(wanted - 1);
    moves.push({ ...order, wanted: wanted - 1, rejection: isRejected ? 'failure' : null });
  }
  if (active === wanted && active === good && good > 0 && staged === null)
    moves.push({ ...order, active: 0, good: 0, rejection: 'request' });
  return moves;
}

function findViolation(shop: Shop, step: SiteStep | null): string | undefined {
  const { active, gate, good, hasActive, isMigrating, rejection, staged } = shop;
  const isInterrupting = step === 'switch' || (step === 'stage' && staged === null);
  if (step === 'switch' && gate === 'closed') return 'site/gated-switch';
  if (isInterrupting && isMigrating && gate !== 'urgent') return 'site/spare-migrations';
  if (isInterrupting && rejection) return 'site/rejection-holds';
  const isAdvancing = active !== good || (hasActive && !runsOnly(shop, active));
  if (isInterrupting && isAdvancing && gate === 'closed') return 'site/finish-first';
  if (step === 'accept' && (isFailing(shop) || !runsOnly(shop, active))) return 'a wrong verdict';
  return undefined;
}

/** Where the shop has to end if nothing disturbs it. Offline, no download finishes. */
function findBadEnd(shop: Shop, isOnline: boolean): string | undefined {
  const { active, gate, hasRetreated, kinds, rejection, staged, wanted } = shop;
  const isWhole = runsOnly(shop, active) && !isFailing(shop);
  if (!isOnline || gate === 'closed') {
    const isOutOfOptions = !shop.hasActive || (hasRetreated && staged !== null);
    return isWhole || isOutOfOptions ? undefined : 'site/no-wait-for-fix';
  }
  const isWanted = active === wanted || rejection !== null;
  const isRight = isWhole && isWanted && (rejection !== 'failure' || kinds[wanted] === 'fails');
  return isRight ? undefined : 'does not reach the wanted revision';
}

function explore(rule: Rule) {
  const keyOf = (shop: Shop) => Object.values(shop).join();
  const shops = new Map([[keyOf(START), START]]);
  const ended = { online: new Set<string>(), offline: new Set<string>() };
  /** The site takes each step that is due before the box works on. Every path has to end well. */
  function settle(shop: Shop, isOnline: boolean, path: Set<string>): string | undefined {
    const [key, known] = [keyOf(shop), isOnline ? ended.online : ended.offline];
    if (known.has(key)) return undefined;
    if (path.has(key)) return 'never settles';
    const step = rule(shop, observe(shop));
    const moves = step
      ? take(shop, step)
      : work(shop, isOnline).filter((one) => keyOf(one) !== key);
    path.add(key);
    let problem = moves.length === 0 ? findBadEnd(shop, isOnline) : undefined;
    for (const move of moves) problem ??= settle(move, isOnline, path);
    path.delete(key);
    known.add(key);
    return problem;
  }
  for (const shop of shops.values()) {
    const step = rule(shop, observe(shop));
    const problem =
      findViolation(shop, step) ?? settle(shop, true, new Set()) ?? settle(shop, false, new Set());
    if (problem) return { problem, shop };
    for (const next of [
      ...(step ? take(shop, step) : []),
      ...work(shop, true),
      ...startNext(shop),
      ...disturb(shop),
    ])
      shops.getOrInsert(keyOf(next), next);
  }
  return { states: shops.size };
}

test('every state keeps the invariants, and ends on the wanted or the last good revision', () => {
  const result = explore(stepSite);
  expect(result).toEqual({ states: expect.any(Number) });
  expect(result.states).toBeGreaterThan(10_000);
});

describe('the exploration finds a site that', () => {
  test.each<[string, Rule, string]>([
    ['ignores the gate', (shop, facts) => stepSite(shop, { ...facts, gate: 'open' }), 'site/'],
    [
      'interrupts migrations',
      (shop, facts) =>
        stepSite(shop, {
          ...facts,
          progress: facts.progress === 'migrating' ? 'trial' : facts.progress,
        }),
      'site/spare-migrations',
    ],
    [
      'forgets its rejection',
      (shop, facts) => stepSite({ ...shop, rejection: null }, facts),
      'never settles',
    ],
    [
      'waits for a slow fix',
      (shop, facts) => stepSite(shop, { ...facts, isStranded: false }),
      'site/no-wait-for-fix',
    ],
    [
      'retreats again and again',
      (shop, facts) => stepSite({ ...shop, hasRetreated: false }, facts),
      'never settles',
    ],
  ])('%s', (_, rule, problem) => {
    expect(explore(rule).problem).toContain(problem);
  });
});
