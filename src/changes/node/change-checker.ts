/**
 * Previews a change, or checks it before it goes to the log. If its parts can affect each other, it
 * is tried on a copy of the orchestrator, with the code that the log will run.
 */

import { setImmediate as nextTurn } from 'node:timers/promises';
import { must } from '../../core/base/assert.ts';
import { limits } from '../../core/base/limits/limits.ts';
import { refused } from '../../core/base/result.ts';
import type { ApplyChange, ClientRequest } from '../../core/model/requests.ts';
import type { Orchestrator } from '../../core/orchestrator/orchestrator.ts';
import { refuseRequest } from '../../core/orchestrator/requests/request-handler.ts';
import { apply } from '../../core/orchestrator/state/apply.ts';
import type { RequestResult } from '../../core/orchestrator/state/changes.ts';
import type { OrchestratorState } from '../../core/orchestrator/state/state.ts';
import { childView } from '../../core/orchestrator/views/views.ts';
import {
  RequestChecker,
  type RequestCheckerComponents,
} from '../../drivers/orchestrator/request-checker.ts';
import { partsOf } from '../../services/applications/core/member-requests.ts';
import { withAffected } from '../core/affected.ts';
import { answerOf, basisOf, deservesRetry, hasChanged, NOT_TRIED } from '../core/apply-change.ts';
import type { ChangeQuery, PreviewedChange } from '../core/change.ts';
import { describeHarm, isAccepted, refuseHarms } from '../core/consent.ts';
import { findEffects, type SiteEffect } from '../core/effects.ts';
import { describeUnconverted, findHarms, type Harm } from '../core/harms.ts';
import { isKept } from '../core/lost-data.ts';
import { listSitesAt } from '../core/next-services.ts';

type ChangeCheckerComponents = Omit<RequestCheckerComponents, 'children'>;

interface Trial {
  /** The copy with the change, or the orchestrator itself. */
  readonly core: Orchestrator;
  readonly change: ApplyChange;
  readonly results: readonly RequestResult[];
  readonly services: readonly Set<string>[];
  /** What an unchanged service would seem to do is the rest of an earlier change. */
  readonly changed: ReadonlySet<string>;
  readonly unchecked: readonly Harm[];
}

export class ChangeChecker {
  readonly #components: ChangeCheckerComponents;

  constructor(components: ChangeCheckerComponents) {
    this.#components = components;
  }

