/**
 * Tracks when each formed cluster last made progress, meaning a change in what it still lacks. A
 * slow machine may need most of the timeout for one member, so every change restarts the timeout.
 */
import { type FormationView, reportOfCluster } from './child-formations.ts';
import { Formations } from './formations.ts';

export class FormationProgress {
  /**
   * What each cluster lacked at the last check, and since when. A new leader starts from scratch.
   */
  readonly #lacking = new Map<string, { readonly what: string; readonly sinceMs: number }>();

  /** Returns when the cluster last made progress, or 0 if that is unknown. */
  lastChangeMs(cluster: string): number {
    return this.#lacking.get(cluster)?.sinceMs ?? 0;
  }

  update(context: FormationView, nowMs: number): void {
    const { clusters } = context.state.part(Formations);
    for (const name of this.#lacking.keys()) if (!clusters.has(name)) this.#lacking.delete(name);
    for (const [name, { formation, isSettled }] of clusters) {
      const { meetingPoint, number } = formation;
      const report = reportOfCluster(context, name);
      const what = `${number} ${meetingPoint?.url} ${report?.number} ${report?.missing.length}`;
      if (isSettled) this.#lacking.delete(name);
      else if (this.#lacking.get(name)?.what !== what)
        this.#lacking.set(name, { what, sinceMs: nowMs });
    }
  }
}
