/**
 * The messages that Tendril's processes exchange about one formation of a cluster (ADR 0048).
 * `home` is the orchestrator that owns the nodes, and `cluster` is the one being formed. Initially,
 * the founder is the cluster.
 *
 * Two requests are omitted because they are valid at any time: a node querying its home for its
 * formation, and a node reporting a problem. Responses are omitted too.
 */
import { attempt, type Protocol, parallel } from './protocol.ts';

/**
 * Orchestrators resend a formation on each new connection, and nodes repeat a request until they
 * get a response. If the cluster has to change or takes too long, its home sends a newer formation,
 * and each participant abandons the old one on receiving it.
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
        // A node may be notified by its cluster, by its home, or by both.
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
