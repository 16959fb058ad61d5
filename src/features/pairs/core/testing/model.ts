/**
 * Two boxes, DRBD and the witness, as a state machine whose states can all be visited. A box reads
 * its facts in one move and acts in another, so it can pause or lose power in between. Reports can
 * be old, and a request can reach the witness long after its box has forgotten it.
 */
import {
  type Arbiter,
  type BoxFacts,
  type BoxReport,
  type BoxStep,
  forceTerm,
  grantTerm,
  isOpen,
  nextStep,
  reportOf,
  type Term,
  type TermGrant,
} from '../rules.ts';

type Side = 0 | 1;
/** Those that need neither a person's mistake nor the router. */
export const FAULTS = ['cut', 'crash', 'partition', 'uplink', 'restore', 'switch'] as const;
type Fault = (typeof FAULTS)[number] | 'force';

interface ModelBox {
  term: Term;
  /** The disk lacks an acknowledged write. */
  isStale: boolean;
  /** The disk would lack one after a power cut. */
  hasCachedWrite: boolean;
  /** DRBD has begun a new generation of the data, or has crashed as the primary. */
  history: 'shared' | 'crashed' | 'own';
  isPartial: boolean;
  link: 'off' | 'waiting' | 'connected';
  seesCurrentPeer: boolean;
  isPrimary: boolean;
  mayWriteAlone: boolean;
  isWritingAlone: boolean;
  heard: BoxReport | null;
  hadGap: boolean;
  request: BoxFacts['request'];
  intent: BoxFacts['intent'];
  decided: BoxStep | null;
  /** A request on its way to the witness. */
  sent: Term | null;
}

interface World {
  boxes: [ModelBox, ModelBox];
  /** Whether DRBD's connection works. Each box notices a loss by itself. */
  isLinked: boolean;
  witness: { id: string; grant: TermGrant | undefined };
  reachable: Arbiter;
  faults: number;
  violation: string;
}

export interface ModelOptions {
  readonly faults: readonly Fault[];
  /** How many faults a run has at most. */
  readonly budget: number;
  /** The arbiter while the parent is unreachable. The model's router grants every request. */
  readonly offline?: 'active' | 'router';
  /** Whether a second writer is expected, so that only the loss of its copy is a violation. */
  readonly mayDiverge?: boolean;
  readonly rules?: typeof nextStep;
  readonly hasWriteCache?: boolean;
  readonly keepsWitnessId?: boolean;
}

/** The rules never use more than a few terms for each fault. */
const EPOCHS_PER_FAULT = 3;
const SIDES = [0, 1] as const;

function mirroredWorld(): World {
  const reachable = { type: 'parent', witness: 'w' } as const;
  const box = (isPrimary: boolean): ModelBox => ({
    term: { epoch: 1, active: 0, arbiter: reachable },
    isStale: false,
    hasCachedWrite: false,
    history: 'shared',
    isPartial: false,
    link: 'connected',
    seesCurrentPeer: true,
    isPrimary,
    mayWriteAlone: false,
    isWritingAlone: false,
    heard: null,
    hadGap: false,
    request: 'none',
    intent: 'serve',
    decided: null,
    sent: null,
  });
  const witness = { id: 'w', grant: undefined };
  const boxes: World['boxes'] = [box(true), box(false)];
  return { boxes, isLinked: true, witness, reachable, faults: 0, violation: '' };
}

function sidesOf({ boxes }: World, side: Side): [ModelBox, ModelBox] {
  return side === 0 ? boxes : [boxes[1], boxes[0]];
}

function factsOf(world: World, side: Side, hasWaited = true): BoxFacts {
  const [box, other] = sidesOf(world, side);
  const { hadGap, heard, intent, isPrimary, link, mayWriteAlone, request, term } = box;
  return {
    self: side,
    term,
    mirror: {
      link,
      disk: box.isPartial ? 'partial' : 'good',
      isPrimary,
      isPeerCurrent: link === 'connected' && box.seesCurrentPeer,
      isPeerPrimary: world.isLinked && other.isPrimary,
      mayWriteAlone,
    },
    peer: heard && { id: 1 - side, canServe: true, ...heard },
    reachable: world.reachable,
    intent,
    hadGap,
    request,
    hasWaited,
  };
}

