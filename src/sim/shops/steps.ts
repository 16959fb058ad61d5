/**
 * The steps of the simulated shop journey, and which of them may overlap. To cover a new operation
 * or fault, add a row to `STEPS`.
 */

import { integerBetween, pick, type Random } from '../../core/base/prng.ts';
import * as application from './application-steps.ts';
import { holdDatabase } from './backup-steps.ts';
import { alarmInRushHour } from './capacity-steps.ts';
import * as faults from './fault-steps.ts';
import * as fleet from './fleet-steps.ts';
import { releaseImage, releaseMemberImage } from './image-steps.ts';
import * as operator from './operator-steps.ts';
import type { Round } from './round.ts';
import { SITE_NAMES, type SiteName } from './shop-services.ts';
import * as site from './site-steps.ts';
import { moveDatabase } from './volume-moves.ts';

/**
 * - `releases`: it uploads an artifact and applies a service.
 * - `restores`: the root returns to an earlier state.
 */
type StepTrait = 'releases' | 'restores';

interface ShopStep {
  readonly traits: readonly StepTrait[];
  /** Resolves when the operator is done, or the fault is over. */
  readonly run: (round: Round) => Promise<void>;
}

const step = (traits: ShopStep['traits'], run: ShopStep['run']): ShopStep => ({ traits, run });
const RELEASE = ['releases'] as const;
const RESTORE = [...RELEASE, 'restores'] as const;

const OPERATOR_STEPS = {
  update: step(RELEASE, (r) => operator.update(r, operator.pickPerSiteService(r))),
  updateSingleInstance: step(RELEASE, (r) => operator.update(r, 'reports')),
  crashingUpdate: step(RELEASE, (r) => operator.releaseBadVersion(r, { crashesAt: 'everywhere' })),
  crashingAtOneSite: step(RELEASE, (r) =>
    operator.releaseBadVersion(r, { crashesAt: r.site.name }),
  ),
  misspeltLabel: step(RELEASE, (r) => operator.releaseBadVersion(r, { hasMisspeltLabel: true })),
  missingArtifact: step(RELEASE, (r) =>
    operator.releaseBadVersion(r, { hasMissingArtifact: true }),
  ),
  rollback: step([], (r) => operator.replaceInstances(r, 'rollbackService')),
  restartService: step([], (r) => operator.replaceInstances(r, 'restartService')),
  cordonBox: step([], (r) => operator.cordon(r, r.site, r.pickBox().name)),
  cordonSite: step([], (r) => operator.cordon(r, r.world.root, r.site.name)),
  drain: step([], operator.drain),
  restartBox: step([], (r) => r.keepOff(r.pickBox(), 'orderly', [1_000, 10_000])),
  upgrade: step([], operator.upgrade),
  deleteAndApply: step(RELEASE, operator.deleteAndApply),
  restoreCopy: step(RESTORE, (r) => operator.backUpAndRestore(r, 'copy')),
  restoreSnapshot: step(RESTORE, (r) => operator.backUpAndRestore(r, 'snapshot')),
  task: step([], (r) => operator.runTask(r, 1)),
  taskAtEverySite: step([], (r) => operator.runTask(r, 'per-site')),
  uplinkCutInUpdate: step(RELEASE, (r) => site.interruptUpdate(r, 'uplink')),
  powerCutInUpdate: step(RELEASE, (r) => site.interruptUpdate(r, 'power')),
  rollbackWhileOffline: step(RELEASE, site.rollBackOffline),
  changeOneShop: step([], site.changeSettings),
  stopAtSite: step([], site.stopAndStart),
  taskWhileOffline: step([], site.runTaskOffline),
};

const releasing = (edit: (round: Round) => application.ReleaseEdit) =>
  step(RELEASE, async (r) => void (await application.release(r, edit(r))));

const APPLICATION_STEPS = {
  updateOneMember: releasing(() => application.changeOne),
  updateSeveralMembers: releasing(() => application.changeSeveral),
  addMember: releasing(() => application.addMember),
  removeMember: releasing(() => application.removeMember),
  crashingMember: releasing(() => application.withDefect({ crashesAt: 'everywhere' })),
  memberCrashingAtOneSite: releasing((r) => application.withDefect({ crashesAt: r.site.name })),
  memberWithMisspeltLabel: releasing(() => application.withDefect({ hasMisspeltLabel: true })),
  memberWithoutArtifact: releasing(() => application.withDefect({ hasMissingArtifact: true })),
  rollbackApplication: step(RELEASE, application.rollBack),
  uplinkCutInRelease: step(RELEASE, (r) => application.interruptRelease(r, 'uplink')),
  powerCutInRelease: step(RELEASE, (r) => application.interruptRelease(r, 'power')),
  rollbackApplicationWhileOffline: step(RELEASE, application.rollBackOffline),
};

