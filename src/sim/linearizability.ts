/**
 * Decides whether a history of requests and answers is linearizable (Herlihy and Wing, 1990): one
 * object that executes one operation at a time, each between its call and its return, explains all
 * answers. The search tries one order after the other (Wing and Gong, 1993), and remembers where it
 * has been (Lowe, 2017). Each key is checked by itself, because a history is linearizable if it is
 * for each key (Horn and Kroening, 2015).
 *
 *  - linearizability/real-time-order: An operation that returned before another was called comes
 *    first. Operations that meet in the same moment overlap.
 *  - linearizability/all-completed-operations: The order has every operation that returned. Others
 *    may have taken effect at any time after their call, or never.
 *  - linearizability/visit-once: The search continues only once from the same operations done and
 *    the same state.
 *  - linearizability/place-reads-early: An operation that changes nothing is placed as soon as it
 *    fits. No other choice is tried.
 *  - linearizability/proven-verdicts: `linearizable` and `not linearizable` are proved. If the
 *    search takes too long, the verdict is `undecided`.
 */
import { explain } from './linearizability-report.ts';

export interface HistoryOperation<Op> {
  readonly client: string;
  readonly key: string;
  readonly invokedAtMs: number;
  /** Null if the answer was lost. */
  readonly returnedAtMs: number | null;
  /** The request, with its answer if there was one. */
  readonly op: Op;
}

export interface Model<State, Op> {
  readonly initial: State;
  /** The states that the operation may lead to. None if its answer is impossible in this state. */
  step(state: State, op: Op): readonly State[];
  /** Whether the operation changes no state at all, such as a read or a refused request. */
  changesNothing(op: Op): boolean;
  /** Returns the same text for the same state only. */
  keyOf(state: State): string;
  describe(op: Op): string;
}

export type LinearizabilityResult<Op> =
  | { readonly verdict: 'linearizable'; readonly states: number }
  | {
      readonly verdict: 'not linearizable';
      readonly states: number;
      readonly key: string;
      /** The longest order that explains a part of the history. */
      readonly order: readonly HistoryOperation<Op>[];
      /** The operations of which one would have to come next, and none can. */
      readonly stuck: readonly HistoryOperation<Op>[];
      readonly explanation: string;
    }
  | { readonly verdict: 'undecided'; readonly states: number; readonly key: string };

/** Enough for a few seconds of search for one key, and some 100 MB of memory. */
const STATES_MAX = 500_000;

export function checkHistory<State, Op>(
  history: readonly HistoryOperation<Op>[],
  model: Model<State, Op>,
  statesMax = STATES_MAX,
): LinearizabilityResult<Op> {
  const byKey = new Map<string, HistoryOperation<Op>[]>();
  for (const operation of history) {
    const same = byKey.get(operation.key);
    if (same) same.push(operation);
    else byKey.set(operation.key, [operation]);
  }
  let states = 0;
  for (const [key, operations] of byKey) {
    const { verdict, visited, furthest, stuck } = search(operations, model, statesMax);
    states += visited;
    if (verdict === 'undecided') return { verdict, states, key };
    if (verdict === 'linearizable') continue;
    const order = orderOf(furthest);
    const { state } = furthest;
    const explanation = explain({ key, model, operations, order, state, stuck });
    return { verdict, states, key, order, stuck, explanation };
  }
  return { verdict: 'linearizable', states };
}

/** A part of an order: the operations that are done, and the state that they lead to. */
interface PartialOrder<State, Op> {
  readonly state: State;
  /** How many operations of each sequence are done. */
  readonly done: readonly number[];
  /** How many of them returned. */
  readonly returned: number;
  readonly last: HistoryOperation<Op> | null;
  readonly before: PartialOrder<State, Op> | null;
}

interface SearchResult<State, Op> {
  readonly verdict: LinearizabilityResult<Op>['verdict'];
  readonly visited: number;
  readonly furthest: PartialOrder<State, Op>;
  readonly stuck: readonly HistoryOperation<Op>[];
}

