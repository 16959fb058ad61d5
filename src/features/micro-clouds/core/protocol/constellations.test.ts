/**
 * The local types of the thesis, in our notation: of `nodes`, `state?ids` is `state → nodes: ids`,
 * and `pool??nids` is `pool ≫ nodes: nids`.
 */
import { expect, test } from 'vitest';
import { must } from '../../../../core/base/assert.ts';
import { clusterFormation, HEALTH_CHECK, IDEMPOTENCY_CHECK, LIST } from './constellations.ts';
import { LocalState } from './local-state.ts';
import { choice, loop, type Protocol, projections } from './protocol.ts';

type LocalTypes = Readonly<Record<string, Protocol>>;

const healthCheck: LocalTypes = {
  node: ['node ≫ nodes: health_check'],
  nodes: [
    'node ≫ nodes: health_check',
    choice(['nodes ≫ state: active', 'nodes ≫ log: used'], ['nodes ≫ log: free']),
  ],
  state: ['nodes ≫ state: active'],
  log: [choice(['nodes ≫ log: used'], ['nodes ≫ log: free'])],
};

const formation: LocalTypes = {
  user: [
    'user ≫ state: query',
    loop(
      'state → user: resp',
      choice(
        ['user → state: mutate', 'user → state: create', 'state → user: ok'],
        ['user → state: quit'],
        ['user → state: query', 'again'],
      ),
    ),
  ],
  state: [
    'user ≫ state: query',
    'state ≫ nodes: query',
    loop(
      'nodes → state: resp',
      'state → user: resp',
      choice(
        [
          'user → state: mutate',
          'user → state: create',
          'state → user: ok',
          'state → nodes: ids',
          choice(
            [
              'nodes → state: rsrvd',
              'state ≫ sched: ids',
              'nodes → state: succ',
              'state ≫ log: succ',
            ],
            ['nodes → state: err', 'state ≫ log: err'],
          ),
        ],
        ['user → state: quit'],
        ['user → state: query', 'state → nodes: query', 'again'],
      ),
    ),
  ],
  nodes: [
    'state ≫ nodes: query',
    loop(
      'nodes → state: resp',
      choice(
        [
          'state → nodes: ids',
          // Corrected: in the thesis, nodes waits for `nids` after `err`, and not after `rsrvd`.
          choice(
            ['nodes → state: rsrvd', 'pool ≫ nodes: nids', 'nodes → state: succ'],
            ['nodes → state: err'],
          ),
        ],
        ['state → nodes: query', 'again'],
        // Added: nodes is not told that the user quits. The end of the session disconnects it.
        [],
      ),
    ),
  ],
  sched: ['state ≫ sched: ids', 'sched ≫ pool: update', 'pool → sched: ok'],
  pool: ['sched ≫ pool: update', 'pool → sched: ok', 'pool ≫ nodes: nids'],
  log: [choice(['state ≫ log: succ'], ['state ≫ log: err'])],
};

const idempotencyCheck: LocalTypes = {
  user: [choice(['user → service: quit'], ['user → service: create', 'service → user: ok'])],
  service: [
    choice(
      ['user → service: quit'],
      [
        'user → service: create',
        'service → user: ok',
        'service ≫ istorage: try',
        'istorage → service: resp',
        choice(
          ['service ≫ log: done'],
          [
            'service ≫ nodes: ids',
            'nodes → service: rsrvd',
            'service ≫ mstorage: store',
            'mstorage → service: stored',
            'service ≫ sched: ids',
          ],
        ),
      ],
    ),
  ],
  istorage: [
    'service ≫ istorage: try',
    'istorage → service: resp',
    'mstorage ≫ istorage: save',
    'istorage → mstorage: saved',
  ],
  mstorage: [
    'service ≫ mstorage: store',
    'mstorage ≫ istorage: save',
    'istorage → mstorage: saved',
    'mstorage → service: stored',
  ],
  log: ['service ≫ log: done'],
  nodes: ['service ≫ nodes: ids', 'nodes → service: rsrvd'],
  sched: ['service ≫ sched: ids'],
};

const list: LocalTypes = {
  user: [
    choice(
      ['user ≫ state: list', 'state → user: result'],
      ['user ≫ state: list*', 'state → user: result'],
    ),
  ],
  state: [
    choice(
      [
        'user ≫ state: list',
        'state ≫ nodes: query',
        'nodes → state: result',
        'state ≫ log: detail',
        'state → user: result',
      ],
      ['user ≫ state: list*', 'state ≫ log: brief', 'state → user: result'],
    ),
  ],
  nodes: ['state ≫ nodes: query', 'nodes → state: result'],
  log: [choice(['state ≫ log: detail'], ['state ≫ log: brief'])],
};

test.each<[string, Protocol, LocalTypes]>([
  ['G1', HEALTH_CHECK, healthCheck],
  ['G2', clusterFormation(['pool']), formation],
  ['G3', IDEMPOTENCY_CHECK, idempotencyCheck],
  ['G4', LIST, list],
])('the projections of %s are the local types of the thesis', (_name, protocol, printed) => {
  const projected = projections(protocol);
  expect(Object.keys(projected).sort()).toEqual(Object.keys(printed).sort());
  for (const [name, localType] of Object.entries(printed))
    expectSameBehaviour(name, projected[name] ?? [], localType);
});

/** Follows both local types with the same messages. */
function expectSameBehaviour(name: string, projected: Protocol, printed: Protocol): void {
  const start = (remaining: Protocol) => new LocalState(name, { remaining, ignored: [] });
  const pairs = new Map([['', [start(projected), start(printed)]]]);
  // The loop also visits the pairs that it adds.
  for (const pair of pairs.values()) {
    const [ours, theirs] = pair.map(({ canSend, waitsFor, canLeave }) => ({
      canSend: new Set(canSend),
      waitsFor: new Set(waitsFor),
      canLeave,
    }));
    expect(ours).toEqual(theirs);
    for (const message of pair.flatMap(({ canSend, waitsFor }) => [...canSend, ...waitsFor])) {
      const next = pair.map((state) => must(state.after(message), message));
      pairs.set(`${next.map(({ number }) => number)}`, next);
    }
  }
}