function canWrite({ isLinked }: World, { isPrimary, isWritingAlone }: ModelBox): boolean {
  return isPrimary && (isLinked || isWritingAlone);
}

function writeAlone(box: ModelBox): void {
  box.isWritingAlone = true;
  box.history = 'own';
}

function record(box: ModelBox, term: Term): void {
  Object.assign(box, { term, hadGap: false, request: 'none' });
}

function restartAgent(box: ModelBox): void {
  Object.assign(box, { heard: null, hadGap: true, request: 'none', intent: 'serve' });
  box.decided = null;
}

/** The box is on again at once, because staying off is the same as a pause. */
function cutPower(world: World, box: ModelBox): void {
  restartAgent(box);
  world.isLinked = false;
  if (box.isPrimary && box.history === 'shared') box.history = 'crashed';
  box.isStale ||= box.hasCachedWrite;
  Object.assign(box, { isPrimary: false, mayWriteAlone: false, isWritingAlone: false });
  Object.assign(box, { link: 'off', seesCurrentPeer: false, hasCachedWrite: false });
}

function act(world: World, side: Side, step: BoxStep): void {
  const [box, other] = sidesOf(world, side);
  box.decided = null;
  switch (step.do) {
    case 'record':
      if (step.term.active !== side) box.intent = 'serve';
      record(box, step.term);
      return;
    case 'allowAlone':
      box.mayWriteAlone = true;
      if (box.isPrimary && box.link !== 'connected') writeAlone(box);
      return;
    case 'forbidAlone':
      box.mayWriteAlone = false;
      return;
    case 'connect':
      if (box.link === 'off') box.link = 'waiting';
      return;
    case 'disconnect':
      Object.assign(box, { link: 'off', seesCurrentPeer: false });
      world.isLinked = false;
      return;
    case 'ask':
      box.request = box.term.arbiter.type === 'router' ? 'granted' : 'pending';
      if (box.request === 'pending') box.sent = box.term;
      return;
    case 'reset':
      cutPower(world, box);
      return;
    case 'promote':
      if (box.isPartial) return;
      if (box.link === 'connected') box.isPrimary = world.isLinked && !other.isPrimary;
      else if (box.mayWriteAlone) {
        box.isPrimary = true;
        writeAlone(box);
      }
      return;
    case 'demote':
      Object.assign(box, { isPrimary: false, isWritingAlone: false });
  }
}

/** DRBD's handshake, which compares the generations of the two copies. */
function link(world: World): void {
  const [one, other] = world.boxes;
  const rank = ({ history, isPartial }: ModelBox) =>
    isPartial ? -1 : ['shared', 'crashed', 'own'].indexOf(history);
  const [source, target] = rank(one) >= rank(other) ? [one, other] : [other, one];
  const needsResync = rank(source) > 0 || target.isPartial;
  if (rank(target) === 2 || (target.isPrimary && (needsResync || source.isPrimary))) {
    one.link = other.link = 'off';
    return;
  }
  if (needsResync && source.isStale) world.violation = 'a resync has discarded a write';
  target.isPartial = needsResync;
  world.isLinked = true;
  for (const box of world.boxes) Object.assign(box, { link: 'connected', isWritingAlone: false });
  source.seesCurrentPeer = !needsResync;
  target.seesCurrentPeer = true;
}

function finishResync({ boxes }: World): void {
  for (const box of boxes)
    Object.assign(box, { isPartial: false, isStale: false, history: 'shared' });
  for (const box of boxes) box.seesCurrentPeer = true;
}

function noticeLoss(box: ModelBox): void {
  // DRBD does not freeze for a disk that it knows to be unusable.
  if (box.isPrimary && (box.mayWriteAlone || !box.seesCurrentPeer)) writeAlone(box);
  Object.assign(box, { link: 'waiting', seesCurrentPeer: false });
}

function askWitness(world: World, side: Side, { arbiter, epoch }: Term): void {
  const { witness } = world;
  const box = world.boxes[side];
  box.sent = null;
  const grant = grantTerm(witness.grant, { epoch, box: side });
  const isKnown = arbiter.type === 'parent' && arbiter.witness === witness.id;
  if (grant !== witness.grant && !isKnown) return;
  witness.grant = grant;
  const isGranted = grant.epoch === epoch && grant.box === side;
  if (box.request === 'pending' && box.term.epoch === epoch)
    box.request = isGranted ? 'granted' : 'denied';
}

