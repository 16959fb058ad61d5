/**
 * Makes plans for users, and rehearses for the parent (ADR 0027).
 *
 * A plan first releases the version to all sites at once, which asks them in parallel. If no site
 * has a problem or a window, the order makes no difference. Otherwise a second pass takes turns.
 */

import { mapInLanes } from '../../../async/map-in-lanes.ts';
import type { Principal } from '../../../core/access/principal.ts';
import type { Result } from '../../../core/base/result.ts';
import { CodedError } from '../../../core/model/errors.ts';
import type { ClientRequest, RequestRefusal } from '../../../core/model/requests.ts';
import type { Orchestrator } from '../../../core/orchestrator/orchestrator.ts';
import type { RequestResult } from '../../../core/orchestrator/state/changes.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { type ContentSizes, countMissingBytes, keyOfContent } from '../core/downloads.ts';
import { childrenPerTurn, contextOf } from '../core/fork.ts';
import { planLimits } from '../core/limits.ts';
import { addProblem, outcomeAt } from '../core/outcomes.ts';
import type { PlanQuery, PlanResult } from '../core/query.ts';
import { findAppliedServices, PlannedRollouts, type WavePlace } from '../core/rollouts.ts';
import type {
  FleetPlan,
  PlannedFailure,
  RehearsalRequest,
  RehearsalResponse,
  RehearsedSite,
  SiteContent,
} from '../core/schema.ts';
import { mayReadService, visibleOutcome } from '../core/visibility.ts';
import { type PlanPass, PlanRun, type PlanRunComponents } from './plan-run.ts';

export interface PlannerComponents extends PlanRunComponents {
  /** Checks a request against the copy as `apply` would, and resolves to the request to commit. */
  readonly prepare: (
    copy: Orchestrator,
    request: ClientRequest,
  ) => Promise<Result<ClientRequest, RequestRefusal>>;
  /** The requests that the leader would submit by itself once the user's are committed. */
  readonly followUp: (state: OrchestratorState, run: PlanRun) => Promise<ClientRequest[]>;
  /** Once `signal` has aborted, resolves to null instead of waiting for a registry. */
  readonly measure: (
    content: SiteContent,
    state: OrchestratorState,
    signal: AbortSignal,
  ) => Promise<ContentSizes | null>;
}

interface Prediction {
  readonly state: OrchestratorState;
  readonly results: readonly RequestResult[];
  readonly sites: readonly RehearsedSite[];
  readonly failures: readonly PlannedFailure[];
  readonly places: ReadonlyMap<string, WavePlace>;
  readonly maxParallel: number;
  readonly notes: readonly string[];
}

/** A defect in a rehearsal only rejects its promise, because the live core takes no part in it. */
export class Planner {
  readonly #components: PlannerComponents;
  /** The users whose plans are running. The parent has its own slots, which they cannot take. */
  readonly #users = new Set<string>();
  readonly #rehearsals = new Set<RehearsalRequest>();

  constructor(components: PlannerComponents) {
    this.#components = components;
  }

  async plan(query: PlanQuery, signal: AbortSignal): Promise<PlanResult> {
    const { name } = query.principal.identity ?? query.principal;
    if (this.#users.has(name))
      throw new CodedError('limit_reached', `another plan of ${name} is running; try again`);
    return this.#admit(this.#users, name, async () => {
      const run = new PlanRun(this.#components, planLimits.planMs, signal);
      const survey = await this.#predict(run, query, false);
      const dependsOnOrder =
        survey.maxParallel < survey.sites.length - 1 &&
        (survey.failures.length > 0 ||
          survey.sites.some((one) => one.problems.length > 0 || one.windowClosesAtMs));
      const prediction = dependsOnOrder ? await this.#takeTurns(run, query, survey) : survey;
      const plan = await run.withDeadline((ended) =>
        this.#present(prediction, query.principal, ended),
      );
      return { results: prediction.results, plan };
    });
  }

