/**
 * The desired state of the node: the assignments from its parent, and how they become durable. An
 * update takes effect in two steps: what it removes stops immediately, and what it adds or changes
 * waits until the update is saved.
 *
 * Maintains agent/save-before-start (an update is saved before it is acknowledged and before
 * anything starts), agent/no-overcommit (an assignment that does not fit is refused) and
 * agent/durable-refusal (a refusal is saved before it is reported).
 */

import { MigratedData } from '../../data/core/migrated-data.ts';
import { must } from '../base/assert.ts';
import type { ClockHistory } from '../base/clock-history.ts';
import { chooseVariant } from '../capacity/variant-choice.ts';
import type { Assignment, SentAssignment } from '../model/messages/messages.ts';
import type { VolumeReport } from '../model/messages/volume-ids.ts';
import { isSameProcess } from '../model/spec/spec-change.ts';
import { nameOfVariant } from '../model/spec/variant-schema.ts';
import { plainSpecOf } from '../model/spec/variants.ts';
import type { DesiredUpdate } from '../uplink/uplink-session.ts';
import type { EmitEffect } from './contract.ts';
import { InstanceOnNode } from './instance-on-node.ts';
import type { NodeResources } from './node-resources.ts';
import type { FinalExit } from './restart.ts';
import type { StoredAssignments } from './stored-assignments.ts';
import { Withdrawal } from './withdrawal.ts';

type NodeUpdate = DesiredUpdate<Assignment>;

export class DesiredState {
  /** Saved together with the assignments. */
  readonly migrated = new MigratedData();
  readonly #instances: Map<string, InstanceOnNode>;
  readonly #resources: NodeResources;
  readonly #emit: EmitEffect;
  readonly #clock: ClockHistory;
  #epoch = '';
  #version = 0;
  /** Updates that are being saved, oldest first. */
  readonly #unsaved: NodeUpdate[] = [];
  /**
   * The numbers of the latest save to begin and the latest to finish. Saves are numbered from 1 and
   * finish in order.
   */
  #latestSave = 0;
  #finishedSave = 0;

  constructor(
    instances: Map<string, InstanceOnNode>,
    resources: NodeResources,
    emit: EmitEffect,
    clock: ClockHistory,
  ) {
    this.#clock = clock;
    this.#instances = instances;
    this.#resources = resources;
    this.#emit = emit;
  }

  /**
   * The epoch of the parent's desired state that is in effect on this node. `version` counts this
   * node's updates within it.
   */
  get epoch(): string {
    return this.#epoch;
  }

  get version(): number {
    return this.#version;
  }

