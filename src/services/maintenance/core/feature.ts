/**
 * Passes maintenance windows down the tree, and wakes the reconciler when a hold ends.
 *
 * Invariant:
 *  - maintenance/windows-first: A site commits its windows before any assignment that was made
 *    after they were declared.
 */
import { isEqual } from '../../../core/base/equal.ts';
import type { DesiredMessage } from '../../../core/model/messages/messages.ts';
import type { ObservedChild } from '../../../core/orchestrator/children/observed-child.ts';
import type { OrchestratorContext } from '../../../core/orchestrator/context.ts';
import type { FeatureController, OrchestratorFeature } from '../../../core/orchestrator/feature.ts';
import type { AppliedChanges } from '../../../core/orchestrator/state/changes.ts';
import { SITE_KIND } from '../../sites/core/schema.ts';
import { HoldWatch } from './holds.ts';
import type { SiteSchedules } from './message-fields.ts';
import { MaintenanceState, ownScheduleOf, schedulesByChild } from './schedules.ts';
import { SiteClock } from './site-clock.ts';

export type MaintenanceCommand =
  | { readonly type: 'inheritSchedules'; readonly schedules: SiteSchedules }
  | { readonly type: 'noteClockSkew'; readonly isSkewed: boolean };

export const maintenance: OrchestratorFeature<MaintenanceCommand> = {
  rules: {},
  commands: {
    inheritSchedules(state, { schedules }, _atMs, changes) {
      const stored = state.part(MaintenanceState);
      for (const path of [...stored.schedules, ...schedules].flatMap(({ sites }) => sites))
        if (path !== '') changes.changedResources.add(`${SITE_KIND}/${path}`);
      stored.schedules = schedules;
    },
    noteClockSkew(state, { isSkewed }) {
      state.part(MaintenanceState).isClockSkewed = isSkewed;
    },
  },
  createController: (context) => new MaintenanceController(context),
};

class MaintenanceController implements FeatureController {
  readonly #context: OrchestratorContext;
  readonly #watch: HoldWatch;
  readonly #sent = new WeakMap<ObservedChild, SiteSchedules>();
  /** What each child should have. Null after a Site has changed. */
  #wanted: ReadonlyMap<string, SiteSchedules> | null = null;
  /** The children that may have to be sent new schedules. */
  readonly #touched = new Set<string>();
  /** The parent's schedules, until they are proposed. */
  #received: SiteSchedules | null = null;
  /** The last proposal, which may not have been committed yet. */
  #proposed: SiteSchedules | null = null;

  constructor(context: OrchestratorContext) {
    this.#context = context;
    this.#watch = context.local(HoldWatch);
  }

  get isAnyDue(): boolean {
    return this.#received !== null || this.decide() !== null;
  }

  decide(): MaintenanceCommand | null {
    const { local, parentContact, state } = this.#context;
    if (!parentContact.isCurrent || !ownScheduleOf(state)) return null;
    const { isSkewed } = local(SiteClock);
    const isKnown = isSkewed === null || isSkewed === state.part(MaintenanceState).isClockSkewed;
    return isKnown ? null : { type: 'noteClockSkew', isSkewed };
  }

  timePassed(): void {
    this.#watch.refresh();
  }

  desiredReceived({ schedules }: DesiredMessage): void {
    if (!schedules) return;
    const stored = this.#context.state.part(MaintenanceState).schedules;
    const isKnown = isEqual(schedules, stored) && isEqual(schedules, this.#proposed ?? stored);
    this.#received = isKnown ? null : schedules;
  }

  /** maintenance/windows-first */
  takeCommandForSettings(): MaintenanceCommand | null {
    const schedules = this.#received;
    this.#proposed = schedules ?? this.#proposed;
    this.#received = null;
    return schedules && { type: 'inheritSchedules', schedules };
  }

  leadershipChanged(): void {
    const { clock, leadership, parentContact } = this.#context;
    if (leadership.leads) parentContact.expectReturn(clock.steadyMs);
    // Another leader gets the schedules in its own session, and they may be newer.
    else if (leadership.leader !== null) this.#received = null;
  }

  entryApplied({ changedResources }: AppliedChanges): void {
    for (const resource of changedResources) {
      const [kind, child = ''] = resource.split('/');
      if (kind !== SITE_KIND) continue;
      this.#wanted = null;
      this.#touched.add(child);
    }
  }

  stateRestored(): void {
    this.#wanted = null;
  }

  checkChildren(): readonly string[] {
    const { children } = this.#context.observations;
    const due = [...this.#touched].filter((child) => this.#findUnsent(child, children.get(child)));
    this.#touched.clear();
    return due;
  }

  takeSettingsFor(child: string, link: ObservedChild, isGreeting: boolean) {
    if (isGreeting) this.#sent.delete(link);
    const schedules = this.#findUnsent(child, link);
    if (schedules) this.#sent.set(link, schedules);
    return schedules && { schedules };
  }

  #findUnsent(child: string, link: ObservedChild | undefined): SiteSchedules | null {
    const { state } = this.#context;
    if (!link || state.children.get(child)?.record.kind !== 'cluster') return null;
    this.#wanted ??= schedulesByChild(state);
    const wanted = this.#wanted.get(child) ?? [];
    return isEqual(wanted, this.#sent.get(link)) ? null : wanted;
  }
}
