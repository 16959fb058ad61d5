/** Records which machines run from a member's data directories (ADR 0015). */
import { enrolmentLimits } from './limits.ts';
import { type Hardware, shortenMachineId } from './schema.ts';

/** One process of a member, as its parent has seen it connect. */
export interface SeenMachine extends Hardware {
  /** Changes with each start of the process. */
  readonly id: string;
  /** The id of the data directory. Each voter of a site has its own. */
  readonly uid: string;
  readonly address: string;
  /** For a box of a pair: the term in which it has started, and the other box (ADR 0049). */
  readonly pair?: { readonly epoch: number; readonly partner?: Hardware | undefined } | undefined;
}

interface UnapprovedMachine extends SeenMachine {
  readonly sinceMs: number;
  /** The machine in whose favour this one is refused. Absent if the card has only moved. */
  readonly refusedFor?: SeenMachine | undefined;
}

export interface MemberMachines {
  /** One for each data directory, oldest first. */
  readonly approved: readonly SeenMachine[];
  readonly unapproved: readonly UnapprovedMachine[];
}

export const NO_MACHINES: MemberMachines = { approved: [], unapproved: [] };

export type MachineChange =
  | { readonly type: 'connected' | 'approved' | 'gone'; readonly machine: SeenMachine }
  | { readonly type: 'refused'; readonly machine: SeenMachine; readonly winner: SeenMachine };

function compareHardware(a: Hardware, b: Hardware | undefined): 'same' | 'other' | 'unknown' {
  if (a.serial !== undefined && b?.serial !== undefined)
    return a.serial === b.serial ? 'same' : 'other';
  if (a.macAddresses.length === 0 || !b?.macAddresses.length) return 'unknown';
  return a.macAddresses.some((one) => b.macAddresses.includes(one)) ? 'same' : 'other';
}

function findApproved({ approved }: MemberMachines, { uid }: SeenMachine) {
  return approved.find((one) => one.uid === uid);
}

/** Whether `machine` has a better claim to the session than `rival`. */
export function outranks(known: MemberMachines, machine: SeenMachine, rival: SeenMachine): boolean {
  const approved = findApproved(known, machine);
  const rank = (one: SeenMachine) =>
    one.id === approved?.id ? 2 : Number(compareHardware(one, approved) === 'same');
  return rank(machine) > rank(rival);
}

/** After a restart, a machine is recognised only by hardware that differs from its rival's. */
function isRecordOf(record: UnapprovedMachine, machine: SeenMachine): boolean {
  if (record.id === machine.id) return true;
  if (record.uid !== machine.uid || compareHardware(machine, record) !== 'same') return false;
  return !record.refusedFor || compareHardware(machine, record.refusedFor) === 'other';
}

export function findRefusal({ unapproved }: MemberMachines, machine: SeenMachine) {
  return unapproved.find((one) => one.refusedFor && isRecordOf(one, machine));
}

/** Returns null if there is nothing to record. */
export function changeMachines(
  known: MemberMachines,
  change: MachineChange,
  nowMs: number,
): MemberMachines | null {
  const { machine } = change;
  if (change.type === 'connected') return noteConnection(known, machine, nowMs);
  if (change.type === 'approved') return approve(known, machine);
  const refusal = findRefusal(known, machine);
  if (change.type !== 'refused')
    return refusal
      ? { ...known, unapproved: known.unapproved.filter((one) => one !== refusal) }
      : null;
  const { winner } = change;
  // An approval may have overtaken this entry.
  if (refusal || outranks(known, machine, winner)) return null;
  // The winner's own refusal goes too, so that two machines are never refused for each other.
  const rest = known.unapproved.filter((one) =>
    one.refusedFor ? !isRecordOf(one, winner) : !isRecordOf(one, machine),
  );
  return addUnapproved(known, rest, { ...machine, sinceMs: nowMs, refusedFor: winner });
}

function noteConnection(known: MemberMachines, machine: SeenMachine, nowMs: number) {
  if (numberOf(machine) === undefined) return null;
  if (known.unapproved.some((one) => isRecordOf(one, machine))) return null;
  const approved = findApproved(known, machine);
  if (!approved || numberOf(approved) === undefined) return approve(known, machine);
  const rest = withoutMove(known, machine);
  const hardware = compareHardware(machine, approved);
  const partner = machine.pair?.partner;
  if (hardware === 'other' && partner && compareHardware(partner, approved) === 'same')
    return approve(known, machine);
  if (hardware === 'other') return addUnapproved(known, rest, { ...machine, sinceMs: nowMs });
  const isBack = hardware === 'same' && rest.length < known.unapproved.length;
  return isBack ? { ...known, unapproved: rest } : null;
}

function approve(known: MemberMachines, machine: SeenMachine): MemberMachines {
  const { address, id, macAddresses, serial, uid } = machine;
  return {
    approved: [
      ...known.approved.filter((one) => one.uid !== uid),
      { address, id, macAddresses, serial, uid },
    ].slice(-enrolmentLimits.machinesPerMember),
    unapproved: withoutMove(known, machine).filter((one) => !isRecordOf(one, machine)),
  };
}

function withoutMove({ unapproved }: MemberMachines, { uid }: SeenMachine) {
  return unapproved.filter((one) => one.refusedFor || one.uid !== uid);
}

function addUnapproved(
  { approved }: MemberMachines,
  rest: readonly UnapprovedMachine[],
  added: UnapprovedMachine,
): MemberMachines | null {
  const isFull = rest.length >= enrolmentLimits.machinesPerMember;
  return isFull ? null : { approved, unapproved: [...rest, added] };
}

function numberOf({ macAddresses, serial }: Hardware): string | undefined {
  return serial ?? macAddresses[0];
}

function describeMachine(machine: SeenMachine): string {
  const number = numberOf(machine);
  return number === undefined ? machine.address : `${machine.address} (${number})`;
}

export function explainUnapproved(known: MemberMachines, machine: UnapprovedMachine): string {
  const { refusedFor } = machine;
  if (refusedFor)
    return `${describeMachine(machine)} is refused, because ${describeMachine(refusedFor)} has the same identity`;
  const approved = findApproved(known, machine);
  const origin = (approved && numberOf(approved)) ?? 'another machine';
  return `the data directory has moved from ${origin} to ${describeMachine(machine)}`;
}

/** The reason for an alert about the member's refused or moved machines, or null without any. */
export function warnOfMachines(known: MemberMachines, problem: 'Cloned' | 'Moved'): string | null {
  const first = known.unapproved.find((one) => (one.refusedFor ? 'Cloned' : 'Moved') === problem);
  if (!first) return null;
  return `${explainUnapproved(known, first)}; see enrolment ${shortenMachineId(first.id)}`;
}
