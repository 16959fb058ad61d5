/** Members of formed clusters that have been gone for so long that other nodes replace them. */
import { type FormationView, reportOfCluster } from './child-formations.ts';
import { Formations } from './formations.ts';

/**
 * How long a member may be missing before it is replaced. This is long enough to outlast a reboot
 * or a short power cut.
 */
const LOST_AFTER_MS = 600_000;

export class LostMembers {
  /** How long each member has been missing, by its name at home. A new leader starts from zero. */
  #missingForMs: ReadonlyMap<string, number> = new Map();

  get names(): ReadonlySet<string> {
    const lost = [...this.#missingForMs].filter(([, ms]) => ms >= LOST_AFTER_MS);
    return new Set(lost.map(([node]) => node));
  }

  /**
   * Adds `passedMs` to the time for which each member has been missing. Members of a disconnected
   * cluster are skipped because they may be healthy, and members with a volume because no other
   * node can replace them.
   */
  update(context: FormationView, passedMs: number): void {
    const missing = [...context.state.part(Formations).clusters.keys()].flatMap((cluster) => {
      const { holders, missing: absent = [] } = reportOfCluster(context, cluster) ?? {};
      return absent.filter((node) => !holders?.includes(node));
    });
    this.#missingForMs = new Map(
      missing.map((node) => [node, (this.#missingForMs.get(node) ?? 0) + passedMs]),
    );
  }
}
