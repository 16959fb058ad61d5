/** The leader records the labels of each child's first report (labels/one-entry-per-member). */
import { limits } from '../../base/limits/limits.ts';
import { includeUnavailable } from '../../capacity/summaries.ts';
import { claimsOf, type LabelClaims } from '../../model/messages/label-claims.ts';
import type { OrchestratorContext } from '../context.ts';
import type { Decider } from '../rounds.ts';
import type { Command } from '../state/commands.ts';
import { summaryOf } from './node-labels.ts';

export class LabelDecider implements Decider {
  readonly #context: OrchestratorContext;
  /** The children that have changed, and may have made their first report. */
  readonly #due = new Set<string>();

  constructor(context: OrchestratorContext) {
    this.#context = context;
    const { feed, state } = context;
    const note = (child: string) => {
      if (!state.children.get(child)?.confirmedLabels) this.#due.add(child);
    };
    feed.subscribe({
      childChanged: note,
      childrenChanged: () => state.children.keys().forEach(note),
    });
  }

  get isAnyDue(): boolean {
    return this.#findFirstReports().length > 0;
  }

  decide(): Command | null {
    const children = this.#findFirstReports();
    return children.length > 0 ? { type: 'labelsReported', children } : null;
  }

  #findFirstReports(): { child: string; claims: LabelClaims }[] {
    const reports = [];
    let count = 0;
    for (const child of this.#due) {
      const claims = this.#firstClaimsOf(child);
      if (!claims) this.#due.delete(child);
      else reports.push({ child, claims });
      count += claims ? 1 + claims.length : 0;
      if (count >= limits.confirmedLabels) break;
    }
    return reports;
  }

  /** Null unless the child has a session, and describes its nodes for the first time. */
  #firstClaimsOf(child: string): LabelClaims | null {
    const { observations, state } = this.#context;
    const [member, link] = [state.children.get(child), observations.children.get(child)];
    if (!member || member.confirmedLabels || member.record.isRevoked || !link?.session) return null;
    const summary = summaryOf(member, link);
    const groups = summary && !summary.isIncomplete ? includeUnavailable(summary).groups : [];
    return groups.length > 0 ? claimsOf(groups).slice(0, limits.confirmedLabels / 2) : null;
  }
}