  rehearse(request: RehearsalRequest, signal: AbortSignal): Promise<RehearsalResponse> {
    return this.#admit(this.#rehearsals, request, async () => {
      const run = new PlanRun(this.#components, request.withinMs, signal);
      const pass = await run.begin(request);
      await run.finish(pass);
      return { reports: pass.rehearsal.reports, sites: pass.outcomes.list() };
    });
  }

  async #admit<Holder, Value>(
    slots: Set<Holder>,
    holder: Holder,
    work: () => Promise<Value>,
  ): Promise<Value> {
    const { areChildrenKnown, state } = this.#components.core;
    const { concurrentPlans, planInstances } = planLimits;
    if (slots.size >= concurrentPlans)
      throw new CodedError(
        'limit_reached',
        `${state.name} is computing ${concurrentPlans} other plans; try again`,
      );
    if (state.instances.size > planInstances)
      throw new CodedError(
        'limit_reached',
        `${state.name} has more than ${planInstances} instances, too many for a plan`,
      );
    if (!areChildrenKnown && state.children.size > 0)
      throw new CodedError('unavailable', `${state.name} is waiting for its children to reconnect`);
    slots.add(holder);
    try {
      return await work();
    } finally {
      slots.delete(holder);
    }
  }

  async #predict(
    run: PlanRun,
    { lose, now, principal, requests }: PlanQuery,
    isPaced: boolean,
  ): Promise<Prediction> {
    const pass = await run.begin({ messages: [], lose, isPaced });
    const { outcomes, rehearsal } = pass;
    const { state } = rehearsal.core;
    const views = () => rehearsal.core.viewContext(rehearsal.context.nowMs);
    const results = await this.#submit(run, pass, requests);
    await this.#submit(run, pass, await this.#components.followUp(state, run));
    const rollouts = new PlannedRollouts(views, [
      ...outcomes.changedServices,
      ...findAppliedServices(state, requests),
    ]);
    const { maxParallel } = rollouts;
    const places = rollouts.listPlaces((name) => mayReadService(principal, name));
    if (now) await this.#submit(run, pass, rollouts.expedite());
    const notes = new Set<string>();
    for (;;) {
      await run.finish(pass);
      const approvals = await this.#submit(run, pass, rollouts.findApprovals());
      if (!approvals.some((one) => one.ok && one.value.effect !== 'unchanged')) break;
      notes.add('The plan assumes that each approval is given within minutes.');
    }
    if (contextOf(this.#components.core).init.hasPolicyModule)
      notes.add('The policy module was not consulted, and may choose other nodes.');
    const failures = rollouts.listFailures();
    return {
      state,
      results,
      sites: outcomes.list(),
      failures,
      places,
      maxParallel,
      notes: [...notes],
    };
  }

  async #submit(run: PlanRun, { rehearsal }: PlanPass, requests: readonly ClientRequest[]) {
    const results: RequestResult[] = [];
    for (const request of requests) {
      const prepared = await run.waitFor(() => this.#components.prepare(rehearsal.core, request));
      results.push(prepared.ok ? await run.compute(rehearsal.submit(prepared.value)) : prepared);
    }
    return results;
  }

  async #takeTurns(run: PlanRun, query: PlanQuery, survey: Prediction): Promise<Prediction> {
    const paced = await this.#predict(run, query, true).catch((error: unknown) => {
      if (error instanceof CodedError && error.code === 'timed_out') return null;
      throw error;
    });
    const countUnknown = ({ sites }: Prediction) => sites.filter((one) => one.unknown).length;
    if (!paced || countUnknown(paced) > countUnknown(survey))
      return { ...survey, notes: [...survey.notes, explainPace('all')] };
    const sites = new Map(paced.sites.map((site) => [site.path, site]));
    // A rollout ends at its first failure, but the user needs to know about the later sites too.
    for (const { path, problems } of survey.sites)
      for (const problem of problems) addProblem(outcomeAt(sites, path), problem);
    const perTurn = childrenPerTurn(this.#components.core);
    const notes =
      perTurn > paced.maxParallel ? [...paced.notes, explainPace(perTurn)] : paced.notes;
    return { ...paced, sites: [...sites.values()], notes };
  }

  async #present(
    { failures, notes, places, sites: all, state }: Prediction,
    principal: Principal,
    signal: AbortSignal,
  ): Promise<FleetPlan> {
    const visible = all.flatMap(
      (site) => visibleOutcome(principal, state, site, places.has(site.path || state.name)) ?? [],
    );
    const distinct = new Map(
      visible.flatMap(({ contents }) => contents).map((one) => [keyOfContent(one), one]),
    );
    const sizes = new Map<string, ContentSizes | null>();
    await mapInLanes([...distinct], planLimits.planImages, async ([key, content]) =>
      sizes.set(key, await this.#components.measure(content, state, signal)),
    );
    const sites = visible
      .sort((a, b) => (a.path < b.path ? -1 : 1))
      .map(({ contents, path, ...site }) => ({
        name: path || state.name,
        ...places.get(path || state.name),
        ...site,
        downloadBytes: site.unknown ? null : countMissingBytes(contents, sizes),
      }));
    const closings = sites.flatMap(({ windowClosesAtMs }) => windowClosesAtMs ?? []);
    return {
      sites,
      failures: failures.filter(({ name }) => mayReadService(principal, name)),
      lastWindowClosesAtMs: closings.length > 0 ? Math.max(...closings) : null,
      notes: [...notes],
    };
  }
}

function explainPace(count: number | 'all'): string {
  return `To finish in time, the plan updates ${count} sites at once. The real rollout keeps to update.maxParallel, so it may stop at an earlier site, or need later windows.`;
}
