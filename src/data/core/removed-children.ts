/**
 * What becomes of data whose child was removed.
 *
 *  - volumes/removal-loses-nothing: The services of a removed child's data wait, until the data has
 *    been restored at another child or a person has given it up.
 */
import type { Changes } from '../../core/orchestrator/state/changes.ts';
import type { ChildState } from '../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../core/orchestrator/state/state.ts';
import { chooseReplica } from './claims.ts';
import { compareCopies, type DataRecord, hasId, isConfirmed, keyOfData } from './data-table.ts';
import { servicesOf } from './volume-requests.ts';

export function detachData(
  state: OrchestratorState,
  { acceptsLoss, child }: { readonly child: string; readonly acceptsLoss?: boolean | undefined },
  changes: Changes,
): void {
  state.volumes.childRemoved(child);
  for (const record of state.volumes.allAt(child)) {
    const isMissed = isConfirmed(record) && record.state !== 'planned' && record.state !== 'lost';
    if (acceptsLoss || !isMissed || record.isDisposable) {
      releaseRecord(state, record, changes);
      changes.event(`volume/${record.name}`, `lost with ${child}`, 'warning');
    } else {
      state.volumes.update(record, { state: 'missing' });
      changes.event(`volume/${record.name}`, `is missing, because ${child} was removed`, 'warning');
    }
  }
  dropReplacedCopies(state, changes);
}

/** Lets the services of the data run elsewhere. Its id stays, in case the machine rejoins. */
export function releaseRecord(
  state: OrchestratorState,
  record: DataRecord,
  changes: Changes,
): void {
  if (hasId(record)) state.volumes.update(record, { binding: 'none' });
  else state.volumes.remove(record);
  for (const { key } of servicesOf(state, record.owner)) changes.changedServices.add(key);
  changes.capacityFreed = true;
}

/** The copy for which `restored` stands in, and whose replica number it therefore gets. */
export function findReplacedCopy(
  state: OrchestratorState,
  restored: DataRecord,
): DataRecord | undefined {
  const copies = otherCopiesOf(state, restored).sort(compareCopies);
  const isIn = (isMeant: (child?: ChildState) => boolean) => (copy: DataRecord) =>
    isMeant(state.children.get(copy.child));
  return (
    copies.find(isIn((child) => !child)) ??
    copies.find(isIn((child) => child?.cordoned === true)) ??
    copies[0]
  );
}

/** Releases the copies at removed children that have been restored elsewhere. */
export function dropReplacedCopies(state: OrchestratorState, changes: Changes): void {
  for (const record of state.volumes.detached()) {
    const isStandIn = ({ child, replica }: DataRecord) =>
      replica === record.replica && state.children.has(child);
    if (otherCopiesOf(state, record).some(isStandIn)) releaseRecord(state, record, changes);
  }
}

/** A child that is back in service continues its data, so no restored copy may replace it later. */
export function outdateRestoredCopies(state: OrchestratorState, child: string): void {
  const own = state.volumes.allAt(child).filter((one) => one.binding === 'used');
  for (const record of own.filter((one) => one.state === 'present')) {
    for (const copy of otherCopiesOf(state, record))
      if (copy.binding === 'unknown' && copy.replica === record.replica) {
        const replica = chooseReplica(state, copy.owner, copy.child, [copy.replica]);
        state.volumes.update(copy, { replica });
      }
  }
}

function otherCopiesOf(state: OrchestratorState, record: DataRecord): DataRecord[] {
  return state.volumes
    .of(record.owner)
    .filter((one) => one.child !== record.child && isConfirmed(one))
    .filter((one) => keyOfData(one) === keyOfData(record));
}
