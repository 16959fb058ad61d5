/**
 * The parts that are waiting for a child, in rank order. Parts with the same namespace and demand
 * share a heap, because if the first one fits nowhere or exceeds the quota, the same is true of the
 * rest.
 */

import { scopeOfRun } from '../../../core/access/scopes.ts';
import { Heap, type HeapItem } from '../../../core/base/collections/heap.ts';
import { type GuardName, guardNeedsOf } from '../../../core/capacity/guards.ts';
import { chargeOf, requirementOf } from '../../../core/capacity/vectors.ts';
import { engineNeedOf } from '../../../core/model/engine-need.ts';
import type { ResourceVector } from '../../../core/model/messages/summary.ts';
import { sinceOfSpec } from '../../../core/model/protocol-version.ts';
import { parseSelector, type Selector } from '../../../core/model/selector.ts';
import { hasOwnNetwork } from '../../../core/model/spec/container.ts';
import type { RuntimeName } from '../../../core/model/spec/service.ts';
import type { PartOfRun, PartRecord, TaskRun } from './records.ts';
import type { TaskWork } from './task-messages.ts';
import type { TaskUses } from './task-networks.ts';
import { quotaNamespaceOf } from './task-quotas.ts';
import { accessOfTask } from './task-volumes.ts';

/** What a part requires of a child. Parts with the same `key` have identical requirements. */
export interface TaskDemand {
  readonly key: string;
  /** Null for a run of the parent. */
  readonly namespace: string | null;
  readonly need: ResourceVector;
  /** What the part counts against a quota. */
  readonly charge: ResourceVector;
  readonly runtime: RuntimeName;
  /** What the program needs a container engine for, if anything. */
  readonly enginePurpose?: string | undefined;
  readonly guards?: readonly GuardName[] | undefined;
  readonly select: Selector;
  /** Whether only confirmed labels count for `select` (labels/confirmed-for-secrets). */
  readonly isConfidential?: boolean | undefined;
  /** The protocol version that the child needs. */
  readonly since: number;
  readonly place?: string | undefined;
  /** The full names of the volumes that the child must have. */
  readonly volumes?: readonly string[] | undefined;
  /** The child must run those of the used services that have no ports. */
  readonly uses?: TaskUses | undefined;
  /** Children that have refused the part. */
  readonly refusedBy?: readonly string[] | undefined;
}

export interface WaitingPart extends PartOfRun, HeapItem {
  readonly demand: TaskDemand;
  /** Lower ranks come first. */
  readonly rank: number;
}

const demands = new WeakMap<TaskWork, TaskDemand>();

export function demandOf(
  run: TaskRun,
  work: TaskWork,
  { place, refusals }: Pick<PartRecord, 'place' | 'refusals'>,
): TaskDemand {
  const demand = demandOfWork(work, quotaNamespaceOf(run));
  const { program } = work;
  const [hasVolumes, hasUses] = [program.volumes.length > 0, program.uses.length > 0];
  if (place === undefined && refusals === undefined && !hasVolumes && !hasUses) return demand;
  const scope = scopeOfRun(run.id);
  const volumes = hasVolumes ? accessOfTask(scope, program).mounted : undefined;
  const canJoin = hasOwnNetwork(program);
  const uses = hasUses ? { scope, services: program.uses, canJoin } : undefined;
  const refusedBy = refusals && Object.keys(refusals).sort();
  const key = JSON.stringify([place, refusedBy, volumes, uses, demand.key]);
  return { ...demand, place, refusedBy, volumes, uses, key };
}

function demandOfWork(work: TaskWork, namespace: string | null): TaskDemand {
  const known = demands.get(work);
  if (known?.namespace === namespace) return known;
  const { program, rules } = work;
  // The selector was validated when the task was submitted.
  const select = parseSelector(rules.select ?? '');
  const guards = guardNeedsOf(program).map(({ guard }) => guard);
  const demand = {
    namespace,
    need: requirementOf(program),
    charge: chargeOf(program),
    runtime: program.runtime,
    enginePurpose: engineNeedOf(program)?.purpose,
    guards: guards.length > 0 ? guards : undefined,
    select: select.ok ? select.value : [],
    isConfidential: program.isConfidential ?? (program.sealed && true),
    since: sinceOfSpec(program),
  };
  const found = { ...demand, key: JSON.stringify([demand, rules.select]) };
  demands.set(work, found);
  return found;
}

export class WaitingParts {
  /** By namespace and demand. */
  readonly #heaps = new Map<string | null, Map<string, Heap<WaitingPart>>>();
  #size = 0;

  get size(): number {
    return this.#size;
  }

  *heaps(): Iterable<Heap<WaitingPart>> {
    for (const byDemand of this.#heaps.values()) yield* byDemand.values();
  }

  countIn(namespace: string): number {
    const heaps = [...(this.#heaps.get(namespace)?.values() ?? [])];
    return heaps.reduce((sum, { size }) => sum + size, 0);
  }

  clear(): void {
    this.#heaps.clear();
    this.#size = 0;
  }

  add(part: WaitingPart): void {
    this.#size += 1;
    const namespace = quotaNamespaceOf(part.run);
    const byDemand = this.#heaps.get(namespace) ?? new Map<string, Heap<WaitingPart>>();
    this.#heaps.set(namespace, byDemand);
    const heap = byDemand.get(part.demand.key);
    if (heap) heap.push(part);
    else byDemand.set(part.demand.key, new Heap([part], comesBefore));
  }

  remove(part: WaitingPart): void {
    const namespace = quotaNamespaceOf(part.run);
    const byDemand = this.#heaps.get(namespace);
    const heap = byDemand?.get(part.demand.key);
    if (!byDemand || !heap) return;
    this.#size -= 1;
    heap.remove(part);
    if (heap.size === 0) byDemand.delete(part.demand.key);
    if (byDemand.size === 0) this.#heaps.delete(namespace);
  }
}

export function comesBefore(a: WaitingPart, b: WaitingPart): boolean {
  if (a.rank !== b.rank) return a.rank < b.rank;
  return a.run === b.run ? a.index < b.index : a.run.number < b.run.number;
}
