/** The leader writes the children's volume reports to the log whenever they change. */

import { limits } from '../../core/base/limits/limits.ts';
import { jsonSizeOf } from '../../core/model/messages/json-size.ts';
import {
  isFullList,
  limitFolders,
  type VolumeReport,
} from '../../core/model/messages/volume-ids.ts';
import type { ObservedChild } from '../../core/orchestrator/children/observed-child.ts';
import type { OrchestratorContext } from '../../core/orchestrator/context.ts';
import type { Decider } from '../../core/orchestrator/rounds.ts';
import type { Command } from '../../core/orchestrator/state/commands.ts';
import { claimOn } from '../../core/orchestrator/state/queries.ts';
import type { DataRecord } from './data-table.ts';
import { type ChildVolumes, isNews } from './reports.ts';

/** Once a log entry has this many volume reports, the remaining children go into a later entry. */
const REPORTS_PER_ENTRY = 1_000;
const NONE: readonly VolumeReport[] = [];

export class VolumeDecider implements Decider {
  readonly #context: OrchestratorContext;
  /** The reports and records that agreed at the last check, so that an idle check is cheap. */
  readonly #agreed = new WeakMap<
    ObservedChild,
    { readonly reports: readonly VolumeReport[]; readonly records: readonly DataRecord[] }
  >();
  #isDue = false;
  /** The next entry begins after this child, so that no child can fill every entry. */
  #lastChild: string | undefined;

  constructor(context: OrchestratorContext) {
    this.#context = context;
  }

  /**
   * Whether any volume reports still need to be recorded. With on-demand leadership, another
   * replica may have recorded them in the meantime.
   */
  get isAnyDue(): boolean {
    return this.#isDue && this.#findChanges().length > 0;
  }

  decide(): Command | null {
    if (!this.#isDue) return null;
    this.#isDue = false;
    const children = this.#findChanges();
    this.#lastChild = children.at(-1)?.child;
    const referenceMs = this.#context.referenceClock.nowMs;
    return children.length > 0 ? { type: 'volumesReported', children, referenceMs } : null;
  }

  recheck(): void {
    this.#isDue = this.#findChanges().length > 0;
  }

  #findChanges(): readonly ChildVolumes[] {
    const { leadership, observations, state } = this.#context;
    const changes: ChildVolumes[] = [];
    let count = 0;
    let bytes = 0;
    const links = [...observations.children];
    const start = links.findIndex(([child]) => child === this.#lastChild) + 1;
    for (const [child, link] of start === 0
      ? links
      : [...links.slice(start), ...links.slice(0, start)]) {
      const hasLeft = claimOn(state, child)?.isMember === true;
      if ((link.session === null || link.isRecovering) && !hasLeft) continue;
      // A replica's report from an earlier term may lack a volume that the log already has.
      const term = link.via === null ? leadership.term : observations.peerReportTerms.get(link.via);
      if (term !== leadership.term && !hasLeft) continue;
      const reports = (hasLeft ? NONE : link.volumes) ?? NONE;
      const records = state.volumes.recordsAt(child);
      const agreed = this.#agreed.get(link);
      if (agreed?.reports === reports && agreed.records === records) continue;
      const reported = { child, reports, ...(isFullList(reports) && { isPartial: true as const }) };
      const limited = isNews(state, reported) ? limitFolders(reports) : null;
      const size = limited ? jsonSizeOf(limited) : 0;
      if (limited && size <= limits.volumeEntryBytes) {
        bytes += size;
        if (bytes > limits.volumeEntryBytes) break;
        changes.push({ ...reported, reports: limited });
        count += 1 + reports.length;
      } else this.#agreed.set(link, { reports, records });
      if (count >= REPORTS_PER_ENTRY) break;
    }
    return changes;
  }
}
