/**
 * The check for linearizability, with histories that were written by hand, with random histories of
 * a real register, and against a search that tries every order.
 */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { integerBetween, Prng, pick, type Random } from '../../src/core/base/prng.ts';
import { checkHistory, type HistoryOperation, type Model } from '../../src/sim/linearizability.ts';
import { type RegisterClientOp, registerModel } from '../../src/sim/raft/registers.ts';

type RegisterOperation = HistoryOperation<RegisterClientOp>;

/** An operation of a client, from its call to its return. Null if the answer was lost. */
function did(
  client: string,
  op: RegisterClientOp,
  invokedAtMs: number,
  returnedAtMs: number | null,
  key = 'x',
): RegisterOperation {
  return { client, key, invokedAtMs, returnedAtMs, op };
}

const write = (value: number): RegisterClientOp => ({
  kind: 'change',
  change: { kind: 'write', value },
  answer: value,
});
const read = (value: number): RegisterClientOp => ({ kind: 'read', value });
/** Writes `value` if the register has the expected one. */
const swap = (expected: number, value: number, isMade: boolean | null): RegisterClientOp => ({
  kind: 'change',
  change: { kind: 'swap', expected, value },
  answer: isMade === null ? null : Number(isMade),
});

const LINEARIZABLE: readonly [string, readonly RegisterOperation[]][] = [
  ['an empty history', []],
  [
    'one operation after the other',
    [
      did('a', write(1), 0, 1),
      did('b', read(1), 2, 3),
      did('a', write(2), 4, 5),
      did('b', read(2), 6, 7),
    ],
  ],
  [
    'a read of the old value during a write',
    [did('a', write(1), 0, 9), did('b', read(0), 1, 2), did('b', read(1), 3, 4)],
  ],
  [
    'reads during two writes',
    [
      did('a', write(1), 0, 9),
      did('b', write(2), 0, 9),
      did('c', read(2), 1, 2),
      did('c', read(1), 3, 4),
    ],
  ],
  [
    'a write without an answer that took effect',
    [did('a', write(1), 0, null), did('b', read(0), 1, 2), did('b', read(1), 50, 51)],
  ],
  [
    'a write without an answer that had no effect',
    [did('a', write(1), 0, null), did('b', read(0), 50, 51)],
  ],
  ['a read without an answer', [did('a', read(7), 0, null), did('b', write(1), 1, 2)]],
  [
    'a swap that is made and one that is not',
    [did('a', swap(0, 1, true), 0, 1), did('b', swap(0, 2, false), 2, 3), did('b', read(1), 4, 5)],
  ],
  [
    'a swap without an answer that took effect',
    [did('a', swap(0, 1, null), 0, null), did('b', swap(1, 2, true), 1, 2)],
  ],
  [
    'a write of the present value, which has to come after another write',
    [
      did('a', write(1), 0, 1),
      did('b', write(1), 2, 9),
      did('c', write(2), 2, 9),
      did('d', read(1), 10, 11),
    ],
  ],
  ['operations that meet in one moment', [did('a', write(1), 0, 5), did('b', read(0), 5, 5)]],
  ['operations on two keys', [did('a', write(1), 0, 1, 'x'), did('b', read(0), 2, 3, 'y')]],
];

const NOT_LINEARIZABLE: readonly [string, readonly RegisterOperation[]][] = [
  ['a stale read', [did('a', write(1), 0, 1), did('b', read(0), 2, 3)]],
  ['a lost write', [did('a', write(1), 0, 1), did('b', write(2), 2, 3), did('c', read(1), 4, 5)]],
  ['a read before the write', [did('b', read(1), 0, 1), did('a', write(1), 2, 3)]],
  ['a value that was never written', [did('a', write(1), 0, 9), did('b', read(7), 1, 2)]],
  [
    'a read of the new value before one of the old value',
    [did('a', write(1), 0, 9), did('b', read(1), 1, 2), did('c', read(0), 3, 4)],
  ],
  [
    'two clients that see two writes in different orders',
    [
      did('a', write(1), 0, 1),
      did('b', write(2), 0, 1),
      did('c', read(1), 2, 3),
      did('d', read(2), 4, 5),
    ],
  ],
  [
    'a write without an answer that took effect before its call',
    [did('b', read(1), 0, 1), did('a', write(1), 2, null)],
  ],
  [
    'a write without an answer that took effect and was undone',
    [did('a', write(1), 0, null), did('b', read(1), 1, 2), did('b', read(0), 3, 4)],
  ],
  [
    'two swaps of the same value',
    [did('a', swap(0, 1, true), 0, 9), did('b', swap(0, 2, true), 0, 9)],
  ],
  ['a swap that was possible and not made', [did('a', swap(0, 1, false), 0, 1)]],
  [
    'a stale read of one of two keys',
    [
      did('a', write(1), 0, 1, 'x'),
      did('a', write(1), 0, 1, 'y'),
      did('b', read(1), 2, 3, 'x'),
      did('b', read(0), 2, 3, 'y'),
    ],
  ],
];