  /** After a restart, adds the saved assignments that have no instance in `#instances` yet. */
  restore(saved: StoredAssignments): void {
    this.#epoch = saved.epoch;
    this.#version = saved.version;
    this.migrated.restore(saved.migrated);
    this.#resources.guards.restore(saved);
    // These assignments were accepted before the restart, except possibly the latest. Check only
    // capacity, because a runtime or a device may become available later.
    // An instance that waits for its victims comes last, because it reserves more than is free.
    const isWaiting = ({ displaces }: Assignment) => Number(displaces !== undefined);
    for (const assignment of saved.assignments.toSorted((a, b) => isWaiting(a) - isWaiting(b)))
      if (!this.#instances.has(assignment.id))
        this.#add(assignment, this.#resources.lackOfCapacityFor(assignment));
    this.#saveRefusals();
  }

  updateReceived(sent: DesiredUpdate, nowMs: number): void {
    const update = { ...sent, set: sent.set.map((assignment) => this.#withVariant(assignment)) };
    this.#unsaved.push(update);
    this.#applyWithdrawals(update, nowMs);
    this.#applyRemovals(update);
    this.#save(); // agent/save-before-start
  }

  /**
   * Call this when the oldest pending save has finished, with the epoch and version that it saved.
   */
  saveFinished(epoch: string, version: number, nowMs: number): void {
    this.#finishedSave += 1;
    for (const instance of this.#instances.values()) {
      const { refusal, state } = instance;
      if (refusal && state !== 'REFUSED' && refusal.saveNumber <= this.#finishedSave)
        instance.setState('REFUSED', nowMs, { reason: refusal.reason }); // agent/durable-refusal
    }
    const index = this.#unsaved.findIndex(
      (update) => update.epoch === epoch && update.version === version,
    );
    for (const update of this.#unsaved.splice(0, index + 1)) this.#apply(update, nowMs);
    this.#saveRefusals();
  }

  /** Accepts or refuses an assignment for which this node has no instance. */
  admit(assignment: Assignment): void {
    this.#add(assignment, this.#resources.lackFor(assignment));
    this.#saveRefusals();
  }

  refuse(instance: InstanceOnNode, reason: string): void {
    instance.refusal = { reason, saveNumber: this.#latestSave + 1 };
    this.#saveRefusals();
  }

  /** Sets or clears the instance's final exit, and saves that (agent/final-exit-lasts). */
  saveFinalExit(instance: InstanceOnNode, exit: FinalExit | null): void {
    instance.finalExit = exit;
    this.#save();
  }

  /** Updates and saves `migrated`. `mayBeOutdated`: the assignments or the volumes have changed. */
  saveMigrated(volumes: readonly VolumeReport[] | undefined, mayBeOutdated: boolean): void {
    const hasChanged = this.migrated.takeChange();
    if ((hasChanged || mayBeOutdated) && this.migrated.stored) {
      const wanted = [...this.#instances.values()].flatMap((one) =>
        one.isWanted ? one.assignment : [],
      );
      this.migrated.follow(wanted, volumes);
    }
    if (this.migrated.takeChange() || hasChanged) this.#save();
  }

  /** Saves that a service has begun to rely on a guard (guards/earlier-use-continues). */
  saveGuardUses(): void {
    if (this.#resources.guards.follow()) this.#save();
  }

  /**
   * Chooses the variant of the spec that this node runs. An existing instance keeps its variant
   * even if another runtime has become available. If the node can run none, it picks one for its
   * architecture, so that `lackFor` can name the missing runtime.
   */
  #withVariant({ spec, ...assignment }: SentAssignment): Assignment {
    if (spec.runtime !== undefined) return { ...assignment, spec };
    const { variants } = spec;
    const { architecture, runtimes } = this.#resources.platform;
    const instance = this.#instances.get(assignment.id);
    const kept = instance?.refusal === null ? instance.assignment.spec.variant : undefined;
    const usable = (this.#resources.findUnmetEngineNeed(spec)?.alternatives ?? variants).filter(
      (one) => this.#resources.guards.findLack(plainSpecOf(spec, one), assignment) === null,
    );
    const variant =
      variants.find((one) => nameOfVariant(one) === kept) ??
      chooseVariant(usable, { architecture, runtimes }) ??
      chooseVariant(variants, { architecture, runtimes: variants.map(({ runtime }) => runtime) }) ??
      must(variants[0], 'a variant');
    return { ...assignment, spec: plainSpecOf(spec, variant) };
  }

  #apply(update: NodeUpdate, nowMs: number): void {
    this.#epoch = update.epoch;
    this.#version = update.version;
    this.#applyRemovals(update);
    for (const assignment of update.set) this.#applyAssignment(assignment, nowMs);
    // Reapply the removals of later, unsaved updates, because they may remove what this update has
    // just added.
    for (const later of this.#unsaved) this.#applyRemovals(later);
  }

  /**
   * Marks which removed instances are withdrawn, meaning that they may keep serving their users for
   * a while. If a later update removes such an instance without withdrawing it, it stops
   * immediately.
   */
  #applyWithdrawals({ unset, unused, withdrawn }: NodeUpdate, nowMs: number): void {
    for (const id of unset) {
      const instance = this.#instances.get(id);
      if (!instance) continue;
      const isIdle = instance.assignment.spec.selfOrganising && unused?.includes(id);
      instance.withdrawal = withdrawn?.includes(id) ? new Withdrawal(nowMs, isIdle ?? false) : null;
    }
  }

  #applyRemovals(update: NodeUpdate): void {
    const kept = new Set(update.set.map(({ id }) => id));
    const removed = update.all
      ? [...this.#instances.keys()].filter((id) => !kept.has(id))
      : update.unset;
    for (const id of removed) {
      const instance = this.#instances.get(id);
      if (instance) instance.isWanted = false;
    }
  }

  #applyAssignment(assignment: Assignment, nowMs: number): void {
    const instance = this.#instances.get(assignment.id);
    const isAccepted = instance?.isWanted && instance.refusal === null;
    if (!instance || (!isAccepted && instance.runtimeAssignment === null)) {
      this.#instances.delete(assignment.id);
      this.#add(assignment, this.#resources.lackFor(assignment));
      return;
    }
    const areVictimsGone = instance.assignment.displaces && !assignment.displaces;
    instance.assignment = assignment;
    // An update of a victim may have taken over the victim's reservation in the meantime.
    const lack = isAccepted && areVictimsGone ? this.#resources.lackToStart(assignment) : null;
    if (lack !== null) this.refuse(instance, lack);
    if (isAccepted) return;
    instance.isWanted = true;
    instance.withdrawal = null;
    // The parent has assigned the instance again, so the earlier refusal no longer applies.
    if (instance.refusal !== null) instance.setState('SCHEDULED_NODE', nowMs);
    instance.refusal = null;
  }

  /**
   * Adds an instance for the assignment. `lack` is the reason why this node refuses it
   * (agent/no-overcommit), or null to accept it.
   */
  #add(assignment: Assignment, lack: string | null): void {
    const instance = new InstanceOnNode(assignment, this.#clock);
    if (lack !== null) instance.refusal = { reason: lack, saveNumber: this.#latestSave + 1 };
    this.#instances.set(assignment.id, instance);
  }

  /** Begins a save if there are refusals that no save contains yet (agent/durable-refusal). */
  #saveRefusals(): void {
    for (const { refusal } of this.#instances.values())
      if (refusal !== null && refusal.saveNumber > this.#latestSave) {
        this.#save();
        return;
      }
  }

  #save(): void {
    this.#latestSave += 1;
    this.#resources.guards.prune();
    this.#emit({ type: 'saveAssignments', stored: this.#contentToSave() });
  }

  /** The assignments as they will be once all updates are applied. */
  #contentToSave(): StoredAssignments {
    const assignments = new Map<string, Assignment>();
    const instances = [...this.#instances.values()];
    for (const { isWanted, id, assignment } of instances)
      if (isWanted) assignments.set(id, assignment);
    for (const update of this.#unsaved) {
      if (update.all) assignments.clear();
      for (const id of update.unset) assignments.delete(id);
      for (const assignment of update.set) assignments.set(assignment.id, assignment);
    }
    const { epoch, version } = this.#unsaved.at(-1) ?? this;
    const unused = instances.flatMap(({ id, withdrawal }) =>
      withdrawal?.isWaitingForUsers && !assignments.has(id) ? [id] : [],
    );
    const finished = instances.flatMap((instance) => {
      const { finalExit, id } = instance;
      const isKept = finalExit && !assignmentToRemove(instance, assignments.get(id));
      return isKept ? [{ ...finalExit, id }] : [];
    });
    return {
      epoch,
      version,
      assignments: [...assignments.values()],
      refused: instances.flatMap(({ id, refusal }) =>
        refusal && assignments.has(id) ? [{ id, reason: refusal.reason }] : [],
      ),
      leaving: instances.flatMap((instance) => {
        const toRemove = assignmentToRemove(instance, assignments.get(instance.id));
        return toRemove ? [toRemove] : [];
      }),
      unused: unused.length > 0 ? unused : undefined,
      finished: finished.length > 0 ? finished : undefined,
      migrated: this.migrated.stored,
      guardUses: this.#resources.guards.stored,
    };
  }
}

/**
 * Returns the assignment that the runtime still has for `instance` and must remove, or null if
 * there is none. `next` is the assignment that the parent now wants.
 */
function assignmentToRemove(
  { runtimeAssignment, assignment, isOutdated }: InstanceOnNode,
  next: Assignment | undefined,
): Assignment | null {
  if (runtimeAssignment === null) return null;
  if (next === undefined) return isOutdated ? runtimeAssignment : assignment;
  return next.spec === runtimeAssignment.spec || isSameProcess(next.spec, runtimeAssignment.spec)
    ? null
    : runtimeAssignment;
}
