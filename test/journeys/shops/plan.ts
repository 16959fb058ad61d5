/** Turns a seed into rounds of operator actions and faults. It does no I/O. */
import { chance, integerBetween, Prng, pick, type Random } from '../../../src/core/base/prng.ts';
import type { Operation, OperatorAction } from './action.ts';
import type { ShopSettings } from './application.ts';
import { FAULTS, type FaultName, type ShopFault } from './faults.ts';
import { HQ, type ShopFormat, type ShopName, SITES, STORAGE_KINDS } from './layout.ts';
import { OPERATIONS, type OperationName } from './operations.ts';

const ACTIONS_PER_ROUND_MAX = 5;

export interface PlannedAction extends OperatorAction {
  readonly name: OperationName;
}

export interface PlannedFault extends ShopFault {
  readonly name: FaultName;
  /** The time from the operator's last command to the strike. Null: it strikes before the first. */
  readonly delayMs: number | null;
}

export interface JourneyRound {
  readonly actions: readonly PlannedAction[];
  readonly faults: readonly PlannedFault[];
}

export interface JourneyPlan {
  readonly settings: ShopSettings;
  readonly rounds: readonly JourneyRound[];
}

/**
 * Each plan contains every operation once, and every fault at least once. It can run only once,
 * because its actions keep state between their steps.
 */
export function planJourney(seed: number): JourneyPlan {
  const random = new Prng(seed);
  const [db = 'volume', mqtt = 'volume'] = shuffle(random, STORAGE_KINDS);
  const format: ShopFormat = seed % 2 === 1 ? 'compose' : 'manifests';
  const settings = { format, storage: { db, mqtt }, maxParallel: pick(random, [1, 3, 3]) };
  const { snapshot, 'move with data': move, ...queued } = OPERATIONS;
  const operations = shuffle(random, Object.keys(queued) as OperationName[]);
  const faultQueue = shuffle(random, Object.keys(FAULTS) as FaultName[]);
  const rounds: (JourneyRound & { actions: PlannedAction[]; site: ShopName })[] = [];
  const hasStruck = (name: FaultName) =>
    rounds.some(({ faults }) => faults.some((fault) => fault.name === name));
  while (operations.length > 0 || !faultQueue.every(hasStruck)) {
    const site = pick(random, SITES);
    const actions = takeActions(random, operations, site, format);
    rounds.push({ actions, faults: takeFaults(random, faultQueue, site, actions), site });
  }
  // A snapshot locks nothing, so it can join any round, and never makes the plan longer.
  const { actions, site } = pick(random, rounds);
  insertAction(actions, { name: 'snapshot', ...snapshot(random, site, format) });
  // Only jena has two boxes, so the move prefers a round whose faults strike there.
  const moving: PlannedAction = { name: 'move with data', ...move(random, 'jena') };
  const free = rounds.filter((round) => !sharesLock(moving, [...round.actions, ...round.faults]));
  const round = free.find((one) => one.site === 'jena') ?? free[0];
  if (round) insertAction(round.actions, moving);
  else {
    const faults = takeFaults(random, faultQueue, 'jena', [moving]);
    rounds.push({ actions: [moving], faults, site: 'jena' });
  }
  return { settings, rounds };
}

/** A restore of host folders would include the tills' receipts, which are the evidence. */
export function findRestorableSeed(): number {
  for (let seed = 1; ; seed++) {
    const { format, storage } = planJourney(seed).settings;
    if (format === 'compose' && storage.db === 'volume' && storage.mqtt === 'image volume')
      return seed;
  }
}

/** The actions that wait for the moment of a fault stay last. */
function insertAction(actions: PlannedAction[], added: PlannedAction): void {
  const waiting = actions.filter((action) => 'reachMoment' in action).length;
  actions.splice(actions.length - waiting, 0, added);
}

export function describeRound({ actions, faults }: JourneyRound): string {
  const list = (steps: readonly (PlannedAction | PlannedFault)[]) =>
    steps.map(({ name, target }) => `${name} (${target})`).join(', ');
  return `${list(actions) || 'no operation'} with ${list(faults) || 'no fault'}`;
}

/** Removes operations that can overlap from the queue. */
function takeActions(
  random: Random,
  queue: OperationName[],
  site: ShopName,
  format: ShopFormat,
): PlannedAction[] {
  const count = integerBetween(random, 3, ACTIONS_PER_ROUND_MAX);
  const actions: PlannedAction[] = [];
  for (const name of [...queue]) {
    const operation: Operation = OPERATIONS[name];
    const action: PlannedAction = { name, ...operation(random, site, format) };
    const isBlocked =
      sharesLock(action, [...actions, ...actions.flatMap(({ needs }) => needs ?? [])]) ||
      (action.needs && sharesLock(action.needs, actions));
    if (actions.length === count || isBlocked) continue;
    actions.push(action);
    queue.splice(queue.indexOf(name), 1);
  }
  // The fault that an action waits for has to strike right after that action's command.
  return actions.sort((a, b) => Number('reachMoment' in a) - Number('reachMoment' in b));
}

/**
 * Starts with the faults that the actions need. Takes more from the front of the queue and moves
 * them to its end, so that all get a turn.
 */
function takeFaults(
  random: Random,
  queue: FaultName[],
  site: ShopName,
  actions: readonly PlannedAction[],
): PlannedFault[] {
  const count = integerBetween(random, 2, 4);
  const faults: PlannedFault[] = [];
  for (const { needs } of actions) {
    // Two actions that need the same cut share it.
    if (!needs || sharesLock(needs, faults)) continue;
    faults.push(needs);
    queue.push(...queue.splice(queue.indexOf(needs.name), 1));
  }
  for (const name of [...queue]) {
    const fault: ShopFault = FAULTS[name](
      random,
      chance(random, 0.75) ? site : pick(random, SITES),
    );
    if (faults.length >= count || sharesLock(fault, [...actions, ...faults])) continue;
    // The operator's commands need the root, and a fault that was prepared strikes later.
    const isEarly = fault.isEarly ?? (!fault.prepare && fault.target !== HQ && chance(random, 0.4));
    faults.push({ name, ...fault, delayMs: isEarly ? null : integerBetween(random, 0, 2000) });
    queue.push(...queue.splice(queue.indexOf(name), 1));
  }
  return faults;
}

type Locking = Pick<OperatorAction, 'locks'>;

function sharesLock({ locks }: Locking, others: readonly Locking[]): boolean {
  return others.some((other) => other.locks.some((lock) => locks.includes(lock)));
}

function shuffle<Item>(random: Random, items: readonly Item[]): Item[] {
  const ranked = items.map((item) => ({ item, rank: random.next() }));
  return ranked.sort((a, b) => a.rank - b.rank).map(({ item }) => item);
}