interface BagOp {
  readonly put?: string;
  readonly taken?: string;
}

describe('the check', () => {
  it.each(LINEARIZABLE)('accepts %s', (_, history) => {
    expect(checkHistory(history, registerModel).verdict).toBe('linearizable');
  });

  it.each(NOT_LINEARIZABLE)('rejects %s', (_, history) => {
    expect(checkHistory(history, registerModel).verdict).toBe('not linearizable');
  });

  it('reports the key, the longest order, and the operations that cannot come next', () => {
    const result = checkHistory(
      [
        did('ann', write(1), 0, 10),
        did('bob', write(2), 5, 30),
        did('cy', read(2), 12, 20),
        did('ann', read(1), 35, 40),
      ],
      registerModel,
    );
    expect(result.verdict === 'not linearizable' && result.explanation.split('\n')).toEqual([
      'x: not linearizable. The longest order has 3 of 4 operations and leads to 2;',
      'none of these can come next: ann read -> 1',
      '1  ann  write 1 -> 1  [============]                                   0 ms to 10 ms',
      '2  bob  write 2 -> 2         [=========================]               5 ms to 30 ms',
      '3  cy   read -> 2                         [=====]                      12 ms to 20 ms',
      '!  ann  read -> 1                                            [======]  35 ms to 40 ms',
    ]);
  });

  it('accepts a model with several possible states after an operation', () => {
    const bag: Model<string, BagOp> = {
      initial: '',
      step: (state, { put, taken }) => {
        if (put !== undefined) return [`${state}${put}`, `${put}${state}`];
        return taken !== undefined && state.startsWith(taken) ? [state.slice(1)] : [];
      },
      changesNothing: () => false,
      keyOf: (state) => state,
      describe: (op) => JSON.stringify(op),
    };
    const historyOf = (taken: readonly string[]): HistoryOperation<BagOp>[] =>
      [...['a', 'b', 'c'].map((put) => ({ put })), ...taken.map((one) => ({ taken: one }))].map(
        (op, at) => ({ client: 'a', key: 'k', invokedAtMs: at, returnedAtMs: at + 0.5, op }),
      );
    expect(checkHistory(historyOf(['c', 'a', 'b']), bag).verdict).toBe('linearizable');
    expect(checkHistory(historyOf(['a', 'c', 'b']), bag).verdict).toBe('not linearizable');
  });

  it('is undecided when the search takes too long (linearizability/proven-verdicts)', () => {
    const writes = Array.from({ length: 24 }, (_, at) => did(`c${at}`, write(at + 1), 0, 100));
    const result = checkHistory([...writes, did('r', read(99), 200, 201)], registerModel, 5_000);
    expect(result).toEqual({ verdict: 'undecided', states: 5_001, key: 'x' });
  });
});

interface Shape {
  readonly seed: number;
  readonly clients: number;
  readonly operations: number;
  readonly values: number;
  /** The share of answers that are lost. */
  readonly lost: number;
}

/** The history of a real register, whose clients overlap at random. */
function randomHistory({ seed, clients, operations, values, lost }: Shape): RegisterOperation[] {
  const random = new Prng(seed);
  const freeAtMs = Array.from({ length: clients }, () => 0);
  const requests = Array.from({ length: operations }, () => {
    const client = integerBetween(random, 0, clients - 1);
    const invokedAtMs = (freeAtMs[client] ?? 0) + integerBetween(random, 0, 20) / 2;
    const effectAtMs = invokedAtMs + integerBetween(random, 0, 20) / 2 + random.next() / 1_000;
    const returnedAtMs = effectAtMs + integerBetween(random, 0, 20) / 2;
    freeAtMs[client] = returnedAtMs + 0.001;
    return { client, invokedAtMs, effectAtMs, returnedAtMs, op: randomOp(random, values) };
  }).sort((a, b) => a.effectAtMs - b.effectAtMs);
  let state = registerModel.initial;
  return requests.map(({ client, invokedAtMs, returnedAtMs, op }) => {
    const answered = answer(op, state);
    const isLost = random.next() < lost;
    if (!isLost || random.next() < 0.5) [state = 0] = registerModel.step(state, answered);
    return did(`c${client}`, isLost ? op : answered, invokedAtMs, isLost ? null : returnedAtMs);
  });
}

