/**
 * The protocols of constellations (c12s, section 4.6): G1 to G4, with the corrections that
 * docs/adr/0048-micro-clouds.md lists. Payloads are left out, because only the order is checked.
 */
import { choice, loop, type Protocol, parallel } from './protocol.ts';

/**
 * G1, the health check: a node reports that it is alive. The cluster state is involved only if the
 * node is in use.
 */
export const HEALTH_CHECK: Protocol = [
  'node ≫ nodes: health_check',
  choice(['nodes ≫ state: active', 'nodes ≫ log: used'], ['nodes ≫ log: free']),
];

/** G2: a user looks for free nodes, and forms a cluster of those in `pool`. */
export function clusterFormation(pool: readonly string[]): Protocol {
  const form: Protocol = [
    'state ≫ sched: ids',
    parallel(
      ...pool.map(
        (node): Protocol => [
          `sched ≫ ${node}: update`,
          `${node} → sched: ok`,
          `${node} ≫ nodes: nids`,
        ],
      ),
    ),
    'nodes → state: succ',
    'state ≫ log: succ',
  ];
  const reserve: Protocol = [
    'user → state: create',
    'state → user: ok',
    'state → nodes: ids',
    choice(['nodes → state: rsrvd', ...form], ['nodes → state: err', 'state ≫ log: err']),
  ];
  return [
    'user ≫ state: query',
    'state ≫ nodes: query',
    loop(
      'nodes → state: resp',
      'state → user: resp',
      choice(
        ['user → state: mutate', ...reserve],
        ['user → state: quit'],
        ['user → state: query', 'state → nodes: query', 'again'],
      ),
    ),
  ];
}

/**
 * G3, the idempotency check: a request that was already carried out changes nothing. The user and
 * the service start out connected.
 */
export const IDEMPOTENCY_CHECK: Protocol = [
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
          'mstorage ≫ istorage: save',
          'istorage → mstorage: saved',
          'mstorage → service: stored',
          'service ≫ sched: ids',
        ],
      ),
    ],
  ),
];

/** G4: a user lists topologies, in detail or in brief (`list*`). */
export const LIST: Protocol = [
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
];
