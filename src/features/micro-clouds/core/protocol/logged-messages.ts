/** The formation messages that real processes write to their logs, and their check (ADR 0043). */
import * as z from 'zod/mini';
import { unreachable } from '../../../../core/base/assert.ts';
import { formationSchema as formation, formationReportSchema } from '../formation.ts';
import { FormationMonitor } from './formation-monitor.ts';

const node = z.string();
/** The fingerprint of a public key. */
const key = z.string();

export const loggedMessageSchema = z.discriminatedUnion('type', [
  /** An orchestrator sends a formation to the child with this name and key. */
  z.object({
    type: z.literal('formation'),
    from: z.enum(['home', 'cluster']),
    child: z.string(),
    key,
    formation,
  }),
  /** The home responds to a node that has requested its formation. */
  z.object({ type: z.literal('response'), node, formation: z.nullable(formation) }),
  /** `key` belongs to the new cluster. */
  z.object({ type: z.literal('founded'), node, key, formation }),
  z.object({ type: z.literal('join'), node, formation }),
  /** `cluster` is the cluster's first formation number. */
  z.object({ type: z.literal('report'), cluster: z.int(), report: formationReportSchema }),
]);
export type LoggedMessage = z.output<typeof loggedMessageSchema>;

/** Returns the first message that breaks the protocol. `lines` are in the order of sending. */
export function findViolation<Line extends { readonly sent: LoggedMessage }>(
  lines: readonly Line[],
): { readonly line: Line; readonly problem: string } | null {
  const problems: string[] = [];
  const monitor = new FormationMonitor((problem) => problems.push(problem));
  // A node can have another name in its cluster than at its home, but it has the same key.
  const nodes = new Map<string, string>();
  for (const line of lines) {
    const { sent } = line;
    switch (sent.type) {
      case 'formation':
        for (const member of sent.formation.members)
          nodes.set(member.publicKeyFingerprint, member.node);
        monitor.sent(
          sent.from,
          { key: sent.key, machine: nodes.get(sent.key) ?? sent.child },
          sent.formation,
        );
        break;
      case 'response':
        monitor.sentToNode('home', sent.node, sent.formation);
        break;
      case 'founded':
        monitor.founded(sent.node, sent.key, sent.formation);
        break;
      case 'join':
        monitor.joined(sent.node, sent.formation);
        break;
      case 'report':
        monitor.reported(sent.cluster, sent.report);
        break;
      default:
        unreachable(sent);
    }
    const [problem] = problems;
    if (problem !== undefined) return { line, problem };
  }
  return null;
}