function randomOp(random: Random, values: number): RegisterClientOp {
  const kind = pick(random, ['write', 'read', 'read', 'swap'] as const);
  if (kind === 'read') return read(0);
  const value = integerBetween(random, 1, values);
  return kind === 'write' ? write(value) : swap(integerBetween(random, 0, values), value, null);
}

function answer(op: RegisterClientOp, state: number): RegisterClientOp {
  if (op.kind === 'read') return read(state);
  if (op.change.kind !== 'swap') return op;
  return swap(op.change.expected, op.change.value, op.change.expected === state);
}

const shape = (operations: number, lost: number, clients = 6) =>
  fc.record({
    seed: fc.integer({ min: 0, max: 2 ** 31 }),
    clients: fc.integer({ min: 1, max: clients }),
    operations: fc.integer({ min: 0, max: operations }),
    values: fc.integer({ min: 1, max: 4 }),
    lost: fc.constantFrom(0, lost),
  });

describe('a random history', () => {
  it('of a real register is linearizable', async () => {
    await fc.assert(
      fc.property(shape(120, 0.05), (made) => {
        expect(checkHistory(randomHistory(made), registerModel).verdict).toBe('linearizable');
      }),
      { numRuns: 2_000 },
    );
  });

  it('gets the same verdict from a search that tries every order', async () => {
    const found = { linearizable: 0, 'not linearizable': 0, undecided: 0 };
    const value = fc.integer({ min: 0, max: 4 });
    await fc.assert(
      fc.property(shape(6, 0.3, 4), fc.nat(), value, fc.boolean(), (made, at, wrong, isWrong) => {
        const history = randomHistory(made).map((operation, index, { length }) =>
          isWrong && index === at % length ? withWrongAnswer(operation, wrong) : operation,
        );
        const { verdict } = checkHistory(history, registerModel);
        found[verdict] += 1;
        const hasOrder = someOrder(history, registerModel.initial);
        expect(verdict).toBe(hasOrder ? 'linearizable' : 'not linearizable');
      }),
      { numRuns: 8_000 },
    );
    expect(found.linearizable).toBeGreaterThan(1_000);
    expect(found['not linearizable']).toBeGreaterThan(1_000);
  });

  it.each([1, 2, 3])('of 5,000 operations takes few states for each, seed %i', (seed) => {
    const operations = 5_000;
    const history = randomHistory({ seed, clients: 12, operations, values: 5, lost: 0.001 });
    const result = checkHistory(history, registerModel);
    expect(result.verdict).toBe('linearizable');
    expect(result.states).toBeLessThan(10 * operations);
    const at = history.findIndex(
      ({ op, returnedAtMs }, index) =>
        index >= operations / 2 && op.kind === 'read' && returnedAtMs !== null,
    );
    const wrong = history.map((one, index) => (index === at ? withWrongAnswer(one, 77) : one));
    expect(checkHistory(wrong, registerModel).verdict).toBe('not linearizable');
  });
});

/** Another answer than that of the register, or a write of another value. */
function withWrongAnswer(operation: RegisterOperation, value: number): RegisterOperation {
  const { op } = operation;
  if (op.kind === 'read') return { ...operation, op: read(value) };
  if (op.change.kind !== 'swap') return { ...operation, op: write(value) };
  const { expected, value: swapped } = op.change;
  const isMade = op.answer === null ? null : op.answer === 0;
  return { ...operation, op: swap(expected, swapped, isMade) };
}

/**
 * The definition of linearizability: whether some order has all operations that returned, and is
 * possible in time and for the register.
 */
function someOrder(left: readonly RegisterOperation[], state: number): boolean {
  if (left.every(({ returnedAtMs }) => returnedAtMs === null)) return true;
  return left.some((next) => {
    const rest = left.filter((other) => other !== next);
    const isLate = rest.some(({ returnedAtMs }) => (returnedAtMs ?? Infinity) < next.invokedAtMs);
    return !isLate && registerModel.step(state, next.op).some((after) => someOrder(rest, after));
  });
}
