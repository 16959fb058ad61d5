/**
 * The `dependsOn` of the instances on a node. The agent asks about every instance in each step, so
 * what takes a walk through the dependencies is computed once per step.
 *
 * Maintains agent/dependencies-first.
 */
import { levelOf } from '../base/ids.ts';
import { limits } from '../base/limits/limits.ts';
import { type ServiceDependency, startDependenciesOf } from '../model/spec/lifecycle.ts';
import { DependencyIndex, isAccepted } from './dependency-index.ts';
import type { InstanceOnNode } from './instance-on-node.ts';

/**
 * What the next start of an instance waits for.
 *  - `all`: every instance of each dependency, so that a new version also waits for the new version
 *    of a migration. This applies to the first start, and to a start by an operator.
 *  - `resume`: one instance of each dependency, for a limited time and only while that can still
 *    succeed. The program ran until an interruption or a failed update, so it has to come back.
 *  - `none`: nothing, because the restart policy restarts the program, as under Docker.
 */
export type DependencyRule = 'all' | 'resume' | 'none';

export interface DependencyWait {
  readonly reason: string;
  /** Whether the dependency is missing, stopped, unhealthy or has failed for good. */
  readonly isBlocked: boolean;
}

/** `unhealthy` may pass by itself, while `ended` lasts until the desired state changes. */
type Obstacle = { readonly kind: 'pending' | 'unhealthy' | 'ended'; readonly text: string };

const ABSENT: Obstacle = { kind: 'ended', text: ', which has no instance on this node' };
const FAILING: Obstacle = { kind: 'unhealthy', text: ', which is failing' };
const PENDING: Readonly<Record<ServiceDependency['condition'], string>> = {
  started: ' to start',
  healthy: ' to become healthy',
  completed: ' to complete',
};

export class InstanceDependencies {
  readonly #instances: ReadonlyMap<string, InstanceOnNode>;
  /** Since when each resuming instance has been waiting. */
  readonly #waitingSinceMs = new WeakMap<InstanceOnNode, number>();
  #cachedIndex: DependencyIndex | undefined;
  #cachedBlockers: ReadonlyMap<InstanceOnNode, DependencyWait> | undefined;
  /** The replicas of a service share a result, because each may depend on many other replicas. */
  readonly #cachedWaits = new Map<string, DependencyWait | null>();

  constructor(instances: ReadonlyMap<string, InstanceOnNode>) {
    this.#instances = instances;
  }

  /** Call this once an input has been handled, and before any query. */
  beginStep(): void {
    this.#cachedBlockers = undefined;
    this.#cachedWaits.clear();
    if (!this.#cachedIndex?.isValidFor(this.#instances)) this.#cachedIndex = undefined;
  }

  get #index(): DependencyIndex {
    this.#cachedIndex ??= new DependencyIndex(this.#instances.values());
    return this.#cachedIndex;
  }