const CAPACITY_STEPS = { alarmInRushHour: step(RELEASE, alarmInRushHour) };

const FAULT_STEPS = {
  cutUplink: step([], (r) => faults.cutUplink(r, [5_000, 400_000])),
  slowUplink: step([], faults.slowUplink),
  offlineForDays: step([], faults.stayOfflineForDays),
  cutLan: step([], faults.cutLan),
  killBox: step([], (r) => r.keepOff(r.pickBox(), 'kill', [500, 20_000])),
  powerCut: step([], (r) => r.keepOff(r.pickBox(), 'powerCut', [5_000, 180_000])),
  rootPowerCut: step([], (r) => r.keepOff(r.world.root, 'powerCut', [5_000, 180_000])),
  loseCloudWorker: step([], faults.loseCloudWorker),
  crashDatabase: step([], faults.crashDatabase),
  bootWithoutDisk: step([], faults.bootWithoutDisk),
};

const MACHINE_STEPS = {
  stopEngine: step([], faults.stopEngine),
  hangEngine: step([], faults.hangEngine),
  readOnlyDisk: step([], faults.makeDiskReadOnly),
  fillDisk: step([], faults.fillDisk),
  stepClock: step([], (r) => faults.stepClock(r, r.pickBox())),
  stepRootClock: step([], (r) => faults.stepClock(r, r.world.root)),
  bootWithWrongClock: step([], faults.bootWithWrongClock),
};

const BACKUP_STEPS = {
  snapshotVolume: step([], (r) => holdDatabase(r, 'freeze')),
  restoreVolume: step([], (r) => holdDatabase(r, 'stop')),
};

const MOVE_STEPS = { moveDatabase: step([], moveDatabase) };

const FLEET_STEPS = {
  rebootNode: step([], fleet.rebootNode),
  revokeByMistake: step([], fleet.revokeByMistake),
  distrustAuthority: step([], fleet.distrustAuthority),
  replaceBox: step([], fleet.replaceBox),
};

const MEMBER_IMAGE_STEPS = {
  slowMemberImage: step(RELEASE, (r) => releaseMemberImage(r, 'slow')),
  stalledMemberImage: step(RELEASE, (r) => releaseMemberImage(r, 'stalled')),
};

const IMAGE_STEPS = {
  slowImage: step(RELEASE, (r) => releaseImage(r, 'slow')),
  stalledImage: step(RELEASE, (r) => releaseImage(r, 'stalled')),
  ...MEMBER_IMAGE_STEPS,
};

export const STEPS = {
  ...IMAGE_STEPS,
  ...FLEET_STEPS,
  ...MOVE_STEPS,
  ...OPERATOR_STEPS,
  ...APPLICATION_STEPS,
  ...CAPACITY_STEPS,
  ...FAULT_STEPS,
  ...MACHINE_STEPS,
  ...BACKUP_STEPS,
};
export type StepName = keyof typeof STEPS;

/** No round has both. Each names a step or a trait. */
interface ExcludedOverlap {
  readonly pair: readonly [StepName | StepTrait, StepName | StepTrait];
  readonly because: string;
}

/** Combinations in which two steps contradict each other. */
const CONTRADICTIONS: readonly ExcludedOverlap[] = [
  { pair: ['deleteAndApply', 'releases'], because: 'the service is being deleted' },
  { pair: ['deleteAndApply', 'stopAtSite'], because: 'the new service is not stopped' },
  { pair: ['restores', 'releases'], because: 'the restore may remove the artifact' },
  { pair: ['restores', 'cordonSite'], because: 'the restore may bring the cordon back' },
  { pair: ['stepClock', 'bootWithWrongClock'], because: 'a box has only one clock' },
  { pair: ['restores', 'revokeByMistake'], because: 'the restore may undo either request' },
  { pair: ['restores', 'distrustAuthority'], because: 'the restore may bring the old CA back' },
  { pair: ['restores', 'replaceBox'], because: 'the restore may bring the old key back' },
  { pair: ['replaceBox', 'bootWithoutDisk'], because: 'both decide when the data is back' },
  { pair: ['replaceBox', 'stopAtSite'], because: 'the new box does not know of the stop' },
  { pair: ['replaceBox', 'rollbackWhileOffline'], because: 'the new box has no earlier version' },
];

