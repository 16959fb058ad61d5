/** Makes the copy of an orchestrator on which a rehearsal runs. */
import { Prng } from '../../../core/base/prng.ts';
import type { OrchestratorContext } from '../../../core/orchestrator/context.ts';
import type { Orchestrator } from '../../../core/orchestrator/orchestrator.ts';
import { maintenance } from '../../../services/maintenance/core/feature.ts';
import { sites } from '../../../services/sites/core/feature.ts';
import { toSiteReport } from '../../../services/sites/core/message-fields.ts';
import { SiteIndex } from '../../../services/sites/core/site-index.ts';
import { waves } from '../../../services/waves/core/controller.ts';
import { planLimits } from './limits.ts';

class OwnContext {
  readonly context: OrchestratorContext;

  constructor(context: OrchestratorContext) {
    this.context = context;
  }
}

export function contextOf(core: Orchestrator): OrchestratorContext {
  return core.local(OwnContext).context;
}

/** How many children share a turn at least, so that a rollout fits into `planLimits.planTurns`. */
export function childrenPerTurn({ state }: Orchestrator): number {
  return Math.ceil(state.children.size / planLimits.planTurns);
}

export function* forkCore(
  live: Orchestrator,
  nowMs: number,
  isPaced: boolean,
): Generator<void, Orchestrator> {
  const clusters = [...live.state.children.values()].flatMap(({ record }) =>
    record.kind === 'cluster' ? record.name : [],
  );
  const build = live.fork(nowMs, {
    // The others would start scheduled tasks and form clusters as the days pass.
    controllers: [sites, maintenance, waves],
    minParallel: isPaced || clusters.length === 0 ? childrenPerTurn(live) : Infinity,
    hasPolicyModule: false,
    entriesPerSnapshot: Infinity,
    random: new Prng(1),
  });
  yield;
  const copy = build();
  for (const child of clusters) {
    yield;
    const statuses = [...live.local(SiteIndex).statusesOf(child)];
    const reports = statuses.map(([path, status]) => toSiteReport(path, status, nowMs));
    copy.local(SiteIndex).replaceAll(child, reports);
  }
  return copy;
}