  /** Call this when a start is due. Returns whether the instance has to wait, and reports why. */
  holdsBack(instance: InstanceOnNode, nowMs: number): boolean {
    const wait = this.#findWait(instance);
    if (wait && instance.dependencyRule === 'resume') {
      if (!this.#waitingSinceMs.has(instance)) this.#waitingSinceMs.set(instance, nowMs);
      if (nowMs >= this.waitEndsMs(instance)) instance.dependencyRule = 'none';
    }
    if (wait === null || instance.dependencyRule === 'none') {
      this.#waitingSinceMs.delete(instance);
      return false;
    }
    instance.reportWait(wait, nowMs);
    return true;
  }

  /** When the instance starts regardless of its dependencies. Infinite if it does not. */
  waitEndsMs(instance: InstanceOnNode): number {
    const isResuming = instance.dependencyRule === 'resume' && !instance.isSuspended;
    const sinceMs = isResuming ? this.#waitingSinceMs.get(instance) : undefined;
    return (sinceMs ?? Number.POSITIVE_INFINITY) + limits.dependencyWaitMs;
  }

  /**
   * The wait for a required dependency that would keep a staged instance from starting. A broken
   * one counts only if the switch would stop a predecessor that serves (ADR 0025). The switch also
   * waits for a predecessor that is still migrating, until that has used up its deadline.
   */
  findBlocker(instance: InstanceOnNode, nowMs: number): DependencyWait | null {
    const absent = requiredBy(instance).find((one) => !this.#index.instancesOf(one, instance)[0]);
    if (absent) return describeWait(absent, ABSENT);
    const { activation, replaces = '' } = instance.assignment;
    // The predecessor may be what breaks the dependency, which only an operator can tell.
    if (activation === 'now' || instance.dependencyRule !== 'all') return null;
    const old = this.#instances.get(replaces);
    if (old && isMigrating(old, nowMs))
      return { reason: 'waiting for the previous migration to complete', isBlocked: false };
    if (!old?.isReady) return null;
    this.#cachedBlockers ??= this.#findBlockers();
    return this.#cachedBlockers.get(instance) ?? null;
  }

  /** The broken dependency of each instance that has yet to start, or of one that it waits for. */
  #findBlockers(): Map<InstanceOnNode, DependencyWait> {
    const starting = [...this.#instances.values()].filter(awaitsFirstStart);
    const repairable = new Set(starting.filter(isStaging));
    for (const staging of starting.filter(isStaging))
      for (const { instance } of this.#index.dependentsOf(staging)) repairable.add(instance);
    const blockers = new Map<InstanceOnNode, DependencyWait>();
    for (const instance of starting)
      for (const dependency of requiredBy(instance)) {
        const faults = this.#index
          .instancesOf(dependency, instance)
          .map((one) => findLastingFault(dependency, one, repairable.has(one)));
        if (faults[0] && !faults.includes(null) && !blockers.has(instance))
          blockers.set(instance, describeWait(dependency, faults[0]));
      }
    // The loop also visits the entries that it adds.
    for (const [blocked, wait] of blockers)
      for (const { dependency, instance } of this.#index.dependentsOf(blocked))
        if (dependency.required !== false && awaitsFirstStart(instance) && !blockers.has(instance))
          blockers.set(instance, wait);
    return blockers;
  }

  hasRunningDependent(instance: InstanceOnNode): boolean {
    return this.#index.dependentsOf(instance).some((one) => one.instance.isProcessRunning);
  }

  /** Whether the instance can complete, and another one depends on that. */
  isAwaited(instance: InstanceOnNode): boolean {
    if (instance.assignment.spec.restart.policy === 'always') return false;
    return this.#index
      .dependentsOf(instance)
      .some((one) => one.instance.isWanted && one.dependency.condition === 'completed');
  }

  /**
   * Call this while the instance runs. Returns whether a dependency with `restart` has been
   * replaced, and meets its condition again.
   */
  needsRestart(instance: InstanceOnNode): boolean {
    for (const dependency of instance.assignment.spec.dependsOn ?? []) {
      if (!dependency.restart) continue;
      const current = this.#index.instancesOf(dependency, instance);
      const met = current.filter((one) => !findObstacle(dependency, one)).map(({ id }) => id);
      if (met.length === 0) continue;
      const known = instance.knownDependencies.get(dependency.service);
      if (!known) instance.knownDependencies.set(dependency.service, met);
      else if (!current.some(({ id }) => known.includes(id))) return true;
    }
    return false;
  }

  #findWait(instance: InstanceOnNode): DependencyWait | null {
    const { assignment, dependencyRule, wasStaged } = instance;
    const { id, service, spec } = assignment;
    const dependencies = startDependenciesOf(spec);
    if (dependencyRule === 'none' || dependencies.length === 0) return null;
    const inputs = [levelOf(id), service, dependencyRule, wasStaged, !spec.application];
    const key = JSON.stringify([...inputs, dependencies]);
    if (!this.#cachedWaits.has(key)) this.#cachedWaits.set(key, this.#computeWait(instance));
    return this.#cachedWaits.get(key) ?? null;
  }

  #computeWait(instance: InstanceOnNode): DependencyWait | null {
    const waits = startDependenciesOf(instance.assignment.spec).flatMap((dependency) => {
      const obstacle = this.#findObstacleFor(instance, dependency);
      return obstacle ? describeWait(dependency, obstacle) : [];
    });
    return waits.find(({ isBlocked }) => isBlocked) ?? waits[0] ?? null;
  }

  #findObstacleFor(instance: InstanceOnNode, dependency: ServiceDependency): Obstacle | undefined {
    const isResuming = instance.dependencyRule === 'resume';
    const all = this.#index.instancesOf(dependency, instance);
    const active = all.filter(({ assignment }) => !assignment.isStaging);
    // A download may take hours, so only a migration that has yet to run is worth waiting for.
    // The members of an application switch together, so that one is from a later release.
    const isMember = instance.assignment.spec.application !== undefined;
    const hasSwitched = instance.wasStaged && isMember;
    const countsStaging =
      active.length === 0 || (dependency.condition === 'completed' && !hasSwitched);
    const isLater = ({ assignment: { activation } }: InstanceOnNode) =>
      activation === 'held' || (activation === 'now' && isMember);
    const due = all.filter((one) => instance.wasStaged || !isLater(one));
    const counted = countsStaging && !isResuming ? due : active;
    const found =
      counted.length > 0 ? counted.map((one) => findObstacle(dependency, one)) : [ABSENT];
    if (isResuming && found.includes(null)) return undefined;
    return found
      .filter((obstacle) => obstacle !== null)
      .find(({ kind }) =>
        dependency.required === false ? kind === 'pending' : !(isResuming && kind === 'ended'),
      );
  }
}

function isStaging({ assignment }: InstanceOnNode): boolean {
  return assignment.isStaging === true;
}

function isMigrating(instance: InstanceOnNode, nowMs: number): boolean {
  const { assignment, isAwaited, isProcessRunning, startedAtMs } = instance;
  return isAwaited && isProcessRunning && nowMs < startedAtMs + assignment.spec.update.deadline;
}

function awaitsFirstStart(instance: InstanceOnNode): boolean {
  const { dependencyRule, finalExit } = instance;
  return isAccepted(instance) && (isStaging(instance) || (dependencyRule === 'all' && !finalExit));
}

function requiredBy({ assignment }: InstanceOnNode): ServiceDependency[] {
  return startDependenciesOf(assignment.spec).filter(({ required }) => required !== false);
}

/**
 * Why `instance` does not meet the condition, unless time or the switch may change that.
 * `mayBeRepaired`: the switch replaces the instance, or a service that it needs.
 */
function findLastingFault(
  dependency: ServiceDependency,
  instance: InstanceOnNode,
  mayBeRepaired: boolean,
): Obstacle | null {
  const obstacle = findObstacle(dependency, instance);
  if (obstacle === null || obstacle.kind === 'ended') return obstacle;
  if (mayBeRepaired) return null;
  if (obstacle.kind === 'unhealthy') return obstacle;
  return instance.failures > 0 ? FAILING : null;
}

/** Why `instance` does not meet the condition, or null if it does. Completion meets every one. */
function findObstacle({ condition }: ServiceDependency, instance: InstanceOnNode): Obstacle | null {
  const { assignment, finalExit, health } = instance;
  const pending: Obstacle = { kind: 'pending', text: PENDING[condition] };
  if (assignment.stop) return { kind: 'ended', text: ', which is stopped' };
  if (instance.isOutdated || instance.isBusy) return pending;
  // A rolled-back migration has completed before. It runs again if the data has no record of that,
  // and may then reject the newer schema.
  const hasEnded = finalExit !== null || instance.attempts >= assignment.spec.update.maxFailures;
  if (condition === 'completed' && assignment.isRollback && hasEnded) return null;
  if (finalExit?.exitCode === 0) return null;
  if (condition === 'started') return health || finalExit ? null : pending;
  if (finalExit) return { kind: 'ended', text: `, which has failed: ${finalExit.reason}` };
  if (condition === 'completed')
    return assignment.spec.restart.policy === 'always'
      ? { kind: 'ended', text: ', which never completes because its restart.policy is always' }
      : pending;
  if (instance.isReady) return null;
  return health?.isUnhealthy ? { kind: 'unhealthy', text: ', which is unhealthy' } : pending;
}

function describeWait({ service }: ServiceDependency, { kind, text }: Obstacle): DependencyWait {
  return { reason: `waiting for ${service}${text}`, isBlocked: kind !== 'pending' };
}
