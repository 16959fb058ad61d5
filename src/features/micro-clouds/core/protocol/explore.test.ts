import { expect, test } from 'vitest';
import { clusterFormation, HEALTH_CHECK, IDEMPOTENCY_CHECK, LIST } from './constellations.ts';
import { formationProtocol } from './formation.ts';
import { attempt, choice, loop, type Protocol, projections } from './protocol.ts';
import { explore } from './testing/explore.ts';

test.each<[string, Protocol, number]>([
  ['G1', HEALTH_CHECK, 11],
  ['G2 with one node', clusterFormation(['pool']), 73],
  ['G2 with two nodes', clusterFormation(['pool1', 'pool2']), 233],
  ['G3', IDEMPOTENCY_CHECK, 47],
  ['G4', LIST, 21],
  ['a formation with two members', formationProtocol(['n1', 'n2']), 21078],
])('%s is safe and can always reach its end', (_name, protocol, states) => {
  expect(explore(projections(protocol))).toEqual({ states, fault: null });
});

test('finds the fault in the local type of nodes that the thesis prints', () => {
  const nodes: Protocol = [
    'state ≫ nodes: query',
    loop(
      'nodes → state: resp',
      choice(
        [
          'state → nodes: ids',
          choice(
            ['nodes → state: rsrvd'],
            ['nodes → state: err', 'pool ≫ nodes: nids', 'nodes → state: succ'],
          ),
        ],
        ['state → nodes: query', 'again'],
        [],
      ),
    ),
  ];
  const localTypes = { ...projections(clusterFormation(['pool'])), nodes };
  expect(explore(localTypes).fault).toMatchInlineSnapshot(`
    "1. user sends query to state
    2. state receives query from user
    3. state sends query to nodes
    4. nodes receives query from state
    5. nodes sends resp to state
    6. state receives resp from nodes
    7. state sends resp to user
    8. user receives resp from state
    9. user sends mutate to state
    10. user sends create to state
    11. state receives mutate from user
    12. state receives create from user
    13. state sends ok to user
    14. state sends ids to nodes
    15. nodes receives ids from state
    16. nodes sends rsrvd to state
    17. state receives rsrvd from nodes
    18. state sends ids to sched
    19. sched receives ids from state
    20. sched sends update to pool
    21. pool receives update from sched
    22. pool sends ok to sched
    23. pool sends nids to nodes
    24. sched receives ok from pool
    25. user receives ok from state
    Now the session cannot reach its end:
    - nodes has not received nids from pool
    - state waits for succ from nodes"
  `);
});

test('finds a participant that is not told which branch was chosen', () => {
  const protocol = [
    choice(['a → b: yes', 'a → c: go', 'c → b: done'], ['a → b: no', 'c → b: left']),
  ];
  expect(explore(projections(protocol)).fault).toMatchInlineSnapshot(`
    "1. a sends yes to b
    2. a sends go to c
    3. c sends left to b
    4. b receives yes from a
    Now the session cannot reach its end:
    - c has not received go from a
    - b has not received left from c
    - b waits for done from c"
  `);
});

test('finds a participant that is not told of a timeout', () => {
  const protocol = [attempt(['a → b: ask', 'b → c: ask', 'c → a: answer'], ['a → b: stop'])];
  expect(explore(projections(protocol)).fault).toMatchInlineSnapshot(`
    "1. a sends stop to b
    2. b receives stop from a
    Now the session cannot reach its end:
    - c waits for ask from b"
  `);
});

test('finds a session without end', () => {
  const protocol = [loop('a → b: ping', 'b → a: pong', 'again')];
  expect(explore(projections(protocol)).fault).toMatchInlineSnapshot(`
    "Now the session cannot reach its end:
    - a can send ping to b
    - b waits for ping from a"
  `);
});

test('finds a participant that sends without waiting', () => {
  const protocol = [loop('a → b: more', choice(['again'], ['a → b: last']))];
  expect(() => explore(projections(protocol))).toThrow('"a → b: more" is sent without end');
});

test('branches can begin with the same message', () => {
  const protocol = [
    choice(
      ['a → b: x', 'b → c: start', 'b → c: more'],
      ['a → b: y', 'b → c: start', 'b → c: last'],
    ),
  ];
  expect(explore(projections(protocol)).fault).toBeNull();
});
