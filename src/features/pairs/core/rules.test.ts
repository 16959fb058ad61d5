import { describe, expect, test } from 'vitest';
import { type BoxFacts, forceTerm, nextStep, reportOf, type Term } from './rules.ts';
import { explore, FAULTS, type ModelOptions } from './testing/model.ts';

const OPTIONS = { timeout: 300_000 };

describe('in every reachable state', OPTIONS, () => {
  // test/long/pairs/rules.test.ts combines more faults in one run.
  test.each<[string, ModelOptions]>([
    ['any one fault', { faults: FAULTS, budget: 1 }],
    ['two power cuts', { faults: ['cut'], budget: 2 }],
    ['partitions and a restored parent', { faults: ['partition', 'restore'], budget: 2 }],
  ])('%s leaves one current writer, and the pair recovers (pairs/one-writer)', (_, options) => {
    const { states, trace } = explore(options);
    expect(trace).toEqual([]);
    expect(states).toBeGreaterThan(10_000);
  });

  test('a forced takeover never costs the other box its writes (pairs/keep-diverged)', () => {
    const options = { faults: ['partition', 'force'], budget: 2, mayDiverge: true } as const;
    expect(explore(options).trace).toEqual([]);
  });
});

describe('the search finds', OPTIONS, () => {
  const lastOf = (options: ModelOptions) => explore(options).trace.at(-1);

  test('the commits that a write cache below DRBD loses (pairs/write-through)', () => {
    expect(lastOf({ faults: ['cut'], budget: 1, hasWriteCache: true })).toBe('a stale box writes');
  });

  test('a stale box that believes its own disk (pairs/open-only-in-sync)', () => {
    const rules: typeof nextStep = (facts) => {
      const { hadGap, mirror, peer, self, term } = facts;
      const believesDisk = hadGap && !peer && mirror.disk === 'good' && term.active !== self;
      return believesDisk ? { do: 'record', term: forceTerm(term, self) } : nextStep(facts);
    };
    expect(lastOf({ faults: ['cut'], budget: 1, rules })).toMatch(/stale box|both boxes/);
  });

  test('a restored parent that grants a term twice (pairs/witness-has-memory)', () => {
    const options = { faults: ['partition', 'restore'], budget: 2, keepsWitnessId: true } as const;
    expect(lastOf(options)).toMatch(/stale box|both boxes/);
  });

  test('an owner that opens a term while it may still write alone', () => {
    const rules: typeof nextStep = (facts) =>
      nextStep({ ...facts, mirror: { ...facts.mirror, mayWriteAlone: false } })?.do === 'record'
        ? nextStep({ ...facts, mirror: { ...facts.mirror, mayWriteAlone: false } })
        : nextStep(facts);
    expect(lastOf({ faults: ['partition'], budget: 2, rules })).toMatch(/stale box|both boxes/);
  });

  test('two writers if the router is the arbiter, which is why it is not the default', () => {
    const options = { faults: ['uplink', 'partition'], budget: 2, offline: 'router' } as const;
    expect(lastOf(options)).toMatch(/stale box|both boxes/);
  });
});

describe('a box', () => {
  const parent = { type: 'parent', witness: 'w' } as const;
  const open: Term = { epoch: 4, active: 1, arbiter: parent };
  const owned: Term = { epoch: 5, active: 1, arbiter: { type: 'active' } };
  const report = { id: 1, term: open, wantsNewTerm: false, hasGoodDisk: true, isLinked: true };
  const peer = { ...report, canServe: true };
  const factsOf = (
    facts: Partial<BoxFacts>,
    mirror: Partial<BoxFacts['mirror']> = {},
  ): BoxFacts => ({
    self: 2,
    term: open,
    peer: null,
    reachable: parent,
    intent: 'serve',
    hadGap: false,
    request: 'none',
    hasWaited: true,
    ...facts,
    mirror: {
      link: 'off',
      disk: 'good',
      isPrimary: false,
      mayWriteAlone: false,
      isPeerCurrent: false,
      isPeerPrimary: false,
      ...mirror,
    },
  });
  const linked = { link: 'connected', isPeerCurrent: true } as const;

  test('disconnects before it asks, and waits first if it is the standby', () => {
    expect(nextStep(factsOf({ hasWaited: false }, { link: 'waiting' }))).toBeNull();
    expect(nextStep(factsOf({}, { link: 'waiting' }))).toEqual({ do: 'disconnect' });
    expect(nextStep(factsOf({}))).toEqual({ do: 'ask' });
  });

  test.each(['partial', 'outdated', 'failed'] as const)(
    'never asks with a disk that is %s',
    (disk) => {
      expect(nextStep(factsOf({}, { disk }))).toEqual({ do: 'connect' });
    },
  );

  test('takes over from a running box whose disk has failed', () => {
    const facts = factsOf({ peer: { ...peer, wantsNewTerm: true, hasGoodDisk: false } });
    expect(nextStep(facts)).toEqual({ do: 'ask' });
  });

  test('gives the other box an owned term at once when its own disk has failed', () => {
    const facts = { self: 1, term: owned, peer: { ...peer, id: 2, term: owned } };
    const mirror = { ...linked, disk: 'failed', isPrimary: true } as const;
    const term = { ...owned, epoch: 6, active: 2 };
    expect(nextStep(factsOf(facts, mirror))).toEqual({ do: 'record', term });
    expect(nextStep(factsOf({ ...facts, term }, mirror))).toEqual({ do: 'reset' });
  });

  test('does not hand over to a disk that it cannot compare with its own', () => {
    const facts = { self: 1, term: owned, hadGap: true, peer: { ...peer, id: 2, term: owned } };
    expect(nextStep(factsOf(facts, { ...linked, disk: 'failed', mayWriteAlone: true }))).toBeNull();
  });

  test('compares its disk with that of a living partner before it starts again as the owner', () => {
    const facts = { self: 1, term: owned, hadGap: true, hasWaited: false };
    const heard = { ...facts, peer: { ...peer, id: 2, term: owned, isLinked: false } };
    const mayWriteAlone = true;
    expect(nextStep(factsOf(facts, { mayWriteAlone }))).toEqual({ do: 'promote' });
    expect(nextStep(factsOf(heard, { mayWriteAlone }))).toEqual({ do: 'connect' });
    expect(nextStep(factsOf(heard, { ...linked, mayWriteAlone, disk: 'outdated' }))).toBeNull();
  });

  test('asks to own the term once the parent is unreachable, and the standby yields', () => {
    const offline = { self: 1, reachable: { type: 'active' } } as const;
    const wish = reportOf(factsOf(offline, { ...linked, isPrimary: true }));
    const step = nextStep(factsOf({ peer: { ...peer, ...wish } }, linked));
    expect(step).toEqual({ do: 'record', term: owned });
    expect(nextStep(factsOf({ term: owned }, { link: 'waiting' }))).toBeNull();
  });

  test('does not ask the router after a gap', () => {
    const term = { ...open, arbiter: { type: 'router' } } as const;
    expect(nextStep(factsOf({ term }))).toEqual({ do: 'ask' });
    expect(nextStep(factsOf({ term, hadGap: true }))).toEqual({ do: 'connect' });
  });

  test('keeps the term owned while the standby could not serve', () => {
    const facts = { self: 1, term: owned, peer: { ...peer, id: 2, term: owned, canServe: false } };
    const mirror = { ...linked, isPrimary: true, mayWriteAlone: true };
    expect(nextStep(factsOf(facts, mirror))).toBeNull();
  });
});