function search<State, Op>(
  operations: readonly HistoryOperation<Op>[],
  model: Model<State, Op>,
  statesMax: number,
): SearchResult<State, Op> {
  const sequences = sequencesOf(operations);
  const returned = operations.filter(({ returnedAtMs }) => returnedAtMs !== null).length;
  const done = sequences.map(() => 0);
  let furthest: PartialOrder<State, Op> = {
    state: model.initial,
    done,
    returned: 0,
    last: null,
    before: null,
  };
  const open = [furthest];
  const seen = new Set<string>();
  const result = (verdict: SearchResult<State, Op>['verdict']): SearchResult<State, Op> => {
    const next = nextOf(sequences, furthest.done).map(({ operation }) => operation);
    const stuck = next.filter(({ returnedAtMs }) => returnedAtMs !== null);
    return { verdict, visited: seen.size - 1, furthest, stuck };
  };
  for (let order = open.pop(); order; order = open.pop()) {
    const key = `${order.done.join()} ${model.keyOf(order.state)}`;
    if (seen.has(key)) continue; // linearizability/visit-once
    seen.add(key);
    if (order.returned > furthest.returned) furthest = order;
    if (order.returned === returned) return result('linearizable');
    if (seen.size > statesMax + 1) return result('undecided');
    // The earliest call comes last, and so is tried first.
    open.push(...longerBy(nextOf(sequences, order.done), order, model).reverse());
  }
  return result('not linearizable');
}

/**
 * Distributes the operations over sequences in which each returned before the next was called. So a
 * number for each sequence says which operations are done (linearizability/real-time-order).
 */
function sequencesOf<Op>(
  operations: readonly HistoryOperation<Op>[],
): readonly (readonly HistoryOperation<Op>[])[] {
  const sequences: HistoryOperation<Op>[][] = [];
  for (const operation of [...operations].sort((a, b) => a.invokedAtMs - b.invokedAtMs)) {
    const free = sequences.find(
      (sequence) => (sequence.at(-1)?.returnedAtMs ?? Infinity) < operation.invokedAtMs,
    );
    if (free) free.push(operation);
    else sequences.push([operation]);
  }
  return sequences;
}

interface NextOperation<Op> {
  readonly operation: HistoryOperation<Op>;
  readonly sequence: number;
}

/** The operations that were called before any other one returned, the earliest call first. */
function nextOf<Op>(
  sequences: readonly (readonly HistoryOperation<Op>[])[],
  done: readonly number[],
): readonly NextOperation<Op>[] {
  const next: NextOperation<Op>[] = [];
  let returnedAtMs = Infinity;
  for (const [sequence, operations] of sequences.entries()) {
    const operation = operations[done[sequence] ?? 0];
    if (!operation) continue;
    next.push({ operation, sequence });
    returnedAtMs = Math.min(returnedAtMs, operation.returnedAtMs ?? Infinity);
  }
  return next
    .filter(({ operation }) => operation.invokedAtMs <= returnedAtMs)
    .sort((a, b) => a.operation.invokedAtMs - b.operation.invokedAtMs);
}

/** The orders with one more operation. */
function longerBy<State, Op>(
  next: readonly NextOperation<Op>[],
  order: PartialOrder<State, Op>,
  model: Model<State, Op>,
): PartialOrder<State, Op>[] {
  const longer: PartialOrder<State, Op>[] = [];
  for (const { operation, sequence } of next) {
    const isReturned = operation.returnedAtMs !== null;
    const changesNothing = model.changesNothing(operation.op);
    if (changesNothing && !isReturned) continue; // it may as well never happen
    const more = model.step(order.state, operation.op).map((state) => ({
      state,
      done: order.done.map((count, at) => (at === sequence ? count + 1 : count)),
      returned: order.returned + Number(isReturned),
      last: operation,
      before: order,
    }));
    if (changesNothing && more.length > 0) return more; // linearizability/place-reads-early
    longer.push(...more);
  }
  return longer;
}

function orderOf<State, Op>(end: PartialOrder<State, Op>): readonly HistoryOperation<Op>[] {
  const order: HistoryOperation<Op>[] = [];
  for (let part: PartialOrder<State, Op> | null = end; part?.last; part = part.before)
    order.push(part.last);
  return order.reverse();
}
