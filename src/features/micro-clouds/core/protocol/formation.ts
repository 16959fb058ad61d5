/**
 * What Tendril's processes send each other about one formation of a cluster (ADR 0025). `home` is
 * the orchestrator that has the nodes, and `cluster` the one that is formed. At first, the founder
 * is the cluster.
 *
 * Two requests are left out, because they fit at any time: a node asks its home for its formation,
 * or reports a problem. The answers of requests are left out too.
 */
import { attempt, type Protocol, parallel } from './protocol.ts';

/**
 * Orchestrators repeat a formation on each new connection, and nodes repeat a request until it is
 * answered. If the cluster has to change, or takes too long, its home sends a newer formation. Each
 * participant gives up the old one when it hears of that.
 */
export function formationProtocol(members: readonly string[]): Protocol {
  return [
    attempt(
      [
        'home → cluster: formation+',
        'cluster → home: founded+',
        parallel(
          ...members.map(
            (member): Protocol => [
              `home → ${member}: formation+`,
              `${member} → cluster: join+`,
              `cluster → ${member}: formation+`,
            ],
          ),
        ),
        'cluster → home: complete+',
      ],
      [
        // A node may hear of it from its cluster, from its home, or from both.
        parallel(
          [
            'home → cluster: newer+',
            parallel(...members.map((member): Protocol => [`cluster → ${member}: newer+`])),
          ],
          ...members.map((member): Protocol => [`home → ${member}: newer+`]),
        ),
      ],
    ),
  ];
}
