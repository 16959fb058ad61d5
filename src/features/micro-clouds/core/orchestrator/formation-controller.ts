/**
 * The leader's decisions about formed clusters: at the home of their nodes, and in a formed cluster
 * itself. As for services (orchestrator/one-round-in-flight), one round is in flight at a time.
 */

import { isEqual } from '../../../../core/base/equal.ts';
import type { DesiredMessage } from '../../../../core/model/messages/messages.ts';
import type { ObservedChild } from '../../../../core/orchestrator/children/observed-child.ts';
import type { OrchestratorContext } from '../../../../core/orchestrator/context.ts';
import type { ControllerInput } from '../../../../core/orchestrator/contract.ts';
import type { FeatureController } from '../../../../core/orchestrator/feature.ts';
import type { AppliedChanges } from '../../../../core/orchestrator/state/changes.ts';
import type { Command } from '../../../../core/orchestrator/state/commands.ts';
import { type Formation, isNewer } from '../formation.ts';
import { decideOwnFormation } from '../formed-cluster/decide-own-formation.ts';
import { FormationSessions } from '../formed-cluster/formation-sessions.ts';
import { decideCleanup, type FormationCleanupStep } from './cleanup.ts';
import { decideFormations } from './decide-formations.ts';
import { FormationProgress } from './formation-progress.ts';
import { isOpen } from './formation-records.ts';
import type { FormationStep } from './formation-steps.ts';
import { Formations } from './formations.ts';
import { LostMembers } from './lost-members.ts';
import { ScalingWatch } from './scaling-watch.ts';

/**
 * Caps the time counted between two checks, because the clock may have been adjusted or this
 * process stopped.
 */
const PASSED_MAX_MS = 2_000;

export class FormationController implements FeatureController {
  readonly #context: OrchestratorContext;
  readonly #lost = new LostMembers();
  readonly #progress = new FormationProgress();
  readonly #scaling: ScalingWatch;
  readonly #sessions: FormationSessions;
  #checkedAtMs = 0;
  /** Whether anything has changed since the last round. */
  #isDirty = true;
  /** The steps of the last round. Proposing them again has no effect until time has passed. */
  #proposed: readonly FormationStep[] = [];
  /** The formation of this cluster, from its founder or from the home of its nodes. */
  #received: Formation | null;

  constructor(context: OrchestratorContext) {
    this.#context = context;
    this.#received = context.init.formation ?? null;
    this.#scaling = new ScalingWatch(context);
    this.#sessions = new FormationSessions(context);
    const touch = () => this.#touch();
    context.feed.subscribe({
      childChanged: (child) => {
        touch();
        // The view of a topology contains the usage of its clusters.
        const { topology } = context.state.part(Formations).clusters.get(child) ?? {};
        if (topology !== undefined)
          context.emit({ type: 'changed', kind: 'resource', name: `Topology/${topology}` });
      },
      sessionsChanged: touch,
      childrenChanged: touch,
      observationsReset: touch,
    });
  }

  inputReceived(input: ControllerInput): void {
    if (input.type === 'gossipHeard') this.#sessions.gossip.heard(input.verdict);
    if (input.type !== 'votersChanged') return;
    this.#context.observations.voters = new Set(input.voters);
    this.#touch();
  }

  entryApplied({ changedResources }: AppliedChanges): void {
    if (changedResources.size > 0) this.#touch();
  }

  leadershipChanged(): void {
    this.#touch();
  }

  timePassed(): void {
    const { nowMs, observations, state } = this.#context;
    const passedMs = Math.min(Math.max(nowMs - this.#checkedAtMs, 0), PASSED_MAX_MS);
    this.#checkedAtMs = nowMs;
    this.#proposed = [];
    this.#lost.update({ observations, state }, passedMs);
    this.#scaling.timePassed(passedMs);
    if (this.#isWaiting || this.#lost.names.size > 0 || this.#scaling.steps.length > 0)
      this.#touch();
  }

  takeSettingsFor(child: string, link: ObservedChild, isGreeting: boolean) {
    return this.#sessions.takeSettingsFor(child, link, isGreeting);
  }

  /**
   * Returns the current formation for a removed child. If another node has refounded the cluster,
   * this tells the former cluster to dissolve.
   */
  newsForRemoved(child: string) {
    const { formation } = this.#context.state.part(Formations).clusters.get(child) ?? {};
    return formation ? { formation } : null;
  }

  checkChildren(): readonly string[] {
    return this.#sessions.checkChildren();
  }

  statusForParent() {
    return { formation: this.#sessions.reportForHome() };
  }

  /** Called when the nodes' home has changed this cluster's formation. */
  desiredReceived({ formation }: DesiredMessage): void {
    if (formation) this.#received = formation;
  }

  findExpired(): readonly FormationCleanupStep[] {
    return decideCleanup(this.#context, this.#context.clock);
  }

  get isAnyDue(): boolean {
    return this.#newFormation !== null || (this.#isDirty && this.#steps().length > 0);
  }

  decide(): Command | null {
    const formation = this.#newFormation;
    if (formation !== null) return { type: 'ownFormation', formation };
    if (!this.#isDirty) return null;
    this.#isDirty = false;
    const steps = this.#steps();
    if (steps.length === 0 || isEqual(steps, this.#proposed)) return null;
    this.#proposed = steps;
    this.#scaling.stepsProposed();
    return { type: 'form', steps };
  }

  roundCommitted(): void {
    this.#touch();
  }

  roundDropped(): void {
    this.#proposed = [];
    this.#touch();
  }

  #touch(): void {
    this.#isDirty = true;
  }

  get #newFormation(): Formation | null {
    const { own } = this.#context.state.part(Formations);
    return this.#received !== null && isNewer(this.#received, own) ? this.#received : null;
  }

  /** Whether a decision may become due just because time passes. */
  get #isWaiting(): boolean {
    const formations = this.#context.state.part(Formations);
    return (
      formations.own !== null ||
      [...formations.clusters.values()].some(({ isSettled }) => !isSettled) ||
      [...formations.goals.keys()].some((topology) => {
        const operation = formations.operationOf(topology);
        return operation !== undefined && isOpen(operation);
      })
    );
  }

  #steps(): readonly FormationStep[] {
    const { areChildrenKnown, clock, nowMs, observations, observingSinceMs, state } = this.#context;
    const progress = this.#progress;
    progress.update({ observations, state }, nowMs);
    const lost = this.#lost.names;
    const context = {
      state,
      observations,
      clock,
      nowMs,
      observingSinceMs,
      areChildrenKnown,
      lost,
      progress,
      sessions: this.#sessions,
    };
    const steps = [...decideFormations(context), ...decideOwnFormation(context)];
    return [...steps, ...this.#scaling.steps];
  }
}