/** The till never pauses, so each box that can acknowledge a write does. */
function sell(world: World, { hasWriteCache = false, mayDiverge }: ModelOptions): void {
  const writers = SIDES.filter((side) => canWrite(world, world.boxes[side]));
  if (writers.length > 1 && !mayDiverge) world.violation = 'both boxes write';
  for (const side of writers) {
    const [box, other] = sidesOf(world, side);
    if (box.isStale && !mayDiverge) world.violation = 'a stale box writes';
    if (world.isLinked) other.hasCachedWrite = hasWriteCache;
    else other.isStale = true;
  }
}

type Move = readonly [name: string, make: (world: World) => void];

/** What happens without any fault. */
function ordinaryMoves(world: World, { rules = nextStep }: ModelOptions): Move[] {
  const moves: Move[] = [];
  for (const side of SIDES) {
    const [box] = sidesOf(world, side);
    const { decided, sent } = box;
    const change = (fields: Partial<ModelBox>) => (next: World) =>
      Object.assign(next.boxes[side], fields);
    const steps = decided ? [] : [true, false].map((waited) => rules(factsOf(world, side, waited)));
    if (decided) moves.push([`${side} does ${decided.do}`, (next) => act(next, side, decided)]);
    for (const step of steps)
      if (step) moves.push([`${side} decides ${step.do}`, change({ decided: step })]);
    const report = reportOf(factsOf(world, side === 0 ? 1 : 0));
    moves.push([`${side} hears`, change({ heard: report })]);
    if (box.link === 'connected' && !world.isLinked)
      moves.push([`${side} notices the loss`, (next) => noticeLoss(next.boxes[side])]);
    if (sent) moves.push([`the witness hears ${side}`, (next) => askWitness(next, side, sent)]);
  }
  if (world.boxes.every((box) => box.link === 'waiting')) moves.push(['DRBD connects', link]);
  if (world.isLinked && world.boxes.some((box) => box.isPartial))
    moves.push(['the resync ends', finishResync]);
  return moves;
}

function faultMoves(world: World, options: ModelOptions): Move[] {
  const forEach = (name: string, make: (next: World, box: ModelBox, side: Side) => void) =>
    SIDES.map((side): Move => [`${side} ${name}`, (next) => make(next, next.boxes[side], side)]);
  const online = (next: World) => ({ type: 'parent', witness: next.witness.id }) as const;
  const table: Record<Fault, Move[]> = {
    cut: forEach('loses power', (next, box) => {
      cutPower(next, box);
      for (const one of next.boxes) one.heard = null;
    }),
    crash: forEach('restarts its agent', (_, box) => restartAgent(box)),
    partition: [
      [
        'the boxes lose each other',
        (next) => {
          next.isLinked = false;
          for (const box of next.boxes) box.heard = null;
        },
      ],
    ],
    uplink: [
      [
        'the uplink changes',
        (next) => {
          const isOnline = next.reachable.type === 'parent';
          next.reachable = isOnline ? { type: options.offline ?? 'active' } : online(next);
        },
      ],
    ],
    restore: [undefined, world.witness.grant].map((grant) => [
      grant ? 'the parent restarts' : 'the parent is restored',
      (next) => {
        next.witness = { id: options.keepsWitnessId ? 'w' : `w${next.faults}`, grant };
        next.reachable = online(next);
        for (const box of next.boxes) if (box.request === 'denied') box.request = 'none';
      },
    ]),
    switch: forEach('is told to switch', (_, box) => {
      if (box.isPrimary) box.intent = 'switch';
    }),
    force: forEach('is forced', (_, box, side) => {
      if (!box.isPartial && !box.decided && !box.heard) record(box, forceTerm(box.term, side));
    }),
  };
  if (world.faults >= options.budget) return [];
  return options.faults
    .flatMap((fault) => table[fault])
    .map(([name, make]) => [
      name,
      (next) => {
        next.faults += 1;
        make(next);
      },
    ]);
}

