/**
 * When there was last a change in what each formed cluster lacks. A slow machine may need most of
 * the timeout for one member, so the timeout begins again with each change.
 */
import { type FormationView, reportOfCluster } from './child-formations.ts';

export class FormationProgress {
  /** By cluster: what it lacked last, and since when. A new leader begins again. */
  readonly #lacking = new Map<string, { readonly what: string; readonly sinceMs: number }>();

  /** 0: nothing is known. */
  lastChangeMs(cluster: string): number {
    return this.#lacking.get(cluster)?.sinceMs ?? 0;
  }

  update(context: FormationView, nowMs: number): void {
    const { clusters } = context.state.formations;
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