export interface RoundPlan {
  readonly steps: readonly StepName[];
  /** Most steps hit this site, so that they meet. */
  readonly site: SiteName;
}

/** One or two actions of the operator and up to two faults, which may all overlap. */
export function planRound(random: Random): RoundPlan {
  return planFrom(random, [
    [OPERATOR_STEPS, 1, 2],
    [FAULT_STEPS, 0, 2],
  ]);
}

/** Like `planRound`, with one or two actions on the application and at most one other. */
export function planApplicationRound(random: Random): RoundPlan {
  return planFrom(random, [
    [APPLICATION_STEPS, 1, 2],
    [OPERATOR_STEPS, 0, 1],
    [FAULT_STEPS, 0, 2],
  ]);
}

/** Like `planRound`, while services compete for the site's capacity. */
export function planCapacityRound(random: Random): RoundPlan {
  return planFrom(random, [
    [CAPACITY_STEPS, 1, 1],
    [OPERATOR_STEPS, 0, 1],
    [FAULT_STEPS, 0, 2],
  ]);
}

/** Like `planRound`, with one or two faults of a box that stays up, and at most one other. */
export function planMachineRound(random: Random): RoundPlan {
  return planFrom(random, [
    [MACHINE_STEPS, 1, 2],
    [OPERATOR_STEPS, 1, 2],
    [FAULT_STEPS, 0, 1],
  ]);
}

/** Like `planRound`, while the site's database is snapshotted or restored. */
export function planBackupRound(random: Random): RoundPlan {
  return planFrom(random, [
    [BACKUP_STEPS, 1, 2],
    [OPERATOR_STEPS, 1, 2],
    [{ ...FAULT_STEPS, ...MACHINE_STEPS }, 0, 2],
  ]);
}

/** Like `planRound`, with a move at a site that has several boxes. */
export function planMoveRound(random: Random): RoundPlan {
  const { steps } = planFrom(random, [
    [MOVE_STEPS, 1, 1],
    [OPERATOR_STEPS, 0, 1],
    [{ ...FAULT_STEPS, ...MACHINE_STEPS }, 1, 2],
  ]);
  return { steps, site: pick(random, ['graz', 'chain-south-linz']) };
}

/** Like `planRound`, while a box is rebooted, revoked or replaced. */
export function planFleetRound(random: Random): RoundPlan {
  return planFrom(random, [
    [FLEET_STEPS, 1, 1],
    [OPERATOR_STEPS, 0, 1],
    [FAULT_STEPS, 0, 2],
  ]);
}

/** One release of an image, whose outcome no fault may change. */
export function planImageRound(random: Random): RoundPlan {
  return planFrom(random, [
    [IMAGE_STEPS, 1, 1],
    [FAULT_STEPS, 1, 2],
  ]);
}

export function needsApplication({ steps }: RoundPlan): boolean {
  return steps.some((name) => name in APPLICATION_STEPS || name in MEMBER_IMAGE_STEPS);
}

function planFrom(
  random: Random,
  tables: readonly (readonly [table: object, least: number, most: number])[],
): RoundPlan {
  const names = Object.keys(STEPS).filter((name): name is StepName => name in STEPS);
  const picked: StepName[] = [];
  const add = (table: object, count: number): void => {
    for (let at = 0; at < count; at += 1) {
      const fitting = names.filter((name) => picked.every((other) => mayOverlap(name, other)));
      picked.push(
        pick(
          random,
          fitting.filter((name) => name in table),
        ),
      );
    }
  };
  for (const [table, least, most] of tables) add(table, integerBetween(random, least, most));
  return { steps: picked, site: pick(random, SITE_NAMES) };
}

function mayOverlap(one: StepName, other: StepName): boolean {
  const is = (name: StepName, what: string) =>
    name === what || STEPS[name].traits.some((trait) => trait === what);
  const isExcluded = CONTRADICTIONS.some(
    ({ pair: [a, b] }) => (is(one, a) && is(other, b)) || (is(one, b) && is(other, a)),
  );
  return one !== other && !isExcluded;
}
