/**
 * The `dependsOn` of the instances on a node. A dependency refers to the instances on this node
 * whose service has that name, in the same namespace and declared at the same level.
 *
 * Maintains agent/dependencies-first.
 */
import { levelOf } from '../base/ids.ts';
import { limits } from '../base/limits/limits.ts';
import { namespaceOf, shortName } from '../base/namespaces.ts';
import { type ServiceDependency, startDependenciesOf } from '../model/spec/lifecycle.ts';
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

  constructor(instances: ReadonlyMap<string, InstanceOnNode>) {
    this.#instances = instances;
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
   * one counts only if the switch would stop a predecessor that serves (ADR 0151).
   */
  findBlocker(instance: InstanceOnNode): DependencyWait | null {
    const absent = requiredBy(instance).find((one) => !this.#instancesOf(one, instance)[0]);
    if (absent) return describeWait(absent, ABSENT);
    const { activation, replaces = '' } = instance.assignment;
    // The predecessor may be what breaks the dependency, which only an operator can tell.
    if (activation === 'now' || instance.dependencyRule !== 'all') return null;
    return this.#instances.get(replaces)?.isReady ? this.#findBrokenDependency(instance) : null;
  }

  /** Also follows the instances that have to start first, such as a new migration. */
  #findBrokenDependency(instance: InstanceOnNode): DependencyWait | null {
    const starting = new Set([instance]);
    for (const dependent of starting)
      for (const dependency of requiredBy(dependent)) {
        const all = this.#instancesOf(dependency, dependent);
        const faults = all.map((one) => this.#findLastingFault(dependency, one));
        if (faults[0] && !faults.includes(null)) return describeWait(dependency, faults[0]);
        for (const one of all) if (awaitsFirstStart(one)) starting.add(one);
      }
    return null;
  }

  /** Why `instance` does not meet the condition, unless time or the switch may change that. */
  #findLastingFault(dependency: ServiceDependency, instance: InstanceOnNode): Obstacle | null {
    const obstacle = findObstacle(dependency, instance);
    if (obstacle === null || obstacle.kind === 'ended') return obstacle;
    const needed = startDependenciesOf(instance.assignment.spec).flatMap((one) =>
      this.#instancesOf(one, instance),
    );
    if ([instance, ...needed].some(({ assignment }) => assignment.isStaging)) return null;
    if (obstacle.kind === 'unhealthy') return obstacle;
    return instance.failures > 0 ? FAILING : null;
  }

  hasRunningDependent(instance: InstanceOnNode): boolean {
    return [...this.#instances.values()].some(
      (other) =>
        other.isProcessRunning &&
        startDependenciesOf(other.assignment.spec).some((one) => refersTo(one, other, instance)),
    );
  }

  /** Whether the instance can complete, and another one depends on that. */
  isAwaited(instance: InstanceOnNode): boolean {
    if (instance.assignment.spec.restart.policy === 'always') return false;
    for (const other of this.#instances.values())
      for (const dependency of other.isWanted ? (other.assignment.spec.dependsOn ?? []) : [])
        if (dependency.condition === 'completed' && refersTo(dependency, other, instance))
          return true;
    return false;
  }

  /**
   * Call this while the instance runs. Returns whether a dependency with `restart` has been
   * replaced, and meets its condition again.
   */
  needsRestart(instance: InstanceOnNode): boolean {
    for (const dependency of instance.assignment.spec.dependsOn ?? []) {
      if (!dependency.restart) continue;
      const current = this.#instancesOf(dependency, instance);
      const met = current.filter((one) => !findObstacle(dependency, one)).map(({ id }) => id);
      if (met.length === 0) continue;
      const known = instance.knownDependencies.get(dependency.service);
      if (!known) instance.knownDependencies.set(dependency.service, met);
      else if (!current.some(({ id }) => known.includes(id))) return true;
    }
    return false;
  }

  #findWait(instance: InstanceOnNode): DependencyWait | null {
    const { assignment, dependencyRule } = instance;
    if (dependencyRule === 'none') return null;
    const waits = startDependenciesOf(assignment.spec).flatMap((dependency) => {
      const obstacle = this.#findObstacleFor(instance, dependency);
      return obstacle ? describeWait(dependency, obstacle) : [];
    });
    return waits.find(({ isBlocked }) => isBlocked) ?? waits[0] ?? null;
  }

  #findObstacleFor(instance: InstanceOnNode, dependency: ServiceDependency): Obstacle | undefined {
    const isResuming = instance.dependencyRule === 'resume';
    const all = this.#instancesOf(dependency, instance);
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

  #instancesOf(dependency: ServiceDependency, dependent: InstanceOnNode): InstanceOnNode[] {
    return [...this.#instances.values()].filter(
      (one) => one.isWanted && one.refusal === null && refersTo(dependency, dependent, one),
    );
  }
}

function awaitsFirstStart({ assignment, dependencyRule, finalExit }: InstanceOnNode): boolean {
  return assignment.isStaging === true || (dependencyRule === 'all' && finalExit === null);
}

function requiredBy({ assignment }: InstanceOnNode): ServiceDependency[] {
  return startDependenciesOf(assignment.spec).filter(({ required }) => required !== false);
}

function refersTo(
  { service }: ServiceDependency,
  { assignment: dependent }: InstanceOnNode,
  { assignment: other }: InstanceOnNode,
): boolean {
  return (
    shortName(other.service) === service &&
    namespaceOf(other.service) === namespaceOf(dependent.service) &&
    levelOf(other.id) === levelOf(dependent.id)
  );
}

/** Why `instance` does not meet the condition, or null if it does. Completion meets every one. */
function findObstacle({ condition }: ServiceDependency, instance: InstanceOnNode): Obstacle | null {
  const { assignment, finalExit, health } = instance;
  const pending: Obstacle = { kind: 'pending', text: PENDING[condition] };
  if (assignment.stop) return { kind: 'ended', text: ', which is stopped' };
  if (instance.isOutdated || instance.isBusy) return pending;
  // A rolled-back migration has completed before, and may now reject the newer schema.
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