  async preview(query: ChangeQuery): Promise<PreviewedChange> {
    const { state } = this.#components.driver.core;
    const basis = basisOf(state, query.parts);
    const trial = await this.#try(query, true);
    const { core, results, services } = trial;
    if (!results.every(({ ok }) => ok)) return { basis, results, services, effects: [], harms: [] };
    const harms = this.#findHarms(trial).filter((one) => !isAccepted(one, query.accepted));
    const effects: SiteEffect[][] = [];
    for (const key of trial.changed) {
      await nextTurn();
      const service = core.state.services.get(key);
      if (service) effects.push(findEffects(state, core.state, service, this.#placesIn(core)));
    }
    return { basis, results, services, effects: effects.flat(), harms: harms.map(describeHarm) };
  }

  /** Calls `propose` unless the change is refused. */
  async submit(
    query: ChangeQuery,
    propose: (request: ClientRequest, part?: number) => Promise<RequestResult>,
  ): Promise<RequestResult> {
    const startedMs = this.#components.clock.nowMs();
    const trial = await this.#try(query, false);
    if (!trial.results.every(({ ok }) => ok)) return answerOf(trial.results);
    const harms = this.#findHarms(trial);
    const open = harms.filter((one) => !isAccepted(one, query.accepted));
    if (open.length > 0) return refused(refuseHarms(open));
    const { state } = this.#components.driver.core;
    if (countWork(trial) > limits.changeWork) {
      const { basis, parts } = trial.change;
      if (basis !== undefined && basis !== basisOf(state, parts))
        return refuseRequest('changed_since_preview', '');
      const results: RequestResult[] = [];
      for (const [at, part] of parts.entries()) results.push(await propose(part, at));
      return withAffected(answerOf(results), trial.core.state, trial.services, startedMs);
    }
    // The log cannot see placements, so it may find other harms in place of an accepted stop.
    const logged = harms.length > 0 ? findHarms(state, trial.change, null) : [];
    const accepted = logged.map(({ name, sites }) => ({ name, sites }));
    const retired = harms.filter((one) => isAccepted(one, query.retired ?? []));
    const followUps = [...(trial.change.followUps ?? []), ...listRetirements(state, retired)];
    return propose({ ...trial.change, followUps, ...(accepted.length > 0 && { accepted }) });
  }

  #findHarms({ change, core, unchecked }: Trial) {
    const { state } = this.#components.driver.core;
    return [...findHarms(state, change, this.#placesIn(core)), ...unchecked];
  }

  #placesIn(core: Orchestrator) {
    return core.findPlaces(this.#components.clock.nowMs());
  }

  async #try(query: ChangeQuery, isDryRun: boolean): Promise<Trial> {
    const { clock, driver, hooks } = this.#components;
    const { changeCount: triedAt } = driver.core.state;
    const requests = [...query.parts, ...listAdoptions(driver.core.state, query)];
    const isIndirect = requests.some((part) => reachesInstances(driver.core.state, part));
    const isCopied = isDryRun || isIndirect || requests.length > 1;
    const core = isCopied ? await this.#copy() : driver.core;
    const views = () => core.viewContext(clock.nowMs());
    const children = () => [...core.state.children.keys()].map((name) => childView(name, views()));
    const checker = new RequestChecker({ ...this.#components, driver: { core }, children }, null);
    const changed = new Set<string>();
    const tryPart = async (part: ClientRequest) => {
      const services = new Set(
        partsOf(part).flatMap((one) => (one.type === 'applyService' ? one.name : [])),
      );
      const refusal = checker.precheck(part);
      const prepared =
        refusal && !refusal.ok ? refusal : await checker.prepare(part, isDryRun, requests);
      if (!prepared.ok) return { request: part, services, result: prepared };
      const request = prepared.value;
      if (!isCopied) return { request, services, result: NOT_TRIED };
      const command = { type: 'request', request, rights: query.rights } as const;
      const { answer, changedServices } = apply(core.state, { command, atMs: clock.nowMs() });
      await nextTurn(); // a large change must not delay heartbeats
      const result = must(answer, 'an answer');
      for (const key of hasChanged(result) ? services.union(changedServices) : changedServices)
        changed.add(key);
      return { request, services: services.union(changedServices), result };
    };
    const tried = [];
    for (const [at, part] of requests.entries()) {
      query.beforePart?.(at, views(), driver.core.state);
      tried.push(await tryPart(part));
    }
    for (const [at, { result }] of tried.entries())
      if (deservesRetry(result, at, tried)) tried[at] = await tryPart(must(requests[at], 'a part'));
    const conversions: ClientRequest[] = [];
    const unchecked: Harm[] = [];
    for (const feature of isIndirect && tried.every(({ result }) => result.ok) ? hooks : [])
      for (const [name, due] of (await feature.findConversions?.(core.state)) ?? []) {
        const conversion = due && (await tryPart(due.request));
        if (due?.warning) query.warn?.(name, due.warning);
        if (conversion?.result.ok) conversions.push(conversion.request);
        else unchecked.push(...describeUnconverted(core.state, name));
        for (const one of tried.filter(({ request }) => isSetting(request)))
          for (const key of conversion?.services ?? []) one.services.add(key);
      }
    const { basis, inactive } = query;
    const parts = tried.map(({ request }) => request);
    return {
      core,
      changed,
      unchecked,
      change: { type: 'applyChange', parts, followUps: conversions, inactive, basis, triedAt },
      results: tried.map(({ result }) => result),
      services: tried.map(({ services }) => services),
    };
  }

  async #copy(): Promise<Orchestrator> {
    const { clock, driver } = this.#components;
    const init = { controllers: [], hasPolicyModule: false, entriesPerSnapshot: Infinity };
    const build = driver.core.fork(clock.nowMs(), init);
    await nextTurn();
    return build();
  }
}

/** A changed setting visits all sites for each service that uses it. The first is unavoidable. */
function countWork({ change, core: { state }, services }: Trial): number {
  const updates = change.parts.flatMap(
    (part, at) => (part.type === 'applyResource' && services[at]?.size) || [],
  );
  const sites = Math.max(state.children.size, state.countResources('Site'));
  return updates.slice(1).reduce((sum, count) => sum + count * sites, 0);
}

function listRetirements(state: OrchestratorState, harms: readonly Harm[]): ClientRequest[] {
  return harms.flatMap(({ name: harm, sites }) => {
    const volume = harm.startsWith('data:') ? harm.slice('data:'.length) : '/';
    const [owner = '', name = ''] = volume.split('/');
    const isCovered = (child: string) =>
      listSitesAt(state, child).some((site) => sites.includes(site || state.name));
    const children = new Set(state.volumes.named(volume).map(({ child }) => child));
    return [...children]
      .filter(isCovered)
      .map((child) => ({ type: 'acceptVolumeLoss', owner, name, child }) as const);
  });
}

function listAdoptions({ volumes }: OrchestratorState, { renames = [] }: ChangeQuery) {
  return renames
    .filter(({ from, to }) =>
      volumes.named(from).some((one) => isKept(one) && !one.aliases?.includes(to)),
    )
    .map((rename) => ({ type: 'adoptVolume', ...rename }) as const);
}

function isSetting(part: ClientRequest): part is ClientRequest & { kind: string; name: string } {
  return 'kind' in part && (part.kind === 'Site' || part.kind === 'ValueSet');
}

/** Whether the part can change what runs through labels or values, which only a copy shows. */
function reachesInstances(state: OrchestratorState, part: ClientRequest): boolean {
  if (part.type === 'labelNode') return state.countOn(part.node) > 0;
  return isSetting(part) && state.services.values().some((one) => one.declared?.sitePatches);
}