function after(world: World, [, make]: Move, options: ModelOptions): World {
  const [one, other] = world.boxes;
  const next: World = {
    ...world,
    boxes: [{ ...one }, { ...other }],
    witness: { ...world.witness },
  };
  make(next);
  sell(next, options);
  return next;
}

function keyOfTerm(term: Term | null | undefined): string {
  if (!term) return '';
  const { active, arbiter, epoch } = term;
  return `${epoch}.${active}${'witness' in arbiter ? arbiter.witness : arbiter.type[0]}`;
}

function keyOfBox(box: ModelBox): string {
  const { decided, heard } = box;
  const flags = [
    ...[box.isStale, box.hasCachedWrite, box.isPartial, box.seesCurrentPeer, box.isPrimary],
    ...[box.mayWriteAlone, box.isWritingAlone, box.hadGap],
    ...[heard?.wantsNewTerm, heard?.hasGoodDisk, heard?.isLinked],
  ].reduce((bits, flag) => bits * 2 + Number(flag ?? false), 0);
  const words = `${box.history[0]}${box.link[0]}${box.request[0]}${box.intent[1]}${decided?.do}`;
  const next = decided?.do === 'record' ? decided.term : null;
  return `${flags}${words}${[box.term, heard?.term, box.sent, next].map(keyOfTerm)}`;
}

function keyOf({ boxes, faults, isLinked, reachable, witness: { grant, id } }: World): string {
  const shared = `${faults}${+isLinked}${reachable.type[0]}${id}${grant?.epoch}${grant?.box}`;
  return `${shared} ${keyOfBox(boxes[0])} ${keyOfBox(boxes[1])}`;
}

interface Exploration {
  readonly states: number;
  /** The moves that lead to the first violation, followed by the violation. Empty without one. */
  readonly trace: readonly string[];
}

/**
 * Visits every state within the budget. It is also a violation if, from some state, the two boxes
 * cannot get back to selling on a mirror without the witness and without a person.
 */
export function explore(options: ModelOptions): Exploration {
  interface Visit {
    readonly world: World;
    readonly move: string;
    readonly before: Visit | null;
    /** The states that lead here without a fault and without the witness. */
    readonly sources: Visit[];
  }
  const start: Visit = { world: mirroredWorld(), move: '', before: null, sources: [] };
  const visits = new Map([[keyOf(start.world), start]]);
  const traceOf = (visit: Visit | null): string[] =>
    visit?.before ? [...traceOf(visit.before), visit.move] : [];
  const recovering = new Set<Visit>();
  for (const visit of visits.values()) {
    const { world } = visit;
    const epoch = Math.max(...world.boxes.map(({ term }) => term.epoch));
    if (epoch > 1 + EPOCHS_PER_FAULT * (options.budget + 1))
      return { states: visits.size, trace: [...traceOf(visit), 'the terms never settle'] };
    if (isMirrored(world) || (options.mayDiverge && isDiverged(world))) recovering.add(visit);
    const ordinary = ordinaryMoves(world, options);
    for (const move of [...ordinary, ...faultMoves(world, options)]) {
      const next = after(world, move, options);
      if (next.violation)
        return { states: visits.size, trace: [...traceOf(visit), move[0], next.violation] };
      const fresh = () => ({ world: next, move: move[0], before: visit, sources: [] });
      const reached = visits.getOrInsertComputed(keyOf(next), fresh);
      if (ordinary.includes(move) && !move[0].startsWith('the witness'))
        reached.sources.push(visit);
    }
  }
  for (const { sources } of recovering) for (const source of sources) recovering.add(source);
  const stuck = visits.values().find((visit) => !recovering.has(visit));
  return { states: visits.size, trace: stuck ? [...traceOf(stuck), 'the pair is stuck'] : [] };
}

function isMirrored(world: World): boolean {
  const { boxes, isLinked, reachable } = world;
  const isSettled = ({ isPartial, term }: ModelBox) =>
    !isPartial && isOpen(term) === (reachable.type !== 'active');
  return isLinked && boxes.every(isSettled) && boxes.some((box) => canWrite(world, box));
}

function isDiverged(world: World): boolean {
  const writers = world.boxes.filter((box) => canWrite(world, box));
  return writers.length === 1 && world.boxes.every(({ history }) => history === 'own');
}
