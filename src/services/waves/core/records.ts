/** The replicated progress of the latest rollout of each application and single service. */

import type { RolloutOrders } from '../../../core/model/rollouts/orders.ts';
import type { RolloutPolicy } from '../../../core/model/rollouts/policy.ts';
import type { Changes } from '../../../core/orchestrator/state/changes.ts';
import type { ServiceRecord } from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState, StatePart } from '../../../core/orchestrator/state/state.ts';
import { entriesOf, findProvenRevision, subjectOf } from '../../../releases/core/history.ts';
import type { SiteView } from '../../sites/core/schema.ts';
import type { WaveWithSites } from './waves.ts';

export interface RolloutTarget {
  readonly kind: 'Application' | 'Service';
  readonly name: string;
}

export interface RolloutMember {
  readonly key: string;
  readonly generation: number;
  /** The last generation that all sites may run, or 0. Only a later one needs a release. */
  readonly previous: number;
  /** Set by a rollback, and kept until the next update. */
  readonly undone?: RolloutOrders['undone'];
}

export interface SitePin {
  readonly site: string;
  readonly version: number;
  readonly members: readonly Pick<RolloutMember, 'key' | 'generation'>[];
}

/** The part of a rollout that the leader decides. Sites are identified by their paths. */
export interface RolloutProgress {
  /** The waves that have been released, oldest first (waves/released-is-fixed). */
  readonly released: readonly WaveWithSites[];
  /** How many of the released waves have finished. */
  readonly passed: number;
  /** How long the current wave had soaked at `atMs`. */
  readonly soak?: { readonly elapsedMs: number; readonly atMs: number } | undefined;
  /** Replaces `soak` during a pause, and while the wave lacks its successful sites. */
  readonly suspendedSoakMs?: number | undefined;
  /** Why the rollout waits, if `tendril rollout promote` would end the wait. */
  readonly awaited?: string | undefined;
  readonly halt?: { readonly reason: string; readonly sites: readonly string[] } | undefined;
  /** During a pause or a halt: the sites that are not held, because they have switched already. */
  readonly switched?: readonly string[] | undefined;
  readonly isComplete?: true | undefined;
}

interface OwnVerdict {
  readonly failure?: string | undefined;
  /** The failure is from before this change of other sites' values, and does not halt it. */
  readonly isEarlier?: true;
}

export const NO_SOAK = { soak: undefined, suspendedSoakMs: undefined };

/** A change creates a new object. */
export interface RolloutRecord extends RolloutTarget {
  /** Counts the changes, so that a decision about an earlier state is skipped. */
  readonly revision: number;
  readonly cause: 'creation' | 'update' | 'values' | 'rollback';
  readonly startedAtMs: number;
  readonly members: readonly RolloutMember[];
  readonly policy?: RolloutPolicy | undefined;
  readonly progress: RolloutProgress;
  readonly pins: readonly SitePin[];
  /** The failed sites despite which an operator has resumed the rollout. */
  readonly accepted: readonly string[];
  /** Set once the members have worked or failed on the own nodes (own-verdicts.ts). */
  readonly ownVerdict?: OwnVerdict | undefined;
  /** What has last worked on the own nodes, if that is not the members' `previous`. */
  readonly ownFallback?: SitePin['members'] | undefined;
  /** The generations of an earlier switch, until the own nodes have finished it. */
  readonly ownFinishing?: SitePin['members'] | undefined;
  /** The members' generations for which the own nodes' switch was last set up (own-switches.ts). */
  readonly ownWanted?: readonly number[] | undefined;
  /** An operator has approved the next wave. */
  readonly isApproved?: true | undefined;
  readonly isPaused?: true | undefined;
  readonly isUrgent?: true | undefined;
}

export class RolloutTable implements StatePart {
  readonly bySubject = new Map<string, RolloutRecord>();

  toJSON(): readonly RolloutRecord[] {
    return [...this.bySubject.values()];
  }

  restore(stored: unknown = []): void {
    this.bySubject.clear();
    for (const one of stored as RolloutRecord[]) this.bySubject.set(subjectOfRollout(one), one);
  }
}

/** The subjects of the rollouts that one log entry has changed. */
export class ChangedRollouts extends Set<string> {}

/** For example, `application/shop`. */
export function subjectOfRollout({ kind, name }: RolloutTarget): string {
  return `${kind.toLowerCase()}/${name}`;
}

export function targetOfService({ application, key }: ServiceRecord): RolloutTarget {
  return { kind: application === undefined ? 'Service' : 'Application', name: application ?? key };
}

/** Undefined for a service of the parent, which sends orders instead. */
export function rolloutOf(state: OrchestratorState, service: ServiceRecord) {
  return state.part(RolloutTable).bySubject.get(subjectOfRollout(targetOfService(service)));
}

/** Without a kind, an application comes first. A member stands for its application. */
export function findRollout(
  state: OrchestratorState,
  { kind, name }: { readonly name: string; readonly kind?: RolloutTarget['kind'] | undefined },
): RolloutRecord | undefined {
  const application = state.part(RolloutTable).bySubject.get(`application/${name}`);
  if (kind === 'Application' || (application && !kind)) return application;
  const service = state.services.get(name);
  return service && rolloutOf(state, service);
}

export function servicesOfRollout(state: OrchestratorState, { kind, name }: RolloutTarget) {
  if (kind === 'Application') return state.servicesOfApplication(name);
  const service = state.services.get(name);
  return service && !service.deleting && service.application === undefined ? [service] : [];
}

export function storeRollout(state: OrchestratorState, rollout: RolloutRecord, changes: Changes) {
  const subject = subjectOfRollout(rollout);
  state.part(RolloutTable).bySubject.set(subject, { ...rollout, revision: rollout.revision + 1 });
  changes.part(ChangedRollouts).add(subject);
  for (const { key } of servicesOfRollout(state, rollout)) changes.changedServices.add(key);
}

/** The policy that the rollout follows. A first deployment and a rollback have no waves. */
export function wavePolicyOf({ cause, policy }: RolloutRecord): RolloutPolicy | undefined {
  return cause === 'update' || cause === 'values' ? policy : undefined;
}

/** The generations whose specs a held or a pinned site may still need. */
export function retainedGenerations(state: OrchestratorState, service: ServiceRecord): number[] {
  const { members = [], ownFallback = [] } = rolloutOf(state, service) ?? {};
  return [
    ...pinnedGenerations(state, service),
    ...fallbackGenerations(state, service),
    ...members.flatMap(({ key, previous }) => (key === service.key ? previous : [])),
    ...ownFallback.flatMap(({ generation, key }) => (key === service.key ? generation : [])),
  ];
}

/** The generations that sites may be sent because of their own verdicts (last-good.ts). */
export function fallbackGenerations(state: OrchestratorState, service: ServiceRecord): number[] {
  const instances = state.instancesOf(service.key);
  const entries = entriesOf(state, subjectOf(service));
  const good = [...new Set(instances.map(({ goodRelease }) => goodRelease))].map(
    (release) => release && findProvenRevision(entries, release)?.generations[service.key],
  );
  const others = instances.map((one) => one.rollback?.generation ?? one.migratedGeneration);
  return [...good, ...others].filter((one) => one !== undefined);
}

export function pinnedGenerations(state: OrchestratorState, service: ServiceRecord): number[] {
  return (rolloutOf(state, service)?.pins ?? []).flatMap(
    ({ members }) => members.find(({ key }) => key === service.key)?.generation ?? [],
  );
}

export function pinsAtSite(state: OrchestratorState, path: string): NonNullable<SiteView['pins']> {
  return [...state.part(RolloutTable).bySubject.values()].flatMap(({ kind, name, pins }) =>
    pins.filter(({ site }) => site === path).map(({ version }) => ({ kind, name, version })),
  );
}
